/*
 * The node of a request, and of a stored registration.
 *
 * synod-agent names its node itself, and its identity is the host.  For other clients, both are
 * inferred from addresses (inference/inference.h).  The clients of an agent also own what their
 * source address registered without it.
 */
#ifndef SERVER_GATEWAY_CONSUL_AGENT_CLIENT_H
#define SERVER_GATEWAY_CONSUL_AGENT_CLIENT_H

#include <strings.h>

#include "server/base/member_hosts.h"
#include "server/gateway/catalog/sender.h"
#include "server/gateway/catalog/view.h"
#include "server/gateway/consul_format/machine.h"
#include "server/gateway/http/exchange.h"

/* With this header, a proxy on the client's host promises heartbeats. */
#define HEARTBEAT_HEADER "X-Synod-Heartbeat"

struct agent_client {
	enum sender sender;
	struct host_node node;
	struct host_node inferred; /* from the source address; without an agent, that is `node` */
	char ip[CLIENT_IP_SIZE];
	char host[ADDRESS_HOST_MAX + 1];    /* the "host" of its records */
	char address[ADDRESS_HOST_MAX + 1]; /* the default for its services */
	struct machine machine;             /* unknown without the proxy */
	const char *member;                 /* that received the request */
	bool is_container;                  /* on a bridge of that member's machine */
	/* It is known only by its source address, which other machines can share, and which need
	 * not be its only one.  False on loopback and through the proxy. */
	bool is_uncertain;
};

void agent_client_init(struct agent_client *client, const struct exchange *exchange);

/* Return true, and the reason in WHY (INSTANCE_WHY_SIZE), if CLIENT has an agent and the node
 * RECORD, which may be NULL, belongs to another one that is alive. */
bool agent_conflicts_with(const struct agent_client *client, const struct catalog_instance *record,
                          char *why);

static inline bool
agent_is_own_node(const struct agent_client *client, const char *name)
{
	return strcasecmp(name, client->node.name) == 0 ||
	       strcasecmp(name, client->inferred.name) == 0;
}

/* Return true if INSTANCE, or CHECK, belongs to the agent of CLIENT. */
bool agent_owns_instance(const struct agent_client *client,
                         const struct catalog_instance *instance);
bool agent_owns_check(const struct agent_client *client, const struct catalog_check *check);

/* Return the check of INSTANCE that has ID, or NULL. */
const struct catalog_check *agent_check_of(const struct catalog_instance *instance, const char *id);

#endif
