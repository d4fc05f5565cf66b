/* The address from which this host reaches another one. */
#ifndef SHARED_NET_SOURCE_ADDRESS_H
#define SHARED_NET_SOURCE_ADDRESS_H

#include <stdbool.h>

#define SOURCE_ADDRESS_SIZE 64

/* Store the local address of the route to ENDPOINT, which is HOST:PORT, or return false.  FAMILY
 * may be AF_UNSPEC.  Nothing is sent to ENDPOINT, but resolving a host name blocks. */
bool source_address(const char *endpoint, int family, char address[SOURCE_ADDRESS_SIZE]);

bool source_address_is_loopback(const char *address);

/* Return true if this host certainly lacks the numeric ADDRESS.  It does not block. */
bool source_address_is_lost(const char *address);

#endif
