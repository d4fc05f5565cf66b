/* The steps that the requests of /v1/agent and /v1/catalog share. */
#ifndef SERVER_GATEWAY_CONSUL_AGENT_STEPS_H
#define SERVER_GATEWAY_CONSUL_AGENT_STEPS_H

#include "server/gateway/consul/agent/request.h"

/* Register request->service.  The caller sets request->directory, and request->placement except for
 * `instance`.  OLD is the instance that it replaces, or NULL. */
void agent_plan_registration(struct agent_request *request, const struct catalog_instance *old);

void agent_plan_removal(struct agent_request *request, const struct catalog_instance *instance);

/* Remove an agent's ENTRY as the gateway.  The caller has checked that the request may. */
void agent_plan_privileged_removal(struct agent_request *request,
                                   const struct catalog_instance *entry);

/* The same, for an instance whose check has been critical for too long. */
void agent_plan_failed_removal(struct agent_request *request, const struct catalog_instance *entry);

/* Remove the check step->id. */
agent_edit agent_edit_check_removal;

/* A check ID is unique per node: remove CHECK from the other records on NODE than the one that now
 * gets it.  With IS_FROM_AGENT, only where it belongs to the client's host. */
void agent_plan_check_move(struct agent_request *request, const char *node, bool is_from_agent,
                           const struct consul_check *check);

/* Run EDIT on each record that has the node check ID of the client's host, and return their number.
 * There are two while the check is being moved (relocation.h). */
size_t agent_plan_node_check(struct agent_request *request, const char *id, agent_edit *edit);

/* Run EDIT on the record of the client's node.  Its checks must cover exactly the host's instances,
 * so those that are still on the wrong node move first. */
void agent_plan_node_change(struct agent_request *request, agent_edit *edit);

/* Parse the boolean parameter NAME as Go does.  Returns false if it is absent or invalid. */
bool agent_parse_flag(const struct exchange *exchange, const char *name, bool *value);

#endif
