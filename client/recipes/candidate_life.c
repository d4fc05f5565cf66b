/* A candidate's state machine.  Application callbacks are called without the monitor. */
#include "client/recipes/candidate.h"

#include <stdio.h>
#include <stdlib.h>

#include "client/internal/local.h"
#include "client/internal/recipe_support.h"
#include "shared/base/error.h"

#define BACKOFF_MIN_MS 100
#define BACKOFF_MAX_MS 5000 /* before the jitter, which doubles it at most */

/* A campaign without progress is examined this often.  A term or a place in the queue that has
 * lasted this long resets the backoff. */
#define CHECK_MS 1000

/* A write of the value to the contender. */
struct publication {
	struct synod_candidate *candidate;
	uint64_t attempt;
	uint64_t version;
	bool begins_term;
	struct lock_completion completion;
};

static void on_acquired(void *context, struct synod_lock *lock, int error);
static void on_lost(void *context, struct synod_lock *lock);
static void on_published(void *context, const struct synod_result *result);

/* ---- steps; the monitor is held ---- */

static bool
is_in(const struct synod_candidate *candidate, enum candidate_state state)
{
	return candidate->state == state && !candidate->is_close_called &&
	       candidate->closing == CANDIDATE_HANDLE_OPEN;
}

/* The hook has one timer, which a request to close has already set. */
static void
schedule(struct synod_candidate *candidate, unsigned delay_ms)
{
	if (!candidate->is_close_called && candidate->closing == CANDIDATE_HANDLE_OPEN)
		synod_hook_after(candidate->hook, delay_ms);
}

static int
campaign(struct synod_candidate *candidate)
{
	const struct synod_lock_options options = {
		.value = candidate->value,
		.size = candidate->size,
		.delay_ms = candidate->options.delay_ms,
		.on_acquired = on_acquired,
		.on_lost = on_lost,
		.context = candidate,
		.message = candidate->lock_message,
		.message_size = sizeof candidate->lock_message,
	};
	int error =
		synod_lock_acquire(candidate->synod, candidate->path, &options, &candidate->lock);

	candidate->state = CANDIDATE_CAMPAIGNING;
	candidate->attempt++;
	candidate->contender_version = candidate->value_version;
	if (error != SYNOD_OK)
		return error;
	candidate->monitor.references++; /* for on_acquired */
	schedule(candidate, CHECK_MS);
	return SYNOD_OK;
}

static void
release(struct synod_candidate *candidate)
{
	synod_lock_release(candidate->lock, 0); /* does not wait in a callback */
	candidate->lock = NULL;
	hook_end_work(candidate->hook, true);
}

static void
back_off(struct synod_candidate *candidate)
{
	unsigned delay_ms = BACKOFF_MIN_MS << candidate->failures;

	if (delay_ms < BACKOFF_MAX_MS)
		candidate->failures++;
	else
		delay_ms = BACKOFF_MAX_MS;
	release(candidate);
	candidate->state = CANDIDATE_PAUSED;
	schedule(candidate, delay_ms + (unsigned)(handle_random(candidate->synod) % delay_ms));
}

static int
publish(struct synod_candidate *candidate, unsigned timeout_ms, struct publication publication)
{
	const char *contender = synod_lock_contender(candidate->lock);
	struct synod_condition is_own = {.kind = SYNOD_IF_OWNER};
	struct synod_write_options options = {.call = {on_published, NULL, timeout_ms}};
	struct publication *copy;
	int error;

	if (contender == NULL || candidate->state == CANDIDATE_DEPOSED)
		return SYNOD_NOT_HELD;
	/* If the lock node was deleted and created again, the name may be another session's. */
	is_own.number = candidate->lock->machine.session;
	options.conditions = &is_own;
	options.condition_count = 1;
	copy = malloc(sizeof *copy);
	if (copy == NULL)
		return SYNOD_NO_MEMORY;
	*copy = publication;
	copy->candidate = candidate;
	copy->attempt = candidate->attempt;
	copy->version = candidate->value_version;
	options.call.context = copy;
	error = synod_set(candidate->synod, contender, candidate->value, candidate->size, &options,
	                  NULL);
	if (error == SYNOD_OK)
		candidate->monitor.references++;
	else
		free(copy);
	return error;
}

int
candidate_publish(struct synod_candidate *candidate, unsigned timeout_ms,
                  struct lock_completion completion)
{
	return publish(candidate, timeout_ms, (struct publication){.completion = completion});
}

/* ---- transitions; the monitor is held, and given up while the application is called ---- */

static void
report(struct synod_candidate *candidate, int error, const char *message)
{
	const struct synod_candidate_options *options = &candidate->options;

	candidate->error = error;
	snprintf(candidate->message, sizeof candidate->message, "%s",
	         message != NULL && message[0] != '\0' ? message : error_text(error));
	if (options->on_error == NULL)
		return;
	monitor_unlock(&candidate->monitor);
	options->on_error(options->context, candidate, error, candidate->message);
	monitor_lock(&candidate->monitor);
}

static void
fail(struct synod_candidate *candidate, int error, const char *message)
{
	back_off(candidate);
	report(candidate, error, message);
}

static void
campaign_again(struct synod_candidate *candidate)
{
	int error = campaign(candidate);

	if (error != SYNOD_OK && error != SYNOD_CLOSED)
		fail(candidate, error, NULL);
}

static void
begin_term(struct synod_candidate *candidate)
{
	const struct synod_candidate_options *options = &candidate->options;
	struct synod_guard guard = synod_lock_guard(candidate->lock);
	const struct synod_term term = {.token = guard.token, .guard = guard};

	if (!hook_begin_work(candidate->hook))
		return;
	candidate->state = CANDIDATE_LEADING;
	candidate->receiver = 0;
	candidate->term = term;
	candidate->is_yielded = false;
	candidate->is_claimed = options->on_elected != NULL;
	candidate->error = SYNOD_OK;
	schedule(candidate, CHECK_MS);
	candidate_wake_waiters(candidate);
	if (options->on_elected == NULL)
		return;
	monitor_unlock(&candidate->monitor);
	options->on_elected(options->context, candidate, &term);
	monitor_lock(&candidate->monitor);
}

static void
end_term(struct synod_candidate *candidate, int reason)
{
	const struct synod_candidate_options *options = &candidate->options;
	const struct synod_term term = candidate->term;

	candidate->state = CANDIDATE_DEPOSED;
	if (options->on_deposed == NULL)
		return;
	monitor_unlock(&candidate->monitor);
	options->on_deposed(options->context, candidate, &term, reason);
	monitor_lock(&candidate->monitor);
}

/* ---- callbacks of the lock and of writes ---- */

/* A value that was proclaimed after the contender was requested is written before the term. */
static void
on_granted(struct synod_candidate *candidate)
{
	int error;

	if (candidate->contender_version == candidate->value_version) {
		begin_term(candidate);
		return;
	}
	error = publish(candidate, 0, (struct publication){.begins_term = true});
	if (error != SYNOD_OK)
		fail(candidate, error, NULL);
}

static void
on_acquired(void *context, struct synod_lock *lock, int error)
{
	struct synod_candidate *candidate = context;

	monitor_lock(&candidate->monitor);
	if (lock != NULL && is_in(candidate, CANDIDATE_CAMPAIGNING)) {
		if (error == SYNOD_OK)
			on_granted(candidate);
		else
			fail(candidate, error, candidate->lock_message);
	}
	monitor_unlock(&candidate->monitor);
	candidate_unrefer(candidate);
}

/* A term that the application has never received has no work, and nobody would yield it. */
static bool
awaits_yield(const struct synod_candidate *candidate)
{
	return candidate->options.wait_for_yield && candidate->is_claimed && !candidate->is_yielded;
}

/* The backoff also applies after a loss, which may recur at once, as with a missing permission. */
static void
on_lost(void *context, struct synod_lock *lock)
{
	struct synod_candidate *candidate = context;
	int reason = lock->machine.loss;

	monitor_lock(&candidate->monitor);
	if (is_in(candidate, CANDIDATE_CAMPAIGNING))
		fail(candidate, reason, NULL);
	if (is_in(candidate, CANDIDATE_LEADING))
		end_term(candidate, reason);
	if (is_in(candidate, CANDIDATE_DEPOSED) && !awaits_yield(candidate))
		back_off(candidate);
	monitor_unlock(&candidate->monitor);
}

/* The monitor is held.  A contender that is gone is no failure: the next one has the value. */
static void
settle_publication(const struct publication *publication, int error, const char *message)
{
	struct synod_candidate *candidate = publication->candidate;
	bool is_campaigning = is_in(candidate, CANDIDATE_CAMPAIGNING);
	bool is_gone = error == SYNOD_NOT_FOUND || error == SYNOD_CONFLICT;

	if (publication->attempt != candidate->attempt)
		return;
	if (error == SYNOD_OK)
		candidate->contender_version = publication->version;
	if (publication->begins_term && is_campaigning) {
		if (error == SYNOD_OK)
			begin_term(candidate);
		else
			fail(candidate, is_gone ? SYNOD_NOT_HELD : error, is_gone ? NULL : message);
	} else if (error != SYNOD_OK && !is_gone && publication->completion.done == NULL &&
	           (is_campaigning || is_in(candidate, CANDIDATE_LEADING))) {
		report(candidate, error, message);
	}
}

static void
on_published(void *context, const struct synod_result *result)
{
	struct publication *publication = context;
	struct synod_candidate *candidate = publication->candidate;

	monitor_lock(&candidate->monitor);
	settle_publication(publication, result->error, result->message);
	monitor_unlock(&candidate->monitor);
	if (result->error == SYNOD_NOT_FOUND || result->error == SYNOD_CONFLICT)
		lock_complete(publication->completion, SYNOD_OK, NULL);
	else
		lock_complete(publication->completion, result->error, result->message);
	free(publication);
	candidate_unrefer(candidate);
}

static void
on_released(void *context, int error, const char *message)
{
	struct synod_candidate *candidate = context;

	(void)message;
	/* Only callbacks write these fields. */
	candidate->close_error = error == SYNOD_UNKNOWN ? SYNOD_UNKNOWN : SYNOD_OK;
	if (!candidate->is_gone)
		synod_hook_remove(candidate->hook);
	candidate_unrefer(candidate);
}

/* ---- the hook's timer; the monitor is held ---- */

static void
withdraw(struct synod_candidate *candidate)
{
	const struct lock_completion completion = {on_released, candidate};
	struct synod_lock *lock;

	if (candidate->state == CANDIDATE_LEADING)
		end_term(candidate, SYNOD_CLOSED);
	lock = candidate->lock;
	candidate->lock = NULL;
	candidate->state = CANDIDATE_WITHDRAWING;
	hook_end_work(candidate->hook, true);
	if (lock != NULL &&
	    lock_release_async(lock, candidate->close_timeout_ms, completion) == SYNOD_OK)
		candidate->monitor.references++;
	else
		synod_hook_remove(candidate->hook);
}

/* A lock waits silently for an ensemble that is unreachable or has no quorum. */
static void
check_campaign(struct synod_candidate *candidate)
{
	char text[CANDIDATE_MESSAGE_SIZE];
	int error = synod_problem(candidate->synod, text, sizeof text);

	if (error == SYNOD_OK && synod_lock_contender(candidate->lock) != NULL &&
	    synod_session_remaining_ms(candidate->synod) > 0) {
		candidate->error = SYNOD_OK;
		candidate->failures = 0;
		return;
	}
	schedule(candidate, CHECK_MS);
	if (error != SYNOD_OK && error != candidate->error)
		report(candidate, error, text);
}

static void
check_term(struct synod_candidate *candidate)
{
	candidate->failures = 0;
	if (!candidate->is_yielded)
		return;
	end_term(candidate, SYNOD_OK);
	if (!is_in(candidate, CANDIDATE_DEPOSED))
		return;
	release(candidate);
	campaign_again(candidate);
}

/* The work gets as long as it would have between a loss and the start of a successor. */
static void
stop(struct synod_candidate *candidate)
{
	if (candidate->state == CANDIDATE_LEADING)
		end_term(candidate, SYNOD_CLOSED);
	if (candidate->is_close_called)
		return;
	if (candidate->state != CANDIDATE_DEPOSED || !awaits_yield(candidate)) {
		release(candidate);
		candidate->state = CANDIDATE_PAUSED;
	} else if (candidate->closing == CANDIDATE_STOP_DUE) {
		candidate->closing = CANDIDATE_AWAITS_YIELD;
		synod_hook_after(candidate->hook,
		                 handle_margin_ms(candidate->synod) + candidate->options.delay_ms);
	} else {
		hook_end_work(candidate->hook, false);
	}
}

static void
advance(struct synod_candidate *candidate)
{
	if (candidate->closing == CANDIDATE_HANDLE_CLOSED ||
	    candidate->state == CANDIDATE_WITHDRAWING)
		return;
	if (candidate->is_close_called)
		withdraw(candidate);
	else if (candidate->closing != CANDIDATE_HANDLE_OPEN)
		stop(candidate);
	else if (candidate->state == CANDIDATE_CAMPAIGNING)
		check_campaign(candidate);
	else if (candidate->state == CANDIDATE_LEADING)
		check_term(candidate);
	else if (candidate->state == CANDIDATE_PAUSED)
		campaign_again(candidate);
	else if (candidate->is_yielded)
		back_off(candidate);
}

/* ---- the hook ---- */

static void
on_time(void *context)
{
	struct synod_candidate *candidate = context;

	monitor_lock(&candidate->monitor);
	advance(candidate);
	monitor_unlock(&candidate->monitor);
}

static void
on_state(void *context, enum synod_state state, unsigned remaining_ms)
{
	struct synod_candidate *candidate = context;

	(void)state;
	(void)remaining_ms;
	monitor_lock(&candidate->monitor);
	if (is_in(candidate, CANDIDATE_CAMPAIGNING))
		schedule(candidate, CHECK_MS);
	monitor_unlock(&candidate->monitor);
}

/* A thread that has waited for the term, and closes the handle, cannot yield afterwards. */
static bool
is_closed_by_worker(const struct synod_candidate *candidate)
{
	return candidate->options.on_deposed == NULL && !synod_in_callback() &&
	       candidate->receiver == lock_thread_number();
}

static void
on_stop(void *context)
{
	struct synod_candidate *candidate = context;

	monitor_lock(&candidate->monitor);
	candidate->closing = CANDIDATE_STOP_DUE;
	candidate->is_yielded |= is_closed_by_worker(candidate);
	candidate_wake_waiters(candidate);
	synod_hook_after(candidate->hook, 0);
	monitor_unlock(&candidate->monitor);
}

static void
on_close(void *context)
{
	struct synod_candidate *candidate = context;

	monitor_lock(&candidate->monitor);
	candidate->closing = CANDIDATE_HANDLE_CLOSED;
	candidate_wake_waiters(candidate);
	monitor_unlock(&candidate->monitor);
}

static void
on_gone(void *context)
{
	struct synod_candidate *candidate = context;

	monitor_lock(&candidate->monitor);
	if (candidate->state == CANDIDATE_LEADING)
		end_term(candidate, SYNOD_CLOSED);
	candidate->is_gone = true;
	monitor_unlock(&candidate->monitor);
	if (candidate->options.on_closed != NULL)
		candidate->options.on_closed(candidate->options.context);
	lock_complete(candidate->on_closed, candidate->close_error, NULL);
}

/* If the handle has closed the candidate, the application's reference goes with the hook's. */
static void
on_free(void *context)
{
	struct synod_candidate *candidate = context;

	if (!candidate->is_close_called)
		candidate_unrefer(candidate);
	candidate_unrefer(candidate);
}

int
candidate_start(struct synod_candidate *candidate)
{
	const struct synod_hook_options options = {
		.on_state = on_state,
		.on_time = on_time,
		.on_close = on_close,
		.on_gone = on_gone,
		.on_free = on_free,
		.context = candidate,
	};
	int error;

	monitor_lock(&candidate->monitor);
	error = synod_hook_add(candidate->synod, &options, &candidate->hook);
	if (error == SYNOD_OK) {
		candidate->monitor.references++;
		error = hook_set_on_stop(candidate->hook, on_stop) ? campaign(candidate)
		                                                   : SYNOD_CLOSED;
	}
	if (error != SYNOD_OK) {
		candidate->is_close_called = true; /* the caller drops its own reference */
		candidate->options.on_closed = NULL;
	}
	monitor_unlock(&candidate->monitor);
	if (error != SYNOD_OK)
		synod_hook_remove(candidate->hook);
	return error;
}
