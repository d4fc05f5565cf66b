/*
 * Requests that take long, in the log: who asked for what, and where the time went.
 *
 *   turn     until it was proposed: its turn came, or its leader was found
 *   journal  until this member's own disk had it
 *   quorum   from then until it was chosen; of a read: until the leader knew that it leads
 *   apply    until the namespace had carried it out
 *   answer   until the answer was written: watches are told first
 *
 * All functions run in the member.
 */
#ifndef SERVER_MEMBER_SLOW_H
#define SERVER_MEMBER_SLOW_H

#include "server/member/pending/pending.h"

struct member;

/* When recent journal syncs finished, and the rate limit of the slow request log. */
#define SLOW_SYNCS 256
struct slow {
	struct slow_sync {
		uint64_t length, at_us;
	} durable[SLOW_SYNCS];
	unsigned next;
	uint64_t logged_us;
	unsigned left_out; /* messages dropped since then */
};

/* A request of a client of this member has come; and it ends. */
void slow_begin(struct pending *pending, const struct request *request);
void slow_end(struct member *member, const struct pending *pending);

/* The journal of this member is durable up to LENGTH. */
void slow_on_durable(struct member *member, uint64_t length);

#endif
