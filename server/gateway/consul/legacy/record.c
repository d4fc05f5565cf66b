/* Builds and updates service records in the format of release 0.2.0. */
#include "server/gateway/consul/legacy/record.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/gateway/consul/definition/definition.h"
#include "server/gateway/consul_format/record_format.h"
#include "shared/base/error.h"
#include "shared/base/utf8.h"
#include "shared/net/naming.h"
#include "shared/net/wildcard.h"
#include "shared/protocol/check_nodes.h"

#define TTL_MIN_MS 1000
#define TTL_MAX_MS 604800000

/* The default and the minimum of DeregisterCriticalServiceAfter. */
#define RETENTION_DEFAULT_MS 259200000
#define RETENTION_MIN_MS     60000

__attribute__((format(printf, 2, 3))) static bool
fail(char reason[400], const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(reason, 400, format, arguments);
	va_end(arguments);
	return false;
}

cJSON *
legacy_consul_fields(const cJSON *record)
{
	return cJSON_GetObjectItemCaseSensitive(record, "consul");
}

const char *
legacy_field(const cJSON *record, const char *field)
{
	return consul_json_string(legacy_consul_fields(record), field);
}

void
legacy_record_path(const cJSON *record, char path[CONSUL_PATH_SIZE])
{
	snprintf(path, CONSUL_PATH_SIZE, SERVICES_PATH "/%s/%s", legacy_field(record, "service"),
	         legacy_field(record, "instance"));
}

static void
set(cJSON *json, const char *field, cJSON *value)
{
	cJSON_DeleteItemFromObjectCaseSensitive(json, field);
	if (value != NULL)
		cJSON_AddItemToObject(json, field, value);
}

void
legacy_set_field(cJSON *record, const char *field, const char *text)
{
	set(legacy_consul_fields(record), field, text != NULL ? cJSON_CreateString(text) : NULL);
}

static bool
is_check_status(const char *text)
{
	return strcmp(text, "passing") == 0 || strcmp(text, "warning") == 0 ||
	       strcmp(text, "critical") == 0;
}

void
legacy_update_state(cJSON *record)
{
	const cJSON *fields = legacy_consul_fields(record);
	const char *status = consul_json_string(fields, "status");

	set(record, "state",
	    cJSON_CreateString(cJSON_HasObjectItem(fields, "maintenance") ? "draining"
	                       : status[0] != '\0'                        ? status
	                                                                  : "passing"));
}

static bool
is_record_name(const char *name)
{
	return naming_check_name(name) == NULL && strcmp(name, ".") != 0 && strcmp(name, "..") != 0;
}

bool
legacy_is_entry(const cJSON *record)
{
	return is_record_name(legacy_field(record, "service")) &&
	       is_record_name(legacy_field(record, "instance"));
}

bool
legacy_has_ttl(const cJSON *record)
{
	return cJSON_HasObjectItem(legacy_consul_fields(record), "ttl_ms");
}

void
legacy_set_expired(cJSON *record)
{
	legacy_set_field(record, "status", "critical");
	legacy_set_field(record, "output", "TTL expired");
	legacy_update_state(record);
}

/* Return the type of CHECK if a member would have to run it, or NULL. */
static const char *
active_check_type(const cJSON *check)
{
	static const char *const kinds[] = {"HTTP",  "TCP",       "Script",    "Args",
	                                    "GRPC",  "UDP",       "H2PING",    "AliasService",
	                                    "Shell", "AliasNode", "OSService", "DockerContainerID"};

	for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
		const cJSON *value = cJSON_GetObjectItem(check, kinds[i]);

		if ((cJSON_IsString(value) && value->valuestring[0] != '\0') ||
		    cJSON_GetArraySize(value) > 0)
			return kinds[i];
	}
	return NULL;
}

bool
legacy_set_check(cJSON *record, const cJSON *json, char reason[400])
{
	cJSON *fields = legacy_consul_fields(record);
	const char *active_type = active_check_type(json), *ttl = consul_json_string(json, "TTL");
	const char *status = consul_json_string(json, "Status"),
		   *id = consul_json_string(json, "CheckID");
	char text[300];
	const char *retention = consul_json_string(json, "DeregisterCriticalServiceAfter");
	uint64_t ttl_ms = 0, retention_ms = RETENTION_DEFAULT_MS;

	if (id[0] == '\0')
		id = consul_json_string(json, "ID");
	if (active_type != NULL)
		return fail(reason, "a check with %s " LEGACY_UPGRADE_HINT, active_type);
	if (ttl[0] == '\0' && status[0] == '\0')
		return fail(reason, "a check needs a TTL, for example \"TTL\": \"10s\"");
	if (ttl[0] != '\0' &&
	    (!consul_parse_duration(ttl, &ttl_ms) || ttl_ms < TTL_MIN_MS || ttl_ms > TTL_MAX_MS))
		return fail(reason, "invalid TTL '%.40s': must be between 1s and 168h", ttl);
	if (status[0] != '\0' && !is_check_status(status))
		return fail(reason,
		            "invalid check status '%.40s': must be passing, warning or critical",
		            status);
	snprintf(text, sizeof text, "service:%.255s", consul_json_string(fields, "id"));
	legacy_set_field(record, "check_id", id[0] != '\0' ? id : text);
	snprintf(text, sizeof text, "Service '%.63s' check", consul_json_string(fields, "service"));
	legacy_set_field(record, "check_name",
	                 consul_json_string(json, "Name")[0] ? consul_json_string(json, "Name")
	                                                     : text);
	legacy_set_field(record, "notes", consul_json_string(json, "Notes"));
	legacy_set_field(record, "status", status[0] != '\0' ? status : "critical");
	if (retention[0] != '\0' && !consul_parse_duration(retention, &retention_ms))
		return fail(reason,
		            "DeregisterCriticalServiceAfter must be a duration such as \"90m\"");
	retention_ms = retention_ms > RETENTION_MIN_MS ? retention_ms : RETENTION_MIN_MS;
	set(fields, "forget_ms", ttl_ms > 0 ? cJSON_CreateNumber((double)retention_ms) : NULL);
	set(fields, "ttl_ms", ttl_ms > 0 ? cJSON_CreateNumber((double)ttl_ms) : NULL);
	return true;
}

static bool
parse_checks(cJSON *record, const cJSON *json, char reason[400])
{
	const cJSON *check = cJSON_GetObjectItem(json, "Check");
	const cJSON *checks = cJSON_GetObjectItem(json, "Checks");

	if (cJSON_GetArraySize(checks) + (cJSON_GetArraySize(check) > 0) > 1)
		return fail(reason, "a second check " LEGACY_UPGRADE_HINT);
	if (cJSON_GetArraySize(checks) == 1)
		check = checks->child;
	return cJSON_GetArraySize(check) == 0 || legacy_set_check(record, check, reason);
}

/* The rule for tags and metadata keys (discovery.h). */
static bool
is_printable(const char *text)
{
	for (const char *c = text; *c != '\0'; c++)
		if ((uint8_t)*c < ' ' || *c == 0x7f)
			return false;
	return utf8_is_valid(slice_of(text));
}

static bool
is_address(const char *text)
{
	return text[0] != '\0' && consul_is_host(text);
}

static bool
are_valid_strings(const cJSON *list)
{
	const cJSON *item;

	cJSON_ArrayForEach(item, list)
	{
		const char *word = item->string != NULL ? item->string : item->valuestring;

		if (!cJSON_IsString(item) || word[0] == '\0' || !is_printable(word) ||
		    !utf8_is_valid(slice_of(item->valuestring)))
			return false;
	}
	return true;
}

static bool
parse_tags_and_meta(cJSON *record, const cJSON *json, char reason[400])
{
	const cJSON *tags = cJSON_GetObjectItem(json, "Tags");
	const cJSON *meta = cJSON_GetObjectItem(json, "Meta");

	if (!are_valid_strings(tags) || (cJSON_IsObject(tags) && tags->child != NULL))
		return fail(reason, "Tags must be an array of non-empty UTF-8 strings without "
		                    "control characters");
	if (!are_valid_strings(meta) || (cJSON_IsArray(meta) && meta->child != NULL))
		return fail(reason, "Meta must be an object with UTF-8 string values, and with "
		                    "non-empty keys without control characters");
	if (cJSON_GetArraySize(tags) > 64 || cJSON_GetArraySize(meta) > 64)
		return fail(reason, "a service can have at most 64 tags and 64 Meta keys");
	if (cJSON_GetArraySize(tags) > 0)
		set(record, "tags", cJSON_Duplicate(tags, true));
	if (cJSON_GetArraySize(meta) > 0)
		set(record, "metadata", cJSON_Duplicate(meta, true));
	return true;
}

static bool
parse_port_and_weight(cJSON *record, const cJSON *json, char reason[400])
{
	const cJSON *port = cJSON_GetObjectItem(json, "Port");
	const cJSON *weight = cJSON_GetObjectItem(cJSON_GetObjectItem(json, "Weights"), "Passing");

	if (port != NULL && !cJSON_IsNull(port) &&
	    (!cJSON_IsNumber(port) || port->valuedouble < 0 || port->valuedouble > 65535))
		return fail(reason, "Port must be a number between 0 and 65535");
	if (weight != NULL &&
	    (!cJSON_IsNumber(weight) || weight->valuedouble < 1 || weight->valuedouble > 65535))
		return fail(reason, "Weights.Passing must be a number between 1 and 65535");
	if (port != NULL && cJSON_IsNumber(port) && port->valueint > 0)
		set(record, "port", cJSON_CreateNumber(port->valueint));
	if (weight != NULL)
		set(record, "weight", cJSON_CreateNumber(weight->valueint));
	return true;
}

cJSON *
legacy_record_new(const cJSON *json, const char *node, const char *node_address,
                  const char *address, char reason[400])
{
	const char *name = consul_json_string(json, "Name"), *id = consul_json_string(json, "ID");
	const char *service_address = consul_json_string(json, "Address");
	char instance[SERVICE_NAME_MAX + 1];
	cJSON *record = cJSON_CreateObject();

	if (name[0] == '\0')
		name = consul_json_string(json, "Service");
	if (id[0] == '\0')
		id = name;
	consul_instance_name(node, id, instance);
	set(record, "address", cJSON_CreateString(service_address[0] ? service_address : address));
	set(record, "consul", cJSON_CreateObject());
	legacy_set_field(record, "node", node);
	legacy_set_field(record, "node_address", node_address);
	legacy_set_field(record, "id", id);
	legacy_set_field(record, "service", name);
	legacy_set_field(record, "instance", instance);
	if (name[0] == '\0')
		fail(reason, "Missing service name");
	else if (naming_check_name(name) != NULL || strlen(name) > SERVICE_NAME_MAX)
		fail(reason,
		     "invalid service name '%.80s': use 1 to 63 letters, digits, '.', '_' or '-'",
		     name);
	else if (address_is_wildcard(service_address) || address_is_wildcard(node_address))
		fail(reason, "invalid Address: a wildcard, which callers cannot connect to");
	else if (!is_address(consul_json_string(record, "address")))
		fail(reason,
		     "invalid Address '%.100s': must be a host name or an IP address, without a "
		     "port",
		     consul_json_string(record, "address"));
	else if (strlen(id) > 200)
		fail(reason, "the service ID is longer than 200 bytes");
	else if (parse_tags_and_meta(record, json, reason) &&
	         parse_port_and_weight(record, json, reason) &&
	         parse_checks(record, json, reason)) {
		legacy_update_state(record);
		return record;
	}
	cJSON_Delete(record);
	return NULL;
}
