/* Encodes service instances. */
#include "client/json/instance.h"

static void
write_check(struct json_writer *json, const struct synod_check_result *check)
{
	json_open(json, NULL, '{');
	json_string(json, "id", check->id);
	json_string(json, "name", check->name);
	json_string(json, "notes", check->notes);
	json_string(json, "kind", synod_check_kind_name(check->kind));
	json_string(json, "status", synod_health_name(check->status));
	json_string(json, "output", check->output);
	json_string(json, "source", synod_check_source_name(check->source));
	json_number(json, "since_ms", check->since_ms);
	json_bool(json, "protected", check->is_protected);
	json_number(json, "ttl_ms", check->ttl_ms);
	json_number(json, "deregister_after_ms", check->deregister_after_ms);
	json_close(json, '}');
}

void
json_instance_fields(struct json_writer *json, const struct synod_instance *instance)
{
	json_string(json, "id", instance->id);
	json_string(json, "address", instance->address);
	json_number(json, "port", instance->port);
	json_string(json, "state", synod_health_name(instance->health));
	json_bool(json, "suspect", instance->is_suspect);
	json_number(json, "weight", instance->weight);
	json_string(json, "zone", instance->zone);
	json_string(json, "version", instance->version);
	json_open(json, "tags", '[');
	for (size_t i = 0; i < instance->tag_count; i++)
		json_string(json, NULL, instance->tags[i]);
	json_close(json, ']');
	json_open(json, "metadata", '{');
	for (size_t i = 0; i < instance->metadata_count; i++)
		json_string(json, instance->metadata[i].name, instance->metadata[i].value);
	json_close(json, '}');
}

void
json_instance_details(struct json_writer *json, const struct synod_instance *instance)
{
	json_number(json, "owner", instance->owner);
	json_number(json, "created", instance->created);
	json_number(json, "modified", instance->modified);
	json_open(json, "checks", '[');
	for (size_t i = 0; i < instance->check_count; i++)
		write_check(json, &instance->checks[i]);
	json_close(json, ']');
	json_string(json, "maintenance", instance->maintenance);
}

void
json_instance(struct json_writer *json, const char *key, const struct synod_instance *instance)
{
	json_open(json, key, '{');
	json_instance_fields(json, instance);
	json_instance_details(json, instance);
	json_close(json, '}');
}

void
json_lookup_counts(struct json_writer *json, const struct lookup_counts *counts)
{
	json_open(json, "lookup_counts", '{');
	for (unsigned status = 0; status < LOOKUP_STATUSES; status++)
		if (status != LOOKUP_HIDDEN || counts->by_status[status] > 0)
			json_number(json, lookup_status_name(status), counts->by_status[status]);
	json_close(json, '}');
}
