/*
 * Which hosts the members are on, and so what a host's node is called in Consul's API.
 *
 * A host is named after its IP address.  One that has a member's peer or client address is named
 * after that member; of several, after the first by name.  The member of this process keeps the
 * table current, and any thread may read it.
 *
 * Name lookups can differ between machines, so each member resolves its own host names and reports
 * the result to the others.  They resolve its names only while they have no report, as when it is
 * down.  That tells a host whose member has stopped from one that has inherited its address.
 */
#ifndef SERVER_BASE_MEMBER_HOSTS_H
#define SERVER_BASE_MEMBER_HOSTS_H

#include <stdint.h>

#include "server/base/ip_network.h"
#include "shared/net/address.h"

#define MEMBER_HOSTS_MAX 16
#define MEMBER_IPS_SIZE  (8 * IP_ADDRESS_TEXT_SIZE)
#define MEMBER_LIST_SIZE (MEMBER_HOSTS_MAX * 2 * MEMBER_IPS_SIZE)

/* The IP addresses of a member's peer and client address: canonical, each followed by a space. */
struct member_ips {
	char peers[MEMBER_IPS_SIZE], clients[MEMBER_IPS_SIZE];
};

struct member_addresses {
	const char *name;
	const char *peers, *clients; /* HOST:PORT, or "" while unknown */
	bool is_self;
	/* These are NULL unless the link to the member is up. */
	const char *link;                /* HOST:PORT of its other end */
	const struct member_ips *report; /* without `peers`: it has sent none */
};

struct host_node {
	char name[ADDRESS_HOST_MAX + 1];
	char address[ADDRESS_HOST_MAX + 1]; /* a member's host name while it has no report */
	char ip[IP_ADDRESS_TEXT_SIZE];      /* of a member: the last one known, or "" */
	bool is_member;
	bool is_reported; /* `address` is what the member reports for its host name */
};

/* Set the members, and advance the lookups of their names.  Never blocks; call it regularly.  OWN
 * is this member's report.  Returns true if that has changed. */
bool member_hosts_update(const struct member_addresses *members, unsigned count, uint64_t now_ms,
                         struct member_ips *own);

/* Return a number that changes whenever the results below may have changed. */
unsigned member_hosts_version(void);

/* Find the node of HOST, an address or a name. */
void member_hosts_find(const char *host, struct host_node *node);

/* The same with the spellings of the state machine, for which "10.0.7" and "fe80::1%eth0" are
 * names. */
void member_hosts_find_strictly(const char *host, struct host_node *node);

/* Find the node of the host of the member NAME, which may have been removed while this process ran.
 * With BY_LOOPBACK, all members on loopback addresses share a host.  Returns false, and leaves NODE
 * unchanged, if there is no such member. */
bool member_hosts_find_member(const char *name, bool by_loopback, struct host_node *node);

/* Store the NAME of a member at HOST that was removed while this process ran, or return false. */
bool member_hosts_find_removed(const char *host, char name[ADDRESS_HOST_MAX + 1]);

/* Store the IP addresses and host names of the present or removed members on the node NAME, each
 * followed by a space. */
void member_hosts_list_node(const char *name, char *hosts, size_t size);

/* If HOST is the name in a member's peer address, replace it by its IP address if that is known. */
void member_hosts_resolve(char host[ADDRESS_HOST_MAX + 1]);

/* Store the IP addresses of all host names in members' addresses, each once and followed by a
 * space.
 */
void member_hosts_list_resolved(char *ips, size_t size);

/* Return true for 127.0.0.1 and ::1.  Other loopback addresses are hosts of their own. */
bool member_hosts_is_local(const char *ip);

/* Return true if IP is on a container bridge of this machine that no member has an address on. */
bool member_hosts_is_container(const char *ip);

#endif
