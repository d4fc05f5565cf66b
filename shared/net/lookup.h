/*
 * The name resolver for all transports and health checks.
 *
 * Numeric addresses, names in /etc/hosts and localhost can be resolved without a query.  For other
 * names a thread calls getaddrinfo(), so the caller never waits for a slow name server.
 */
#ifndef SHARED_LOOKUP_H
#define SHARED_LOOKUP_H

#include <netinet/in.h>
#include <stdbool.h>

#include "shared/net/address.h"

#define LOOKUP_ADDRESSES_MAX 8

struct socket_address {
	socklen_t size; /* 0: none */
	union {
		struct sockaddr any;
		struct sockaddr_in v4;
		struct sockaddr_in6 v6;
	} to;
};

struct socket_addresses {
	unsigned count;
	struct socket_address all[LOOKUP_ADDRESSES_MAX];
};

/* "127.0.0.1:80" or "[::1]:80"; "?" for none. */
void socket_address_format(const struct socket_address *address, char *text, size_t size);

/* Write at most MAX of ADDRESSES as text, IPv4 first.  Returns how many. */
unsigned socket_addresses_format(const struct socket_addresses *addresses,
                                 struct address_number *numbers, unsigned max);

/* Resolve ADDRESS without a query.  Returns false if that is not possible. */
bool lookup_at_once(const struct address *address, struct socket_addresses *addresses);

/* Resolve ADDRESS on the calling thread, which may block.  On failure there are no addresses. */
void lookup_blocking(const struct address *address, struct socket_addresses *addresses);

/* Each purpose has its own limit on threads, so that hanging health checks cannot prevent a
 * reconnect. */
enum lookup_purpose {
	LOOKUP_FOR_DIAL,
	LOOKUP_FOR_PEER, /* a member's links, which the dials of its gateways must not starve */
	LOOKUP_FOR_CHECK,
	LOOKUP_FOR_MEMBER_CHECK, /* the checks that a member runs for all services */
};

struct lookup;

/*
 * Start to resolve ADDRESS.  ON_DONE is called once, on the lookup's thread, and must not call
 * lookup_end() itself.  Returns SYNOD_OK, SYNOD_BUSY (too many lookups are in flight) or
 * SYNOD_NO_MEMORY (no memory or thread).
 */
int lookup_start(const struct address *address, enum lookup_purpose purpose,
                 void (*on_done)(void *context), void *context, struct lookup **lookup);

/*
 * Take the result, or cancel the lookup if there is none yet, and free it.  ADDRESSES alternate
 * between the families, in the order to try them (RFC 8305, 4).  Returns NULL, or a static text
 * that says why there are none.  ON_DONE is not called after this returns.
 */
const char *lookup_end(struct lookup *lookup, struct socket_addresses *addresses);

#endif
