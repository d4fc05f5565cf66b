/* Wildcard addresses: a server can listen on them, but another host cannot connect to them. */
#ifndef SHARED_NET_WILDCARD_H
#define SHARED_NET_WILDCARD_H

#include <stdbool.h>

/* Return true if HOST, which has no port and may be NULL, is any spelling of 0.0.0.0 or ::. */
bool address_is_wildcard(const char *host);

/* Return false if a server that listens on the wildcard HOST accepts only IPv4. */
bool wildcard_accepts_ipv6(const char *host);

#endif
