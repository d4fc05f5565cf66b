/*
 * Fast failover: an election that begins because the leader's process is gone.
 *
 * A follower whose link to the leader was reset, and whose next dial was refused, stops following
 * at once (EVENT_UNREACHABLE).  It then grants pre-votes, as it would after a timeout.  A candidate
 * still needs a quorum of them, so a leader that keeps its quorum is not disturbed.
 *
 * All followers notice at nearly the same time, so three rules prevent duelling candidates:
 *
 *   - Voters take turns, in the order of the configuration, starting after the lost leader.  The
 *     first asks at once.  A shorter log is no obstacle: phase 1 brings the rest.
 *   - A voter supports one candidate.  It gives up its own turn, and refuses all others.  It takes
 *     its grants back if it hears a leader.
 *   - If two requests cross, the voter with the lesser (accepted ballot, length, id) gives way, and
 *     frees its supporters.
 *
 * These rules end after one election timeout; the ordinary timeouts run throughout.  They only
 * decide when phase 1 is tried, so safety does not depend on them.
 */
#ifndef SERVER_PAXOS_FAILOVER_H
#define SERVER_PAXOS_FAILOVER_H

#include "server/paxos/paxos.h"

/* A turn lasts a heartbeat interval divided by this, plus two round trips. */
#define FAILOVER_TURNS_PER_HEARTBEAT 5

/* All zero: there is no failover. */
struct failover {
	uint64_t until_ms;
	struct ballot promised; /* when it began */
	member_id supported;    /* the candidate; 0: none yet */
	/* The rounds of the pre-votes granted since then, by the index of proposer.voters. */
	uint64_t granted[PAXOS_MEMBERS_MAX];
	bool has_turn;
	uint64_t turn_ms;

	/* The last pre-vote that was refused in favour of a leader or another candidate.  It has no
	 * entries; `from` 0: none. */
	struct paxos_message refused;
	uint64_t refused_ms;
};

/* Stop following MEMBER, if it is the leader.  ROUND_TRIP_MS is the distance to it. */
void failover_on_unreachable(struct paxos *paxos, member_id member, unsigned round_trip_ms,
                             struct paxos_update *update);

/* End the failover, if there is one, because LEADER leads. */
void failover_on_leader(struct paxos *paxos, member_id leader, struct paxos_update *update);

/* Keep PREVOTE, to grant it as soon as the leader is lost or the other candidate withdraws. */
void failover_note_refused(struct paxos *paxos, const struct paxos_message *prevote);

/* Decide on a PREVOTE that the ordinary rules would grant, and record a grant. */
bool failover_grant(struct paxos *paxos, const struct paxos_message *prevote,
                    struct paxos_update *update);

/* CANDIDATE has stopped asking for pre-votes. */
void failover_on_withdrawal(struct paxos *paxos, member_id candidate, struct paxos_update *update);

/* Ask for pre-votes if this member's turn has come. */
void failover_on_tick(struct paxos *paxos, struct paxos_update *update);
uint64_t failover_deadline(const struct paxos *paxos);

#endif
