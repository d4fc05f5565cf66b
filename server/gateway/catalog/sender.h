/* Tells the requests of synod-agent from those of other clients (docs/internals/agent.md). */
#ifndef SERVER_GATEWAY_CATALOG_SENDER_H
#define SERVER_GATEWAY_CATALOG_SENDER_H

#include "server/gateway/consul_format/agent_identity.h"
#include "server/gateway/http/exchange.h"

enum sender {
	SENDER_CLIENT,          /* directly, or through HAProxy */
	SENDER_CLIENT_OF_AGENT, /* the request names an agent, which anyone can do */
	SENDER_AGENT,           /* it also has that agent's key */
};

/* Sets AGENT unless the result is SENDER_CLIENT. */
enum sender sender_of(const struct exchange *exchange, struct agent_identity *agent);

/* If the request names an agent that this member cannot serve, respond and return false. */
bool sender_admit(struct exchange *exchange);

/* Count the request as a sign of life (heartbeats.h).  That of an agent needs its key. */
void sender_add_heartbeat(const struct exchange *exchange);

#endif
