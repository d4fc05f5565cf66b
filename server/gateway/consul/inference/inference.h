/*
 * The rules that infer hosts from addresses, for clients that connect directly or through HAProxy.
 *
 * In Consul each host has an agent.  Without one, the source address of the connection identifies
 * the host at every member, and server/base/member_hosts.h names its node.  Loopback and the
 * container bridges of a member's machine belong to that member's host.  A record stores both the
 * host and the node.  They disagree after an upgrade or a membership change, until the record has
 * been moved (relocation.h), so requests go by the host.
 *
 * This folder is frozen: fix what contradicts the manual, but add no rule.  Machines share and
 * change addresses, so a rule that suits one network misjudges another, and it gives stored
 * registrations other owners during an upgrade.  A host that these rules misjudge needs
 * synod-agent, which states its identity.
 */
#ifndef SERVER_GATEWAY_CONSUL_INFERENCE_INFERENCE_H
#define SERVER_GATEWAY_CONSUL_INFERENCE_INFERENCE_H

#include "server/gateway/consul/agent/request.h"

/* ---- the host of a connection or a record (hosts.c) ---- */

/* Initialize CLIENT from the source address of EXCHANGE. */
void inference_identify(struct agent_client *client, const struct exchange *exchange);

/* Find the node of the host that registered INSTANCE, or CHECK. */
void inference_instance_home(const struct catalog_instance *instance, struct host_node *home);
void inference_check_home(const struct catalog_check *check, struct host_node *home);

/* Return true if that is the host of CLIENT. */
bool inference_owns_instance(const struct agent_client *client,
                             const struct catalog_instance *instance);
bool inference_owns_check(const struct agent_client *client, const struct catalog_check *check);

/* Store the client's node, and those where its records can be before they are moved.  Returns their
 * number. */
size_t inference_list_nodes(const struct agent_client *client, const struct catalog_view *view,
                            const char *names[MEMBER_HOSTS_MAX + 2]);

/* Return true if the node's RECORD (may be NULL) is in a maintenance mode that names no host.  That
 * of release 0.3.0 covers all that the member took, so no instance moves from or to that node until
 * it ends. */
bool inference_has_shared_maintenance(const struct catalog_instance *record);

/* ---- one host with several addresses (addresses.c) ---- */

/* What speaks for an instance, from the weakest to the strongest. */
enum {
	RANK_BEGAN_HERE = 1 << 0, /* earlier releases kept equal IDs apart by the member */
	RANK_SOURCE = 1 << 1,     /* it publishes the address of the client's container */
	RANK_CURRENT = 1 << 2,    /* it lacks SUPERSEDED_CHECK_ID */
	RANK_SAME_ENDPOINT = 1 << 3,
	RANK_SAME_SERVICE = 1 << 4,
	RANK_PUBLISHED = 1 << 5, /* another host registered it at the client's address */
	RANK_OWN = 1 << 6,
	RANK_WRITABLE = 1 << 7,
};

/* Return 0 unless the agent of CLIENT has INSTANCE, which IS_OWN says its host registered.  Of
 * several with one ID, the client means the one with the highest result, which is even. */
unsigned inference_rank(const struct agent_client *client, const struct catalog_instance *instance,
                        bool is_own);

/* Return true if a registration of INSTANCE's endpoint comes from the same machine, with another
 * source address.  Hosts that register a third address, such as a virtual IP, each have their own
 * instance. */
bool inference_is_same_machine(const struct agent_client *client,
                               const struct catalog_instance *instance);

/* If the client's node has no instances, and maintenance mode would therefore miss those that it
 * registered from another source address, refuse the request and return true. */
bool inference_refuse_other_node(struct agent_request *request);

/* Return true if the registration request->service must not replace the client's own INSTANCE,
 * because two containers each publish their own address. */
bool inference_keeps_apart(const struct agent_request *request,
                           const struct catalog_instance *instance);

#endif
