/* Hooks: how recipes hear of states, time and the end without taking the application's callbacks.
 */
#include "client/session/hooks.h"

#include <limits.h>
#include <stdlib.h>

#include "client/internal/recipe_support.h"
#include "client/session/session.h"

struct synod_hook {
	TAILQ_ENTRY(synod_hook) link;
	TAILQ_ENTRY(synod_hook) other_link; /* in `timed` or `removed` */
	struct hooks *hooks;
	struct synod_hook_options options;
	void (*on_stop)(void *context); /* not written after hooks_stop() */
	uint64_t due_us;                /* UINT64_MAX: never */
	bool has_work;
	bool is_removed;
	bool is_gone; /* on_gone has been called */
};

void
hooks_init(struct hooks *hooks, struct clock *clock)
{
	*hooks = (struct hooks){.clock = clock, .generation = process_generation()};
	pthread_mutex_init(&hooks->lock, NULL);
	TAILQ_INIT(&hooks->list);
	TAILQ_INIT(&hooks->timed);
	TAILQ_INIT(&hooks->removed);
	atomic_init(&hooks->next_us, UINT64_MAX);
}

/* The hook after HOOK, or the first; with a copy of what it is, because it may be removed
 * meanwhile. */
static struct synod_hook *
next_hook(struct hooks *hooks, struct synod_hook *hook, bool *is_removed)
{
	pthread_mutex_lock(&hooks->lock);
	hook = hook == NULL ? TAILQ_FIRST(&hooks->list) : TAILQ_NEXT(hook, link);
	*is_removed = hook != NULL && hook->is_removed;
	pthread_mutex_unlock(&hooks->lock);
	return hook;
}

void
hooks_report(struct hooks *hooks, enum synod_state state, unsigned remaining_ms)
{
	struct synod_hook *hook = NULL;
	bool is_removed;

	while ((hook = next_hook(hooks, hook, &is_removed)) != NULL) {
		if (is_removed || hook->options.on_state == NULL)
			continue;
		session_enter_callback();
		hook->options.on_state(hook->options.context, state, remaining_ms);
		session_leave_callback();
	}
}

/* ---- time; but for the first, the lock is held ---- */

uint64_t
hooks_next_us(const struct hooks *hooks)
{
	return atomic_load(&hooks->next_us);
}

static bool
may_take_out(const struct hooks *hooks)
{
	return !hooks->is_closing && hooks->stage != HOOKS_TELLING;
}

static bool
has_work_ended(const struct hooks *hooks)
{
	return hooks->stage == HOOKS_WAITING && hooks->work_count == 0;
}

static void
renew_next(struct hooks *hooks)
{
	const struct synod_hook *first = TAILQ_FIRST(&hooks->timed);
	uint64_t next_us = first != NULL ? first->due_us : UINT64_MAX;

	if ((!TAILQ_EMPTY(&hooks->removed) && may_take_out(hooks)) || has_work_ended(hooks))
		next_us = 0;
	atomic_store(&hooks->next_us, next_us);
}

/* Most wait equally long, so that the place is found near the end. */
static void
set_due(struct synod_hook *hook, uint64_t due_us)
{
	struct hook_list *timed = &hook->hooks->timed;
	struct synod_hook *before = TAILQ_LAST(timed, hook_list);

	if (hook->due_us != UINT64_MAX) {
		if (before == hook)
			before = TAILQ_PREV(hook, hook_list, other_link);
		TAILQ_REMOVE(timed, hook, other_link);
	}
	hook->due_us = due_us;
	if (due_us == UINT64_MAX)
		return;
	while (before != NULL && before->due_us > due_us)
		before = TAILQ_PREV(before, hook_list, other_link);
	if (before != NULL)
		TAILQ_INSERT_AFTER(timed, before, hook, other_link);
	else
		TAILQ_INSERT_HEAD(timed, hook, other_link);
}

static void
take_out(struct synod_hook *hook)
{
	if (hook->is_removed)
		TAILQ_REMOVE(&hook->hooks->removed, hook, other_link);
	else
		set_due(hook, UINT64_MAX);
	TAILQ_REMOVE(&hook->hooks->list, hook, link);
}

/* ---- what is due ---- */

static void
let_go(struct synod_hook *hook)
{
	if (hook->is_gone)
		return;
	hook->is_gone = true;
	if (hook->options.on_gone == NULL)
		return;
	session_enter_callback();
	hook->options.on_gone(hook->options.context);
	session_leave_callback();
}

/* HOOK was taken out. */
static void
end(struct synod_hook *hook)
{
	let_go(hook);
	if (hook->options.on_free != NULL)
		hook->options.on_free(hook->options.context);
	free(hook);
}

static struct synod_hook *
take_removed(struct hooks *hooks)
{
	struct synod_hook *hook;

	pthread_mutex_lock(&hooks->lock);
	hook = may_take_out(hooks) ? TAILQ_FIRST(&hooks->removed) : NULL;
	if (hook != NULL)
		take_out(hook);
	renew_next(hooks);
	pthread_mutex_unlock(&hooks->lock);
	return hook;
}

/* The next that is due, which it is not any more then. */
static struct synod_hook *
take_due(struct hooks *hooks, uint64_t now_us)
{
	struct synod_hook *hook;

	pthread_mutex_lock(&hooks->lock);
	hook = TAILQ_FIRST(&hooks->timed);
	if (hook != NULL && hook->due_us > now_us)
		hook = NULL;
	if (hook != NULL)
		set_due(hook, UINT64_MAX);
	renew_next(hooks);
	pthread_mutex_unlock(&hooks->lock);
	return hook;
}

static unsigned
count_due(struct hooks *hooks, uint64_t now_us)
{
	const struct synod_hook *hook;
	unsigned count = 0;

	pthread_mutex_lock(&hooks->lock);
	TAILQ_FOREACH(hook, &hooks->timed, other_link)
	{
		if (hook->due_us > now_us)
			break;
		count++;
	}
	pthread_mutex_unlock(&hooks->lock);
	return count;
}

static void
report_ended_work(struct hooks *hooks)
{
	bool has_ended, has_stopped;

	pthread_mutex_lock(&hooks->lock);
	has_ended = has_work_ended(hooks);
	has_stopped = !hooks->has_unstopped_work;
	if (has_ended)
		hooks->stage = HOOKS_STOPPED;
	renew_next(hooks);
	pthread_mutex_unlock(&hooks->lock);
	if (!has_ended)
		return;
	session_enter_callback();
	hooks->on_work_ended(hooks->wake_context, has_stopped);
	session_leave_callback();
}

void
hooks_on_time(struct hooks *hooks, uint64_t now_us)
{
	struct synod_hook *hook;
	unsigned count;

	if (now_us < hooks_next_us(hooks))
		return;
	while ((hook = take_removed(hooks)) != NULL)
		end(hook);
	/* What they ask for at once comes next time, after other things. */
	count = count_due(hooks, now_us);
	while (count-- > 0 && (hook = take_due(hooks, now_us)) != NULL) {
		if (hook->options.on_time == NULL)
			continue;
		session_enter_callback();
		hook->options.on_time(hook->options.context);
		session_leave_callback();
	}
	report_ended_work(hooks);
}

/* ---- work that closing waits for ---- */

bool
hook_set_on_stop(struct synod_hook *hook, void (*on_stop)(void *context))
{
	bool is_open;

	pthread_mutex_lock(&hook->hooks->lock);
	is_open = hook->hooks->stage == HOOKS_OPEN;
	if (is_open)
		hook->on_stop = on_stop;
	pthread_mutex_unlock(&hook->hooks->lock);
	return is_open;
}

bool
hook_begin_work(struct synod_hook *hook)
{
	struct hooks *hooks = hook->hooks;
	bool is_open;

	pthread_mutex_lock(&hooks->lock);
	is_open = hooks->stage == HOOKS_OPEN;
	if (is_open && !hook->has_work) {
		hook->has_work = true;
		hooks->work_count++;
	}
	pthread_mutex_unlock(&hooks->lock);
	return is_open;
}

void
hook_end_work(struct synod_hook *hook, bool has_stopped)
{
	struct hooks *hooks = hook->hooks;
	bool is_last;

	pthread_mutex_lock(&hooks->lock);
	if (hook->has_work) {
		hook->has_work = false;
		hooks->work_count--;
		hooks->has_unstopped_work |= !has_stopped;
	}
	is_last = has_work_ended(hooks);
	renew_next(hooks);
	pthread_mutex_unlock(&hooks->lock);
	if (is_last)
		hooks->wake(hooks->wake_context);
}

bool
hooks_stop(struct hooks *hooks)
{
	struct synod_hook *hook = NULL;
	bool has_work, is_removed;

	pthread_mutex_lock(&hooks->lock);
	has_work = hooks->work_count > 0;
	hooks->stage = has_work ? HOOKS_TELLING : HOOKS_STOPPED;
	renew_next(hooks);
	pthread_mutex_unlock(&hooks->lock);
	if (!has_work)
		return false;
	while ((hook = next_hook(hooks, hook, &is_removed)) != NULL) {
		if (!is_removed && hook->on_stop != NULL)
			hook->on_stop(hook->options.context);
	}
	pthread_mutex_lock(&hooks->lock);
	hooks->stage = HOOKS_WAITING;
	renew_next(hooks);
	pthread_mutex_unlock(&hooks->lock);
	hooks->wake(hooks->wake_context);
	return true;
}

/* ---- the end ---- */

void
hooks_close(struct hooks *hooks)
{
	struct synod_hook *hook = NULL;
	bool is_removed;

	pthread_mutex_lock(&hooks->lock);
	hooks->is_closing = true;
	renew_next(hooks);
	pthread_mutex_unlock(&hooks->lock);
	while ((hook = next_hook(hooks, hook, &is_removed)) != NULL) {
		if (!is_removed && hook->options.on_close != NULL)
			hook->options.on_close(hook->options.context);
	}
}

void
hooks_end(struct hooks *hooks)
{
	struct synod_hook *hook;

	TAILQ_FOREACH(hook, &hooks->list, link)
	let_go(hook);
}

void
hooks_fini(struct hooks *hooks)
{
	struct synod_hook *hook;

	while ((hook = TAILQ_FIRST(&hooks->list)) != NULL) {
		take_out(hook);
		end(hook);
	}
	pthread_mutex_destroy(&hooks->lock);
}

/* ---- any thread ---- */

int
hooks_add(struct hooks *hooks, const struct synod_hook_options *options, struct synod_hook **result)
{
	struct synod_hook *hook = calloc(1, sizeof *hook);
	bool is_closing;

	if (hook == NULL)
		return SYNOD_NO_MEMORY;
	hook->hooks = hooks;
	hook->options = *options;
	hook->due_us = UINT64_MAX;
	pthread_mutex_lock(&hooks->lock);
	is_closing = hooks->is_closing;
	if (!is_closing)
		TAILQ_INSERT_TAIL(&hooks->list, hook, link);
	pthread_mutex_unlock(&hooks->lock);
	if (is_closing) {
		free(hook);
		return SYNOD_CLOSED;
	}
	*result = hook;
	return SYNOD_OK;
}

void
synod_hook_after(struct synod_hook *hook, unsigned delay_ms)
{
	struct hooks *hooks = hook->hooks;
	uint64_t due_us = UINT64_MAX;

	if (hooks->generation != process_generation())
		return;
	if (delay_ms != UINT_MAX)
		due_us = clock_now_us(hooks->clock) + delay_ms * UINT64_C(1000);
	pthread_mutex_lock(&hooks->lock);
	if (!hook->is_removed)
		set_due(hook, due_us);
	renew_next(hooks);
	pthread_mutex_unlock(&hooks->lock);
	if (due_us != UINT64_MAX)
		hooks->wake(hooks->wake_context);
}

void
synod_hook_remove(struct synod_hook *hook)
{
	struct hooks *hooks;

	if (hook == NULL || hook->hooks->generation != process_generation())
		return;
	hooks = hook->hooks;
	pthread_mutex_lock(&hooks->lock);
	if (!hook->is_removed) {
		set_due(hook, UINT64_MAX);
		hook->is_removed = true;
		TAILQ_INSERT_TAIL(&hooks->removed, hook, other_link);
	}
	renew_next(hooks);
	pthread_mutex_unlock(&hooks->lock);
	hooks->wake(hooks->wake_context);
}
