/* Sessions in large numbers: batched keepalives, limits, and expiry under overload. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <unistd.h>

#include "server/base/log.h"
#include "server/member/session/expiry.h"
#include "server/member/session/keepalives.h"
#include "shared/base/error.h"
#include "tests/support/stage.h"

#define CALLERS_MAX 20
#define TIMEOUT_MS  3000
#define LATE_MS     2200 /* in the last third of the timeout */
#define PATIENCE_MS 10000

static struct stage *stage;
static struct caller callers[CALLERS_MAX + 1];
static unsigned caller_count;
static uint64_t last_number;

static void
open_sessions(unsigned count, unsigned member, unsigned timeout_ms)
{
	for (unsigned i = 0; i < count; i++) {
		caller_open(&callers[caller_count], stage, member);
		caller_open_session(&callers[caller_count++], timeout_ms);
	}
}

static int
tear_down(void **state)
{
	(void)state;
	while (caller_count > 0)
		caller_close(&callers[--caller_count]);
	stage_free(stage);
	return 0;
}

static bool
exists(const struct caller *caller)
{
	const struct member *leader = stage->members[0].member;
	uint64_t remaining_ms;

	return sessions_remaining(leader->sessions, caller->session, leader->now_ms, &remaining_ms);
}

/* Renew the first COUNT sessions every INTERVAL_MS, for TOTAL_MS in all. */
static void
renew_for(unsigned count, unsigned interval_ms, unsigned total_ms)
{
	for (; total_ms >= interval_ms; total_ms -= interval_ms) {
		stage_run(stage, interval_ms);
		last_number++;
		for (unsigned i = 0; i < count; i++)
			caller_keepalive(&callers[i], last_number);
	}
	stage_run(stage, total_ms);
}

/* Open COUNT sessions, and then one that the test does not renew. */
static struct caller *
open_with_a_silent_one(unsigned count)
{
	stage = stage_new(1);
	open_sessions(count + 1, 0, TIMEOUT_MS);
	return &callers[count];
}

static void
a_session_survives_its_timeout_while_many_keepalives_are_late(void **state)
{
	struct caller *slow = open_with_a_silent_one(CALLERS_MAX);

	(void)state;
	renew_for(CALLERS_MAX, LATE_MS, 3 * TIMEOUT_MS);
	caller_keepalive(slow, 1);
	assert_int_equal(caller_alive(slow, 1, PATIENCE_MS)->error, SYNOD_OK);
}

static void
a_dead_session_ends_although_keepalives_stay_late(void **state)
{
	const struct caller *dead = open_with_a_silent_one(CALLERS_MAX);

	(void)state;
	renew_for(CALLERS_MAX, LATE_MS, TIMEOUT_MS + EXPIRY_GRACE_MAX_MS + 200);
	assert_false(exists(dead));
	assert_true(exists(&callers[0]));
}

static void
a_dead_session_ends_soon_after_keepalives_are_punctual_again(void **state)
{
	const struct caller *dead = open_with_a_silent_one(CALLERS_MAX);

	(void)state;
	renew_for(CALLERS_MAX, LATE_MS, LATE_MS);
	renew_for(CALLERS_MAX, TIMEOUT_MS / 3, EXPIRY_POSTPONED_FOR_MS + 200);
	assert_false(exists(dead));
}

static void
a_few_late_keepalives_postpone_nothing(void **state)
{
	const struct caller *dead = open_with_a_silent_one(CALLERS_MAX / 2);

	(void)state;
	renew_for(CALLERS_MAX / 2, LATE_MS, TIMEOUT_MS + 200);
	assert_false(exists(dead));
}

static void
await_tick(unsigned index)
{
	const struct member *member = stage->members[index].member;
	uint64_t before_ms = member->ticks.housekeeping_ms;

	while (member->ticks.housekeeping_ms == before_ms)
		stage_run(stage, 1);
}

static void
routine_keepalives_wait_briefly_for_each_other(void **state)
{
	(void)state;
	stage = stage_new(3);
	open_sessions(2, 1, SESSION_TIMEOUT_DEFAULT_MS);
	for (unsigned i = 0; i < 2; i++) {
		caller_keepalive(&callers[i], 1);
		assert_non_null(caller_alive(&callers[i], 1, 20));
	}
	await_tick(1);
	caller_keepalive(&callers[0], 2);
	fake_world_run_for(stage->world, HOUSEKEEPING_MS / 2);
	assert_null(caller_alive(&callers[0], 2, 0));
	caller_keepalive(&callers[1], 2);
	assert_non_null(caller_alive(&callers[0], 2, HOUSEKEEPING_MS));
	assert_non_null(caller_alive(&callers[1], 2, 1));
}

static void
late_keepalives_and_leases_do_not_wait(void **state)
{
	const uint64_t lease = 2000000;

	(void)state;
	stage = stage_new(3);
	open_sessions(1, 1, SESSION_TIMEOUT_DEFAULT_MS);
	renew_for(1, 100, 150);
	await_tick(1);
	caller_keepalive_leases(callers, ++last_number, &lease, 1);
	assert_non_null(caller_alive(callers, last_number, HOUSEKEEPING_MS / 2));
	stage_run(stage, SESSION_TIMEOUT_DEFAULT_MS * 2 / 3);
	await_tick(1);
	caller_keepalive(callers, ++last_number);
	assert_non_null(caller_alive(callers, last_number, HOUSEKEEPING_MS / 2));
}

static void
a_flood_of_keepalives_does_not_displace_those_of_other_sessions(void **state)
{
	(void)state;
	stage = stage_new(3);
	stage->members[0].member->options.keepalives_max = 4;
	open_sessions(2, 0, 30000);
	stage_part_first(stage, true);
	for (uint64_t number = 1; number <= 8; number++)
		caller_keepalive(&callers[0], number);
	stage_run(stage, 10);
	caller_keepalive(&callers[1], 1);
	stage_run(stage, 1000);
	stage_part_first(stage, false);
	assert_non_null(caller_alive(&callers[1], 1, PATIENCE_MS));
	assert_non_null(caller_alive(&callers[0], 4, 100));
	assert_null(caller_alive(&callers[0], 5, 100));
}

static void
more_keepalives_than_one_slice_are_all_answered(void **state)
{
	(void)state;
	stage = stage_new(3);
	open_sessions(1, 1, 30000);
	for (uint64_t number = 1; number <= 1000; number++)
		caller_keepalive(callers, number);
	assert_non_null(caller_alive(callers, 1000, 20));
}

/* Return the id of a batch that member 1 has sent to a leader which does not answer. */
static uint64_t
send_unanswered_batch(void)
{
	uint64_t id;

	open_sessions(1, 1, 30000);
	stage->members[0].is_asleep = true;
	caller_keepalive(&callers[caller_count - 1], 1);
	stage_run(stage, 10);
	id = keepalives_unanswered(stage->members[1].member);
	assert_true(id != 0);
	stage->members[0].is_asleep = false;
	return id;
}

static void
a_resent_batch_still_accepts_the_answer_to_its_first_copy(void **state)
{
	struct member *follower;
	uint64_t id;

	(void)state;
	stage = stage_new(3);
	follower = stage->members[1].member;
	id = send_unanswered_batch();
	follower->now_ms += PATIENCE_MS;
	keepalives_tick(follower);
	follower->now_ms -= PATIENCE_MS;
	assert_int_equal(keepalives_unanswered(follower), id);
	assert_non_null(caller_alive(callers, 1, PATIENCE_MS));
}

static void
a_dropped_batch_is_resent_when_the_same_member_leads_again(void **state)
{
	(void)state;
	stage = stage_new(3);
	send_unanswered_batch();
	/* The batch arrives between two terms. */
	stage->members[0].member->view.role = ROLE_FOLLOWER;
	assert_null(caller_alive(callers, 1, 5 * HOUSEKEEPING_MS));
	assert_int_equal(stage_leader(stage), 0);
	stage->members[1].member->leadership.known_leader = 0;
	assert_non_null(caller_alive(callers, 1, 5 * HOUSEKEEPING_MS));
}

static void
a_restarted_member_does_not_reuse_batch_ids(void **state)
{
	uint64_t id;

	(void)state;
	stage = stage_new(3);
	id = send_unanswered_batch();
	stage_stop(stage, 1);
	assert_int_equal(stage_start(stage, 1), SYNOD_OK);
	stage_run(stage, 2000);
	assert_true(send_unanswered_batch() > id);
}

static void
a_new_leader_holds_keepalives_until_it_knows_the_sessions(void **state)
{
	struct member *leader;

	(void)state;
	stage = stage_new(3);
	leader = stage->members[0].member;
	open_sessions(1, 1, 30000);
	leader->leadership.has_sessions = false;
	caller_keepalive(callers, 1);
	assert_null(caller_alive(callers, 1, 50));
	leader->leadership.has_sessions = true;
	assert_non_null(caller_alive(callers, 1, 50));
}

int
main(void)
{
#define TEST(name) cmocka_unit_test_teardown(name, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(a_session_survives_its_timeout_while_many_keepalives_are_late),
		TEST(a_dead_session_ends_although_keepalives_stay_late),
		TEST(a_dead_session_ends_soon_after_keepalives_are_punctual_again),
		TEST(a_few_late_keepalives_postpone_nothing),
		TEST(routine_keepalives_wait_briefly_for_each_other),
		TEST(late_keepalives_and_leases_do_not_wait),
		TEST(a_flood_of_keepalives_does_not_displace_those_of_other_sessions),
		TEST(more_keepalives_than_one_slice_are_all_answered),
		TEST(a_resent_batch_still_accepts_the_answer_to_its_first_copy),
		TEST(a_dropped_batch_is_resent_when_the_same_member_leads_again),
		TEST(a_restarted_member_does_not_reuse_batch_ids),
		TEST(a_new_leader_holds_keepalives_until_it_knows_the_sessions),
	};

	alarm(120);
	log_open("/dev/null", "stage", LOG_LEVEL_ERROR);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
