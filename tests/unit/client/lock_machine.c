/* A lock's machine against a model of its handle and the ensemble, in seeded random orders. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "client/recipes/lock_machine.h"
#include "client/synod.h"
#include "shared/base/hash_map.h"

#define SEEDS             30000
#define STEPS_MAX         150
#define WRITES_MAX        8
#define TOKEN             42
#define LEASE             9

#define EXPECT(condition) expect((condition), #condition)

/* Writes are executed in order, and answered in order. */
struct write {
	enum lock_action action;
	uint64_t lease;
	struct lock_event response;
	bool has_timed_out;
};

static struct world {
	unsigned seed;
	uint64_t random;
	bool has_faults;
	struct lock_machine lock;
	/* The ensemble. */
	struct write writes[WRITES_MAX];
	unsigned sent, executed, answered;
	enum {
		ABSENT,
		BEHIND,
		GRANTED
	} contender;
	uint64_t contender_lease;
	bool has_lease;
	/* The handle. */
	uint64_t session, now_ms;
	unsigned remaining_ms, timer_ms;
	enum {
		AWAITS_TURN,
		AWAITS_SESSION,
		HAS_TURN,
		HAS_LEFT
	} queue;
	enum {
		UNWATCHED,
		STARTING,
		STARTED,
		BROKEN
	} watch;
	enum {
		ATTACHED,
		DETACHING,
		DETACHED
	} hook;
	/* What the machine has been told, and what it has told the application. */
	bool knows_grant, knows_loss, was_held, is_released;
	unsigned outcomes, losses, releases;
} world;

static unsigned visits[LOCK_ENDED + 1];

static void
expect(bool holds, const char *condition)
{
	if (!holds)
		fail_msg("seed %u, state %d: %s", world.seed, (int)world.lock.state, condition);
}

static unsigned
below(unsigned bound)
{
	return (unsigned)(hash_integer(++world.random) % bound);
}

static bool
fault(unsigned one_in)
{
	return world.has_faults && below(one_in) == 0;
}

/* ---- the machine's actions ---- */

static void
check_notifications(const struct lock_event *event, unsigned actions)
{
	bool is_held = world.lock.state == LOCK_HELD;

	if (is_held)
		EXPECT(world.knows_grant && world.watch == STARTED && !world.knows_loss &&
		       !world.is_released && world.lock.token == TOKEN);
	if (is_held && !world.was_held)
		EXPECT(world.remaining_ms > 0);
	world.was_held |= is_held;
	if (actions & (LOCK_NOTIFY_OUTCOME | LOCK_NOTIFY_LOSS | LOCK_NOTIFY_RELEASE))
		EXPECT(event->may_notify && world.releases == 0);
	if (actions & LOCK_NOTIFY_OUTCOME)
		EXPECT(++world.outcomes == 1 && (world.lock.outcome == SYNOD_OK) == is_held);
	if (actions & LOCK_NOTIFY_LOSS)
		EXPECT(++world.losses == 1 && world.was_held && !is_held && !world.is_released);
	if (actions & LOCK_NOTIFY_RELEASE)
		EXPECT(++world.releases == 1 && world.outcomes == 1 && world.is_released);
}

static void
perform(const struct lock_update *update)
{
	if (update->actions & (LOCK_SET_TIMER | LOCK_DETACH))
		EXPECT(world.hook == ATTACHED);
	if (update->actions & LOCK_SET_TIMER)
		world.timer_ms = update->timer_ms;
	if (update->actions & LOCK_DETACH)
		world.hook = DETACHING;
	if (update->actions & (LOCK_WATCH | LOCK_UNWATCH)) {
		EXPECT((world.watch == UNWATCHED) == ((update->actions & LOCK_WATCH) != 0));
		world.watch = world.watch == UNWATCHED ? STARTING : UNWATCHED;
	}
	if (update->lease_to_revoke == LEASE)
		world.has_lease = false;
	if (update->actions & LOCK_REQUEUE)
		world.queue = AWAITS_SESSION;
	if (update->actions & LOCK_LEAVE_QUEUE)
		world.queue = HAS_LEFT;
}

/* Returns true if the request has an immediate result, which is *NEXT. */
static bool
send_write(unsigned action, struct lock_event *next)
{
	struct write *write = &world.writes[world.sent];

	if (action == 0)
		return false;
	/* Without the turn, it could withdraw the contender of its successor. */
	EXPECT(world.queue == HAS_TURN && world.sent < WRITES_MAX);
	*write = (struct write){action, .lease = world.lock.lease};
	next->kind = write->response.kind = LOCK_ON_CONTENDED;
	if (action == LOCK_GRANT_LEASE) {
		next->kind = LOCK_ON_ABORT;
		write->response.kind = LOCK_ON_LEASE;
	} else if (action == LOCK_WITHDRAW) {
		EXPECT(!world.was_held || world.is_released);
		next->kind = LOCK_ON_WITHDRAWING;
		write->response.kind = LOCK_ON_WITHDRAWN;
		write->response.timeout_ms = world.lock.withdraw_timeout_ms;
	}
	next->error = fault(8) ? SYNOD_BUSY : SYNOD_OK;
	world.sent += next->error == SYNOD_OK;
	return next->error != SYNOD_OK || action == LOCK_WITHDRAW;
}

static void
step(struct lock_event event, bool may_notify)
{
	struct lock_update update;

	event.may_notify = may_notify;
	event.now_ms = world.now_ms;
	event.session = world.session;
	event.remaining_ms = world.remaining_ms;
	world.knows_grant |= event.token != 0;
	do {
		update = lock_step(&world.lock, &event);
		visits[world.lock.state]++;
		check_notifications(&event, update.actions);
		perform(&update);
	} while (send_write(update.actions & (LOCK_GRANT_LEASE | LOCK_CONTEND | LOCK_WITHDRAW),
	                    &event));
}

/* ---- what happens in any case ---- */

static void
give_turn(void)
{
	bool needs_lease = world.queue == AWAITS_TURN && below(3) == 0;

	if (world.queue == HAS_TURN)
		return;
	if (world.queue != HAS_LEFT) /* otherwise it has crossed with the release */
		world.queue = HAS_TURN;
	step((struct lock_event){.kind = needs_lease ? LOCK_ON_LEASE_TURN : LOCK_ON_SESSION_TURN},
	     false);
}

static void
execute(void)
{
	struct write *write = &world.writes[world.executed];

	if (world.executed == world.sent)
		return;
	world.executed++;
	if (write->has_timed_out && below(2) == 0)
		return;
	if (write->action == LOCK_WITHDRAW) {
		if (world.contender == ABSENT || world.contender_lease != write->lease)
			write->response.error = SYNOD_NOT_HELD;
		else
			world.contender = ABSENT;
	} else if (fault(6)) {
		write->response.error = below(2) == 0 ? SYNOD_NO_LEASE : SYNOD_DENIED;
	} else if (write->action == LOCK_GRANT_LEASE) {
		write->response.lease = LEASE;
	} else {
		EXPECT(world.contender == ABSENT);
		world.contender = below(2) == 0 ? GRANTED : BEHIND;
		world.contender_lease = write->lease;
		write->response.token = world.contender == GRANTED ? TOKEN : 0;
	}
}

static void
answer(void)
{
	const struct write *write = &world.writes[world.answered];

	if (world.answered >= world.executed)
		return;
	world.answered++;
	world.has_lease |= write->response.lease != 0; /* one that is never renewed expires */
	step(write->response, true);
}

static void
send_watch_event(void)
{
	if (world.contender == BEHIND && below(2) == 0)
		world.contender = GRANTED;
	if (world.watch != STARTING && world.watch != STARTED)
		return;
	world.watch = fault(30) ? BROKEN : STARTED;
	world.knows_loss |= world.watch == BROKEN || world.contender == ABSENT;
	if (world.watch == BROKEN)
		step((struct lock_event){LOCK_ON_WATCH_END, .error = SYNOD_DENIED}, true);
	else if (world.contender == ABSENT)
		step((struct lock_event){LOCK_ON_DELETED, .error = SYNOD_NOT_HELD}, true);
	else
		step((struct lock_event){LOCK_ON_WATCHED,
		                         .token = world.contender == GRANTED ? TOKEN : 0},
		     true);
}

static void
run_hook(void)
{
	if (world.hook == DETACHING) {
		world.hook = DETACHED;
		step((struct lock_event){.kind = LOCK_ON_DETACHED}, true);
	} else if (world.hook == ATTACHED && world.timer_ms != FOR_EVER_MS) {
		world.now_ms += world.timer_ms;
		world.timer_ms = FOR_EVER_MS;
		step((struct lock_event){.kind = LOCK_ON_TIMER}, true);
	}
}

static void (*const progress[])(void) = {give_turn, execute, answer, send_watch_event, run_hook};

/* ---- what may happen ---- */

/* A holder can notice the deadline in its own thread. */
static void
set_remaining(unsigned remaining_ms)
{
	world.remaining_ms = remaining_ms;
	world.knows_loss |= world.was_held && remaining_ms == 0;
	if (world.hook == ATTACHED)
		step((struct lock_event){.kind = LOCK_ON_CHECK},
		     world.lock.state != LOCK_HELD || below(2) == 0);
}

static void
time_out_write(void)
{
	struct write *write = &world.writes[world.answered++];

	write->has_timed_out = true;
	step((struct lock_event){write->response.kind, .error = SYNOD_UNKNOWN}, true);
}

static void
replace_session(void)
{
	uint64_t next = world.session + 1;

	world.knows_loss |= world.watch != UNWATCHED;
	world.session = world.remaining_ms = 0;
	if (world.contender_lease == 0)
		world.contender = ABSENT;
	for (world.executed = world.sent; world.answered < world.executed;)
		time_out_write();
	world.session = next;
	set_remaining(1000);
}

static void
release(enum lock_event_kind kind)
{
	world.is_released = true;
	step((struct lock_event){kind, .timeout_ms = below(2) == 0 ? 500 : FOR_EVER_MS}, false);
}

static void
disturb(void)
{
	switch (below(10)) {
	case 0: release(LOCK_ON_RELEASE); break;
	case 1: release(LOCK_ON_CLOSE); break;
	case 2: step((struct lock_event){LOCK_ON_ABORT, .error = SYNOD_CLOSED}, false); break;
	case 3: world.contender = ABSENT; break;
	case 4: replace_session(); break;
	case 5:
	case 6: set_remaining(world.remaining_ms == 0 ? 1000 : 0); break;
	default:
		if (world.answered < world.sent &&
		    world.writes[world.answered].response.timeout_ms != FOR_EVER_MS)
			time_out_write();
	}
}

/* ---- runs ---- */

static void
settle(void)
{
	world.has_faults = false;
	for (unsigned i = 0; i < 5 * WRITES_MAX; i++) {
		if (world.contender == BEHIND)
			world.contender = GRANTED;
		progress[i % 5]();
	}
}

static void
expect_nothing_left(void)
{
	EXPECT(world.contender == ABSENT || world.contender_lease != 0); /* goes with its lease */
	EXPECT(!world.has_lease && world.watch == UNWATCHED && world.queue == HAS_LEFT);
}

static void
run(unsigned seed)
{
	world = (struct world){seed,         (uint64_t)seed << 32, true,
	                       .session = 1, .remaining_ms = 1000, .timer_ms = FOR_EVER_MS};
	world.lock.try_only = below(4) == 0;
	world.lock.wait_ms = below(4) == 0 ? 120 : 0;
	world.lock.session_timeout_ms = 1000;
	step((struct lock_event){.kind = LOCK_ON_START}, false);
	for (unsigned left = below(STEPS_MAX); left > 0; left--) {
		if (below(3 + seed % 20) == 0)
			disturb();
		else
			progress[below(5)]();
	}
	if (!world.was_held)
		set_remaining(1000);
	settle();
	EXPECT(world.outcomes == 1);
	if (world.was_held && !world.is_released)
		EXPECT(world.losses == (unsigned)world.knows_loss);
	else
		expect_nothing_left();
	release(LOCK_ON_RELEASE);
	settle();
	expect_nothing_left();
	EXPECT(world.releases == 1 && world.hook == DETACHED);
}

static void
no_order_of_events_breaks_a_promise(void **state)
{
	(void)state;
	for (unsigned seed = 1; seed <= SEEDS; seed++)
		run(seed);
	for (unsigned i = 0; i <= LOCK_ENDED; i++)
		assert_true(visits[i] > SEEDS / 100);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(no_order_of_events_breaks_a_promise)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
