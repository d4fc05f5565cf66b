/* Starts and ends the drain of a host. */
#include "client/record/host_record.h"

#include <cjson/cJSON.h>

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
	const struct consul_fields consul = {
		.node = host->name,
		.format = {true, CONSUL_RECORD_FORMAT},
		.host = agent_of(host) != NULL ? host->address : NULL,
	};
	cJSON *fields = cJSON_CreateObject();

	if (cJSON_AddStringToObject(fields, "address", host->address) != NULL)
		return consul_record_register(record, fields, consul_fields_encode(&consul), why);
	cJSON_Delete(fields);
	return SYNOD_NO_MEMORY;
}

int
host_record_drain_for(struct instance_record *record, const char *owner, const char *reason,
                      char *why)
{
	if (!record->is_draining && owner != NULL)
		consul_record_set_entry(record, CONSUL_FIELD_check_hosts, NODE_MAINTENANCE_ID,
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
	consul_record_set_entry(record, CONSUL_FIELD_check_hosts, NODE_MAINTENANCE_ID, NULL);
	return instance_record_undrain(record, why);
}
