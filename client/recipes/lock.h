/*
 * Locks: contending, waiting, holding, losing, giving back.
 *
 * A session has one contender for a path.  So the locks of a handle that are for the
 * same path take turns, in the order in which they were asked for: the next contends
 * when the one before has withdrawn.  With the option `concurrent`, several have a turn, and
 * all but one contend with a lease (lock_lease.c).
 *
 * A lock contends once.  If it must wait, it watches its contender from the
 * revision after that, so that no grant can come in between unseen; while it is
 * held the same watch reports the deletion of the contender.  A grant is reported only after
 * that watch has started, because a member may refuse it.  It is held while
 * its token is known, and the session in which it contended can be counted on
 * without a break; a grant that arrives while the session is in doubt is told when
 * the session has been confirmed.
 *
 * Whatever happens, the contender must not stay behind without an owner: every
 * way out goes through lock_leave(), which withdraws unless it is certain that nothing
 * is there.  Writes of a handle are executed in order, so that also reaches a
 * contender that the ensemble has not made yet, and none that is made later.
 *
 * Memory.  The application, the hook and each call under way hold a reference.
 * The hook's goes last of all that the handle calls: the watch is closed before
 * the hook is removed, and on_gone says that no callback runs any more.  When the
 * handle closes, the application's goes with the hook's, after all threads have left.
 */
#ifndef CLIENT_RECIPES_LOCK_H
#define CLIENT_RECIPES_LOCK_H

#include <limits.h>
#include <sys/queue.h>

#include "client/recipes/monitor.h"
#include "client/synod.h"

#define FOR_EVER_MS UINT_MAX

enum phase {
	PHASE_QUEUED,  /* it is not the turn of this one of the handle's locks */
	PHASE_ASKING,  /* no answer yet */
	PHASE_WAITING, /* for a grant, its watch, or the confirmation of the session */
	PHASE_HELD,
	PHASE_OVER, /* not acquired, lost or released */
};

/* Receives the outcome of a non-blocking operation.  DONE and MESSAGE may be NULL. */
struct lock_completion {
	void (*done)(void *context, int error, const char *message);
	void *context;
};

struct lock_queue;

struct synod_lock {
	TAILQ_ENTRY(synod_lock) link; /* in its queue */
	struct lock_queue *queue;     /* of its handle and path; NULL: it is in none */
	struct monitor monitor;       /* over all that follows but what is set once */
	struct synod *synod;
	unsigned generation; /* process_generation() of the process that acquires it */
	struct synod_lock_options options;
	void *value; /* the options' */
	struct synod_hook *hook;
	const char *path; /* lock_path_new(): guards point to it */
	char *contender;
	enum phase phase;
	uint64_t session;       /* the contender's */
	uint64_t token;         /* of the grant; kept when it is lost, for the guard */
	int error;              /* with which acquiring ended, or why it cannot begin */
	int leave_error;        /* with which withdrawing ended */
	int loss;               /* why it was lost: see on_deposed of a candidate */
	uint64_t thread;        /* the number of the one that asked for it */
	bool has_turn;          /* it may contend */
	bool is_closing;        /* the handle is: nobody's turn comes after this one's */
	bool is_awaited;        /* the thread that asked for it waits */
	bool is_refused;        /* it cannot contend: `error` */
	bool is_told;           /* on_acquired was called, or was not promised */
	bool may_contend;       /* there may be a contender of ours */
	bool is_watched;        /* the watch of the contender has started */
	bool has_node;          /* in the state that is being told */
	bool is_overdue;        /* somebody was told that nothing remains */
	bool is_settled;        /* acquiring has ended, with `error` */
	bool is_released;       /* the application has let go, */
	bool is_orphan;         /* or its handle has for it */
	bool is_release_called; /* synod_lock_release() has taken the application's reference */
	bool is_left;           /* lock_leave() has begun */
	bool is_answer_awaited; /* by the thread that releases */
	bool is_retrying;       /* withdrawing could not be asked for yet */
	bool is_detached;       /* lock_detach() has been called */
	bool is_unhooked;       /* the hook was removed, */
	bool is_gone;           /* and is gone */

	/* The option `concurrent`.  The first three are written under the mutex of the queues. */
	struct synod_lock *next_admitted; /* among those that got their turn together */
	bool uses_lease;
	bool needs_session;     /* it was refused a lease */
	_Atomic uint64_t lease; /* the contender's owner; 0: the session */
	uint64_t wait_end_ms;   /* of options.wait_ms; 0: none */
	bool awaits_renewal;    /* granted; the hook's timer polls the lease */

	/* lock_release_async() */
	bool is_leave_due; /* the hook is to withdraw */
	bool was_over;     /* it was not held when it was released */
	unsigned leave_timeout_ms;
	struct lock_completion on_released;
};

/* What the application must be told, found under the monitor and told outside of it. */
enum news {
	NEWS_NONE,
	NEWS_ACQUIRED, /* or not: lock->error */
	NEWS_LOST,
};

/* Say why it is not acquired, or "".  Until that is told the application keeps the place for it:
 * call this held, or before anything is begun.  MESSAGE may be NULL. */
void lock_keep_message(const struct synod_lock_options *options, const char *message);

/* Return a number for this thread.  Unlike a pthread_t, it is not reused after the thread's end. */
uint64_t lock_thread_number(void);

void lock_complete(struct lock_completion completion, int error, const char *message);

/*
 * Like synod_lock_release(), but return at once in any thread.  After SYNOD_OK, COMPLETION is
 * called exactly once with the outcome, as the lock's last callback.  After SYNOD_CLOSED the handle
 * is releasing the lock.
 */
int lock_release_async(struct synod_lock *lock, unsigned timeout_ms,
                       struct lock_completion completion);

/* ---- leaving (lock_leave.c) ---- */

/*
 * Take a place among the handle's locks of this path; *HAS_TURN, if it may contend at once.
 * SYNOD_HELD: it is not, and may not wait; SYNOD_EXISTS: it would wait for its own thread.
 */
int lock_enlist(struct synod_lock *lock, bool *has_turn);

/* Give up a turn that needs a lease, and wait until the session is free to contend. */
void lock_await_session(struct synod_lock *lock);

void lock_refer(struct synod_lock *lock);
void lock_unrefer(struct synod_lock *lock);

/* Withdraw, unless it is certain that nothing is there; once.  TIMEOUT_MS: how long the answer is
 * awaited; FOR_EVER_MS: it does not matter, the ensemble will have it before any later write. */
void lock_leave(struct synod_lock *lock, unsigned timeout_ms);

/* Try again what the library would not take. */
void lock_withdraw(struct synod_lock *lock, unsigned timeout_ms);

/* Nothing of ours is left in the ensemble, or will be soon: the path is free for another lock. */
void lock_detach(struct synod_lock *lock);

/* The hook is needed until withdrawing is certain, and the application has let go. */
void lock_unhook(struct synod_lock *lock);

/* Ask the ensemble, unless the lock is over. */
int lock_contend(struct synod_lock *lock);

/* ---- contending with a lease (lock_lease.c) ---- */

/* The response to synod_lease_grant(). */
void lock_on_lease(void *context, const struct synod_result *result);

/* If ERROR says that the lease cannot contend, wait for the session instead and return true. */
bool lock_retry_without_lease(struct synod_lock *lock, int error);

/* Return SESSION_MS, or the remaining time of the lock's lease if that is less. */
unsigned lock_limit_by_lease(struct synod_lock *lock, unsigned session_ms);

/* Under the monitor: set the hook's timer, because no callback reports a lease's deadline. */
void lock_follow_lease(struct synod_lock *lock, unsigned remaining_ms);

/* Under the monitor: return whether the timer has fired only to poll the lease. */
bool lock_is_polling(const struct synod_lock *lock);

/* Revoke the lock's lease, if it has one, in the background. */
void lock_end_lease(struct synod_lock *lock);

/* ---- the contender's life (lock_life.c); in callbacks ---- */

/* The answer to synod_contend(). */
void lock_on_contended(void *context, const struct synod_result *result);

/* Held: acquiring has ended. */
enum news lock_settle(struct synod_lock *lock, int error);
void lock_tell(struct synod_lock *lock, enum news news);

/* It was let go of before acquiring had ended: on_acquired, if it has not been called. */
void lock_tell_end(struct synod_lock *lock);

/* Look at the session, and at ERROR if there is one, and tell what follows. */
void lock_review(struct synod_lock *lock, int error);

#endif
