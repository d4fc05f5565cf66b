/* Starts and ends the drain of a host. */
#include "client/record/host_record.h"

#include <cjson/cJSON.h>

#include "client/base/arena.h"
#include "shared/base/json_writer.h"

/* Set NAME to VALUE, which OBJECT takes, in its present position.  A NULL VALUE removes it. */
static bool
set_member(cJSON *object, const char *name, cJSON *value)
{
	if (value == NULL) {
		cJSON_DeleteItemFromObjectCaseSensitive(object, name);
		return true;
	}
	if (cJSON_GetObjectItemCaseSensitive(object, name) != NULL
	            ? cJSON_ReplaceItemInObjectCaseSensitive(object, name, value)
	            : cJSON_AddItemToObject(object, name, value))
		return true;
	cJSON_Delete(value);
	return false;
}

static bool
set_entry(cJSON *consul, const char *table, const char *id, cJSON *value)
{
	cJSON *entries;

	if (!cJSON_IsObject(cJSON_GetObjectItemCaseSensitive(consul, table)))
		set_member(consul, table, cJSON_CreateObject());
	entries = cJSON_GetObjectItemCaseSensitive(consul, table);
	return set_member(entries, id, value) && entries != NULL &&
	       (entries->child != NULL || set_member(consul, table, NULL));
}

void
host_record_set_check_entry(struct instance_record *record, const char *table, const char *id,
                            cJSON *value)
{
	cJSON *consul = instance_record_parse_field(record, "consul");

	if (cJSON_IsObject(consul)) {
		char *text =
			set_entry(consul, table, id, value) ? cJSON_PrintUnformatted(consul) : NULL;

		if (text != NULL)
			instance_record_set_field(record, "consul", slice_of(text));
		record->arena->has_failed |= text == NULL;
		cJSON_free(text);
	} else {
		cJSON_Delete(value);
	}
	cJSON_Delete(consul);
}

/* Return the address of the clients of /v1/agent that are on HOST.  A node of /v1/catalog has none.
 */
static const char *
agent_of(const struct host_identity *host)
{
	char ip[HOST_IP_SIZE];

	if (host->is_member)
		return host->address;
	return host_format_ip(host->name, ip) != NULL ? host->name : NULL;
}

static int
create(struct instance_record *record, const struct host_identity *host, char *why)
{
	struct json_writer json = {0};
	int error = SYNOD_NO_MEMORY;

	json_open(&json, NULL, '{');
	json_string(&json, "address", host->address);
	json_open(&json, "consul", '{');
	json_string(&json, "node", host->name);
	json_number(&json, "format", CONSUL_RECORD_FORMAT);
	if (agent_of(host) != NULL)
		json_string(&json, "host", host->address);
	json_close(&json, '}');
	json_close(&json, '}');
	if (!json.text.failed)
		error = instance_record_register(
			record, &(struct instance_registration){.fields = buffer_slice(&json.text)},
			why);
	json_fini(&json);
	return error;
}

int
host_record_drain_for(struct instance_record *record, const char *owner, const char *reason,
                      char *why)
{
	if (!record->is_draining && owner != NULL)
		host_record_set_check_entry(record, "check_hosts", NODE_MAINTENANCE_ID,
		                            cJSON_CreateString(owner));
	return instance_record_drain(record, reason, why);
}

int
host_record_drain(struct instance_record *record, const struct host_identity *host,
                  const char *reason, char *why)
{
	int error = record->exists ? SYNOD_OK : create(record, host, why);

	return error == SYNOD_OK ? host_record_drain_for(record, agent_of(host), reason, why)
	                         : error;
}

int
host_record_undrain(struct instance_record *record, char *why)
{
	if (!record->is_draining)
		return SYNOD_OK;
	host_record_set_check_entry(record, "check_hosts", NODE_MAINTENANCE_ID, NULL);
	return instance_record_undrain(record, why);
}
