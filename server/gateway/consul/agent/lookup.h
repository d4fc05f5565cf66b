/*
 * Finds the services and checks of a client's host in the catalog index.
 *
 * Only instances that the user may read count, so no response depends on the others.  Teams on one
 * host can choose the same ID, so those that the user may change come first.
 */
#ifndef SERVER_GATEWAY_CONSUL_AGENT_LOOKUP_H
#define SERVER_GATEWAY_CONSUL_AGENT_LOOKUP_H

#include "server/gateway/consul/agent/request.h"

enum agent_id_kind {
	AGENT_SERVICE_ID,
	AGENT_CHECK_ID,
};

/* Return the instance that CLIENT means by the service ID, or NULL if it is absent or dormant. */
const struct catalog_instance *agent_find_service(const struct agent_client *client,
                                                  const struct catalog_view *view,
                                                  const struct catalog_grant *grant,
                                                  const char *id);

/* Return the check that a request of EXCHANGE to /v1/agent would mean by ID, or NULL.  Without a
 * GRANT, all checks count. */
const struct catalog_check *agent_find_check(const struct exchange *exchange,
                                             const struct catalog_view *view,
                                             const struct catalog_grant *grant, const char *id);

/* Find the instance that has request->id, and call FOUND. */
void agent_find(struct agent_request *request, enum agent_id_kind kind, agent_found *found);

/* Return the instance that the registration request->service replaces, or NULL.  The caller sets
 * request->directory. */
const struct catalog_instance *agent_find_replaced(const struct agent_request *request);

/* Call this if the client has nothing with request->id.  If it may have registered that ID from
 * another source address, refuse the request and return true. */
bool agent_refuse_other_host(struct agent_request *request, enum agent_id_kind kind);

/* An agent runs one check for each ID.  If the registration has a service or check ID that another
 * user has in the same agent, refuse it and return true. */
bool agent_refuse_taken_id(struct agent_request *request);

/* Return true if an earlier machine with the name of CLIENT's agent has left INSTANCE behind. */
bool agent_is_of_predecessor(const struct agent_client *client,
                             const struct catalog_instance *instance);

/* Return true if INSTANCE was first registered on NODE.  The name of its record shows that. */
bool agent_began_on(const struct catalog_instance *instance, const char *node);

/* Visit the records of the nodes that can have checks of CLIENT's host, each once. */
void agent_each_node_record(const struct agent_client *client, const struct catalog_view *view,
                            catalog_instance_visitor *visit, void *context);

/* Visit the instances on CLIENT's node, and all others that its host may own or that are at its
 * address; some of them twice. */
void agent_each_candidate(const struct agent_client *client, const struct catalog_view *view,
                          catalog_instance_visitor *visit, void *context);

#endif
