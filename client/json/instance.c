/* Encodes service instances. */
#include "client/json/instance.h"

void
json_instance(struct json_writer *json, const char *key, const struct synod_instance *instance)
{
	json_open(json, key, '{');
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
	json_number(json, "owner", instance->owner);
	json_number(json, "created", instance->created);
	json_number(json, "modified", instance->modified);
	json_close(json, '}');
}
