/*
 * The client's profile: its site, and whether it mostly writes.  The member places the client by
 * it (server/member/placement.h), so it is reported on each connection and when it changes.
 *
 * A client becomes a writer after one period in which it wrote steadily, and at least twice as
 * often as it read or got an event.  It stops being one only after a minute without such a period,
 * so that a client that writes in bursts does not move back and forth.
 */
#ifndef CLIENT_SESSION_PROFILE_H
#define CLIENT_SESSION_PROFILE_H

#include "shared/protocol/placement.h"

#define PROFILE_PERIOD_MS         200
#define PROFILE_WRITES_PER_SECOND 40
#define PROFILE_WRITER_MS         60000

struct session;

struct profile {
	struct placement_profile current;
	bool may_report;    /* this connection has listed the members */
	bool is_reported;   /* `current` was sent on this connection */
	uint64_t period_us; /* when the period began */
	uint64_t writes;    /* in the period */
	uint64_t others;    /* reads and events in the period */
	uint64_t writer_until_us;
};

/* Count a write. */
void profile_on_write(struct profile *profile, uint64_t now_us);

/* Count a read or an event. */
static inline void
profile_on_other(struct profile *profile)
{
	profile->others++;
}

/* Report the profile if the member does not have it. */
void profile_pump(struct session *session);

void profile_on_down(struct profile *profile);
uint64_t profile_next_us(const struct profile *profile);

#endif
