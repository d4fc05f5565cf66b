/* A single renewal of a lease.  This header is not installed, and libsynod does not export the
 * function. */
#ifndef CLIENT_INTERNAL_LEASE_RENEW_H
#define CLIENT_INTERNAL_LEASE_RENEW_H

#include <stdint.h>

struct synod;
struct synod_call;

/* Restart the TTL of LEASE once.  Nothing is logged, and no session is needed.  HOW is not NULL.
 * Returns SYNOD_OK with result->ttl_ms, SYNOD_NO_LEASE (it has ended, or the user may not renew
 * it), or as a read. */
int lease_renew_call(struct synod *synod, uint64_t lease, const struct synod_call *how);

#endif
