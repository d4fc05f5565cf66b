/*
 * What a handle tells the recipes that stand on it: states, time, the end.
 *
 * Hooks are added and removed by any thread, and called by the session's actor.
 * Only the actor takes them from the list, and frees them, so that it can walk
 * the list while they are added; during hooks_stop() and from hooks_close() on
 * nobody does, so that the closing thread can walk it too.
 *
 * A program may have ten thousand of them: those that wait for a time, and those that were removed,
 * stand in a list of their own, so that nobody looks through all for one.
 */
#ifndef CLIENT_SESSION_HOOKS_H
#define CLIENT_SESSION_HOOKS_H

#include <pthread.h>
#include <stdatomic.h>
#include <sys/queue.h>

#include "client/synod.h"
#include "shared/base/clock.h"

TAILQ_HEAD(hook_list, synod_hook);

enum hooks_stage {
	HOOKS_OPEN,
	HOOKS_TELLING, /* hooks_stop() is calling on_stop */
	HOOKS_WAITING, /* for the work to end */
	HOOKS_STOPPED,
};

struct hooks {
	pthread_mutex_t lock;
	struct hook_list list;
	struct hook_list timed; /* those that wait for a time, the earliest first */
	struct hook_list removed;
	atomic_uint_least64_t next_us; /* nothing is due before; 0: something is now */
	enum hooks_stage stage;
	size_t work_count;
	bool has_unstopped_work; /* a hook has given up waiting for it */
	bool is_closing;
	struct clock *clock;
	unsigned generation; /* process_generation() of the process that opened the handle */
	/* Let hooks_on_time() be called in the actor, soon. */
	void (*wake)(void *context);
	/* After hooks_stop() has returned true: no work is awaited any more.  In a callback. */
	void (*on_work_ended)(void *context, bool has_stopped);
	void *wake_context; /* of both */
};

void hooks_init(struct hooks *hooks, struct clock *clock);

/* ---- in the actor ---- */

void hooks_report(struct hooks *hooks, enum synod_state state, unsigned remaining_ms);
void hooks_on_time(struct hooks *hooks, uint64_t now_us);

/* ---- any thread ---- */

/* SYNOD_OK, SYNOD_NO_MEMORY, or SYNOD_CLOSED after hooks_close(). */
int hooks_add(struct hooks *hooks, const struct synod_hook_options *options,
              struct synod_hook **result);

uint64_t hooks_next_us(const struct hooks *hooks);

/* Let no work begin.  If there is some, call on_stop of all and return true. */
bool hooks_stop(struct hooks *hooks);

/* The handle is about to close: on_close of all. */
void hooks_close(struct hooks *hooks);

/* After the actor: on_gone of all that are left.  Threads that still have one may ask things of it.
 */
void hooks_end(struct hooks *hooks);

/* Nobody has one any more. */
void hooks_fini(struct hooks *hooks);

#endif
