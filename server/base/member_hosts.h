/*
 * Which hosts the members are on, and so what a host's node is called in Consul's API.
 *
 * A host is named after its address.  One that has a member's peer or client address is named after
 * that member; of several, after the first by name.  The member of this process keeps the table
 * current, and any thread may read it.  Host names are resolved in the background.
 */
#ifndef SERVER_BASE_MEMBER_HOSTS_H
#define SERVER_BASE_MEMBER_HOSTS_H

#include <stdint.h>

#include "shared/net/address.h"

#define MEMBER_HOSTS_MAX 16

struct member_addresses {
	const char *name;
	const char *peers, *clients; /* HOST:PORT, or "" while unknown */
};

struct host_node {
	char name[ADDRESS_HOST_MAX + 1];
	char address[ADDRESS_HOST_MAX + 1];
	bool is_member;
};

/* Set the members, and advance the lookups of their names.  Never blocks; call it regularly. */
void member_hosts_update(const struct member_addresses *members, unsigned count, uint64_t now_ms);

/* Return a number that changes whenever the results below may have changed. */
unsigned member_hosts_version(void);

/* Find the node of HOST, an address or a name. */
void member_hosts_find(const char *host, struct host_node *node);

/* Find the node of the host of the member NAME, which may have been removed while this process ran.
 * With BY_LOOPBACK, all members on loopback addresses share a host.  Returns false, and leaves NODE
 * unchanged, if there is no such member. */
bool member_hosts_find_member(const char *name, bool by_loopback, struct host_node *node);

#endif
