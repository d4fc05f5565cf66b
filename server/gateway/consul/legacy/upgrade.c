/* Converts a service record of release 0.2.0 (record.h) to the present format. */
#include <stdio.h>

#include "client/record/json_access.h"
#include "client/record/json_text.h"
#include "server/gateway/consul/agent/record.h"
#include "server/gateway/consul/legacy/legacy.h"
#include "shared/base/check.h"

/* A suspect with at least this much time left is held by mass-expiry protection. */
#define PROTECTED_SUSPECT_MS 3600000

static uint64_t
integer_of(double number)
{
	return number > 0 && number < 1e15 ? (uint64_t)number : 0;
}

/* Copy TEXT, which may be NULL, to COPY.  Cut it after a whole character if it does not fit. */
static const char *
shortened(const char *text, char *copy, size_t size)
{
	text = nonempty_or(text, "");
	snprintf(copy, size, "%.*s", (int)json_text_prefix(text, size - 1).size, text);
	return copy;
}

static int
upgrade_check(struct instance_record *record, const struct consul_fields *old, char *why)
{
	char id[CHECK_ID_MAX + 1], name[CHECK_ID_MAX + 1], notes[CHECK_NOTES_MAX + 1];
	struct synod_check_definition check = {
		.kind = integer_of(old->ttl_ms.value) > 0 ? SYNOD_CHECK_TTL : SYNOD_CHECK_EXTERNAL,
		.id = shortened(old->check_id, id, sizeof id),
		.name = shortened(old->check_name, name, sizeof name),
		.notes = shortened(old->notes, notes, sizeof notes),
		.ttl_ms = integer_of(old->ttl_ms.value),
		.deregister_after_ms = integer_of(old->forget_ms.value),
		.has_status = true,
		.output = nonempty_or(old->output, ""),
	};

	if (!consul_parse_status(nonempty_or(old->status, ""), &check.status))
		return SYNOD_OK;
	if (record->stat.kind == SYNOD_SUSPECT && record->stat.ttl_ms < PROTECTED_SUSPECT_MS) {
		check.status = SYNOD_CRITICAL;
		check.output = "TTL expired";
	}
	return instance_record_put_check(record, &check, why);
}

static int
upgrade_fields(struct instance_record *record, const struct consul_fields *old,
               bool is_from_catalog, char *why)
{
	static const char *const kept[] = {"address", "port", "weight",  "zone",
	                                   "version", "tags", "metadata"};
	cJSON *fields = cJSON_CreateObject(), *consul = cJSON_CreateObject();
	bool has_memory = true;
	double weight;

	for (size_t i = 0; i < sizeof kept / sizeof kept[0]; i++)
		json_set(fields, kept[i], instance_record_parse_field(record, kept[i]));
	weight = json_get_number(fields, "weight");
	for (enum consul_field name = CONSUL_FIELD_node; name <= CONSUL_FIELD_instance; name++)
		has_memory &= consul_fields_copy(consul, old, name);
	has_memory &=
		consul_fields_write(consul, &(struct consul_fields){0},
	                            &(struct consul_fields){
					    .format = {true, CONSUL_RECORD_FORMAT},
					    .weight_warning = {integer_of(weight) > 1, weight},
				    });
	CHECK(has_memory);
	/* All members must write the same text, so this field stays last. */
	if (is_from_catalog && integer_of(old->ttl_ms.value) == 0)
		cJSON_AddTrueToObject(consul, consul_field_name(CONSUL_FIELD_catalog));
	return consul_record_register(record, fields, consul, why);
}

int
agent_record_upgrade(struct instance_record *record, bool is_from_catalog, char *why)
{
	const struct consul_fields old = record->consul;
	int error;

	if (!legacy_is_unconverted(record))
		return SYNOD_OK;
	error = upgrade_fields(record, &old, is_from_catalog, why);
	if (error == SYNOD_OK)
		error = upgrade_check(record, &old, why);
	if (error == SYNOD_OK && old.maintenance != NULL)
		error = instance_record_drain(record, old.maintenance, why);
	return error;
}
