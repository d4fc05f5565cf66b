/* Leaving a lock: no contender stays behind, and the memory goes when nobody needs it. */
#include "client/recipes/lock.h"

#include <stdlib.h>
#include <string.h>

#include "client/base/lock_path.h"

#define RETRY_MS 100

/* All locks of all handles that may have a contender, or are to have one, as they were asked for.
 */
static pthread_mutex_t locks_mutex = PTHREAD_MUTEX_INITIALIZER;
static TAILQ_HEAD(lock_list, synod_lock) locks = TAILQ_HEAD_INITIALIZER(locks);

/* ---- turns; locks_mutex is held ---- */

static bool
is_same(const struct synod_lock *lock, const struct synod_lock *other)
{
	return lock->synod == other->synod && strcmp(lock->path, other->path) == 0;
}

/* Is OTHER the calling thread's, who would wait for itself? */
static bool
is_own(struct synod_lock *other)
{
	bool is_released;

	monitor_lock(&other->monitor);
	is_released = other->is_released;
	monitor_unlock(&other->monitor);
	return !is_released && pthread_equal(other->thread, pthread_self());
}

static int
check_turn(struct synod_lock *lock)
{
	struct synod_lock *other;

	lock->has_turn = true;
	TAILQ_FOREACH(other, &locks, link)
	{
		if (!is_same(lock, other))
			continue;
		lock->has_turn = false;
		if (lock->is_awaited && is_own(other))
			return SYNOD_EXISTS;
	}
	return lock->has_turn || !lock->options.try_only ? SYNOD_OK : SYNOD_HELD;
}

/* False: LOCK is about to be freed, once it can leave the list. */
static bool
refer_if_alive(struct synod_lock *lock)
{
	bool is_alive;

	monitor_lock(&lock->monitor);
	is_alive = lock->monitor.references > 0;
	if (is_alive)
		lock->monitor.references++;
	monitor_unlock(&lock->monitor);
	return is_alive;
}

/* Whose turn it is now that LOCK has left, with a reference; NULL: nobody's. */
static struct synod_lock *
next_turn(const struct synod_lock *lock)
{
	struct synod_lock *next;

	TAILQ_FOREACH(next, &locks, link)
	{
		if (!is_same(lock, next))
			continue;
		if (next->has_turn)
			return NULL;
		if (refer_if_alive(next))
			break;
	}
	if (next != NULL)
		next->has_turn = true;
	return next;
}

/* ---- the list ---- */

int
lock_enlist(struct synod_lock *lock)
{
	int error;

	pthread_mutex_lock(&locks_mutex);
	error = check_turn(lock);
	if (error == SYNOD_OK) {
		TAILQ_INSERT_TAIL(&locks, lock, link);
		lock->is_listed = true;
	}
	pthread_mutex_unlock(&locks_mutex);
	return error;
}

/* The monitor is held: why LOCK cannot contend is told by its hook. */
static void
refuse(struct synod_lock *lock, int error)
{
	lock->is_refused = true;
	lock->error = error;
	synod_hook_after(lock->hook, 0);
}

static void
delist(struct synod_lock *lock)
{
	struct synod_lock *next = NULL;
	bool is_closing;
	int error;

	monitor_lock(&lock->monitor);
	is_closing = lock->is_closing;
	monitor_unlock(&lock->monitor);
	pthread_mutex_lock(&locks_mutex);
	if (lock->is_listed) {
		TAILQ_REMOVE(&locks, lock, link);
		next = is_closing ? NULL : next_turn(lock);
	}
	lock->is_listed = false;
	pthread_mutex_unlock(&locks_mutex);
	if (next == NULL)
		return;
	error = lock_contend(next);
	monitor_lock(&next->monitor);
	if (error != SYNOD_OK && next->phase != PHASE_OVER)
		refuse(next, error);
	monitor_unlock(&next->monitor);
	lock_unrefer(next);
}

/* ---- memory ---- */

static void
lock_free(struct synod_lock *lock)
{
	delist(lock);
	monitor_fini(&lock->monitor);
	lock_path_free(lock->path);
	free(lock->contender);
	free(lock->value);
	free(lock);
}

void
lock_refer(struct synod_lock *lock)
{
	monitor_refer(&lock->monitor);
}

void
lock_unrefer(struct synod_lock *lock)
{
	if (monitor_unrefer(&lock->monitor))
		lock_free(lock);
}

/* ---- leaving ---- */

/* The hook is needed until withdrawing is certain, and the application has let go. */
void
lock_unhook(struct synod_lock *lock)
{
	bool is_time;

	monitor_lock(&lock->monitor);
	is_time = lock->is_detached && lock->is_released && !lock->is_unhooked;
	if (is_time)
		lock->is_unhooked = true;
	monitor_unlock(&lock->monitor);
	if (is_time)
		synod_hook_remove(lock->hook);
}

/* Nothing of ours is left in the ensemble, or will be soon: the path is free for another lock. */
void
lock_detach(struct synod_lock *lock)
{
	delist(lock);
	monitor_lock(&lock->monitor);
	lock->is_detached = true;
	monitor_unlock(&lock->monitor);
	lock_unhook(lock);
}

static bool
is_definite(int error)
{
	return error == SYNOD_OK || error == SYNOD_NOT_HELD || error == SYNOD_SESSION_ENDED ||
	       error == SYNOD_CLOSED;
}

/* An answer that was waited for in vain is asked for again, until it or the session's end comes. */
static void
on_withdrawn(void *context, const struct synod_result *result)
{
	struct synod_lock *lock = context;
	bool was_awaited;

	monitor_lock(&lock->monitor);
	was_awaited = lock->is_answer_awaited;
	lock->is_answer_awaited = false;
	if (result->error != SYNOD_OK)
		lock->leave_error =
			result->error == SYNOD_NOT_HELD ? SYNOD_NOT_HELD : SYNOD_UNKNOWN;
	monitor_unlock(&lock->monitor);
	if (was_awaited && is_definite(result->error))
		lock_detach(lock);
	else if (was_awaited)
		lock_withdraw(lock, FOR_EVER_MS);
	lock_unrefer(lock);
}

/* Is there, or may there be, something to withdraw?  Then a call for it is about to begin. */
static bool
begin_withdrawing(struct synod_lock *lock, unsigned timeout_ms)
{
	uint64_t session = synod_session_id(lock->synod);
	bool is_needed;

	monitor_lock(&lock->monitor);
	is_needed = lock->may_contend && (lock->session == 0 || lock->session == session);
	lock->is_retrying = false;
	if (is_needed) {
		lock->monitor.references++;
		lock->is_answer_awaited = timeout_ms != FOR_EVER_MS;
	} else {
		lock->leave_error = SYNOD_NOT_HELD;
	}
	monitor_unlock(&lock->monitor);
	return is_needed;
}

/* The library would not take the call: later, unless the handle is closing. */
static void
put_off_withdrawing(struct synod_lock *lock, int error)
{
	monitor_lock(&lock->monitor);
	lock->is_answer_awaited = false;
	lock->leave_error = SYNOD_UNKNOWN;
	lock->is_retrying = error != SYNOD_CLOSED;
	monitor_signal(&lock->monitor);
	monitor_unlock(&lock->monitor);
	if (error == SYNOD_CLOSED)
		lock_detach(lock);
	else
		synod_hook_after(lock->hook, RETRY_MS);
	lock_unrefer(lock);
}

/* A thread whose calls were cancelled gives back what it has all the same. */
static int
ask_to_withdraw(struct synod_lock *lock, const struct synod_call *call)
{
	struct synod_cancel *cancel = synod_cancel_use(NULL);
	int error;

	if (call->timeout_ms != FOR_EVER_MS && !synod_is_cancelled(cancel))
		synod_cancel_use(cancel);
	error = synod_withdraw(lock->synod, lock->path, 0, call, NULL);
	synod_cancel_use(cancel);
	return error;
}

/* With FOR_EVER_MS the answer does not matter: the ensemble will have it before any later write. */
void
lock_withdraw(struct synod_lock *lock, unsigned timeout_ms)
{
	const struct synod_call call = {on_withdrawn, lock, timeout_ms};
	int error;

	if (!begin_withdrawing(lock, timeout_ms)) {
		lock_detach(lock);
		return;
	}
	error = ask_to_withdraw(lock, &call);
	if (error != SYNOD_OK)
		put_off_withdrawing(lock, error);
	else if (timeout_ms == FOR_EVER_MS)
		lock_detach(lock);
}

void
lock_leave(struct synod_lock *lock, unsigned timeout_ms)
{
	bool was_left;

	monitor_lock(&lock->monitor);
	was_left = lock->is_left;
	lock->is_left = true;
	monitor_unlock(&lock->monitor);
	if (was_left)
		return;
	monitor_end_watch(&lock->monitor);
	lock_withdraw(lock, timeout_ms);
}
