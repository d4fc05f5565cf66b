/*
 * Names of hosts turned into addresses, without waiting for the system's resolver.
 *
 * What needs no question to anybody is answered at once: numbers, names in
 * /etc/hosts, and localhost.  For all else a thread asks the system, which may take
 * as long as it likes, and ends with the answer.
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

/* False when a question to others is needed. */
bool lookup_at_once(const struct address *address, struct socket_addresses *addresses);

struct lookup;

/*
 * Ask the system.  ON_DONE is called once, on a thread of the look-up's own, and
 * then lookup_end() waits for nothing.  SYNOD_OK, or BUSY (too many go on in this
 * process) or NO_MEMORY (also without a thread).
 */
int lookup_start(const struct address *address, void (*on_done)(void *context), void *context,
                 struct lookup **lookup);

/*
 * The outcome, if there is one by now, and the end.  ADDRESSES come in the order in
 * which to try them, the families by turns (RFC 8305, 4).  Returns NULL, or why there
 * are none, a static text.  ON_DONE is not called any more once this has returned.
 */
const char *lookup_end(struct lookup *lookup, struct socket_addresses *addresses);

#endif
