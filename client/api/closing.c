/*
 * Closing: whoever is inside of a handle comes out first.
 *
 * The work of its terms stops before anything else, so that no successor overlaps with it.
 *
 * Functions that may wait enter the handle and leave it.  Closing ends all that they
 * can wait for; the memory goes when the last thread has left.
 *
 * A callback cannot wait.  There closing begins, and is finished later: in an
 * application's own loop by the thread that runs the callback, when it leaves the
 * library; else by a thread that lives only for that.
 */
#include <signal.h>
#include <stdlib.h>

#include "client/api/handle.h"
#include "shared/base/error.h"
#include "shared/base/thread.h"

/* synod->inside: threads, and whether more may come. */
#define SHUT   1u
#define THREAD 2u

static _Thread_local struct {
	unsigned depth;       /* functions of the library that this thread is inside of */
	struct synod *closed; /* and not finished, because of that */
} here;

/* ---- who is inside ---- */

/* Work that has outlasted the wait may still make calls, which fail with SYNOD_CLOSED. */
static void
keep_memory(struct synod *synod)
{
	static struct synod *_Atomic kept;

	synod->next_closed = atomic_exchange(&kept, synod);
}

static void
finish(struct synod *synod)
{
	if (synod->closer_awaits_work) {
		loop_wait(synod->loop, &synod->work_ended);
		handle_close(synod);
	}
	loop_wait(synod->loop, &synod->stopped);
	hooks_end(&synod->hooks);
	if (atomic_fetch_or(&synod->inside, SHUT) >= THREAD)
		waiter_wait(&synod->empty);
	if (synod->has_unstopped_work)
		keep_memory(synod);
	else
		handle_free(synod);
}

int
synod_enter(struct synod *synod)
{
	unsigned inside;

	if (synod == NULL || session_is_in_callback())
		return SYNOD_BAD_ARGUMENT;
	if (handle_check(synod) != SYNOD_OK)
		return SYNOD_FORKED;
	inside = atomic_load(&synod->inside);
	do {
		if ((inside & SHUT) != 0)
			return SYNOD_CLOSED;
	} while (!atomic_compare_exchange_weak(&synod->inside, &inside, inside + THREAD));
	here.depth++;
	return SYNOD_OK;
}

void
synod_leave(struct synod *synod)
{
	if (synod == NULL)
		return;
	if (handle_check(synod) == SYNOD_OK &&
	    atomic_fetch_sub(&synod->inside, THREAD) == (THREAD | SHUT))
		waiter_finish(&synod->empty, SYNOD_OK, NULL);
	if (--here.depth > 0)
		return;
	while ((synod = here.closed) != NULL) {
		here.closed = synod->next_closed;
		if (handle_check(synod) == SYNOD_OK)
			finish(synod);
	}
}

/* ---- threads that finish ---- */

struct closer {
	struct closer *next;
	struct synod *synod;
	pthread_t thread;
	atomic_bool is_done;
};

static struct {
	pthread_mutex_t lock; /* held while the process forks */
	pthread_once_t once;
	struct closer *first;
} closers = {.lock = PTHREAD_MUTEX_INITIALIZER, .once = PTHREAD_ONCE_INIT};

static void
before_fork(void)
{
	pthread_mutex_lock(&closers.lock);
}

static void
in_parent(void)
{
	pthread_mutex_unlock(&closers.lock);
}

static void
in_child(void)
{
	closers.first = NULL; /* those threads are not here */
	pthread_mutex_unlock(&closers.lock);
}

static void
watch_forks(void)
{
	pthread_atfork(before_fork, in_parent, in_child);
}

static void *
closer_main(void *context)
{
	struct closer *closer = context;

	finish(closer->synod);
	atomic_store(&closer->is_done, true);
	return NULL;
}

/* Those that are done, or all.  The lock is not held during a join, because a callback that the
 * joined thread waits for may close another handle. */
static void
join_closers(bool all)
{
	for (;;) {
		struct closer **link = &closers.first;
		struct closer *closer;

		pthread_mutex_lock(&closers.lock);
		while ((closer = *link) != NULL && !all && !atomic_load(&closer->is_done))
			link = &closer->next;
		if (closer != NULL)
			*link = closer->next;
		pthread_mutex_unlock(&closers.lock);
		if (closer == NULL)
			return;
		pthread_join(closer->thread, NULL);
		free(closer);
	}
}

static bool
start_closer(struct closer *closer)
{
	sigset_t all, before;
	int error;

	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	error = thread_create(&closer->thread, closer_main, closer);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	return error == 0;
}

/* Returns false without memory for a thread. */
static bool
finish_elsewhere(struct synod *synod)
{
	struct closer *closer = calloc(1, sizeof *closer);
	bool is_started;

	if (closer == NULL)
		return false;
	closer->synod = synod;
	pthread_once(&closers.once, watch_forks);
	join_closers(false);
	pthread_mutex_lock(&closers.lock);
	is_started = start_closer(closer);
	if (is_started) {
		closer->next = closers.first;
		closers.first = closer;
	} else {
		free(closer);
	}
	pthread_mutex_unlock(&closers.lock);
	return is_started;
}

/* The library is unloaded, or the process exits.  If it does so in a callback, the thread that the
 * others wait for is this one. */
__attribute__((destructor)) static void
await_closers(void)
{
	if (!session_is_in_callback())
		join_closers(true);
}

/* ---- closing ---- */

void
handle_close(struct synod *synod)
{
	if (atomic_load(&synod->has_left_record))
		session_leave_to_expire(synod->session);
	hooks_close(&synod->hooks);
	atomic_store(&synod->is_closing, true);
	cancel_call(synod->ending);
	session_close(synod->session);
}

void
handle_on_work_ended(void *context, bool has_stopped)
{
	struct synod *synod = context;

	if (!has_stopped) {
		synod->has_unstopped_work = true;
		session_leave_to_expire(synod->session);
		session_log(
			synod->session, SYNOD_LOG_WARNING,
			"closing without releasing, because a term's work has not stopped in time; "
			"the session is left to expire");
	}
	if (synod->closer_awaits_work)
		waiter_finish(&synod->work_ended, SYNOD_OK, NULL);
	else
		handle_close(synod);
}

void
synod_close(struct synod *synod)
{
	struct cancel *cancel;

	/* A thread of the parent may have been changing anything in it when the process was
	 * forked: its memory is left alone. */
	if (synod == NULL || handle_check(synod) != SYNOD_OK || atomic_load(&synod->is_closing) ||
	    atomic_exchange(&synod->is_close_called, true))
		return;
	cancel = cancel_use(NULL); /* what closing asks for is not to be broken off */
	/* Only finish() can wait for the handover of registrations.  But in a call that runs the
	 * loop, it comes after that call, which may not return until the handle closes. */
	synod->closer_awaits_work = here.depth == 0 || synod->loop == NULL;
	if (!hooks_stop(&synod->hooks)) {
		synod->closer_awaits_work = false;
		handle_close(synod);
	}
	if (here.depth == 0 && !session_is_in_callback()) {
		finish(synod);
	} else if (here.depth > 0 && synod->loop != NULL) {
		synod->next_closed = here.closed;
		here.closed = synod;
	} else if (!finish_elsewhere(synod) && synod->closer_awaits_work) {
		/* Nobody can wait for the work, or free the handle. */
		session_leave_to_expire(synod->session);
		handle_close(synod);
	}
	cancel_use(cancel);
}
