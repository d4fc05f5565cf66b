/*
 * The addresses that a member advertises to agents.  There is one table per process, and any thread
 * may use it.
 */
#ifndef SERVER_BASE_ADVERTISED_H
#define SERVER_BASE_ADVERTISED_H

#include "server/base/member_hosts.h"
#include "shared/net/naming.h"

#define ADVERTISED_MEMBERS_HEADER    "X-Synod-Members"
#define ADVERTISED_DNS_HEADER        "X-Synod-DNS"
#define ADVERTISED_DOMAIN_HEADER     "X-Synod-DNS-Domain"
#define ADVERTISED_DATACENTER_HEADER "X-Synod-Datacenter"
#define ADVERTISED_ACCESS_HEADER     "X-Synod-Access"
#define ADVERTISED_SIZE              ((size_t)MEMBER_HOSTS_MAX * (MEMBER_ADDRESS_MAX + 1))

enum advertised {
	ADVERTISED_HTTP,    /* where this member listens; the host may be a wildcard */
	ADVERTISED_DNS,     /* likewise */
	ADVERTISED_MEMBERS, /* the HTTP addresses of all members, separated by commas */
	ADVERTISED_DOMAIN,  /* the setting dns_domain */
	ADVERTISED_ACCESS,  /* without access control: "loopback" or "open" */
	ADVERTISED_COUNT,
};

void advertised_set(enum advertised which, const char *text);
void advertised_get(enum advertised which, char *text, size_t size); /* "" if there is none */

/* Write the host of HOST_OF with the port of PORT_OF, which are both valid HOST:PORT. */
void advertised_combine(const char *host_of, const char *port_of,
                        char result[MEMBER_ADDRESS_MAX + 1]);

/* Append to LIST the address at which agents reach MEMBER, which listens on HTTP, if it has one. */
void advertised_add_member(char list[ADVERTISED_SIZE], const struct member_addresses *member,
                           const char *http);

#endif
