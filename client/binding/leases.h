/* Leases and sessions.  The outcome of each call is a result. */
#ifndef CLIENT_BINDING_LEASES_H
#define CLIENT_BINDING_LEASES_H

#include "client/synod.h"

SYNOD_API int synod_binding_lease_grant(uint64_t id, uint64_t client, const char *trace,
                                        uint64_t ttl_ms, unsigned timeout_ms);
SYNOD_API int synod_binding_lease_revoke(uint64_t id, uint64_t client, const char *trace,
                                         uint64_t lease, unsigned timeout_ms);
SYNOD_API int synod_binding_session_end(uint64_t id, uint64_t client, const char *trace,
                                        uint64_t session, unsigned timeout_ms);
SYNOD_API int synod_binding_owned(uint64_t id, uint64_t client, const char *trace, uint64_t owner,
                                  const struct synod_read_options *given);

/* Renew LEASE until the object ends.  Its final event says that the lease has ended.  A client
 * must have at most one such object for a lease. */
SYNOD_API int synod_binding_lease_keep(uint64_t id, uint64_t client, const char *trace,
                                       uint64_t lease, uint64_t ttl_ms);

/* Return milliseconds, or a negated error. */
SYNOD_API int64_t synod_binding_lease_remaining(uint64_t id);

#endif
