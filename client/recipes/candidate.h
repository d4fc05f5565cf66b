/*
 * Candidates: one lock after another at the same path, each of which may become a term.
 *
 *     CAMPAIGNING -> LEADING -> DEPOSED -> (after a yield) CAMPAIGNING
 *          |                       |
 *          +------> PAUSED <-------+  (after a failure or a loss; then CAMPAIGNING)
 *
 * The state changes only in callbacks of the handle, which run one at a time, so on_elected and
 * on_deposed alternate.  Other threads record a request and wake the candidate's hook.
 *
 * A term's lock is released only when the state DEPOSED is left.  A leader whose session was merely
 * in doubt therefore keeps its successor out until its own work has stopped.
 * The same holds when the handle closes: a term is the hook's work, for which synod_close() waits.
 *
 * Memory.  The application, the hook, each promised callback of a lock, each write and each waiting
 * thread hold a reference.  The candidate's monitor is taken before that of a lock or a waiter.
 */
#ifndef CLIENT_RECIPES_CANDIDATE_H
#define CLIENT_RECIPES_CANDIDATE_H

#include "client/recipes/lock.h"

#define CANDIDATE_MESSAGE_SIZE 512

enum candidate_state {
	CANDIDATE_CAMPAIGNING,
	CANDIDATE_LEADING,
	CANDIDATE_DEPOSED, /* the term has ended, but its work may still be running */
	CANDIDATE_PAUSED,  /* backing off, without a lock */
	CANDIDATE_WITHDRAWING,
};

/* How far synod_close() has come. */
enum candidate_closing {
	CANDIDATE_HANDLE_OPEN,
	CANDIDATE_STOP_DUE,
	CANDIDATE_AWAITS_YIELD,  /* until the hook's timer fires */
	CANDIDATE_HANDLE_CLOSED, /* the handle releases the lock */
};

struct candidate_waiter;

struct synod_candidate {
	struct synod *synod;
	unsigned generation; /* process_generation() of the process that opened it */
	struct synod_candidate_options options;
	struct synod_hook *hook;
	const char *path;                          /* lock_path_new(): fenced guards point to it */
	char lock_message[CANDIDATE_MESSAGE_SIZE]; /* written by the current lock */

	struct monitor monitor; /* protects the rest */
	enum candidate_state state;
	struct synod_lock *lock;
	uint64_t attempt;       /* counts the locks */
	struct synod_term term; /* the current or last one */
	bool is_yielded;        /* the work of that term has stopped */
	bool is_claimed;        /* the application has received that term */
	uint64_t receiver;      /* the thread that last got it from synod_candidate_wait() */
	unsigned failures;      /* consecutive ones, for the backoff */
	int error;
	char message[CANDIDATE_MESSAGE_SIZE];
	LIST_HEAD(, candidate_waiter) waiters;

	void *value;
	size_t size;
	uint64_t value_version;
	uint64_t contender_version; /* of the value that the contender is known to have */

	bool is_close_called;
	enum candidate_closing closing;
	bool is_gone; /* the last callback has begun */
	unsigned close_timeout_ms;
	int close_error;
	struct lock_completion on_closed;
};

/* ---- non-blocking forms (candidate.c) ---- */

/* Like synod_candidate_proclaim() and synod_candidate_close(), but they return at once.  After
 * SYNOD_OK, COMPLETION is called exactly once.  A proclaim that has nothing to write completes
 * before it returns.  A close completes after on_closed. */
int candidate_proclaim_async(struct synod_candidate *candidate, const void *value, size_t size,
                             unsigned timeout_ms, struct lock_completion completion);
int candidate_close_async(struct synod_candidate *candidate, unsigned timeout_ms,
                          struct lock_completion completion);

/* Fill TERM.  Returns SYNOD_OK, SYNOD_CLOSED, or SYNOD_TIMEOUT if the candidate does not lead.  The
 * monitor is held. */
int candidate_current_term(struct synod_candidate *candidate, struct synod_term *term);

void candidate_unrefer(struct synod_candidate *candidate);

/* ---- the state machine (candidate_life.c) ---- */

/* Add the hook and request the first lock. */
int candidate_start(struct synod_candidate *candidate);

/* Write the latest value to the contender.  Returns SYNOD_NOT_HELD if there is none.  The monitor
 * is held. */
int candidate_publish(struct synod_candidate *candidate, unsigned timeout_ms,
                      struct lock_completion completion);

/* ---- blocking calls (candidate_wait.c) ---- */

/* Make the threads in synod_candidate_wait() look again.  The monitor is held. */
void candidate_wake_waiters(struct synod_candidate *candidate);

#endif
