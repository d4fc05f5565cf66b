/* Lease renewal on behalf of HTTP clients, which renew with one request at a time. */
#ifndef SERVER_GATEWAY_HTTP_LEASE_RENEWAL_H
#define SERVER_GATEWAY_HTTP_LEASE_RENEWAL_H

#include <stdint.h>

struct lease_renewal;
struct user_context;

/* ERROR is SYNOD_NO_LEASE if the lease has ended. */
typedef void lease_renewed(void *context, int error, uint64_t lease, unsigned remaining_ms);

/* Renew LEASE, which was granted with TTL_MS, once.  If this returns SYNOD_OK, DONE is called
 * within five seconds.  RESULT may be NULL. */
int lease_renew_once(struct user_context *user, uint64_t lease, uint64_t ttl_ms,
                     lease_renewed *done, void *context, struct lease_renewal **result);
/* Do not call the callback of RENEWAL. */
void lease_renewal_cancel(struct lease_renewal *renewal);

/* Keep renewing LEASE until each pin has been removed.  Its end is not reported.  Return SYNOD_OK
 * or SYNOD_LIMIT. */
int lease_pin(struct user_context *user, uint64_t lease);
void lease_unpin(struct user_context *user, uint64_t lease);

/* Complete the renewals that have an outcome.  Called once per turn while there are any. */
void lease_renewals_turn(struct user_context *user);
/* Stop renewing, before the handle is closed: that would revoke the leases that it has granted. */
void lease_renewals_stop(struct user_context *user);
/* Fail all renewals with SYNOD_CLOSED, after the handle has been closed. */
void lease_renewals_fail(struct user_context *user);

#endif
