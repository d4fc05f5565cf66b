/* Locks as the application has them: acquiring, asking, releasing; and the hook. */
#include "client/recipes/lock.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/base/cancel.h"
#include "client/base/lock_path.h"
#include "client/recipe_support.h"
#include "shared/base/clock.h"
#include "shared/base/descriptor.h"
#include "shared/protocol/path.h"

void
lock_keep_message(const struct synod_lock_options *options, const char *message)
{
	if (options->message != NULL && message != NULL)
		snprintf(options->message, options->message_size, "%s", message);
}

void
lock_complete(struct lock_completion completion, int error, const char *message)
{
	if (completion.done != NULL)
		completion.done(completion.context, error, message);
}

/* In a forked child, a thread of the parent may have held the monitor. */
static bool
is_inherited(const struct synod_lock *lock)
{
	return lock->generation != process_generation();
}

/* ---- the hook ---- */

/* Withdraw if lock_release_async() has asked for it. */
static void
leave_if_due(struct synod_lock *lock)
{
	bool is_due;

	monitor_lock(&lock->monitor);
	is_due = lock->is_leave_due;
	lock->is_leave_due = false;
	monitor_unlock(&lock->monitor);
	if (is_due) {
		lock_leave(lock, lock->leave_timeout_ms);
		lock_unhook(lock); /* if it had left before */
	}
}

static void
on_state(void *context, enum synod_state state, unsigned remaining_ms)
{
	(void)state;
	(void)remaining_ms;
	lock_review(context, SYNOD_OK);
}

/* Waiting is over, or withdrawing can be tried again, or somebody saw that no time remains. */
static void
on_time(void *context)
{
	struct synod_lock *lock = context;
	enum news news = NEWS_NONE;
	bool is_retrying;

	leave_if_due(lock);
	monitor_lock(&lock->monitor);
	is_retrying = lock->is_retrying;
	if (lock->phase == PHASE_WAITING && lock->token == 0)
		lock_keep_message(&lock->options,
		                  "the lock was held by another session when last checked");
	if (lock->phase != PHASE_HELD && lock->phase != PHASE_OVER && !lock_is_polling(lock))
		news = lock_settle(lock, lock->is_refused ? lock->error : SYNOD_TIMEOUT);
	monitor_unlock(&lock->monitor);
	if (is_retrying) {
		lock_tell_end(lock);
		lock_withdraw(lock, FOR_EVER_MS);
	} else if (news != NEWS_NONE) {
		lock_tell(lock, news);
	} else {
		lock_review(lock, SYNOD_OK);
	}
}

/* The application has let go, or must.  ERROR: what is told of acquiring, if that has not ended.
 * True: it was not over until now. */
static bool
let_go(struct synod_lock *lock, int error)
{
	bool was_over;

	monitor_lock(&lock->monitor);
	was_over = lock->phase == PHASE_OVER || lock->is_overdue;
	if (!lock->is_told)
		lock->error = error;
	lock->phase = PHASE_OVER;
	lock->is_released = true;
	monitor_unlock(&lock->monitor);
	return !was_over;
}

/* A thread that waits for the lock returns. */
static void
send_away(struct synod_lock *lock)
{
	monitor_lock(&lock->monitor);
	lock->error = SYNOD_CLOSED;
	lock->is_settled = true;
	monitor_signal(&lock->monitor);
	monitor_unlock(&lock->monitor);
}

/* A waiter withdraws, but a held lock stays until on_close: the work may depend on it. */
static void
on_stop(void *context)
{
	struct synod_lock *lock = context;

	monitor_lock(&lock->monitor);
	if (lock->phase != PHASE_HELD && lock->phase != PHASE_OVER) {
		lock->is_refused = true;
		lock->error = SYNOD_CLOSED;
		synod_hook_after(lock->hook, 0);
	}
	monitor_unlock(&lock->monitor);
}

/* The application's reference becomes the hook's; a thread that waits keeps its own. */
static void
on_close(void *context)
{
	struct synod_lock *lock = context;
	bool is_released, is_awaited;

	monitor_lock(&lock->monitor);
	is_released = lock->is_released;
	is_awaited = lock->is_awaited;
	lock->is_closing = true;
	lock->is_orphan = !is_released && !is_awaited;
	monitor_unlock(&lock->monitor);
	if (is_released) {
		leave_if_due(lock);
		return;
	}
	let_go(lock, SYNOD_CLOSED);
	lock_leave(lock, FOR_EVER_MS);
	lock_unhook(lock);
	if (is_awaited)
		send_away(lock);
}

static void
on_gone(void *context)
{
	struct synod_lock *lock = context;
	int error;

	lock_tell_end(lock);
	monitor_lock(&lock->monitor);
	lock->is_gone = true;
	error = lock->was_over ? SYNOD_NOT_HELD : lock->leave_error;
	monitor_signal(&lock->monitor);
	monitor_unlock(&lock->monitor);
	lock_complete(lock->on_released, error, NULL);
}

static void
on_free(void *context)
{
	struct synod_lock *lock = context;

	if (lock->is_orphan)
		lock_unrefer(lock);
	lock_unrefer(lock);
}

/* ---- acquiring ---- */

/* It may have to wait for its turn, longer than the caller's memory lasts. */
static bool
copy_value(struct synod_lock *lock)
{
	const struct synod_lock_options *options = &lock->options;

	if (options->value == NULL || options->size == 0)
		return true;
	lock->value = malloc(options->size);
	if (lock->value == NULL)
		return false;
	memcpy(lock->value, options->value, options->size);
	lock->options.value = lock->value;
	return true;
}

uint64_t
lock_thread_number(void)
{
	static atomic_uint_least64_t last;
	static _Thread_local uint64_t number;

	if (number == 0)
		number = atomic_fetch_add(&last, 1) + 1;
	return number;
}

static int
lock_new(struct synod *synod, const char *path, const struct synod_lock_options *options,
         struct synod_lock **result)
{
	struct synod_lock *lock = calloc(1, sizeof *lock);

	if (lock == NULL)
		return SYNOD_NO_MEMORY;
	lock->synod = synod;
	lock->generation = process_generation();
	if (options != NULL)
		lock->options = *options;
	lock_keep_message(&lock->options, "");
	lock->is_awaited = lock->options.on_acquired == NULL;
	lock->is_told = lock->is_awaited;
	if (lock->options.concurrent != 0 && lock->options.wait_ms != 0)
		lock->wait_end_ms = clock_now_ms(clock_real()) + lock->options.wait_ms;
	lock->thread = lock_thread_number();
	lock->path = lock_path_new(path);
	if (lock->path == NULL || !copy_value(lock) ||
	    monitor_init(&lock->monitor, synod) != SYNOD_OK) {
		lock_path_free(lock->path);
		free(lock->value);
		free(lock);
		return SYNOD_NO_MEMORY;
	}
	*result = lock;
	return SYNOD_OK;
}

static int
add_hook(struct synod_lock *lock)
{
	const struct synod_hook_options options = {
		.on_state = on_state,
		.on_time = on_time,
		.on_close = on_close,
		.on_gone = on_gone,
		.context = lock,
		.on_free = on_free,
	};
	int error;

	lock->monitor.references++;
	error = synod_hook_add(lock->synod, &options, &lock->hook);
	if (error != SYNOD_OK)
		lock->monitor.references--;
	return error;
}

/* Nobody was asked, and nobody is told. */
static void
call_off(struct synod_lock *lock)
{
	monitor_lock(&lock->monitor);
	lock->phase = PHASE_OVER;
	lock->is_released = true;
	lock->is_orphan = false; /* who asked for it lets go of it */
	lock->is_told = true;
	monitor_unlock(&lock->monitor);
	lock_detach(lock);
}

static int
start(struct synod_lock *lock)
{
	bool has_turn;
	int error = lock_enlist(lock, &has_turn);

	/* Its turn may have come, and a callback may have released it, since it was enlisted. */
	monitor_lock(&lock->monitor);
	if (error == SYNOD_OK && lock->options.wait_ms != 0 && lock->phase != PHASE_OVER &&
	    lock->phase != PHASE_HELD && !lock->awaits_renewal)
		synod_hook_after(lock->hook, lock->options.wait_ms);
	if (error == SYNOD_OK && lock->phase != PHASE_OVER && lock->phase != PHASE_HELD &&
	    !hook_set_on_stop(lock->hook, on_stop))
		error = SYNOD_CLOSED;
	monitor_unlock(&lock->monitor);
	if (error == SYNOD_OK && has_turn)
		error = lock_contend(lock);
	if (error != SYNOD_OK)
		call_off(lock);
	return error;
}

static bool
is_settled(const void *context)
{
	const struct synod_lock *lock = context;

	return lock->is_settled;
}

/* The application's reference becomes the caller's. */
static int
await(struct synod_lock *lock)
{
	int error = monitor_await(&lock->monitor, is_settled, lock);

	if (error != SYNOD_OK) {
		let_go(lock, error);
		lock_leave(lock, FOR_EVER_MS);
	}
	monitor_lock(&lock->monitor);
	if (error == SYNOD_OK)
		error = lock->error;
	lock->is_awaited = false;
	lock->is_released = error != SYNOD_OK;
	monitor_unlock(&lock->monitor);
	lock_unhook(lock);
	return error;
}

static int
acquire(struct synod *synod, const char *path, const struct synod_lock_options *options,
        struct synod_lock **result)
{
	bool is_blocking = options == NULL || options->on_acquired == NULL;
	const char *why = NULL;
	struct synod_lock *lock;
	int error = lock_new(synod, path, options, &lock);

	if (error != SYNOD_OK)
		return error;
	error = add_hook(lock);
	if (error == SYNOD_OK) {
		*result = lock;
		lock_refer(lock); /* a callback may release it before we return */
		error = start(lock);
		if (error == SYNOD_OK && is_blocking)
			error = await(lock);
		lock_unrefer(lock);
	}
	if (error != SYNOD_OK) {
		*result = NULL;
		lock_unrefer(lock);
	}
	if (error == SYNOD_BAD_PATH && options != NULL &&
	    path_check(slice_of(path), &why) != SYNOD_OK)
		lock_keep_message(options, why);
	return error;
}

int
synod_lock_acquire(struct synod *synod, const char *path, const struct synod_lock_options *options,
                   struct synod_lock **lock)
{
	int error;

	if (lock == NULL)
		return SYNOD_BAD_ARGUMENT;
	*lock = NULL;
	if (synod == NULL || path == NULL)
		return SYNOD_BAD_ARGUMENT;
	if (options != NULL && options->on_acquired != NULL)
		return acquire(synod, path, options, lock);
	error = synod_enter(synod);
	if (error != SYNOD_OK)
		return error;
	error = cancel_was_called(cancel_of_thread()) ? SYNOD_CANCELLED
	                                              : acquire(synod, path, options, lock);
	synod_leave(synod);
	return error;
}

/* ---- questions ---- */

uint64_t
synod_lock_token(struct synod_lock *lock)
{
	uint64_t token;

	if (lock == NULL || is_inherited(lock))
		return 0;
	monitor_lock(&lock->monitor);
	token = lock->phase == PHASE_HELD && !lock->is_overdue ? lock->token : 0;
	monitor_unlock(&lock->monitor);
	return token;
}

/*
 * The session's time, if it still is the lock's session before and after the look
 * at the clock.  Who was told 0 counts the lock as lost, so it stays lost, even if
 * the session should recover.
 */
unsigned
synod_lock_remaining_ms(struct synod_lock *lock)
{
	uint64_t before, after;
	unsigned remaining_ms;
	bool is_held;

	if (synod_lock_token(lock) == 0)
		return 0;
	before = synod_session_id(lock->synod);
	remaining_ms = lock_limit_by_lease(lock, synod_session_remaining_ms(lock->synod));
	after = synod_session_id(lock->synod);
	monitor_lock(&lock->monitor);
	is_held = lock->phase == PHASE_HELD && !lock->is_overdue;
	if (!is_held || before != lock->session || after != lock->session)
		remaining_ms = 0;
	if (is_held && remaining_ms == 0)
		lock->is_overdue = true;
	monitor_unlock(&lock->monitor);
	if (is_held && remaining_ms == 0)
		synod_hook_after(lock->hook, 0); /* on_lost */
	return remaining_ms;
}

struct synod_guard
synod_lock_guard(struct synod_lock *lock)
{
	struct synod_guard guard = {NULL, 0};

	if (lock == NULL)
		return guard;
	if (is_inherited(lock))
		return (struct synod_guard){lock->path, 0}; /* no holder has the token 0 */
	monitor_lock(&lock->monitor);
	lock_path_set_token(lock->path, lock->token);
	guard = (struct synod_guard){lock->path, lock->token};
	monitor_unlock(&lock->monitor);
	return guard;
}

const char *
synod_lock_contender(struct synod_lock *lock)
{
	const char *contender;

	if (lock == NULL || is_inherited(lock))
		return NULL;
	monitor_lock(&lock->monitor);
	contender = lock->contender;
	monitor_unlock(&lock->monitor);
	return contender;
}

/* ---- releasing ---- */

/* Until the answer is there, and nothing of the lock is called any more. */
static void
await_leaving(struct synod_lock *lock)
{
	monitor_lock(&lock->monitor);
	while (lock->is_answer_awaited || (!lock->is_gone && !(lock->is_retrying && lock->is_told)))
		monitor_wait(&lock->monitor);
	monitor_unlock(&lock->monitor);
}

static int
release(struct synod_lock *lock, unsigned timeout_ms, bool may_wait)
{
	bool was_over;
	int error;

	monitor_lock(&lock->monitor);
	error = lock->is_orphan           ? SYNOD_CLOSED
	        : lock->is_release_called ? SYNOD_NOT_HELD
	                                  : SYNOD_OK;
	lock->is_release_called = true;
	lock->is_released = true;
	monitor_unlock(&lock->monitor);
	if (error != SYNOD_OK)
		return error;
	was_over = !let_go(lock, SYNOD_CANCELLED);
	lock_leave(lock, was_over || !may_wait ? FOR_EVER_MS : timeout_ms);
	lock_unhook(lock); /* if it had left before */
	if (may_wait)
		await_leaving(lock);
	monitor_lock(&lock->monitor);
	error = was_over ? SYNOD_NOT_HELD : lock->leave_error;
	monitor_unlock(&lock->monitor);
	lock_unrefer(lock);
	return error;
}

int
synod_lock_release(struct synod_lock *lock, unsigned timeout_ms)
{
	struct synod *synod;
	int error;

	if (lock == NULL)
		return SYNOD_OK;
	if (is_inherited(lock))
		return SYNOD_FORKED;
	if (synod_in_callback())
		return release(lock, timeout_ms, false);
	synod = lock->synod;
	error = synod_enter(synod);
	if (error != SYNOD_OK)
		return error; /* the handle has released it */
	error = release(lock, timeout_ms, true);
	synod_leave(synod);
	return error;
}

/* The hook withdraws, because closing the contender's watch blocks outside of callbacks. */
int
lock_release_async(struct synod_lock *lock, unsigned timeout_ms, struct lock_completion completion)
{
	int error;

	if (is_inherited(lock))
		return SYNOD_FORKED;
	monitor_lock(&lock->monitor);
	error = lock->is_closing          ? SYNOD_CLOSED
	        : lock->is_release_called ? SYNOD_NOT_HELD
	                                  : SYNOD_OK;
	if (error == SYNOD_OK) {
		lock->was_over = lock->phase == PHASE_OVER || lock->is_overdue;
		if (!lock->is_told)
			lock->error = SYNOD_CANCELLED;
		lock->phase = PHASE_OVER;
		lock->is_release_called = true;
		lock->is_released = true;
		lock->is_leave_due = true;
		lock->leave_timeout_ms = timeout_ms < FOR_EVER_MS ? timeout_ms : FOR_EVER_MS - 1;
		if (lock->was_over)
			lock->leave_timeout_ms = FOR_EVER_MS;
		lock->on_released = completion;
		synod_hook_after(lock->hook, 0);
	}
	monitor_unlock(&lock->monitor);
	if (error == SYNOD_OK)
		lock_unrefer(lock);
	return error;
}
