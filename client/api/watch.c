/* The watch as the application has it: opening, taking what is told, closing. */
#include <limits.h>
#include <stdio.h>

#include "client/api/handle.h"
#include "client/internal/recipe_support.h"
#include "client/internal/watch_resume.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"

/* ---- opening ---- */

static int
check_path(const char *path, const struct synod_watch_options *options)
{
	const char *why = "";
	int error = path_check(slice_of(path), &why);

	if (error != SYNOD_OK && options->message != NULL)
		snprintf(options->message, options->message_size, "%s", why);
	return error;
}

static int
check_options(struct synod *synod, const char *path, const struct synod_watch_options *options)
{
	if (synod == NULL || path == NULL || (unsigned)options->scope > SYNOD_WATCH_SUBTREE)
		return SYNOD_BAD_ARGUMENT;
	if (handle_check(synod) != SYNOD_OK)
		return SYNOD_FORKED;
	if (atomic_load(&synod->is_closing))
		return SYNOD_CLOSED;
	return check_path(path, options);
}

/* What only the library's own watches can ask for. */
struct extra_options {
	uint64_t ordinal;
	bool may_restart;
	bool reports_start;
	bool is_shared;
	bool is_of_queue;
};

static int
open_watch(struct synod *synod, const char *path, const struct synod_watch_options *options,
           struct extra_options extra, struct synod_watch **result)
{
	static const uint8_t scopes[] = {WATCH_NODE, WATCH_CHILDREN, WATCH_SUBTREE};
	static const struct synod_watch_options defaults;
	struct synod_watch *watch;
	struct session *session;
	int error;

	if (result == NULL)
		return SYNOD_BAD_ARGUMENT;
	*result = NULL;
	if (options == NULL)
		options = &defaults;
	error = check_options(synod, path, options);
	if (error != SYNOD_OK)
		return error;
	session = synod->session;
	if (atomic_fetch_add(&session->watches.count, 1) >= WATCHES_PER_CLIENT_MAX) {
		atomic_fetch_sub(&session->watches.count, 1);
		return SYNOD_LIMIT;
	}
	watch = watch_new(session, path, extra.is_of_queue ? WATCH_QUEUE : scopes[options->scope],
	                  options);
	if (watch == NULL) {
		atomic_fetch_sub(&session->watches.count, 1);
		return SYNOD_NO_MEMORY;
	}
	watch->synod = synod;
	watch->may_restart = extra.may_restart;
	watch->reports_start = extra.reports_start;
	if (extra.ordinal > 0) {
		watch->position.partial_revision = options->from;
		watch->position.partial_ordinal = extra.ordinal - 1;
	}
	*result = watch; /* before anything can be told */
	if (extra.is_shared) {
		watch->life = WATCH_SHARED;
		watches_take_in(session, watch);
	} else {
		session_post(session, &watch->open_item);
	}
	return SYNOD_OK;
}

int
synod_watch_open(struct synod *synod, const char *path, const struct synod_watch_options *options,
                 struct synod_watch **result)
{
	return open_watch(synod, path, options, (struct extra_options){0}, result);
}

int
watch_open_confirmed(struct synod *synod, const char *path,
                     const struct synod_watch_options *options, struct synod_watch **result)
{
	return open_watch(synod, path, options, (struct extra_options){.reports_start = true},
	                  result);
}

int
watch_open_queue(struct synod *synod, const char *path, const struct synod_watch_options *options,
                 struct synod_watch **result)
{
	return open_watch(synod, path, options, (struct extra_options){.is_of_queue = true},
	                  result);
}

void
handle_expect_contender(struct synod *synod)
{
	atomic_store(&synod->session->watches.locks.is_wanted, true);
}

bool
watch_open_shared(struct synod *synod, const char *contender,
                  const struct synod_watch_options *options, struct synod_watch **result)
{
	const struct extra_options extra = {.is_shared = true};

	return lock_watch_covers(synod->session, contender, options->from) &&
	       open_watch(synod, contender, options, extra, result) == SYNOD_OK;
}

int
watch_open_at(struct synod *synod, const char *path, const struct synod_watch_options *options,
              uint64_t ordinal, struct synod_watch **result)
{
	const struct extra_options extra = {.ordinal = ordinal,
	                                    .may_restart = true,
	                                    .reports_start = options->marks && options->from == 0};

	return open_watch(synod, path, options, extra, result);
}

/* The first of the queue becomes the current one; true if the rest can be fetched now. */
static bool
take(struct synod_watch *watch)
{
	struct delivery *delivery = STAILQ_FIRST(&watch->queue);
	bool must_resume;

	STAILQ_REMOVE_HEAD(&watch->queue, link);
	atomic_fetch_sub(&watch->session->watches.queued, 1);
	watch->queue_size -= delivery->size + DELIVERY_OVERHEAD;
	watch->current = delivery;
	watch->has_told_end = delivery->event.kind == SYNOD_EVENT_END;
	atomic_store(&watch->told_revision, delivery->told_revision);
	must_resume = watch->is_queue_paused && STAILQ_EMPTY(&watch->queue);
	if (must_resume)
		watch->is_queue_paused = false;
	return must_resume;
}

static bool
is_over(struct synod_watch *watch)
{
	return atomic_load(&watch->is_closed) || watch->has_told_end;
}

static uint64_t
until_us(struct clock *clock, unsigned timeout_ms)
{
	return timeout_ms == UINT_MAX ? UINT64_MAX
	                              : clock_now_us(clock) + timeout_ms * UINT64_C(1000);
}

static unsigned
left_ms(struct clock *clock, uint64_t until)
{
	uint64_t now_us;

	if (until == UINT64_MAX)
		return UINT_MAX;
	now_us = clock_now_us(clock);
	return until > now_us ? (unsigned)((until - now_us + 999) / 1000) : 0;
}

/* Once round: something may have changed.  The lock is held. */
static void
wait_a_turn(struct synod_watch *watch, uint64_t turns, unsigned timeout_ms)
{
	struct loop *loop = watch->session->options.loop;
	struct timespec until;

	if (loop != NULL) {
		pthread_mutex_unlock(&watch->lock);
		loop_turn(loop, turns, timeout_ms);
		pthread_mutex_lock(&watch->lock);
		return;
	}
	if (timeout_ms == UINT_MAX) {
		pthread_cond_wait(&watch->changed, &watch->lock);
		return;
	}
	until = clock_look_again(timeout_ms);
	pthread_cond_timedwait(&watch->changed, &watch->lock, &until);
}

/* Until there is something in the queue, or the end, or CANCEL is called.  The lock is held. */
static int
wait_for_news(struct synod_watch *watch, unsigned timeout_ms, const struct cancel_link *cancel)
{
	struct session *session = watch->session;
	struct loop *loop = session->options.loop;
	uint64_t until = until_us(session->options.clock, timeout_ms);

	for (;;) {
		uint64_t turns = loop != NULL ? loop_turns(loop) : 0;
		unsigned left = left_ms(session->options.clock, until);

		if (is_over(watch))
			return SYNOD_CLOSED;
		if (cancel_is_called(cancel))
			return SYNOD_CANCELLED;
		if (!STAILQ_EMPTY(&watch->queue))
			return SYNOD_OK;
		if (left == 0)
			return SYNOD_TIMEOUT;
		wait_a_turn(watch, turns, left);
	}
}

static void
on_cancel(void *context)
{
	struct synod_watch *watch = context;

	pthread_mutex_lock(&watch->lock);
	pthread_cond_broadcast(&watch->changed);
	pthread_mutex_unlock(&watch->lock);
	if (watch->session->options.loop != NULL)
		loop_stir(watch->session->options.loop);
}

/* The next of the queue becomes *EVENT, which the last one is not any more. */
static int
next_event(struct synod_watch *watch, unsigned timeout_ms, const struct cancel_link *cancel,
           const struct synod_event **event)
{
	bool must_resume = false;
	int error;

	if (timeout_ms == 0 && watch->session->options.loop != NULL)
		loop_run(watch->session->options.loop);
	pthread_mutex_lock(&watch->lock);
	delivery_free(watch->current);
	watch->current = NULL;
	error = wait_for_news(watch, timeout_ms, cancel);
	if (error == SYNOD_OK) {
		must_resume = take(watch);
		*event = &watch->current->event;
	}
	pthread_mutex_unlock(&watch->lock);
	if (must_resume) {
		atomic_fetch_add(&watch->references, 1); /* the item's */
		actor_post(watch->session->actor, &watch->resume_item);
	}
	return error;
}

int
synod_watch_next(struct synod_watch *watch, unsigned timeout_ms, const struct synod_event **event)
{
	struct cancel_link cancel = {.wake = on_cancel, .context = watch};
	struct synod *synod;
	int error;

	if (event != NULL)
		*event = NULL;
	if (watch == NULL || event == NULL || watch->on_event != NULL || session_is_in_callback())
		return SYNOD_BAD_ARGUMENT;
	synod = watch->synod;
	error = synod_enter(synod);
	if (error != SYNOD_OK)
		return error;
	atomic_fetch_add(&watch->references, 1); /* another thread may close it */
	error = cancel_join(&cancel, cancel_of_thread());
	if (error == SYNOD_OK)
		error = next_event(watch, timeout_ms, &cancel, event);
	cancel_part(&cancel);
	watch_release(watch);
	synod_leave(synod);
	return error;
}

uint64_t
synod_watch_revision(struct synod_watch *watch)
{
	if (watch == NULL || watch->session->generation != process_generation())
		return 0;
	return atomic_load(&watch->told_revision);
}

/* ---- closing ---- */

void
watch_close_async(struct synod_watch *watch)
{
	if (watch != NULL && watch_shut(watch))
		session_post(watch->session, &watch->close_item);
}

void
synod_watch_close(struct synod_watch *watch)
{
	struct session *session;
	struct waiter waiter;
	struct synod *synod;
	bool waits;

	if (watch == NULL || watch->session->generation != process_generation())
		return;
	session = watch->session;
	waits = !session_is_in_callback() &&
	        (session->options.mode != ACTOR_MANUAL || session->options.loop != NULL);
	if (!watch_shut(watch))
		return; /* an earlier call, or the handle, is closing it */
	if (!waits) {
		session_post(session, &watch->close_item);
		return;
	}
	synod = watch->synod;
	if (synod_enter(synod) != SYNOD_OK)
		return; /* it goes with the handle */
	/* With no callback running there is nothing to wait for.  Waiting would dispatch, and run
	 * the application's other callbacks in the middle of its own cleanup. */
	if (session->options.loop != NULL && loop_is_idle(session->options.loop)) {
		actor_post(session->actor, &watch->close_item);
		synod_leave(synod);
		return;
	}
	waiter_init(&waiter, false);
	/* The watch is closed before this function returns. */
	watch->close_waiter = &waiter;
	actor_post(session->actor, &watch->close_item);
	loop_wait(session->options.loop, &waiter);
	synod_leave(synod);
}
