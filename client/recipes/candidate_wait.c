/* The calls on a candidate that block.  Each waiting thread has its own monitor. */
#include "client/recipes/candidate.h"

#include <stdlib.h>

#include "shared/base/descriptor.h"

struct candidate_waiter {
	LIST_ENTRY(candidate_waiter) link;
	struct monitor monitor; /* referenced by the thread and by its timer */
	struct synod_hook *timer;
	bool is_woken;
	bool is_timed_out;
	int error;
};

static struct candidate_waiter *
waiter_new(struct synod *synod)
{
	struct candidate_waiter *waiter = calloc(1, sizeof *waiter);

	if (waiter == NULL || monitor_init(&waiter->monitor, synod) == SYNOD_OK)
		return waiter;
	free(waiter);
	return NULL;
}

static void
unrefer(void *context)
{
	struct candidate_waiter *waiter = context;

	if (!monitor_unrefer(&waiter->monitor))
		return;
	monitor_fini(&waiter->monitor);
	free(waiter);
}

static void
wake(void *context, int error, const char *message)
{
	struct candidate_waiter *waiter = context;

	(void)message;
	monitor_lock(&waiter->monitor);
	waiter->is_woken = true;
	waiter->error = error;
	monitor_signal(&waiter->monitor);
	monitor_unlock(&waiter->monitor);
}

void
candidate_wake_waiters(struct synod_candidate *candidate)
{
	struct candidate_waiter *waiter;

	LIST_FOREACH(waiter, &candidate->waiters, link)
	wake(waiter, SYNOD_OK, NULL);
}

/* Enter the handle and make a waiter; undo both with end_blocking(). */
static int
begin_blocking(struct synod *synod, struct candidate_waiter **waiter)
{
	int error = synod_enter(synod);

	if (error != SYNOD_OK)
		return error;
	*waiter = waiter_new(synod);
	if (*waiter != NULL)
		return SYNOD_OK;
	synod_leave(synod);
	return SYNOD_NO_MEMORY;
}

static void
end_blocking(struct synod *synod, struct candidate_waiter *waiter)
{
	synod_hook_remove(waiter->timer);
	unrefer(waiter);
	synod_leave(synod);
}

/* ---- waiting for a term ---- */

static void
on_time(void *context)
{
	struct candidate_waiter *waiter = context;

	monitor_lock(&waiter->monitor);
	waiter->is_timed_out = true;
	monitor_signal(&waiter->monitor);
	monitor_unlock(&waiter->monitor);
}

static int
start_timer(struct synod *synod, struct candidate_waiter *waiter, unsigned timeout_ms)
{
	const struct synod_hook_options options = {
		.on_time = on_time, .on_free = unrefer, .context = waiter};
	int error = synod_hook_add(synod, &options, &waiter->timer);

	if (error != SYNOD_OK)
		return error;
	monitor_refer(&waiter->monitor);
	synod_hook_after(waiter->timer, timeout_ms);
	return SYNOD_OK;
}

static bool
is_wait_over(const void *context)
{
	const struct candidate_waiter *waiter = context;

	return waiter->is_woken || waiter->is_timed_out;
}

/* Returns SYNOD_OK once woken, SYNOD_TIMEOUT or SYNOD_CANCELLED. */
static int
await_change(struct candidate_waiter *waiter)
{
	int error = monitor_await(&waiter->monitor, is_wait_over, waiter);

	monitor_lock(&waiter->monitor);
	if (error == SYNOD_OK && !waiter->is_woken)
		error = SYNOD_TIMEOUT;
	waiter->is_woken = false;
	monitor_unlock(&waiter->monitor);
	return error;
}

static int
await_term(struct synod_candidate *candidate, struct candidate_waiter *waiter,
           struct synod_term *term)
{
	int error;

	monitor_lock(&candidate->monitor);
	LIST_INSERT_HEAD(&candidate->waiters, waiter, link);
	while ((error = candidate_current_term(candidate, term)) == SYNOD_TIMEOUT) {
		monitor_unlock(&candidate->monitor);
		error = await_change(waiter);
		monitor_lock(&candidate->monitor);
		if (error != SYNOD_OK)
			break;
	}
	LIST_REMOVE(waiter, link);
	monitor_unlock(&candidate->monitor);
	return error;
}

static int
poll_term(struct synod_candidate *candidate, struct synod_term *term)
{
	int error;

	monitor_lock(&candidate->monitor);
	error = candidate_current_term(candidate, term);
	monitor_unlock(&candidate->monitor);
	return error;
}

static int
wait_for_term(struct synod_candidate *candidate, unsigned timeout_ms, struct synod_term *term)
{
	struct synod *synod = candidate->synod;
	struct candidate_waiter *waiter;
	int error = begin_blocking(synod, &waiter);

	if (error != SYNOD_OK)
		return error;
	error = start_timer(synod, waiter, timeout_ms);
	if (error == SYNOD_OK)
		error = await_term(candidate, waiter, term);
	end_blocking(synod, waiter);
	return error;
}

int
synod_candidate_wait(struct synod_candidate *candidate, unsigned timeout_ms,
                     struct synod_term *term)
{
	int error;

	if (term == NULL)
		return SYNOD_BAD_ARGUMENT;
	/* A guard without a path would not guard at all. */
	*term = (struct synod_term){.guard.lock = candidate != NULL ? candidate->path : "/"};
	if (candidate == NULL)
		return SYNOD_BAD_ARGUMENT;
	if (candidate->generation != process_generation())
		return SYNOD_FORKED;
	if (timeout_ms == 0)
		return poll_term(candidate, term);
	monitor_refer(&candidate->monitor); /* another thread may close it */
	error = wait_for_term(candidate, timeout_ms, term);
	candidate_unrefer(candidate);
	return error;
}

/* ---- waiting for a completion ---- */

/* The operation has a timeout of its own. */
static int
await_completion(struct candidate_waiter *waiter)
{
	monitor_lock(&waiter->monitor);
	while (!waiter->is_woken)
		monitor_wait(&waiter->monitor);
	monitor_unlock(&waiter->monitor);
	return waiter->error;
}

int
synod_candidate_proclaim(struct synod_candidate *candidate, const void *value, size_t size,
                         unsigned timeout_ms)
{
	struct lock_completion completion = {NULL, NULL};
	struct candidate_waiter *waiter;
	struct synod *synod;
	int error;

	if (candidate == NULL || synod_in_callback())
		return candidate_proclaim_async(candidate, value, size, timeout_ms, completion);
	synod = candidate->synod;
	error = begin_blocking(synod, &waiter);
	if (error != SYNOD_OK)
		return error;
	completion = (struct lock_completion){wake, waiter};
	error = candidate_proclaim_async(candidate, value, size, timeout_ms, completion);
	if (error == SYNOD_OK)
		error = await_completion(waiter);
	end_blocking(synod, waiter);
	return error;
}

int
synod_candidate_close(struct synod_candidate *candidate, unsigned timeout_ms)
{
	struct lock_completion completion = {NULL, NULL};
	struct candidate_waiter *waiter;
	struct synod *synod;
	int error;

	if (candidate == NULL)
		return SYNOD_OK;
	if (synod_in_callback())
		return candidate_close_async(candidate, timeout_ms, completion);
	synod = candidate->synod;
	error = begin_blocking(synod, &waiter);
	if (error == SYNOD_NO_MEMORY)
		candidate_close_async(candidate, timeout_ms, completion);
	if (error != SYNOD_OK)
		return error;
	completion = (struct lock_completion){wake, waiter};
	error = candidate_close_async(candidate, timeout_ms, completion);
	if (error == SYNOD_OK)
		error = await_completion(waiter);
	end_blocking(synod, waiter);
	return error;
}
