/* What the state of all members means for the ensemble. */
#ifndef CLIENT_JSON_VERDICT_H
#define CLIENT_JSON_VERDICT_H

#include <stdbool.h>
#include <stdint.h>

#include "client/synod.h"

#define VERDICT_UNDECIDED "members are too busy to report their status"

enum hash_verdict {
	HASHES_NOT_COMPARABLE, /* no two members have applied the same slot */
	HASHES_AGREE,
	HASHES_DIFFER,
};

/* If members of several ensembles answer, the counts are of the one with a working leader. */
struct verdict {
	const struct synod_member_status *reference; /* a member of it; NULL: none has its id yet */
	uint64_t foreign;                            /* members that belong to other ensembles */
	uint64_t voters;        /* of the ensemble, as the reachable members say */
	uint64_t reachable;     /* different members that answered */
	uint64_t taking_part;   /* of these, the leader and those that follow it closely */
	uint64_t busy;          /* endpoints that refused the request because of a limit */
	uint64_t slow;          /* participating voters that are much slower than others */
	uint64_t more_may_fail; /* the fewest that a participating voter tolerates, less the slow */
	uint64_t chosen;        /* the furthest that any member knows */
	const char *leader;     /* name; NULL when no reachable member leads */
	uint64_t leader_chosen;
	const char *absent_leader; /* a leader that a member follows, but that did not respond */
	bool has_quorum;
	bool is_undecided; /* no quorum or no leader was seen, but the busy members may supply it */
	enum hash_verdict hashes;
	uint64_t hash_slot;    /* the slot at which hashes were compared */
	uint64_t hash_members; /* how many members were compared there */
	uint64_t applied;      /* by every voter that answered */
	uint64_t awaited;      /* what was chosen a moment ago, if anybody knows; else UINT64_MAX */

	const struct synod_member_status *slow_voter; /* one of the slow; NULL: there is none */
};

/* Judge STATUS.  The texts point into it. */
void verdict_of(const struct synod_status *status, struct verdict *verdict);

/* Return true if MEMBER answered, and belongs to another ensemble than the one that is judged. */
bool verdict_is_foreign(const struct verdict *verdict, const struct synod_member_status *member);

/* The number of chosen slots that MEMBER has not applied yet. */
uint64_t verdict_lag(const struct verdict *verdict, const struct synod_member_status *member);

/* Why a member that answered is of no use to the ensemble at the moment, in WHY; false: it takes
 * part, or nobody leads. */
#define VERDICT_WHY_SIZE 224
bool verdict_is_idle(const struct verdict *verdict, const struct synod_member_status *member,
                     char *why);

/* Two voters that both responded, but have no link to each other.  Start with zeroes. */
struct verdict_link {
	const struct synod_member_status *one, *other;
	size_t position;
};

/* Set LINK to the next such pair.  Returns false if there is none. */
bool verdict_next_broken_link(const struct synod_status *status, const struct verdict *verdict,
                              struct verdict_link *link);

/* Return true if another member reports a working link to MEMBER. */
bool verdict_is_reached_by_member(const struct synod_status *status,
                                  const struct synod_member_status *member);

/* True if ERROR is the word of a member that is there, and turned away whoever asked. */
bool verdict_is_refusal(int error);
/* Return the summary of a STATUS in which no member has reported, and set *NEXT to the advice. */
const char *verdict_nobody(const struct synod_status *status, const char **next);

/* The first such error of STATUS, or SYNOD_OK. */
int verdict_refusal(const struct synod_status *status);

/* True if ERROR says that the member is running, but has too many clients or requests. */
bool verdict_is_busy(int error);

/* True if one voter leads, all others follow it and reach each other, no quorum would need a slow
 * one, and all agree at one slot, or have applied what is awaited where writes go on: any of them
 * may be stopped now. */
bool verdict_is_settled(const struct verdict *verdict);

#endif
