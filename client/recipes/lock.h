/*
 * A lock of the application: a state machine (lock_machine.h), and what connects it to its handle.
 *
 * Any thread can run the machine, under the monitor, because none of its actions blocks.  The
 * application's callbacks run outside of the monitor, and only in the handle's own callbacks.
 *
 * The hook's reference keeps the lock until it is released or the handle is freed, and outlasts the
 * callbacks of the watch.  Requests in flight, and threads that may race with a release, have their
 * own.
 */
#ifndef CLIENT_RECIPES_LOCK_H
#define CLIENT_RECIPES_LOCK_H

#include <stdatomic.h>

#include "client/recipes/lock_machine.h"
#include "client/recipes/lock_queue.h"
#include "client/recipes/monitor.h"
#include "client/synod.h"

/* Receives the outcome of a non-blocking operation.  DONE and MESSAGE may be NULL. */
struct lock_completion {
	void (*done)(void *context, int error, const char *message);
	void *context;
};

struct synod_lock {
	struct synod *synod;
	const char *path; /* lock_path_new(): guards point to it */
	struct synod_lock_options options;
	unsigned generation; /* process_generation() of the process that acquires it */
	uint64_t thread;     /* lock_thread_number() of the thread that does */
	atomic_uint references;
	struct lock_place place;

	struct monitor monitor; /* protects the rest */
	struct lock_machine machine;
	struct synod_hook *hook;
	struct synod_watch *watch;
	char *contender;
	uint64_t revision; /* at which the contender was created */
	struct lock_completion on_released;
	unsigned deferred;         /* actions for lock_end_steps() */
	struct lock_list admitted; /* locks that get their turn in lock_end_steps() */
	char value[];              /* of the options */
};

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

void lock_unrefer(struct synod_lock *lock);

/* ---- lock_driver.c; the caller has locked the monitor ---- */

/* Attach LOCK to its handle, and begin to acquire it.  After an error no callback runs. */
int lock_start(struct synod_lock *lock);

/* Pass EVENT to the machine, and perform its actions.  Returns the event's `remaining_ms`. */
unsigned lock_run(struct synod_lock *lock, struct lock_event event);

/* Unlock the monitor, and perform the actions that call the application or other locks.  Outside of
 * the handle's callbacks, a released LOCK may be freed by the time this returns. */
void lock_end_steps(struct synod_lock *lock);

#endif
