/*
 * Records of services as Consul's clients see them, and the other way round.
 *
 * A record is what discovery.h says.  One that was registered here has a further
 * field, which other programs leave alone:
 *
 *   "consul": {"node": "a", "node_address": "10.0.0.7", "id": "web:1", "service": "web",
 *              "instance": "web-1-5a0c…", "ttl_ms": 10000, "forget_ms": 259200000, "lease": "17",
 * "check_id": "service:web:1", "check_name": "…", "notes": "…", "status": "passing", "output": "…",
 * "maintenance": "why"}
 *
 * The same text stands below AGENTS_PLACE/NODE, where an agent finds its services by id, also when
 * their time has run out.
 */
#ifndef SERVER_GATEWAY_HTTP_CONSUL_OFFER_H
#define SERVER_GATEWAY_HTTP_CONSUL_OFFER_H

#include "server/gateway/consul/consul.h"

#define OFFER_NAME_MAX 63       /* of services and instances */
#define SESSION_SHADOW "Shadow" /* in a session's node: its second lease, which nobody is told */

struct offered {
	const char *service, *instance;
	const cJSON *record;
	bool is_out; /* nothing has been heard of it in time */
	uint64_t created, modified;
};

/* The text of FIELD in JSON, whatever the case of its letters; "" if there is none. */
const char *offer_text(const cJSON *json, const char *field);

/* What JSON, as a client has sent it, registers for NODE.  NULL: it cannot be, and WHY says what is
 * wrong. */
cJSON *offer_make(const cJSON *json, const char *node, const char *node_address,
                  const char *address, char why[400]);

/* Take the check in JSON over into RECORD; false: as above. */
bool offer_take_check(cJSON *record, const cJSON *json, char why[400]);

/* Set the state to the worst of what is known. */
void offer_judge(cJSON *record);

/* Replace or add a text; NULL removes it. */
void offer_set(cJSON *record, const char *field, const char *text);

/* As in /v1/health/service: whole; as in /v1/catalog/service; the parts. */
cJSON *offer_health(const struct offered *offered);
cJSON *offer_catalog(const struct offered *offered);
cJSON *offer_node(const struct offered *offered);
cJSON *offer_service(const struct offered *offered);
cJSON *offer_checks(const struct offered *offered);

const char *offer_node_name(const struct offered *offered);
const char *offer_id(const struct offered *offered);

#endif
