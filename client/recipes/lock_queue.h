/*
 * The order among a handle's requests for one lock.
 *
 * A session has one contender per lock, so the requests take turns: the next contends once its
 * predecessor has withdrawn.  With the option `concurrent` several have a turn, and all but one
 * need a lease.
 *
 * The caller holds the monitor of LOCK.  Each function appends the locks whose turn has come to
 * LOCK's list `admitted`, with a reference.
 */
#ifndef CLIENT_RECIPES_LOCK_QUEUE_H
#define CLIENT_RECIPES_LOCK_QUEUE_H

#include <sys/queue.h>

struct synod_lock;

STAILQ_HEAD(lock_list, synod_lock);

enum lock_turn {
	TURN_AWAITED,
	TURN_AWAITS_SESSION, /* it could not use a lease */
	TURN_WITH_SESSION,
	TURN_WITH_LEASE,
};

/* What later requests need to know of a machine. */
enum lock_intent {
	INTENT_STAYS,
	INTENT_LEAVES_SOON,
	INTENT_LEAVES_LATER,
};

struct lock_place {
	struct lock_queue *queue; /* NULL: in none */
	TAILQ_ENTRY(synod_lock) link;
	STAILQ_ENTRY(synod_lock) admitted_link;
	enum lock_turn turn;
	_Atomic enum lock_intent intent;
};

/* Returns SYNOD_OK, SYNOD_NO_MEMORY, SYNOD_HELD if a request with try_only would have to wait, or
 * SYNOD_EXISTS if a thread would wait for itself. */
int lock_queue_join(struct synod_lock *lock);

/* Give up a turn with a lease, and wait for the session. */
void lock_queue_await_session(struct synod_lock *lock);

void lock_queue_leave(struct synod_lock *lock);

#endif
