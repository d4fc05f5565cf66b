/*
 * Service records, as Consul's API writes and presents them.
 *
 * discovery.h defines the record.  One that was registered through this API has an extra field,
 * which other clients ignore:
 *
 *   "consul": {"node": "a", "node_address": "10.0.0.7", "id": "web:1", "service": "web",
 *              "instance": "web-1-5a0c...", "ttl_ms": 10000, "forget_ms": 259200000,
 *              "lease": "17", "check_id": "service:web:1", "check_name": "...", "notes": "...",
 *              "status": "passing", "output": "...", "maintenance": "REASON"}
 *
 * A copy of the record, the agent entry, is stored below AGENTS_PATH/NODE.  It lets a member find
 * its services by ID, even after their TTL has expired.
 */
#ifndef SERVER_GATEWAY_CONSUL_SERVICE_RECORD_H
#define SERVER_GATEWAY_CONSUL_SERVICE_RECORD_H

#include "server/gateway/consul/consul.h"

#define SERVICE_NAME_MAX 63 /* also for the names of instances and nodes */

/* ---- records (service_record.c) ---- */

/* Build a record from the service definition JSON.  ADDRESS is used if the definition has none.
 * If the definition is invalid, set REASON and return NULL. */
cJSON *record_from_registration(const cJSON *json, const char *node, const char *node_address,
                                const char *address, char reason[400]);

/* Store the check definition JSON in RECORD.  If it is invalid, set REASON and return false. */
bool record_set_check(cJSON *record, const cJSON *json, char reason[400]);

/* Derive the record's "state" from its maintenance mode and its check status. */
void record_update_state(cJSON *record);

/* Access the record's "consul" object.  A missing field reads as ""; setting NULL removes it. */
cJSON *record_consul_fields(const cJSON *record);
const char *record_field(const cJSON *record, const char *field);
void record_set_field(cJSON *record, const char *field, const char *text);

bool consul_is_check_status(const char *text);

/* ---- responses (service_json.c) ---- */

struct service_instance {
	const char *service, *name;
	const cJSON *record;
	bool is_expired; /* its check is reported as critical */
	uint64_t created, modified;
};

/* The caller frees each result. */
cJSON *instance_health_json(const struct service_instance *instance);  /* /v1/health/service */
cJSON *instance_catalog_json(const struct service_instance *instance); /* /v1/catalog/service */
cJSON *instance_node_json(const struct service_instance *instance);
cJSON *instance_service_json(const struct service_instance *instance);
cJSON *instance_checks_json(const struct service_instance *instance);

const char *instance_node_name(const struct service_instance *instance);
const char *instance_service_id(const struct service_instance *instance);

#endif
