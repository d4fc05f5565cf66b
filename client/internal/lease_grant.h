/* Leases that a gateway grants for its clients.  This header is not installed, and libsynod does
 * not export the function. */
#ifndef CLIENT_INTERNAL_LEASE_GRANT_H
#define CLIENT_INTERNAL_LEASE_GRANT_H

#include <stdint.h>

struct synod;
struct synod_call;
struct synod_result;

/* Like synod_lease_grant(), for the client with NAME (NULL: the handle's) at the IP address ADDRESS
 * (NULL: the handle's). */
int lease_grant_call(struct synod *synod, uint64_t ttl_ms, const char *name, const char *address,
                     const struct synod_call *how, struct synod_result **result);

#endif
