/* The leader's time-driven proposals: expiring sessions and collecting expired state. */
#ifndef SERVER_MEMBER_SESSION_EXPIRY_H
#define SERVER_MEMBER_SESSION_EXPIRY_H

#include "server/executor/executor.h"

/* After many late renewals, and for EXPIRY_POSTPONED_FOR_MS after the last of them, sessions and
 * leases expire only EXPIRY_GRACE_MAX_MS after their deadlines. */
#define EXPIRY_POSTPONED_FOR_MS 5000
#define EXPIRY_GRACE_MAX_MS     20000

struct member;

struct expiry *expiry_new(void);
void expiry_on_progress(struct member *member, const struct progress_item *item);
void expiry_tick(struct member *member);

/* For tests: the slot of the last COLLECT proposal; 0 if there was none. */
uint64_t expiry_collects(const struct member *member);

#endif
