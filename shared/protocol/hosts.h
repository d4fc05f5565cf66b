/*
 * The hosts of an instance: the node records below /services/@nodes that apply to it.
 *
 * An instance is on the node that is named after the address that it publishes, and on a member's
 * node if that is a member's address.  A Consul registration is on the node that it was registered
 * on; of the other two, only a drain applies to it.  The "address" field of a node record is not
 * used: the permission to write one node record must not reach the instances of other hosts.
 *
 * An agent's node is named after its host.  For each of the host's addresses it has an alias: the
 * record @ADDRESS, which has that "address" and names the node.  An instance that is on the node
 * ADDRESS is also on the node that the alias names.  With RULE_DRAINS_PER_AGENT, a registration of
 * an agent is on no other agent's node, whichever address it publishes.
 *
 * The state machine uses this rule, so it must not change for a released feature level.
 */
#ifndef SHARED_PROTOCOL_HOSTS_H
#define SHARED_PROTOCOL_HOSTS_H

#include <stdbool.h>
#include <stddef.h>

#include "shared/base/buffer.h"

#define CONSUL_RECORD_FORMAT   2 /* the "format" in the "consul" object of a record */
#define CONSUL_NODES_DIRECTORY "@nodes"

#define HOST_CHECK_ID          "_host" /* reserved: see client/record/host_check.h */
#define HOST_DRAINED_OUTPUT    "host %.63s is drained" /* with the name of the node record */

/* With RULE_ATOMIC_HOST_DRAINS, a drain applies within the write of an instance.  The leader then
 * stores {"IP": "MEMBER", ...} at this path, for the members whose addresses are host names. */
#define MEMBER_ADDRESSES_PATH "/synod/checkers/addresses"

#define HOST_IP_SIZE          46
#define HOST_NAMES_MAX        6

struct host_placement {
	const char *address; /* that the instance publishes */
	const char *node;    /* of a Consul registration; otherwise NULL */
	const char *member;  /* the node of the member that has the address, or NULL */
	const char *address_agent,
		*node_agent; /* what the aliases of the first two name, or NULL */
	bool is_unlisted;    /* it is on no node of Consul's catalog, so only drains apply */
	/* Set only for a registration of an agent: returns true if it cannot be on the node NAME.
	 */
	bool (*excludes)(const void *context, const char *name);
	const void *context;
};

/* The names may point into this structure. */
struct host_names {
	const char *names[HOST_NAMES_MAX];
	size_t count;
	size_t checked_count; /* of the first names, whose node checks apply too */
	char ip[HOST_IP_SIZE];
};

/* Store the distinct names of the nodes that an instance is on. */
void host_names_of(const struct host_placement *placement, struct host_names *hosts);

/* Return true if an agent wrote the record TEXT, of an instance or of a node. */
bool host_record_is_of_agent(struct slice text);

/* Return the usual spelling of ADDRESS, stored in IP, or NULL if it is not an IP address. */
const char *host_format_ip(const char *address, char ip[HOST_IP_SIZE]);

#endif
