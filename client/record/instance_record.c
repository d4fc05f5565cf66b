/* Decodes and encodes editable instance records. */
#include "client/record/instance_record.h"

#include <stdlib.h>
#include <string.h>

#include "client/base/arena.h"
#include "client/record/instance_error.h"
#include "client/record/json_access.h"
#include "client/record/json_text.h"
#include "client/record/port_sharers.h"
#include "client/record/record.h"
#include "shared/base/json_writer.h"

/* Bytes kept free for each check's output, lease and flags, and once more for a drain. */
#define STATUS_RESERVE 256

/* A field that the record does not interpret. */
struct json_member {
	struct json_member *next;
	const char *name;
	struct slice value;
};

struct record_block {
	struct instance_record record; /* first */
	struct arena arena;
};

struct instance_record *
instance_record_new(uint64_t now_ms)
{
	struct record_block *block = calloc(1, sizeof *block);

	if (block == NULL)
		return NULL;
	block->record.now_ms = now_ms;
	block->record.arena = &block->arena;
	return &block->record;
}

void
instance_record_free(struct instance_record *record)
{
	if (record == NULL)
		return;
	cJSON_Delete(record->parsed);
	arena_fini(record->arena);
	free(record);
}

static bool
has_only_host_check(const struct instance_record *record)
{
	return record->check_count == 1 && check_is_host(record->checks[0].id);
}

enum synod_health
instance_record_health(const struct instance_record *record)
{
	enum synod_health worst = check_results_health(record->checks, record->check_count);

	if (record->is_draining)
		return SYNOD_DRAINING;
	if (record->check_count > 0 && !has_only_host_check(record))
		return worst;
	return record->health > worst ? record->health : worst;
}

const struct synod_check_result *
instance_record_check(const struct instance_record *record, const char *id)
{
	return check_results_find(record->checks, record->check_count, id);
}

/* ---- uninterpreted fields ---- */

static const char *
copy_text(struct arena *arena, const char *text)
{
	const char *copy = arena_copy(arena, slice_of(text));

	return copy != NULL ? copy : "";
}

/* Insert a member at LINK, and return the link that follows it. */
static struct json_member **
insert_member(struct arena *arena, struct json_member **link, const char *name, struct slice value)
{
	struct json_member *member = arena_alloc(arena, sizeof *member);
	const char *text = arena_copy(arena, value);

	if (member == NULL || text == NULL)
		return link;
	*member = (struct json_member){*link, copy_text(arena, name), slice_of(text)};
	*link = member;
	return &member->next;
}

static struct slice
find_member(const struct json_member *member, const char *name)
{
	for (; member != NULL; member = member->next)
		if (strcmp(member->name, name) == 0)
			return member->value;
	return (struct slice){NULL, 0};
}

struct slice
instance_record_field(const struct instance_record *record, const char *name)
{
	return find_member(record->fields, name);
}

struct slice
instance_record_check_field(const struct instance_record *record, size_t index, const char *name)
{
	return find_member(record->details[index].unknown_fields, name);
}

cJSON *
instance_record_parse_field(const struct instance_record *record, const char *name)
{
	struct slice text = instance_record_field(record, name);

	return text.size > 0 ? json_text_salvage(text) : NULL;
}

/* A field keeps its position, so that setting the same value leaves the text unchanged. */
static void
set_member(struct arena *arena, struct json_member **link, const char *name, struct slice value)
{
	struct json_member **position = NULL;

	while (*link != NULL) {
		if (strcmp((*link)->name, name) != 0) {
			link = &(*link)->next;
			continue;
		}
		if (position == NULL)
			position = link;
		*link = (*link)->next;
	}
	if (value.bytes != NULL)
		insert_member(arena, position != NULL ? position : link, name, value);
}

void
instance_record_set_field(struct instance_record *record, const char *name, struct slice value)
{
	set_member(record->arena, &record->fields, name, value);
}

void
instance_record_set_check_field(struct instance_record *record, size_t index, const char *name,
                                struct slice value)
{
	set_member(record->arena, &record->details[index].unknown_fields, name, value);
}

void
instance_record_print_field(struct instance_record *record, const char *name, const cJSON *value)
{
	char *text = cJSON_PrintUnformatted(value);

	if (text != NULL)
		instance_record_set_field(record, name, slice_of(text));
	record->arena->has_failed |= text == NULL;
	cJSON_free(text);
}

void
instance_record_set_address(struct instance_record *record, const char *address)
{
	cJSON *value = address != NULL ? cJSON_CreateString(address) : NULL;

	record->address = address != NULL ? copy_text(record->arena, address) : NULL;
	if (address != NULL)
		instance_record_print_field(record, "address", value);
	else
		instance_record_set_field(record, "address", (struct slice){NULL, 0});
	cJSON_Delete(value);
}

/* ---- decoding ---- */

void
instance_record_take(struct instance_record *record, cJSON *object)
{
	cJSON *consul = json_get(object, "consul");

	object->next = record->parsed; /* cJSON_Delete() follows this link */
	record->parsed = object;
	record->address = json_get_string(object, "address");
	if (consul != NULL)
		consul_fields_decode(&record->consul, consul);
}

static void
decode_own_state(struct instance_record *record, const cJSON *state)
{
	int health = record_health_of(json_as_text(state));

	if (has_only_host_check(record) && health >= 0 && health != SYNOD_DRAINING)
		record->health = (enum synod_health)health;
}

static void
decode_check(struct instance_record *record, size_t index, const cJSON *object, struct slice text)
{
	struct json_member **link = &record->details[index].unknown_fields;
	struct json_items rest = json_text_items(text);

	for (const cJSON *item = object->child; item != NULL; item = item->next) {
		struct slice value = json_text_next(&rest);

		if (check_is_host(record->checks[index].id) &&
		    strcmp(item->string, "own_state") == 0)
			decode_own_state(record, item);
		else if (!check_result_has_field(item->string))
			link = insert_member(record->arena, link, item->string, value);
	}
}

/* Return false if ARRAY is another program's own "checks" field. */
static bool
decode_checks(struct instance_record *record, const cJSON *array, struct slice text)
{
	const cJSON *item = array->child;
	struct json_items rest;

	record->check_count = check_results_read(array, record->checks);
	if (record->check_count == 0)
		return false;
	rest = json_text_items(text);
	for (size_t i = 0; i < record->check_count; i++, item = item->next)
		decode_check(record, i, item, json_text_next(&rest));
	return true;
}

static void
decode_undrained_state(struct instance_record *record, const cJSON *item)
{
	int health = record_health_of(json_as_text(item));

	record->is_reversible = record->is_draining && health >= 0 && health != SYNOD_DRAINING;
	if (record->is_reversible)
		record->health = (enum synod_health)health;
}

static void
decode_members(struct instance_record *record, const cJSON *object, struct slice text)
{
	const cJSON *checks = json_get(object, "checks");
	const cJSON *maintenance = json_get(object, "maintenance");
	struct json_member **link = &record->fields;
	struct json_items rest = json_text_items(text);

	for (const cJSON *item = object->child; item != NULL; item = item->next) {
		struct slice value = json_text_next(&rest);

		if (item == checks && decode_checks(record, item, value))
			continue;
		if (item == maintenance && record->is_draining && cJSON_IsString(item))
			record->maintenance = item->valuestring;
		else if (strcmp(item->string, RECORD_UNDRAINED_STATE) == 0)
			decode_undrained_state(record, item);
		else if (strcmp(item->string, "state") != 0)
			link = insert_member(record->arena, link, item->string, value);
	}
}

static int
malformed(char *why, const char *problem)
{
	return instance_error(why, SYNOD_BAD_MESSAGE, "the record is malformed: %s", problem);
}

static int
decode_object(struct instance_record *record, cJSON *object, struct slice text, char *why)
{
	int health = record_state_of(object);

	if (!cJSON_IsObject(object))
		return malformed(why, "not a JSON object");
	if (health < 0)
		return malformed(why, "unknown state");
	record->is_draining = health == SYNOD_DRAINING;
	decode_members(record, object, text);
	instance_record_take(record, object);
	if (!record->is_draining && record->check_count == 0)
		record->health = (enum synod_health)health;
	record->has_wrong_state = (int)instance_record_health(record) != health;
	record->exists = true;
	return record->arena->has_failed ? SYNOD_NO_MEMORY : SYNOD_OK;
}

int
instance_record_decode(struct instance_record *record, struct slice text, char *why)
{
	const char *problem;
	cJSON *json = record_parse(text, &problem);
	int error = json != NULL ? decode_object(record, json, text, why) : malformed(why, problem);

	if (error == SYNOD_BAD_MESSAGE)
		cJSON_Delete(json);
	record->is_malformed = error == SYNOD_BAD_MESSAGE;
	return error;
}

/* ---- encoding ---- */

/* How much of the changing parts to write. */
struct encoding {
	size_t output_max;
	bool is_skeleton; /* write the same text whatever the statuses are */
};

static void
write_check(struct json_writer *json, const struct instance_record *record, size_t index,
            struct encoding encoding)
{
	struct synod_check_result check = record->checks[index];
	struct slice sharers = instance_record_check_field(record, index, PORT_SHARERS);

	/* The list takes its room from the output, so that a full quota or record still admits it.
	 */
	if (sharers.size > encoding.output_max)
		sharers = encoding.is_skeleton ? (struct slice){NULL, 0}
		                               : slice_of("\"" PORT_SHARERS_ALL "\"");
	else
		encoding.output_max -= sharers.size;
	if (encoding.is_skeleton) {
		check.status = SYNOD_CRITICAL;
		check.source = SYNOD_SOURCE_INITIAL;
		check.is_protected = false;
		check_result_set_silence(&check, CHECK_NOT_SILENT);
		check_result_set_sharers_endpoint(&check, 0);
		check.since_ms = check.lease = 0;
	}
	json_open(json, NULL, '{');
	check_result_write(json, &check, encoding.output_max);
	if (has_only_host_check(record) && record->health != SYNOD_PASSING)
		json_string(json, "own_state", synod_health_name(record->health));
	for (const struct json_member *member = record->details[index].unknown_fields;
	     member != NULL; member = member->next)
		if (strcmp(member->name, PORT_SHARERS) != 0)
			json_raw(json, member->name, member->value);
	if (sharers.size > 0)
		json_raw(json, PORT_SHARERS, sharers);
	json_close(json, '}');
}

static void
write_state(struct json_writer *json, const struct instance_record *record,
            struct encoding encoding)
{
	if (encoding.is_skeleton)
		json_string(json, "state", synod_health_name(SYNOD_DRAINING));
	else if (record->has_null_state && record->check_count == 0)
		json_raw(json, "state", slice_of("null"));
	else
		json_string(json, "state", synod_health_name(instance_record_health(record)));
	if (!encoding.is_skeleton && record->is_draining &&
	    (record->is_reversible || record->health != SYNOD_PASSING))
		json_string(json, RECORD_UNDRAINED_STATE, synod_health_name(record->health));
}

static void
write_record(struct json_writer *json, const struct instance_record *record,
             struct encoding encoding)
{
	bool has_reason = record->maintenance != NULL && !encoding.is_skeleton;

	buffer_clear(&json->text);
	json->needs_comma = false;
	json_open(json, NULL, '{');
	for (const struct json_member *member = record->fields; member != NULL;
	     member = member->next)
		if ((record->check_count == 0 || strcmp(member->name, "checks") != 0) &&
		    (!has_reason || strcmp(member->name, "maintenance") != 0))
			json_raw(json, member->name, member->value);
	write_state(json, record, encoding);
	if (has_reason)
		json_string_slice(json, "maintenance",
		                  json_text_prefix(record->maintenance, encoding.output_max));
	if (record->check_count > 0) {
		json_open(json, "checks", '[');
		for (size_t i = 0; i < record->check_count; i++)
			write_check(json, record, i, encoding);
		json_close(json, ']');
	}
	json_close(json, '}');
	buffer_append(&json->text, "\n", 1);
}

/* Write the record with the longest outputs that fit, and return false if none do. */
static bool
write_fitting(struct json_writer *json, const struct instance_record *record)
{
	struct encoding encoding = {.output_max = CHECK_OUTPUT_MAX};

	if (record->needs_room) {
		write_record(json, record, (struct encoding){.is_skeleton = true});
		if (json->text.size + (record->check_count + 1) * STATUS_RESERVE > RECORD_SIZE_MAX)
			return false;
	}
	for (;; encoding.output_max /= 2) {
		write_record(json, record, encoding);
		if (json->text.size <= RECORD_SIZE_MAX || encoding.output_max == 0)
			return json->text.size <= RECORD_SIZE_MAX;
	}
}

int
instance_record_encode(const struct instance_record *record, struct buffer *text, char *why)
{
	struct json_writer json = {0};
	bool fits = write_fitting(&json, record);
	bool has_failed = json.text.failed || record->arena->has_failed;

	if (fits && !has_failed)
		buffer_append(text, json.text.bytes, json.text.size);
	json_fini(&json);
	if (has_failed || text->failed)
		return instance_error(why, SYNOD_NO_MEMORY, "out of memory");
	if (!fits)
		return instance_error(why, SYNOD_TOO_LARGE,
		                      "the instance is too large: its fields, its checks and 256 "
		                      "bytes for each status must fit into 64 KiB");
	return SYNOD_OK;
}
