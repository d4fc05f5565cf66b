/*
 * Leases for the further holders of one handle, because a session has one contender per lock.
 *
 * Such a lease has the session's timeout and lasts for one request.  Its lock is held only while
 * both the lease and the session are certain to exist.
 */
#include "client/recipe_support.h"
#include "client/recipes/lock.h"
#include "shared/base/clock.h"

#define POLL_MS 50

static void
ignore_result(void *context, const struct synod_result *result)
{
	(void)context;
	(void)result;
}

/* If the revocation fails, the lease expires. */
static void
end_lease(struct synod *synod, uint64_t lease)
{
	struct synod_cancel *cancel = synod_cancel_use(NULL);

	synod_lease_let_go(synod, lease);
	synod_lease_revoke(synod, lease, &(struct synod_call){.done = ignore_result}, NULL);
	synod_cancel_use(cancel);
}

void
lock_end_lease(struct synod_lock *lock)
{
	if (lock->lease != 0)
		end_lease(lock->synod, lock->lease);
}

/* Return false if the request has ended meanwhile. */
static bool
resume_asking(struct synod_lock *lock, uint64_t lease)
{
	bool is_asking;

	monitor_lock(&lock->monitor);
	is_asking = lock->phase == PHASE_ASKING;
	if (is_asking) {
		lock->phase = PHASE_QUEUED;
		lock->lease = lease;
		lock->may_contend = false;
	}
	monitor_unlock(&lock->monitor);
	return is_asking;
}

static void
fail(struct synod_lock *lock, int error)
{
	enum news news = NEWS_NONE;

	monitor_lock(&lock->monitor);
	if (lock->phase != PHASE_OVER)
		news = lock_settle(lock, error == SYNOD_UNKNOWN ? SYNOD_TIMEOUT : error);
	monitor_unlock(&lock->monitor);
	lock_tell(lock, news);
}

/* ERROR keeps the request from using a lease. */
static void
fall_back(struct synod_lock *lock, int error)
{
	if (lock->options.try_only)
		fail(lock, error == SYNOD_UNSUPPORTED || error == SYNOD_LIMIT ? SYNOD_HELD : error);
	else
		lock_await_session(lock);
}

void
lock_on_lease(void *context, const struct synod_result *result)
{
	struct synod_lock *lock = context;
	int error = result->error;

	if (error == SYNOD_OK && !handle_has_lease_contenders(lock->synod))
		error = SYNOD_UNSUPPORTED;
	if (error == SYNOD_OK)
		error = synod_lease_keep(lock->synod, result->id, result->ttl_ms, NULL, NULL);
	if (error == SYNOD_OK && resume_asking(lock, result->id))
		error = lock_contend(lock);
	else if (result->error == SYNOD_OK)
		end_lease(lock->synod, result->id);
	if (error != SYNOD_OK && lock->lease != 0)
		fail(lock, error);
	else if (error != SYNOD_OK && resume_asking(lock, 0))
		fall_back(lock, error);
	lock_unrefer(lock);
}

bool
lock_retry_without_lease(struct synod_lock *lock, int error)
{
	uint64_t lease = lock->lease;

	if (lease == 0 || (error != SYNOD_UNSUPPORTED && error != SYNOD_NO_LEASE) ||
	    !resume_asking(lock, 0))
		return false;
	end_lease(lock->synod, lease);
	fall_back(lock, error);
	return true;
}

unsigned
lock_limit_by_lease(struct synod_lock *lock, unsigned session_ms)
{
	unsigned lease_ms =
		lock->lease != 0 ? synod_lease_remaining_ms(lock->synod, lock->lease) : session_ms;

	return lease_ms < session_ms ? lease_ms : session_ms;
}

void
lock_follow_lease(struct synod_lock *lock, unsigned remaining_ms)
{
	if (lock->lease == 0)
		return;
	lock->awaits_renewal = lock->phase == PHASE_WAITING && lock->token != 0;
	if (lock->awaits_renewal || lock->phase == PHASE_HELD)
		synod_hook_after(lock->hook, lock->awaits_renewal ? POLL_MS : remaining_ms);
}

bool
lock_is_polling(const struct synod_lock *lock)
{
	return lock->awaits_renewal &&
	       (lock->wait_end_ms == 0 || clock_now_ms(clock_real()) < lock->wait_end_ms);
}
