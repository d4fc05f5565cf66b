/*
 * The vote by which the members of a restored ensemble agree on the time of the restore.
 *
 * The time decides the first slot (storage/restore.h), so it is needed before Paxos can run.  Each
 * member votes once, and stores its vote before it reports it.  A member copies a vote that it has
 * heard of.  If it is linked with a majority of which none has voted, the member with the lowest id
 * votes for the latest of their clocks.  A time is agreed when a majority has voted for it.  If all
 * members have voted and no time has a majority, the latest one is agreed.
 *
 * Votes never change, so two members cannot find different results.  A member that is started
 * later learns the result from any member that has it.
 *
 * These functions are pure.  A time of 0 means none.
 */
#ifndef SERVER_MEMBER_RESTORE_VOTE_H
#define SERVER_MEMBER_RESTORE_VOTE_H

#include <stdbool.h>
#include <stdint.h>

/* What a member last reported: the body of FRAME_RESTORE. */
struct restore_report {
	uint64_t clock_ms; /* its clock; 0: it is not linked, or has not reported on this link */
	uint64_t vote_ms;
	bool is_agreed; /* vote_ms is the result, whatever the member voted for */
};

/* Return the time for which member SELF votes now.  REPORTS has the COUNT members by id. */
uint64_t restore_vote_cast(const struct restore_report *reports, unsigned count, unsigned self);

/* Return the agreed time. */
uint64_t restore_vote_result(const struct restore_report *reports, unsigned count);

#endif
