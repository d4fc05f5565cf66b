/*
 * Keeps clients away from the states that a member passes through while it replays the log.
 *
 * Such a state has the rules, ACLs and credentials of its time.  Writes and linearizable reads are
 * ordered by the log, so only requests that are served from the local state need this:
 *
 * - After a start they get RETRY until the member has applied what a confirmed leader has chosen.
 *   If that takes too long, it relies on its database, unless that is known to be obsolete.
 * - After a start or an outage, they wait for the last slot that the leader has reported as chosen.
 *
 * A member that is cut off, or whose disk is full or hung, replays nothing and serves its last
 * state.
 */
#ifndef SERVER_MEMBER_CATCH_UP_H
#define SERVER_MEMBER_CATCH_UP_H

#include <stdbool.h>
#include <stdint.h>

/* How long a member that has just started waits for a leader before it relies on its database. */
#define LEADER_WAIT_MS 3000

#define CATCHING_UP    "the member is catching up, and does not know the current permissions yet"

struct member;
struct opened;
struct paxos_event;

struct catch_up {
	uint64_t slot;       /* clients see no earlier state */
	uint64_t heard_ms;   /* when it last heard a leader, or served as one; 0: never */
	uint64_t resumed_ms; /* when the last long silence ended */
	bool is_confirmed;   /* it has been up to date since the start */
	bool began_obsolete; /* the database may lack a change of permissions or members */
};

void catch_up_init(struct member *member, const struct opened *opened);
/* APPLIED_BEFORE is the last slot that an earlier process applied. */
void catch_up_on_restart(struct member *member, uint64_t applied_before);

/* Call these around each Paxos step. */
void catch_up_before_step(struct member *member, const struct paxos_event *event);
void catch_up_after_step(struct member *member);

/* Return true if the member cannot tell yet which slot a client has to wait for. */
bool catch_up_awaits_leader(const struct member *member);

/* Return true if the applied state is known to be out of date. */
bool catch_up_is_replaying(const struct member *member);

/* Return true if access control is enabled here or, during a replay, at any other member. */
bool catch_up_requires_login(const struct member *member);

#endif
