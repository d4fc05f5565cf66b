/* The transitions of a lock request.  lock_machine.h has the diagram. */
#include "client/recipes/lock_machine.h"

#include "client/synod.h"

#define RETRY_MS      100
#define LEASE_POLL_MS 50

static void
set_timer(struct lock_update *update, unsigned delay_ms)
{
	update->actions |= LOCK_SET_TIMER;
	update->timer_ms = delay_ms;
}

static bool
has_watch(const struct lock_machine *lock)
{
	return lock->state >= LOCK_WATCHING && lock->state <= LOCK_HELD;
}

static bool
has_session_ended(const struct lock_machine *lock, const struct lock_event *event)
{
	return lock->session != 0 && lock->session != event->session;
}

/* Change to STATE, and add the actions with which it begins. */
static void
enter(struct lock_machine *lock, enum lock_state state, struct lock_update *update)
{
	static const unsigned actions[] = {
		[LOCK_QUEUED] = LOCK_REQUEUE,       [LOCK_LEASING] = LOCK_GRANT_LEASE,
		[LOCK_ASKING] = LOCK_CONTEND,       [LOCK_WATCHING] = LOCK_WATCH,
		[LOCK_WITHDRAWING] = LOCK_WITHDRAW, [LOCK_ENDED] = LOCK_LEAVE_QUEUE,
	};

	if (has_watch(lock) && state > LOCK_HELD)
		update->actions |= LOCK_UNWATCH;
	if (state == LOCK_ASKING)
		lock->may_have_contender = true;
	if (state == LOCK_RETRYING)
		set_timer(update, RETRY_MS);
	if ((state == LOCK_QUEUED || state == LOCK_ENDED) && lock->lease != 0) {
		update->lease_to_revoke = lock->lease;
		lock->lease = 0;
	}
	update->actions |= actions[state];
	lock->state = state;
}

/* Every way out leads through here, so no contender stays behind. */
static void
withdraw(struct lock_machine *lock, const struct lock_event *event, unsigned timeout_ms,
         struct lock_update *update)
{
	if (lock->may_have_contender && !has_session_ended(lock, event)) {
		lock->withdraw_timeout_ms = timeout_ms;
		enter(lock, LOCK_WITHDRAWING, update);
	} else {
		lock->release_error = SYNOD_NOT_HELD;
		enter(lock, LOCK_ENDED, update);
	}
}

/* End the acquisition, or lose the lock, because of ERROR. */
static void
fail(struct lock_machine *lock, const struct lock_event *event, int error,
     struct lock_update *update)
{
	if (lock_is_acquiring(lock)) {
		lock->outcome = error;
		update->message = event->message;
		withdraw(lock, event, FOR_EVER_MS, update);
	} else if (lock->state == LOCK_HELD) {
		lock->loss = error;
		enter(lock, LOCK_LOST, update);
	}
}

/* ---- acquiring and holding ---- */

static void
limit_wait(struct lock_machine *lock, const struct lock_event *event, unsigned wait_ms,
           struct lock_update *update)
{
	if (wait_ms == 0)
		return;
	lock->deadline_ms = event->now_ms + wait_ms;
	set_timer(update, wait_ms);
}

static void
on_turn(struct lock_machine *lock, const struct lock_event *event, struct lock_update *update)
{
	if (lock->state == LOCK_QUEUED)
		enter(lock, event->kind == LOCK_ON_LEASE_TURN ? LOCK_LEASING : LOCK_ASKING, update);
}

/* Without a lease, the request has to wait until the session is free. */
static void
on_no_lease(struct lock_machine *lock, const struct lock_event *event, struct lock_update *update)
{
	int error = event->error;

	if (!lock->try_only)
		enter(lock, LOCK_QUEUED, update);
	else if (error == SYNOD_LIMIT)
		fail(lock, event, SYNOD_HELD, update);
	else
		fail(lock, event, error == SYNOD_UNKNOWN ? SYNOD_TIMEOUT : error, update);
}

static void
on_lease(struct lock_machine *lock, const struct lock_event *event, struct lock_update *update)
{
	if (lock->state != LOCK_LEASING) {
		update->lease_to_revoke = event->lease;
		return;
	}
	lock->lease = event->lease;
	if (event->error == SYNOD_OK)
		enter(lock, LOCK_ASKING, update);
	else
		on_no_lease(lock, event, update);
}

/* The outcome is never unknown: a contender that may exist is withdrawn, or ends with its session.
 */
static void
on_not_contended(struct lock_machine *lock, const struct lock_event *event,
                 struct lock_update *update)
{
	int error = event->error;

	lock->may_have_contender =
		event->session != 0 && (error == SYNOD_UNKNOWN || error == SYNOD_NO_MEMORY);
	if (lock->lease != 0 && error == SYNOD_NO_LEASE)
		on_no_lease(lock, event, update);
	else if (event->session == 0 && (error == SYNOD_UNKNOWN || error == SYNOD_OK))
		fail(lock, event, SYNOD_SESSION_ENDED, update);
	else if (error == SYNOD_UNKNOWN || (error == SYNOD_NO_QUORUM && lock->wait_ms != 0))
		fail(lock, event, SYNOD_TIMEOUT, update);
	else
		fail(lock, event, error, update);
}

static void
on_contended(struct lock_machine *lock, const struct lock_event *event, struct lock_update *update)
{
	if (lock->state != LOCK_ASKING)
		return;
	if (event->error != SYNOD_OK || event->session == 0) {
		on_not_contended(lock, event, update);
		return;
	}
	lock->session = event->session;
	lock->token = event->token;
	enter(lock, LOCK_WATCHING, update);
	/* An attempt must end even if the ensemble stops responding now. */
	if (lock->try_only && lock->wait_ms == 0)
		limit_wait(lock, event, lock->session_timeout_ms, update);
}

/* No event reports the renewal or the deadline of a lease, so the timer polls it. */
static bool
polls_lease(const struct lock_machine *lock)
{
	return lock->lease != 0 && lock->token != 0 && has_watch(lock);
}

/* A lock is held from when it is granted, watched and safe, until it is first found unsafe. */
static void
check(struct lock_machine *lock, const struct lock_event *event, struct lock_update *update)
{
	if (has_session_ended(lock, event)) {
		fail(lock, event, SYNOD_SESSION_ENDED, update);
		if (lock->lease != 0)
			update->actions |= LOCK_STOP_RENEWING;
	} else if (lock->state == LOCK_WAITING && lock->token != 0 && event->remaining_ms > 0) {
		enter(lock, LOCK_HELD, update);
	} else if (lock->state == LOCK_HELD && event->remaining_ms == 0) {
		fail(lock, event, SYNOD_TIMEOUT, update);
	}
	if (polls_lease(lock) && event->may_notify)
		set_timer(update, lock->state == LOCK_HELD ? event->remaining_ms : LEASE_POLL_MS);
}

static void
on_watched(struct lock_machine *lock, const struct lock_event *event, struct lock_update *update)
{
	if (lock->state == LOCK_WATCHING)
		enter(lock, LOCK_WAITING, update);
	if (lock->state == LOCK_WAITING && lock->token == 0)
		lock->token = event->token;
	check(lock, event, update);
}

static void
on_timer(struct lock_machine *lock, const struct lock_event *event, struct lock_update *update)
{
	bool is_overdue = lock->deadline_ms != 0 && event->now_ms >= lock->deadline_ms;
	bool is_behind_holder = has_watch(lock) && lock->token == 0;

	if (lock->state == LOCK_RETRYING) {
		withdraw(lock, event, FOR_EVER_MS, update);
	} else if (lock_is_acquiring(lock) && (is_overdue || !polls_lease(lock))) {
		fail(lock, event, SYNOD_TIMEOUT, update);
		if (is_behind_holder)
			update->message = "the lock was held by another session when last checked";
	} else {
		check(lock, event, update);
	}
}

/* ---- releasing ---- */

static void
on_release(struct lock_machine *lock, const struct lock_event *event, struct lock_update *update)
{
	bool is_close = event->kind == LOCK_ON_CLOSE;
	bool was_over = lock->state > LOCK_HELD;

	if (lock->use != LOCK_IN_USE)
		return;
	lock->use = is_close ? LOCK_CLOSED : LOCK_RELEASED;
	lock->outcome = is_close ? SYNOD_CLOSED : SYNOD_CANCELLED;
	lock->release_error = was_over ? SYNOD_NOT_HELD : SYNOD_OK;
	if (lock->state <= LOCK_LOST)
		withdraw(lock, event, is_close || was_over ? FOR_EVER_MS : event->timeout_ms,
		         update);
}

static void
on_withdrawing(struct lock_machine *lock, const struct lock_event *event,
               struct lock_update *update)
{
	if (event->error != SYNOD_OK && lock->release_error == SYNOD_OK)
		lock->release_error = SYNOD_UNKNOWN;
	if (event->error != SYNOD_OK)
		enter(lock, event->error == SYNOD_CLOSED ? LOCK_ENDED : LOCK_RETRYING, update);
	else if (lock->withdraw_timeout_ms == FOR_EVER_MS)
		enter(lock, LOCK_ENDED, update);
}

/* A request that has timed out may never be executed, so it is repeated in the background. */
static void
on_withdrawn(struct lock_machine *lock, const struct lock_event *event, struct lock_update *update)
{
	int error = event->error;
	bool was_gone = error == SYNOD_NOT_HELD || error == SYNOD_NO_LEASE;

	if (lock->state != LOCK_WITHDRAWING)
		return;
	if (error != SYNOD_OK)
		lock->release_error = was_gone ? SYNOD_NOT_HELD : SYNOD_UNKNOWN;
	if (error == SYNOD_OK || was_gone || error == SYNOD_SESSION_ENDED || error == SYNOD_CLOSED)
		enter(lock, LOCK_ENDED, update);
	else
		withdraw(lock, event, FOR_EVER_MS, update);
}

/* ---- the step ---- */

/* Return the actions that occur once, and whose condition holds after EVENT. */
static unsigned
due_actions(const struct lock_machine *lock, const struct lock_event *event)
{
	if (lock_is_acquiring(lock))
		return 0;
	if (lock->use == LOCK_IN_USE)
		return LOCK_NOTIFY_OUTCOME | (lock->state == LOCK_LOST ? LOCK_NOTIFY_LOSS : 0);
	/* A release does not wait until the library has room for the withdrawal. */
	if (event->kind == LOCK_ON_DETACHED || (lock->state == LOCK_RETRYING && event->may_notify))
		return LOCK_NOTIFY_OUTCOME | LOCK_NOTIFY_RELEASE;
	return lock->state == LOCK_ENDED ? LOCK_DETACH : 0;
}

struct lock_update
lock_step(struct lock_machine *lock, const struct lock_event *event)
{
	struct lock_update update = {0};
	unsigned due;

	switch (event->kind) {
	case LOCK_ON_START: limit_wait(lock, event, lock->wait_ms, &update); break;
	case LOCK_ON_SESSION_TURN:
	case LOCK_ON_LEASE_TURN: on_turn(lock, event, &update); break;
	case LOCK_ON_LEASE: on_lease(lock, event, &update); break;
	case LOCK_ON_CONTENDED: on_contended(lock, event, &update); break;
	case LOCK_ON_WATCHED: on_watched(lock, event, &update); break;
	case LOCK_ON_DELETED:
		lock->may_have_contender = false;
		fail(lock, event, event->error, &update);
		break;
	case LOCK_ON_WATCH_END: fail(lock, event, event->error, &update); break;
	case LOCK_ON_CHECK: check(lock, event, &update); break;
	case LOCK_ON_TIMER: on_timer(lock, event, &update); break;
	case LOCK_ON_ABORT:
		if (lock_is_acquiring(lock))
			fail(lock, event, event->error, &update);
		break;
	case LOCK_ON_RELEASE:
	case LOCK_ON_CLOSE: on_release(lock, event, &update); break;
	case LOCK_ON_WITHDRAWING: on_withdrawing(lock, event, &update); break;
	case LOCK_ON_WITHDRAWN: on_withdrawn(lock, event, &update); break;
	case LOCK_ON_DETACHED: /* a handle that closes does not wait for LOCK_DETACH */
		lock->done |= LOCK_DETACH;
		if (lock->state != LOCK_ENDED)
			enter(lock, LOCK_ENDED, &update);
		break;
	}
	due = due_actions(lock, event) & ~lock->done;
	if (event->may_notify || due == LOCK_DETACH) {
		update.actions |= due;
		lock->done |= due;
	} else if (due != 0) {
		set_timer(&update, 0);
	}
	return update;
}
