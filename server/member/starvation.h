/*
 * Moves leadership away from a member that gets too little CPU time.
 *
 * Election timeouts adapt to delays (server/paxos/pace.h), which suits an ensemble that is slow as
 * a whole, but would keep one starved leader in place.  So each member measures its own pauses, and
 * reports whether it could take over (loads.h).  A leader that is paused for more than three
 * quarters of the time transfers leadership to such a voter.  Without one it stays.
 */
#ifndef SERVER_MEMBER_STARVATION_H
#define SERVER_MEMBER_STARVATION_H

#include <stdbool.h>
#include <stdint.h>

struct member;

/* All zeros is the initial state. */
struct starvation {
	uint64_t deficit_ms;     /* grows during pauses, and shrinks while the member runs */
	uint64_t unfit_until_ms; /* after a transfer */
};

/* Call when the clock has advanced by GAP_MS. */
void starvation_on_gap(struct member *member, uint64_t gap_ms);

/* Return true if this member is pausing repeatedly, or recently gave up leadership for that. */
bool starvation_is_recent(const struct member *member);

/* Return true if this member could relieve a starved leader. */
bool starvation_can_take_over(const struct member *member);

/* Member ID has just reported that it could.  A starved leader transfers leadership to it. */
void starvation_on_offer(struct member *member, uint64_t id);

#endif
