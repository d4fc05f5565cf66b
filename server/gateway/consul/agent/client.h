/*
 * The node of a request, and of a stored registration.
 *
 * In Consul each host has an agent.  Here the source address of the connection identifies the host
 * at every member, and server/base/member_hosts.h names its node.  Loopback and the container
 * bridges of a member's machine belong to that member's host.  A record stores both the host and
 * the node.  They disagree after an upgrade or a membership change, until the record has been moved
 * (relocation.h), so requests go by the host.
 *
 * synod-agent names its node itself, and its identity is the host.  Its clients also own what their
 * source address registered without it.
 */
#ifndef SERVER_GATEWAY_CONSUL_AGENT_CLIENT_H
#define SERVER_GATEWAY_CONSUL_AGENT_CLIENT_H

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

/* Find the node of the host that registered INSTANCE, or CHECK. */
void agent_instance_home(const struct catalog_instance *instance, struct host_node *home);
void agent_check_home(const struct catalog_check *check, struct host_node *home);

/* Return true if INSTANCE, or CHECK, belongs to the agent of CLIENT. */
bool agent_owns_instance(const struct agent_client *client,
                         const struct catalog_instance *instance);
bool agent_owns_check(const struct agent_client *client, const struct catalog_check *check);

/* Return true if INSTANCE was registered through /v1/agent, by any host, with an address of CLIENT
 * as its Address, or as lan_ipv4 or lan_ipv6 of its TaggedAddresses. */
bool agent_is_at_client(const struct agent_client *client, const struct catalog_instance *instance);

/* Return true if CLIENT is a container, and INSTANCE publishes the address of another one.  They
 * share a host, but not such an instance. */
bool agent_is_of_other_container(const struct agent_client *client,
                                 const struct catalog_instance *instance);

/* Return the check of INSTANCE that has ID, or NULL. */
const struct catalog_check *agent_check_of(const struct catalog_instance *instance, const char *id);

/* Return true if the node's RECORD (may be NULL) is in a maintenance mode that names no host.  That
 * of release 0.3.0 covers all that the member took, so no instance moves from or to that node until
 * it ends. */
bool agent_has_shared_maintenance(const struct catalog_instance *record);

#endif
