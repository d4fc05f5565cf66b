/*
 * The asynchronous steps that register, change or deregister a service as release 0.2.0 did.
 *
 * An update loads the agent entry (the copy below AGENTS_PATH), and the caller builds the new
 * record from it.  The record and the agent entry are then written in one transaction.  A record
 * with a TTL check is attached to a lease, which is granted again if it has expired.
 *
 * Permission on the service is enough.  If the user has none on the agent entry, the gateway reads
 * and writes the entry as itself, in a separate step.  It uses what it has read only if the user
 * may read the service's record, and changes the entry only after the user has changed the record.
 */
#ifndef SERVER_GATEWAY_CONSUL_LEGACY_UPDATE_H
#define SERVER_GATEWAY_CONSUL_LEGACY_UPDATE_H

#include "server/gateway/consul/legacy/record.h"

struct service_update {
	struct exchange *exchange;
	char node[SERVICE_NAME_MAX + 1];   /* the Consul node that the service belongs to */
	char agent_path[CONSUL_PATH_SIZE]; /* path of the agent entry */
	cJSON *record;                     /* the new record; `old` is the stored one, or NULL */
	cJSON *old;
	uint64_t modified_ms; /* of the agent entry */
	uint64_t lease;
	void (*next)(struct service_update *update); /* called once `old` is loaded */
	void (*next_after_check)(struct service_update *update);

	cJSON *json;        /* the request body */
	const char *check;  /* the check ID to find */
	const char *status; /* the reported check status */
	const char *output;
	struct failure failure; /* reported after the new record is rolled back */
	bool is_delegated;      /* the gateway accesses the agent entry as itself */
	bool responds_true;     /* the response body is "true" instead of empty */
};

/* Start an update of a service on NODE, or on this member if NODE is NULL. */
struct service_update *service_update_new(struct exchange *exchange, const char *node);
void service_update_free(struct service_update *update);

/* Load the agent entry of service ID into update->old, then call NEXT. */
void service_update_load(struct service_update *update, const char *id,
                         void (*next)(struct service_update *update));

/* Do the same for the service that has the check CHECK.  The default check ID is "service:ID". */
void service_update_load_check(struct service_update *update, const char *check,
                               void (*next)(struct service_update *update));

/* Return how long an agent entry is kept after its last write.  Check updates rewrite it in
 * time. */
uint64_t legacy_retention_ms(const cJSON *record);

/* Write update->record, respond, and free the update. */
void service_update_store(struct service_update *update);

/* Do the same, but keep the stored status if the TTL check is unchanged. */
void service_update_register(struct service_update *update);

/* Delete the record and the agent entry, respond, and free the update. */
void service_update_remove(struct service_update *update);

/* Respond with success and free the update. */
void service_update_respond(struct service_update *update);

#endif
