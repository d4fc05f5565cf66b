/*
 * Deferred replication: members that no quorum needs get their values in larger batches.
 *
 * A batch costs a follower a message, a sync and a response, whatever its size.  The leader
 * therefore sends each value at once only to
 *
 *   - the fastest voters, as many as make a quorum with the leader: the "prompt" voters, and
 *   - members with waiting clients.  A follower without any says so in each ACCEPTED
 *     (MESSAGE_DEFERRABLE), and sends one at once when that changes.
 *
 * Every other voter or learner gets one batch per defer_ms, and may save up those of
 * DEFER_BURST_MS, so only a sustained load is deferred.  Each such batch is also a race: a voter
 * that overtakes a prompt one takes its place.  Deferred values are sent early when
 *
 *   - nothing has been chosen for defer_stall_ms, because a prompt voter may have stopped;
 *   - the link to a prompt voter is lost;
 *   - they fill a large batch;
 *   - leadership is being transferred, the epoch is ending, a voter is short of space, or the
 *     leader's journal is late.
 *
 * Deferring only delays messages, so safety does not depend on it.
 */
#ifndef SERVER_PAXOS_DEFER_H
#define SERVER_PAXOS_DEFER_H

#include "server/paxos/paxos.h"

struct voter;

#define DEFER_BURST_MS 300

/* A deferred batch is sent when it has this many values or bytes. */
#define DEFER_ENTRIES_MAX (PAXOS_LAG_MAX / 2)
#define DEFER_BYTES_MAX   (512U << 10)

/* The leader's state for one member. */
struct deferral {
	bool is_allowed;  /* by its last ACCEPTED */
	bool is_prompt;   /* one of the fastest voters */
	uint64_t credit;  /* batches that it may still get at once */
	uint64_t first;   /* the first slot that is deferred; 0: none is */
	size_t bytes;     /* of the deferred values */
	uint64_t sent_ms; /* when its last batch was released */
};

/* Defer the new values from slot FIRST on for the members that can wait.  Call before they are
 * sent. */
void defer_on_propose(struct paxos *paxos, uint64_t first);

/* Note what VOTER's ACCEPTED says about its clients and its speed. */
void defer_on_accepted(struct paxos *paxos, struct voter *voter,
                       const struct paxos_message *message);

/* Stop counting on MEMBER for the quorum. */
void defer_on_link_down(struct paxos *paxos, member_id member);

/* As follower: note whether clients wait here, and tell the leader if they have begun to. */
void defer_on_awaited(struct paxos *paxos, bool is_awaited);

/* As follower: return the flags for an ACCEPTED. */
uint8_t defer_flags(const struct paxos *paxos);

/* Send the deferred values that may wait no longer. */
void defer_settle(struct paxos *paxos, struct paxos_update *update);

/* Return when the next deferred batch is due, or NEVER. */
uint64_t defer_deadline(const struct paxos *paxos);

#endif
