/* The public functions of locks: arguments, memory and blocking. */
#include "client/recipes/lock.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/base/cancel.h"
#include "client/base/lock_path.h"
#include "client/internal/recipe_support.h"
#include "shared/base/descriptor.h"
#include "shared/protocol/path.h"

uint64_t
lock_thread_number(void)
{
	static atomic_uint_least64_t last;
	static _Thread_local uint64_t number;

	if (number == 0)
		number = atomic_fetch_add(&last, 1) + 1;
	return number;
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

/* Returns NULL if memory ran out.  The caller has the only reference. */
static struct synod_lock *
lock_new(struct synod *synod, const char *path, const struct synod_lock_options *options)
{
	size_t size = options->value != NULL ? options->size : 0;
	struct synod_lock *lock = size < SIZE_MAX / 2 ? calloc(1, sizeof *lock + size) : NULL;

	if (lock == NULL)
		return NULL;
	lock->path = lock_path_new(path);
	if (lock->path == NULL || monitor_init(&lock->monitor, synod) != SYNOD_OK) {
		lock_path_free(lock->path);
		free(lock);
		return NULL;
	}
	lock->synod = synod;
	lock->options = *options;
	if (size > 0)
		lock->options.value = memcpy(lock->value, options->value, size);
	lock->generation = process_generation();
	lock->thread = lock_thread_number();
	lock->references = 1;
	lock->machine.try_only = options->try_only;
	lock->machine.wait_ms = options->wait_ms;
	lock->machine.session_timeout_ms = handle_session_timeout_ms(synod);
	STAILQ_INIT(&lock->admitted);
	return lock;
}

void
lock_unrefer(struct synod_lock *lock)
{
	if (--lock->references > 0)
		return;
	monitor_fini(&lock->monitor);
	lock_path_free(lock->path);
	free(lock->contender);
	free(lock);
}

/* ---- acquiring ---- */

static bool
has_outcome(const void *machine)
{
	return !lock_is_acquiring(machine);
}

static int
await_outcome(struct synod_lock *lock)
{
	int error = monitor_await(&lock->monitor, has_outcome, &lock->machine);

	monitor_lock(&lock->monitor);
	if (error == SYNOD_OK)
		error = lock->machine.outcome;
	if (error != SYNOD_OK)
		lock_run(lock, (struct lock_event){LOCK_ON_RELEASE, .timeout_ms = FOR_EVER_MS});
	lock_end_steps(lock);
	return error;
}

static int
acquire(struct synod *synod, const char *path, const struct synod_lock_options *options,
        struct synod_lock **result)
{
	struct synod_lock *lock = lock_new(synod, path, options);
	bool is_blocking = options->on_acquired == NULL;
	const char *why = "";
	int error;

	if (lock == NULL)
		return SYNOD_NO_MEMORY;
	*result = lock;
	if (is_blocking)
		handle_begin_batch(synod);
	monitor_lock(&lock->monitor);
	error = lock_start(lock);
	if (error == SYNOD_BAD_PATH)
		path_check(slice_of(path), &why);
	if (options->message != NULL)
		snprintf(options->message, options->message_size, "%s", why);
	lock_end_steps(lock);
	if (is_blocking)
		handle_end_batch();
	if (error == SYNOD_OK && is_blocking)
		error = await_outcome(lock);
	if (error != SYNOD_OK)
		*result = NULL;
	lock_unrefer(lock);
	return error;
}

int
synod_lock_acquire(struct synod *synod, const char *path, const struct synod_lock_options *options,
                   struct synod_lock **lock)
{
	static const struct synod_lock_options defaults;
	int error;

	if (lock == NULL)
		return SYNOD_BAD_ARGUMENT;
	*lock = NULL;
	if (synod == NULL || path == NULL)
		return SYNOD_BAD_ARGUMENT;
	if (options == NULL)
		options = &defaults;
	if (options->on_acquired != NULL)
		return acquire(synod, path, options, lock);
	error = synod_enter(synod);
	if (error != SYNOD_OK)
		return error;
	error = cancel_was_called(cancel_of_thread()) ? SYNOD_CANCELLED
	                                              : acquire(synod, path, options, lock);
	synod_leave(synod);
	return error;
}

/* ---- queries ---- */

uint64_t
synod_lock_token(struct synod_lock *lock)
{
	uint64_t token;

	if (lock == NULL || is_inherited(lock))
		return 0;
	monitor_lock(&lock->monitor);
	token = lock->machine.state == LOCK_HELD ? lock->machine.token : 0;
	monitor_unlock(&lock->monitor);
	return token;
}

/* After a result of 0 the lock stays lost, even if the session recovers. */
unsigned
synod_lock_remaining_ms(struct synod_lock *lock)
{
	unsigned remaining_ms = 0;

	if (lock == NULL || is_inherited(lock))
		return 0;
	monitor_lock(&lock->monitor);
	if (lock->machine.state == LOCK_HELD)
		remaining_ms = lock_run(lock, (struct lock_event){.kind = LOCK_ON_CHECK});
	if (lock->machine.state != LOCK_HELD)
		remaining_ms = 0;
	lock_end_steps(lock);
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
	lock_path_set_token(lock->path, lock->machine.token);
	guard = (struct synod_guard){lock->path, lock->machine.token};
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

/* Without a COMPLETION, return what is known of the outcome so far. */
static int
release(struct synod_lock *lock, unsigned timeout_ms, const struct lock_completion *completion)
{
	int error;

	monitor_lock(&lock->monitor);
	if (lock->machine.use == LOCK_IN_USE) {
		if (completion != NULL)
			lock->on_released = *completion;
		lock_run(lock, (struct lock_event){LOCK_ON_RELEASE, .timeout_ms = timeout_ms});
		error = completion != NULL ? SYNOD_OK : lock->machine.release_error;
	} else {
		error = lock->machine.use == LOCK_CLOSED ? SYNOD_CLOSED : SYNOD_NOT_HELD;
	}
	lock_end_steps(lock);
	return error;
}

int
lock_release_async(struct synod_lock *lock, unsigned timeout_ms, struct lock_completion completion)
{
	if (is_inherited(lock))
		return SYNOD_FORKED;
	return release(lock, timeout_ms < FOR_EVER_MS ? timeout_ms : FOR_EVER_MS - 1, &completion);
}

struct release_wait {
	struct monitor *monitor;
	bool is_done;
	int error;
};

static void
on_released(void *context, int error, const char *message)
{
	struct release_wait *wait = context;
	struct monitor *monitor = wait->monitor;

	(void)message;
	monitor_lock(monitor);
	wait->is_done = true;
	wait->error = error;
	monitor_unlock_and_signal(monitor);
}

static bool
is_released(const void *context)
{
	return ((const struct release_wait *)context)->is_done;
}

/* Only a cancellation during the call ends the wait for the response; none ends that for callbacks.
 */
static int
release_and_wait(struct synod_lock *lock, unsigned timeout_ms)
{
	bool was_cancelled = cancel_was_called(cancel_of_thread());
	struct release_wait wait = {.monitor = &lock->monitor};
	int error;

	handle_begin_batch(lock->synod);
	error = release(lock, timeout_ms, &(struct lock_completion){on_released, &wait});
	handle_end_batch();
	if (error != SYNOD_OK)
		return error;
	if (!was_cancelled && monitor_await(&lock->monitor, is_released, &wait) != SYNOD_OK) {
		monitor_lock(&lock->monitor);
		lock_run(lock, (struct lock_event){LOCK_ON_WITHDRAWN, .error = SYNOD_CANCELLED});
		lock_end_steps(lock);
	}
	monitor_lock(&lock->monitor);
	while (!wait.is_done)
		monitor_wait(&lock->monitor);
	monitor_unlock(&lock->monitor);
	return wait.error;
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
		return release(lock, FOR_EVER_MS, NULL);
	synod = lock->synod;
	error = synod_enter(synod);
	if (error != SYNOD_OK)
		return error; /* the handle has released it */
	lock->references++;
	error = release_and_wait(lock, timeout_ms);
	lock_unrefer(lock);
	synod_leave(synod);
	return error;
}
