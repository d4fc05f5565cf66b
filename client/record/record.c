/* Parses and writes the JSON records of instances. */
#include "client/record/record.h"

#include <stdio.h>
#include <string.h>

#include <cjson/cJSON.h>

#include "client/record/check_result.h"
#include "client/record/curator.h"
#include "client/record/failures.h"
#include "client/record/json_text.h"

_Static_assert(FAILURES_MAX <= INSTANCE_CHECKS_MAX, "both are read into one array");

static int
malformed(char *why, const char *field, const char *what)
{
	if (why != NULL)
		snprintf(why, RECORD_WHY_SIZE, "%s: %s", field, what);
	return SYNOD_BAD_MESSAGE;
}

/* ---- reading ---- */

/* What cJSON has read, as an instance whose texts are cJSON's. */
struct reading {
	struct synod_instance instance;
	const char *tags[RECORD_LIST_MAX];
	struct synod_pair metadata[RECORD_LIST_MAX];
	struct curator_fields curator;
	unsigned seen; /* a bit for each field */
};

typedef const char *read_field(struct reading *reading, const cJSON *item);

static const char *
read_number(const cJSON *item, unsigned *number)
{
	if (!cJSON_IsNumber(item))
		return "not a number";
	if (!(item->valuedouble >= 1 && item->valuedouble <= 65535))
		return "not between 1 and 65535";
	*number = (unsigned)item->valuedouble;
	return *number == item->valuedouble ? NULL : "not an integer";
}

static const char *
read_text(const cJSON *item, const char **text)
{
	if (!cJSON_IsString(item))
		return "not a string";
	*text = item->valuestring;
	return NULL;
}

static const char *
read_address(struct reading *reading, const cJSON *item)
{
	return read_text(item, &reading->instance.address);
}

static const char *
read_port(struct reading *reading, const cJSON *item)
{
	return read_number(item, &reading->instance.port);
}

static const char *
read_state(struct reading *reading, const cJSON *item)
{
	const char *name;
	const char *wrong = read_text(item, &name);
	int health;

	if (wrong != NULL)
		return wrong;
	health = record_health_of(name);
	if (health < 0)
		return "must be passing, warning, starting, critical or draining";
	reading->instance.health = (enum synod_health)health;
	return NULL;
}

static const char *
read_weight(struct reading *reading, const cJSON *item)
{
	return read_number(item, &reading->instance.weight);
}

static const char *
read_zone(struct reading *reading, const cJSON *item)
{
	return read_text(item, &reading->instance.zone);
}

static const char *
read_version(struct reading *reading, const cJSON *item)
{
	return read_text(item, &reading->instance.version);
}

static const char *
read_tags(struct reading *reading, const cJSON *array)
{
	const cJSON *item;
	size_t count = 0;

	if (!cJSON_IsArray(array))
		return "not an array";
	cJSON_ArrayForEach(item, array)
	{
		if (count == RECORD_LIST_MAX)
			return "more than 64";
		if (read_text(item, &reading->tags[count++]) != NULL)
			return "an element is not a string";
	}
	reading->instance.tags = reading->tags;
	reading->instance.tag_count = count;
	return NULL;
}

static const char *
read_metadata(struct reading *reading, const cJSON *object)
{
	const cJSON *item;
	size_t count = 0;

	if (!cJSON_IsObject(object))
		return "not an object";
	cJSON_ArrayForEach(item, object)
	{
		struct synod_pair *pair = &reading->metadata[count];

		if (count++ == RECORD_LIST_MAX)
			return "more than 64";
		pair->name = item->string;
		if (read_text(item, &pair->value) != NULL)
			return "a value is not a string";
	}
	reading->instance.metadata = reading->metadata;
	reading->instance.metadata_count = count;
	return NULL;
}

static const struct field {
	const char *name;
	read_field *read;
} fields[] = {
	{"address", read_address}, {"port", read_port},         {"state", read_state},
	{"weight", read_weight},   {"zone", read_zone},         {"version", read_version},
	{"tags", read_tags},       {"metadata", read_metadata},
};

#define FIELD_COUNT (sizeof fields / sizeof fields[0])

/* A member of the object.  Null is as good as absent; what is not known is let alone. */
static int
read_member(struct reading *reading, const cJSON *item, char *why)
{
	for (unsigned i = 0; i < FIELD_COUNT; i++) {
		const char *wrong;

		if (strcmp(item->string, fields[i].name) != 0)
			continue;
		if (reading->seen & (1u << i))
			return malformed(why, fields[i].name, "duplicate field");
		reading->seen |= 1u << i;
		wrong = cJSON_IsNull(item) ? NULL : fields[i].read(reading, item);
		return wrong == NULL ? SYNOD_OK : malformed(why, fields[i].name, wrong);
	}
	return SYNOD_OK;
}

static int
read_object(struct reading *reading, const cJSON *object, char *why)
{
	const cJSON *item;
	int error = SYNOD_OK;

	if (!cJSON_IsObject(object))
		return malformed(why, "the record", "not a JSON object");
	cJSON_ArrayForEach(item, object)
	{
		error = read_member(reading, item, why);
		if (error != SYNOD_OK)
			return error;
	}
	record_read_curator(object, &reading->instance, &reading->curator);
	if (reading->instance.address == NULL)
		return malformed(why, "address", "missing");
	if (reading->instance.port == 0)
		return malformed(why, "port", "missing");
	return SYNOD_OK;
}

/* Parse TEXT and read what it says.  *JSON, to be deleted in any case, keeps the texts. */
static int
parse(const char *text, size_t size, struct reading *reading, cJSON **json, char *why)
{
	const char *problem = "the node has no data";

	*json = NULL;
	if (size > RECORD_SIZE_MAX)
		problem = "larger than 64 KiB";
	else if (text != NULL)
		*json = json_text_parse((struct slice){(const uint8_t *)text, size}, &problem);
	return *json != NULL ? read_object(reading, *json, why)
	                     : malformed(why, "the record", problem);
}

/* Fields of these names that have another form belong to the program that wrote them. */
static void
read_results(struct synod_instance *instance, const cJSON *object,
             struct synod_check_result checks[INSTANCE_CHECKS_MAX])
{
	instance->checks = checks;
	instance->check_count =
		check_results_read(cJSON_GetObjectItemCaseSensitive(object, "checks"), checks);
	if (instance->check_count == 0 && instance->health != SYNOD_PASSING)
		instance->check_count = record_failures_read(object, checks);
	if (instance->health == SYNOD_DRAINING)
		instance->maintenance = cJSON_GetStringValue(
			cJSON_GetObjectItemCaseSensitive(object, "maintenance"));
}

int
record_read(const char *id, const void *text, size_t size, struct record **record, char *why)
{
	struct synod_check_result checks[INSTANCE_CHECKS_MAX];
	struct reading reading = {.instance.id = id};
	cJSON *json;
	int error = parse(text, size, &reading, &json, why);

	*record = NULL;
	if (error == SYNOD_OK) {
		read_results(&reading.instance, json, checks);
		error = record_new_with_results(&reading.instance, record, why);
	}
	cJSON_Delete(json);
	return error == SYNOD_BAD_ARGUMENT || error == SYNOD_BAD_PATH ? SYNOD_BAD_MESSAGE : error;
}

/* ---- writing ---- */

static bool
add_text(cJSON *object, const char *name, const char *text)
{
	return text[0] == '\0' || cJSON_AddStringToObject(object, name, text) != NULL;
}

static bool
add_tags(cJSON *object, const struct synod_instance *instance)
{
	cJSON *array;

	if (instance->tag_count == 0)
		return true;
	array = cJSON_CreateStringArray(instance->tags, (int)instance->tag_count);
	return array != NULL && cJSON_AddItemToObject(object, "tags", array);
}

static bool
add_metadata(cJSON *object, const struct synod_instance *instance)
{
	cJSON *members;

	if (instance->metadata_count == 0)
		return true;
	members = cJSON_AddObjectToObject(object, "metadata");
	for (size_t i = 0; i < instance->metadata_count && members != NULL; i++) {
		const struct synod_pair *pair = &instance->metadata[i];

		if (cJSON_AddStringToObject(members, pair->name, pair->value) == NULL)
			return false;
	}
	return members != NULL;
}

static char *
print(const struct synod_instance *instance)
{
	cJSON *object = cJSON_CreateObject();
	char *text = NULL;

	if (object != NULL && add_text(object, "address", instance->address) &&
	    cJSON_AddNumberToObject(object, "port", instance->port) != NULL &&
	    add_text(object, "state", synod_health_name(instance->health)) &&
	    cJSON_AddNumberToObject(object, "weight", instance->weight) != NULL &&
	    add_text(object, "zone", instance->zone) &&
	    add_text(object, "version", instance->version) && add_tags(object, instance) &&
	    add_metadata(object, instance) &&
	    add_text(object, "maintenance",
	             instance->maintenance != NULL ? instance->maintenance : ""))
		text = cJSON_PrintUnformatted(object);
	cJSON_Delete(object);
	return text;
}

void
record_write(const struct record *record, struct buffer *text)
{
	char *line = print(&record->instance);

	if (line == NULL) {
		text->failed = 1;
		return;
	}
	buffer_append(text, line, strlen(line));
	buffer_append(text, "\n", 1);
	cJSON_free(line);
}

/* ---- rewriting ---- */

static void
append_text(struct buffer *buffer, const char *text)
{
	buffer_append(buffer, text, strlen(text));
}

/* Find the text of the state in OBJECT, with the white space around it. */
static bool
find_state(const cJSON *object, struct slice text, size_t *begin, size_t *end)
{
	struct slice rest = json_text_enter(text);

	*begin = *end = (size_t)(rest.bytes - text.bytes);
	for (const cJSON *item = object->child; item != NULL; item = item->next) {
		struct slice value = json_text_next(&rest);

		if (strcmp(item->string, "state") != 0)
			continue;
		for (*begin = (size_t)(value.bytes - text.bytes); text.bytes[*begin - 1] != ':';)
			--*begin;
		*end = (size_t)(rest.bytes - text.bytes) - 1;
		return true;
	}
	return false;
}

/* A record is no empty object, so that a comma can follow. */
static void
splice(const cJSON *object, struct slice text, const char *health, struct buffer *rewritten)
{
	size_t begin, end;
	bool has_state = find_state(object, text, &begin, &end);

	buffer_append(rewritten, text.bytes, begin);
	append_text(rewritten, has_state ? " \"" : "\"state\": \"");
	append_text(rewritten, health);
	append_text(rewritten, has_state ? "\"" : "\", ");
	buffer_append(rewritten, text.bytes + end, text.size - end);
}

int
record_rewrite_health(const void *text, size_t size, enum synod_health health,
                      struct buffer *rewritten, char *why)
{
	struct reading reading = {.instance.id = "id"};
	cJSON *json;
	int error = parse(text, size, &reading, &json, why);

	if (error == SYNOD_OK)
		splice(json, (struct slice){text, size}, synod_health_name(health), rewritten);
	cJSON_Delete(json);
	if (error == SYNOD_OK && rewritten->failed)
		error = SYNOD_NO_MEMORY;
	return error;
}
