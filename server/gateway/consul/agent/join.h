/* The steps of a sync that give an agent its node and the aliases of its addresses. */
#ifndef SERVER_GATEWAY_CONSUL_AGENT_JOIN_H
#define SERVER_GATEWAY_CONSUL_AGENT_JOIN_H

#include "server/gateway/consul/agent/request.h"

/* Read Meta and Addresses of the body into request->node.meta and request->aliases. */
void join_parse(struct agent_request *request, struct definition_error *error);

/* Return the record of the node if it belongs to the request's agent, or NULL. */
const struct catalog_instance *join_own_node(const struct agent_request *request);

/* Update the node, or with request->is_enabled create it.  Returns false if the request has ended,
 * because another agent has the id. */
bool join_plan_node(struct agent_request *request);

/* If the node is the agent's, take its addresses, and remove what an earlier machine has left. */
void join_plan_takeover(struct agent_request *request);

#endif
