/* Parses and writes the JSON records of instances. */
#include "client/record/record.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/record/check_result.h"
#include "client/record/curator.h"
#include "client/record/failures.h"
#include "client/record/json_access.h"
#include "client/record/json_text.h"
#include "shared/net/wildcard.h"

_Static_assert(FAILURES_MAX < INSTANCE_CHECKS_MAX, "both are read into one array");

/* The fields that resolvers use, in the order in which they are written. */
static const struct field {
	const char *name;
	enum {
		TEXT,
		NUMBER,
		STATE,
		TAGS,
		METADATA
	} type;
	size_t offset; /* in the instance */
} fields[] = {
	{"address", TEXT, offsetof(struct synod_instance, address)},
	{"port", NUMBER, offsetof(struct synod_instance, port)},
	{"state", STATE, offsetof(struct synod_instance, health)},
	{"weight", NUMBER, offsetof(struct synod_instance, weight)},
	{"zone", TEXT, offsetof(struct synod_instance, zone)},
	{"version", TEXT, offsetof(struct synod_instance, version)},
	{"tags", TAGS, offsetof(struct synod_instance, tags)},
	{"metadata", METADATA, offsetof(struct synod_instance, metadata)},
};

#define FIELD_COUNT (sizeof fields / sizeof fields[0])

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
	const char **tags, *few_tags[RECORD_LIST_MAX]; /* TAGS is FEW_TAGS, or allocated */
	struct synod_pair metadata[RECORD_LIST_MAX];
	struct curator_fields curator;
	struct synod_check_result checks[INSTANCE_CHECKS_MAX];
	unsigned seen;               /* a bit for each field */
	const char *field, *problem; /* the first that was found; NULL: none */
};

static void
note_problem(struct reading *reading, const char *field, const char *problem)
{
	if (reading->problem != NULL)
		return;
	reading->field = field;
	reading->problem = problem;
}

static const char *
read_number(const cJSON *item, unsigned *number)
{
	if (!cJSON_IsNumber(item))
		return "not a number";
	if (item->valuedouble >= 0 && item->valuedouble <= 65535)
		*number = (unsigned)item->valuedouble;
	if (!(item->valuedouble >= 1 && item->valuedouble <= 65535))
		return "not between 1 and 65535";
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
read_state(struct reading *reading, const cJSON *item)
{
	const char *name;
	const char *wrong = read_text(item, &name);
	int health;

	if (wrong != NULL)
		return wrong;
	health = record_health_of(name);
	if (name[0] != '\0')
		reading->instance.health = health >= 0 ? (enum synod_health)health : SYNOD_CRITICAL;
	return health >= 0 ? NULL : "must be passing, warning, starting, critical or draining";
}

static const char *
read_tags(struct reading *reading, const cJSON *array)
{
	size_t *count = &reading->instance.tag_count;
	const char *wrong = NULL;

	if (!cJSON_IsArray(array))
		return "not an array";
	for (const cJSON *item = array->child; item != NULL; item = item->next) {
		if (cJSON_IsString(item))
			reading->tags[(*count)++] = item->valuestring;
		else
			wrong = "an element is not a string";
	}
	return wrong;
}

static const char *
read_metadata(struct reading *reading, const cJSON *object)
{
	size_t *count = &reading->instance.metadata_count;
	const char *wrong = NULL;

	if (!cJSON_IsObject(object))
		return "not an object";
	for (const cJSON *item = object->child; item != NULL; item = item->next) {
		if (*count == RECORD_LIST_MAX)
			return wrong != NULL ? wrong : "more than 64";
		if (cJSON_IsString(item))
			reading->metadata[(*count)++] =
				(struct synod_pair){item->string, item->valuestring};
		else
			wrong = "a value is not a string";
	}
	return wrong;
}

/* Store what can be used of ITEM, and return its first problem, or NULL. */
static const char *
read_field(struct reading *reading, const struct field *field, const cJSON *item)
{
	void *value = (char *)&reading->instance + field->offset;

	switch (field->type) {
	case TEXT: return read_text(item, (const char **)value);
	case NUMBER: return read_number(item, value);
	case STATE: return read_state(reading, item);
	case TAGS: return read_tags(reading, item);
	case METADATA: break;
	}
	return read_metadata(reading, item);
}

/* A member of the object.  Null is as good as absent; what is not known is let alone. */
static void
read_member(struct reading *reading, const cJSON *item)
{
	for (unsigned i = 0; i < FIELD_COUNT; i++) {
		if (item->string[0] != fields[i].name[0] ||
		    strcmp(item->string, fields[i].name) != 0)
			continue;
		if (reading->seen & (1u << i))
			note_problem(reading, fields[i].name, "duplicate field");
		else if (!cJSON_IsNull(item))
			note_problem(reading, fields[i].name,
			             read_field(reading, &fields[i], item));
		reading->seen |= 1u << i;
		return;
	}
}

/* Consul's API stores the tags after the 64th apart, where older libraries ignore them. */
static void
read_more_tags(struct reading *reading, const cJSON *array)
{
	if (!cJSON_IsArray(array))
		return;
	for (const cJSON *item = array->child; item != NULL; item = item->next)
		if (record_tag_is_valid(cJSON_GetStringValue(item)))
			reading->tags[reading->instance.tag_count++] = item->valuestring;
}

static void
reading_fini(struct reading *reading)
{
	if (reading->tags != reading->few_tags)
		free((void *)reading->tags);
}

/* Read all fields of JSON, which may be NULL.  PROBLEM is that of its text, or NULL.  Returns false
 * if memory ran out; otherwise call reading_fini(). */
static bool
read_fields(struct reading *reading, const char *id, const cJSON *json, const char *problem)
{
	const cJSON *more_tags = json_get(json_get(json, "consul"), "more_tags");
	size_t tag_count = (size_t)cJSON_GetArraySize(json_get(json, "tags")) +
	                   (size_t)cJSON_GetArraySize(more_tags);
	struct synod_instance *instance = &reading->instance;

	reading->tags = tag_count <= RECORD_LIST_MAX
	                        ? reading->few_tags
	                        : (const char **)calloc(tag_count, sizeof *reading->tags);
	if (reading->tags == NULL)
		return false;
	*instance = (struct synod_instance){
		.id = id,
		.weight = RECORD_WEIGHT,
		.tags = reading->tags,
		.metadata = reading->metadata,
		.checks = reading->checks,
	};
	reading->seen = 0;
	reading->field = "the record";
	reading->problem = problem;
	if (!cJSON_IsObject(json)) {
		note_problem(reading, "the record", "not a JSON object");
		return true;
	}
	for (const cJSON *item = json->child; item != NULL; item = item->next)
		read_member(reading, item);
	read_more_tags(reading, more_tags);
	/* Fields of these names that have another form belong to the program that wrote them. */
	instance->check_count = check_results_read(json_get(json, "checks"), reading->checks);
	instance->maintenance = json_get_string(json, "maintenance");
	return true;
}

/* Return true for an instance of Consul's API or of Curator's format. */
static bool
is_foreign(const cJSON *json)
{
	return cJSON_IsObject(json_get(json, "consul")) || record_is_of_curator(json);
}

/* Make the INSTANCE that resolvers see, unless a field has a problem. */
static int
complete(struct reading *reading, const cJSON *json, struct synod_instance *instance, char *why)
{
	if (reading->problem != NULL)
		return malformed(why, reading->field, reading->problem);
	*instance = reading->instance;
	record_read_curator(json, instance, &reading->curator);
	if (instance->address != NULL && address_is_wildcard(instance->address))
		return malformed(why, "address", "a wildcard, which callers cannot connect to");
	if (instance->health != SYNOD_PASSING &&
	    (instance->check_count == 0 ||
	     (instance->check_count == 1 && check_is_host(reading->checks[0].id))))
		instance->check_count +=
			record_failures_read(json, reading->checks + instance->check_count);
	if (instance->health != SYNOD_DRAINING)
		instance->maintenance = NULL;
	return SYNOD_OK;
}

static int
validate(struct reading *reading, const cJSON *json, struct record **record, char *why)
{
	struct synod_instance instance;
	int error = complete(reading, json, &instance, why);

	*record = NULL;
	if (error == SYNOD_OK && (instance.address == NULL || instance.port == 0))
		error = malformed(why, instance.address == NULL ? "address" : "port", "missing");
	if (error == SYNOD_OK && !is_foreign(json))
		error = record_check_id(instance.id, why);
	if (error == SYNOD_OK)
		error = record_check_fields(&instance, why);
	if (error != SYNOD_OK)
		return SYNOD_BAD_MESSAGE;
	*record = record_copy(&instance);
	return *record != NULL ? SYNOD_OK : SYNOD_NO_MEMORY;
}

/* Return why resolvers skip INSTANCE, if another protocol allows what it lacks; or else NULL. */
static const char *
foreign_problem(const struct synod_instance *instance)
{
	if (instance->address[0] == '\0')
		return "it has no address";
	if (!record_address_is_valid(instance->address))
		return "its address is not a host name or IP address";
	return instance->port == 0 ? "it has no port" : NULL;
}

/* Read a record that resolvers reject as an instance of Consul's API or of Curator's format.
 * Returns SYNOD_BAD_MESSAGE if it is malformed for those too. */
static int
read_foreign(struct reading *reading, const cJSON *json, struct decoded_record *decoded)
{
	struct synod_instance instance, others;
	const char *problem;

	consul_fields_decode(&decoded->consul, json_get(json, "consul"));
	if (!is_foreign(json) || complete(reading, json, &instance, NULL) != SYNOD_OK)
		return SYNOD_BAD_MESSAGE;
	if (instance.address == NULL)
		instance.address = nonempty_or(decoded->consul.address, "");
	problem = foreign_problem(&instance);
	others = instance;
	others.address = "a";
	others.port = 1;
	if (problem == NULL || record_check_fields(&others, decoded->why) != SYNOD_OK)
		return SYNOD_BAD_MESSAGE;
	snprintf(decoded->why, sizeof decoded->why, "%s", problem);
	decoded->record = record_copy(&instance);
	return SYNOD_OK;
}

cJSON *
record_parse(struct slice text, const char **problem)
{
	cJSON *json = NULL;

	*problem = "the node has no data";
	if (text.size > RECORD_SIZE_MAX)
		*problem = "larger than 64 KiB";
	else if (text.bytes != NULL)
		json = json_text_parse(text, problem);
	if (json != NULL)
		*problem = NULL;
	return json;
}

int
record_read(const char *id, const void *text, size_t size, struct record **record, char *why)
{
	const char *problem;
	cJSON *json = record_parse((struct slice){text, size}, &problem);
	struct reading reading;
	int error = SYNOD_NO_MEMORY;

	*record = NULL;
	if (read_fields(&reading, id, json, problem)) {
		error = validate(&reading, json, record, why);
		reading_fini(&reading);
	}
	cJSON_Delete(json);
	return error;
}

bool
record_decode_native(const char *id, struct slice text, struct decoded_record *decoded)
{
	const char *problem;
	cJSON *json = record_parse(text, &problem);
	struct reading reading;
	int error;

	if (json == NULL && text.size > 0 && text.size <= RECORD_DECODE_SIZE_MAX)
		json = json_text_salvage(text);
	if (!read_fields(&reading, id, json, problem)) {
		*decoded = (struct decoded_record){.json = json};
		return false;
	}
	decoded->why[0] = '\0';
	error = validate(&reading, json, &decoded->record, decoded->why);
	decoded->is_valid = error == SYNOD_OK;
	if (error == SYNOD_BAD_MESSAGE)
		error = read_foreign(&reading, json, decoded);
	decoded->is_well_formed = error == SYNOD_OK;
	if (error == SYNOD_BAD_MESSAGE) {
		reading.instance.maintenance = nonempty_or(reading.instance.maintenance, NULL);
		decoded->record = record_copy(&reading.instance);
	}
	decoded->stored_check_count = reading.instance.check_count;
	decoded->json = json;
	reading_fini(&reading);
	return decoded->record != NULL;
}

bool
record_decode(const char *id, struct slice text, struct decoded_record *decoded)
{
	bool has_memory = record_decode_native(id, text, decoded);
	const cJSON *json = decoded->json;

	if (decoded->is_valid) /* otherwise read_foreign() has done it */
		consul_fields_decode(&decoded->consul, json_get(json, "consul"));
	decoded->stored.state = json_get_string(json, "state");
	decoded->stored.maintenance = json_get_string(json, "maintenance");
	decoded->stored.weight = json_get_number(json, "weight");
	decoded->stored.tags = json_get(json, "tags");
	decoded->stored.has_metadata = json_get(json, "metadata") != NULL;
	return has_memory;
}

bool
record_decode_node(const char *id, const struct synod_node *node, struct decoded_record *decoded)
{
	struct synod_instance *instance;

	if (!record_decode(id, (struct slice){node->data, node->size}, decoded))
		return false;
	instance = &decoded->record->instance;
	instance->is_suspect = node->stat.kind == SYNOD_SUSPECT;
	instance->owner = node->stat.owner;
	instance->created = node->stat.created;
	instance->modified = node->stat.modified;
	return true;
}

int
record_state_of(const cJSON *object)
{
	const cJSON *state = json_get(object, "state");

	return json_is_absent(state) ? SYNOD_PASSING : record_health_of(json_as_text(state));
}

void
decoded_record_fini(struct decoded_record *decoded)
{
	record_release(decoded->record);
	cJSON_Delete(decoded->json);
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

static bool
add_field(cJSON *object, const struct field *field, const struct synod_instance *instance)
{
	const void *value = (const char *)instance + field->offset;

	switch (field->type) {
	case TEXT: return add_text(object, field->name, *(const char *const *)value);
	case NUMBER:
		return cJSON_AddNumberToObject(object, field->name, *(const unsigned *)value) !=
		       NULL;
	case STATE: return add_text(object, field->name, synod_health_name(instance->health));
	case TAGS: return add_tags(object, instance);
	case METADATA: break;
	}
	return add_metadata(object, instance);
}

static char *
print(const struct synod_instance *instance)
{
	cJSON *object = cJSON_CreateObject();
	bool has_memory = object != NULL;
	char *text = NULL;

	for (size_t i = 0; i < FIELD_COUNT && has_memory; i++)
		has_memory = add_field(object, &fields[i], instance);
	if (has_memory && add_text(object, "maintenance", nonempty_or(instance->maintenance, "")))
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
