/* The steps that the requests of /v1/agent and /v1/catalog share. */
#ifndef SERVER_GATEWAY_CONSUL_AGENT_STEPS_H
#define SERVER_GATEWAY_CONSUL_AGENT_STEPS_H

#include "server/gateway/consul/agent/request.h"

/* Register request->service.  The caller sets request->placement, except for `instance`.  OLD is
 * the instance that it replaces, or NULL. */
void agent_plan_registration(struct agent_request *request, const struct catalog_instance *old);

void agent_plan_removal(struct agent_request *request, const struct catalog_instance *instance);

/* Remove the check ID of INSTANCE.  Removing a maintenance check ends maintenance mode. */
void agent_plan_check_removal(struct agent_request *request,
                              const struct catalog_instance *instance, const char *id);

/* A check ID is unique per node: remove CHECK from the other records on NODE than the one that now
 * gets it.  Unless HOST is NULL, only from the services of that client. */
void agent_plan_check_move(struct agent_request *request, const char *node, const char *host,
                           const struct consul_check *check);

/* In an edit: create the record of the node that this member is. */
int agent_create_member_node(const struct agent_request *request, struct instance_record *record,
                             char *why);

/* Parse the boolean parameter NAME as Go does.  Returns false if it is absent or invalid. */
bool agent_parse_flag(const struct exchange *exchange, const char *name, bool *value);

#endif
