/*
 * What a member writes about a check.
 *
 * A success is written by whichever member sees it.  A failure takes two members: the first one
 * writes a vote, and the second one writes the status if its own probe fails too.  If that probe
 * succeeds, the vote stays and nothing more is written.  A member decides alone only if no other
 * member can run the check.
 *
 * Two members that take turns would each see only half of the results.  A member that needs further
 * successes to reach the threshold therefore votes too, and the other one pauses until that vote is
 * withdrawn.  Only the first member's vote on a check that is not critical means a failure.
 *
 * The host of a check that is already critical can vanish too, and that also takes two members. The
 * first one has a vote of another kind while it cannot reach the host.  If the second one cannot
 * either, it stores the absence in the record, where it stays until the check recovers.
 */
#ifndef SERVER_HEALTH_DECISION_H
#define SERVER_HEALTH_DECISION_H

#include "server/health/check_table.h"

enum check_action {
	CHECK_ACTION_NONE,
	CHECK_ACTION_VOTE,
	CHECK_ACTION_WITHDRAW_VOTE,
	CHECK_ACTION_WRITE_RESULT,
	CHECK_ACTION_VOTE_ABSENT,
	CHECK_ACTION_WITHDRAW_ABSENT,
	CHECK_ACTION_WRITE_ABSENCE,
	CHECK_ACTION_WRITE_SHARERS,
	CHECK_ACTION_REPORT_UNDEFINED, /* the record has a check without a definition */
	CHECK_ACTION_EXPIRE,
	CHECK_ACTION_PROTECT,
	CHECK_ACTION_UNPROTECT,
	CHECK_ACTION_MAKE_DORMANT,
	CHECK_ACTION_DEREGISTER,
};

/* Count the outcome of a probe against the thresholds, which work as in Consul. */
void decision_on_outcome(struct check_table *table, struct tracked_check *check,
                         enum probe_outcome probed, const char *output);
void decision_on_role_change(struct tracked_check *check);
void decision_on_pause(struct tracked_check *check);
void decision_on_status_change(struct tracked_check *check);

/* Have decision_next() look at CHECK again. */
void decision_review(struct check_table *table, struct tracked_check *check);
void decision_review_instance(struct check_table *table, struct tracked_instance *instance);

/* Queue the removal of this member's vote for a check that no longer exists. */
void decision_abandon_vote(struct check_table *table, uint64_t key);

/* Return the next write that is due and set *CHECK, or return NONE.  Set (*check)->write until
 * decision_on_written(). */
enum check_action decision_next(struct check_table *table, struct tracked_check **check);

/* A write has ended.  After a success, REVISION is the one that the record must reach, or 0. */
void decision_on_written(struct check_table *table, struct tracked_check *check, bool is_ok,
                         uint64_t revision);

#endif
