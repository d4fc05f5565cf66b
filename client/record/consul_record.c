/* Keeps the text of a record's "consul" object in step with its fields. */
#include "client/record/consul_record.h"

#include "client/base/arena.h"
#include "client/record/json_access.h"

int
consul_record_register(struct instance_record *record, cJSON *fields, cJSON *consul, char *why)
{
	struct instance_registration registration = {.keep_other_checks = true};
	char *text = consul != NULL && json_set(fields, "consul", consul)
	                     ? cJSON_PrintUnformatted(fields)
	                     : NULL;
	int error = SYNOD_NO_MEMORY;

	if (text != NULL) {
		registration.fields = slice_of(text);
		error = instance_record_register(record, &registration, why);
	}
	cJSON_free(text);
	cJSON_Delete(fields);
	return error;
}

static void
store(struct instance_record *record, bool has_memory)
{
	record->arena->has_failed |= !has_memory;
	consul_fields_decode(&record->consul, record->consul.object);
	instance_record_print_field(record, "consul", record->consul.object);
}

void
consul_record_update(struct instance_record *record, const struct consul_fields *changed)
{
	if (record->consul.object != NULL)
		store(record, consul_fields_write(record->consul.object, &record->consul, changed));
}

void
consul_record_set_entry(struct instance_record *record, enum consul_field table, const char *id,
                        cJSON *value)
{
	const char *name = consul_field_name(table);
	cJSON *object = record->consul.object, *entries;
	bool has_memory;

	if (object == NULL) {
		cJSON_Delete(value);
		return;
	}
	if (!cJSON_IsObject(json_get(object, name)))
		json_set(object, name, value != NULL ? cJSON_CreateObject() : NULL);
	entries = json_get(object, name);
	has_memory = json_set(cJSON_IsObject(entries) ? entries : NULL, id, value);
	if (entries != NULL && entries->child == NULL)
		json_set(object, name, NULL);
	store(record, has_memory);
}

void
consul_record_set_agent_check(struct instance_record *record, const char *id, const char *kind,
                              uint64_t sequence)
{
	const cJSON *old = json_get(record->consul.agent_checks, id);
	cJSON *entry = cJSON_IsObject(old) ? cJSON_Duplicate(old, true) : cJSON_CreateObject();
	cJSON *value =
		kind != NULL ? cJSON_CreateString(kind) : cJSON_CreateNumber((double)sequence);

	record->arena->has_failed |=
		value == NULL || !json_set(entry, kind != NULL ? "kind" : "sequence", value);
	consul_record_set_entry(record, CONSUL_FIELD_agent_checks, id, entry);
}
