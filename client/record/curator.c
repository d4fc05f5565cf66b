/*
 * Reads the fields of Curator's ServiceInstance that native records do not have.
 *
 *   sslPort   the port if there is no other, and the metadata "ssl_port"
 *   enabled   false means draining
 *   payload   a string is the metadata "payload"; of an object, the strings are metadata.  Spring
 *             Cloud keeps them in payload.metadata, with its own "instance_status"
 */
#include "client/record/curator.h"

#include <stdio.h>
#include <string.h>

#include "client/record/json_access.h"
#include "shared/base/utf8.h"

/* Return 0 unless ITEM is a port number. */
static unsigned
port_of(const cJSON *item)
{
	if (!cJSON_IsNumber(item) || item->valueint < 1 || item->valueint > 65535)
		return 0;
	return item->valueint == item->valuedouble ? (unsigned)item->valueint : 0;
}

static bool
is_metadata_name(const char *name)
{
	struct slice rest = slice_of(name);

	while (rest.size > 0) {
		uint32_t code = 0;
		size_t size = utf8_character(rest, &code);

		if (size == 0 || utf8_is_control(code))
			return false;
		rest = (struct slice){rest.bytes + size, rest.size - size};
	}
	return name[0] != '\0' && strcmp(name, "@class") != 0;
}

/* A payload belongs to the application: a pair that cannot be metadata is left out, and does not
 * make the record malformed. */
static void
add_pair(struct synod_instance *instance, struct curator_fields *fields, const char *name,
         const char *value)
{
	if (value == NULL || instance->metadata_count == RECORD_LIST_MAX ||
	    !is_metadata_name(name) || !utf8_is_valid(slice_of(value)))
		return;
	for (size_t i = 0; i < instance->metadata_count; i++)
		if (strcmp(fields->metadata[i].name, name) == 0)
			return;
	fields->metadata[instance->metadata_count++] = (struct synod_pair){name, value};
}

static void
read_metadata(const cJSON *object, struct synod_instance *instance, struct curator_fields *fields)
{
	const cJSON *payload = json_get(object, "payload");
	unsigned ssl_port = port_of(json_get(object, "sslPort"));

	instance->metadata = fields->metadata;
	if (ssl_port != 0) {
		snprintf(fields->ssl_port, sizeof fields->ssl_port, "%u", ssl_port);
		add_pair(instance, fields, "ssl_port", fields->ssl_port);
	}
	add_pair(instance, fields, "payload", cJSON_GetStringValue(payload));
	if (cJSON_IsObject(json_get(payload, "metadata")))
		payload = json_get(payload, "metadata");
	if (!cJSON_IsObject(payload))
		return;
	for (const cJSON *item = payload->child; item != NULL; item = item->next)
		add_pair(instance, fields, item->string, cJSON_GetStringValue(item));
}

static bool
is_disabled(const cJSON *object)
{
	const char *status = json_get_string(json_get(json_get(object, "payload"), "metadata"),
	                                     "instance_status");

	return cJSON_IsFalse(json_get(object, "enabled")) ||
	       (status != NULL && strcmp(status, "OUT_OF_SERVICE") == 0);
}

bool
record_is_of_curator(const cJSON *object)
{
	return cJSON_IsString(json_get(object, "serviceType")) &&
	       cJSON_IsNumber(json_get(object, "registrationTimeUTC"));
}

void
record_read_curator(const cJSON *object, struct synod_instance *instance,
                    struct curator_fields *fields)
{
	if (!record_is_of_curator(object))
		return;
	if (instance->port == 0)
		instance->port = port_of(json_get(object, "sslPort"));
	if (!cJSON_IsString(json_get(object, "state")) && is_disabled(object))
		instance->health = SYNOD_DRAINING;
	if (instance->metadata_count == 0)
		read_metadata(object, instance, fields);
}
