/* Applies a registration to an instance record. */
#include <stdio.h>
#include <string.h>

#include "client/record/instance_error.h"
#include "client/record/instance_record.h"
#include "client/record/json_access.h"
#include "client/record/json_text.h"
#include "client/record/record.h"

#define DEFAULT_ID_SIZE 24

/* The ids of a registration's checks, including the default ones. */
struct check_ids {
	const char *ids[INSTANCE_CHECKS_MAX];
	char defaults[INSTANCE_CHECKS_MAX][DEFAULT_ID_SIZE];
	size_t count;
};

static bool
has_id(const struct synod_check_definition *definition)
{
	return definition->id != NULL && definition->id[0] != '\0';
}

static bool
contains(const struct check_ids *ids, const char *id)
{
	for (size_t i = 0; i < ids->count; i++)
		if (ids->ids[i] != NULL && strcmp(ids->ids[i], id) == 0)
			return true;
	return false;
}

static void
set_default_id(struct check_ids *ids, size_t index, const char *kind)
{
	char *id = ids->defaults[index];

	snprintf(id, DEFAULT_ID_SIZE, "%s", kind);
	for (unsigned number = 2; contains(ids, id); number++)
		snprintf(id, DEFAULT_ID_SIZE, "%s-%u", kind, number);
	ids->ids[index] = id;
}

static int
name_checks(const struct instance_registration *registration, struct check_ids *ids, char *why)
{
	const struct synod_check_definition *checks = registration->checks;

	if (registration->check_count > INSTANCE_CHECKS_MAX)
		return instance_error(why, SYNOD_LIMIT, "an instance can have at most %d checks",
		                      INSTANCE_CHECKS_MAX);
	ids->count = registration->check_count;
	for (size_t i = 0; i < ids->count; i++) {
		int error = check_definition_validate(&checks[i], why);

		if (error != SYNOD_OK)
			return error;
		if (has_id(&checks[i]) && contains(ids, checks[i].id))
			return instance_error(why, SYNOD_BAD_ARGUMENT,
			                      "two checks have the id '%.200s'", checks[i].id);
		ids->ids[i] = has_id(&checks[i]) ? checks[i].id : NULL;
	}
	for (size_t i = 0; i < ids->count; i++)
		if (ids->ids[i] == NULL)
			set_default_id(ids, i, synod_check_kind_name(checks[i].kind));
	return SYNOD_OK;
}

static int
register_checks(struct instance_record *record, const struct instance_registration *registration,
                char *why)
{
	struct check_ids ids = {0};
	int error = name_checks(registration, &ids, why);

	if (error != SYNOD_OK)
		return error;
	for (size_t i = record->check_count; i-- > 0 && !registration->keep_other_checks;)
		if (!contains(&ids, record->checks[i].id) && !check_is_host(record->checks[i].id))
			instance_record_remove_check(record, record->checks[i].id, NULL);
	for (size_t i = 0; i < ids.count && error == SYNOD_OK; i++) {
		struct synod_check_definition named = registration->checks[i];

		named.id = ids.ids[i];
		error = instance_record_put_check(record, &named, why);
	}
	return error;
}

static int
register_state(struct instance_record *record, int health, char *why)
{
	if (health < 0)
		return instance_error(
			why, SYNOD_BAD_ARGUMENT,
			"state: must be passing, warning, starting, critical or draining");
	record->is_draining |= health == SYNOD_DRAINING;
	record->health = health == SYNOD_DRAINING ? SYNOD_PASSING : (enum synod_health)health;
	return SYNOD_OK;
}

static int
register_fields(struct instance_record *record, const cJSON *object, struct slice text, char *why)
{
	static const char *const replaced[] = {"address", "port", "weight",  "zone",
	                                       "version", "tags", "metadata"};
	const struct slice absent = {NULL, 0};
	struct json_items rest = json_text_items(text);

	for (size_t i = 0; i < sizeof replaced / sizeof replaced[0]; i++)
		if (json_get(object, replaced[i]) == NULL)
			instance_record_set_field(record, replaced[i], absent);
	for (const cJSON *item = object->child; item != NULL; item = item->next) {
		struct slice value = json_text_next(&rest);

		if (strcmp(item->string, "checks") == 0 || strcmp(item->string, "maintenance") == 0)
			return instance_error(why, SYNOD_BAD_ARGUMENT,
			                      "%s: a registration cannot set this field",
			                      item->string);
		if (strcmp(item->string, "state") != 0 &&
		    strcmp(item->string, RECORD_UNDRAINED_STATE) != 0)
			instance_record_set_field(record, item->string,
			                          cJSON_IsNull(item) ? absent : value);
	}
	return register_state(record, record_state_of(object), why);
}

/* A dormant instance counts as deregistered, so a registration inherits no status and no drain. */
static void
reset_if_dormant(struct instance_record *record)
{
	const struct synod_instance instance = {.checks = record->checks,
	                                        .check_count = record->check_count};

	if (!instance_is_dormant(&instance))
		return;
	record->check_count = 0;
	record->has_new_checks = true;
	record->is_draining = false;
	record->maintenance = NULL;
}

int
instance_record_register(struct instance_record *record,
                         const struct instance_registration *registration, char *why)
{
	const char *problem = "not a JSON object";
	cJSON *json = json_text_parse(registration->fields, &problem);
	int error;

	reset_if_dormant(record);
	if (json != NULL)
		instance_record_take(record, json);
	if (!cJSON_IsObject(json))
		return instance_error(why, SYNOD_BAD_ARGUMENT, "the instance: %s",
		                      json == NULL ? problem : "not a JSON object");
	error = register_fields(record, json, registration->fields, why);
	if (error != SYNOD_OK)
		return error;
	record->exists = record->is_registered = record->needs_room = true;
	record->is_malformed = record->is_deregistered = false;
	record->lease = registration->lease;
	return register_checks(record, registration, why);
}
