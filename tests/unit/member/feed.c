/* Feeding the executor at whole members: from memory, and from the journal what is no longer there.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <unistd.h>

#include "server/base/log.h"
#include "server/member/feed.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "tests/support/stage.h"

#define PATIENCE_MS 10000
#define TIMEOUT_MS  30000
#define WRITES      300

/* A member that keeps few entries in memory. */
static struct stage *
stage_of_the_forgetful(unsigned count, unsigned index)
{
	struct stage *stage = stage_new(count);

	stage_stop(stage, index);
	stage->cache_entries = 16;
	assert_int_equal(stage_start(stage, index), SYNOD_OK);
	stage_run(stage, 2000);
	assert_int_equal(stage_leader(stage), 0);
	return stage;
}

static void
writes_whose_entries_left_memory_are_answered_all_the_same(void **state)
{
	struct stage *stage = stage_of_the_forgetful(1, 0);
	struct caller caller;

	(void)state;
	caller_open(&caller, stage, 0);
	caller_open_session(&caller, TIMEOUT_MS);
	for (unsigned round = 0; round < 3; round++) {
		uint64_t first = caller.last_xid + 1;

		stage->members[0].is_recorder_stuck = true;
		for (unsigned i = 0; i < WRITES; i++)
			caller_write(&caller, OP_PUT, "/a", "x");
		stage_run(stage, 10);
		stage->members[0].is_recorder_stuck = false;
		for (uint64_t xid = first; xid < first + WRITES; xid++)
			assert_int_equal(caller_result(&caller, xid), SYNOD_OK);
	}
	assert_int_equal(stage->members[0].member->requests.pending_count, 0);
	caller_close(&caller);
	stage_free(stage);
}

struct reached {
	const struct member *member;
	uint64_t slot;
};

static bool
has_applied(void *context)
{
	const struct reached *reached = context;

	return reached->member->applied >= reached->slot;
}

static void
a_follower_without_its_database_applies_its_whole_journal(void **state)
{
	struct stage *stage = stage_of_the_forgetful(3, 2);
	struct caller caller, other;
	struct state_hash leader, follower;
	struct reached reached;

	(void)state;
	caller_open(&caller, stage, 0);
	caller_open_session(&caller, TIMEOUT_MS);
	for (unsigned i = 0; i < WRITES; i++)
		assert_int_equal(caller_result(&caller, caller_write(&caller, OP_PUT, "/a", "x")),
		                 SYNOD_OK);
	stage_run(stage, 500);
	stage_stop(stage, 2);
	assert_int_equal(unlink("c/namespace.db"), 0);
	unlink("c/namespace.db-wal");
	assert_int_equal(stage_start(stage, 2), SYNOD_OK);
	reached = (struct reached){stage->members[2].member, stage->members[0].member->applied};
	assert_true(stage_run_until(stage, PATIENCE_MS, has_applied, &reached));
	caller_open(&other, stage, 2);
	assert_true(told_is(
		caller_await(&other, caller_read(&other, "/a", CONSISTENCY_LINEARIZABLE, 0), 1000),
		"x"));
	assert_int_equal(stage->members[2].member->applied, stage->members[0].member->applied);
	leader = namespace_hash(executor_namespace(stage->members[0].member->executor));
	follower = namespace_hash(executor_namespace(stage->members[2].member->executor));
	assert_memory_equal(&leader, &follower, sizeof leader);
	caller_close(&caller);
	caller_close(&other);
	stage_free(stage);
}

/* Its journal holds more than is chosen: that may still be replaced, and stays out. */
static void
nothing_is_applied_from_the_journal_that_is_not_chosen(void **state)
{
	struct stage *stage = stage_of_the_forgetful(3, 2);
	struct reached reached;
	struct caller caller;

	(void)state;
	caller_open(&caller, stage, 0);
	caller_open_session(&caller, TIMEOUT_MS);
	for (unsigned i = 0; i < WRITES; i++)
		assert_int_equal(caller_result(&caller, caller_write(&caller, OP_PUT, "/a", "x")),
		                 SYNOD_OK);
	stage_run(stage, 500);
	reached.slot = stage->members[0].member->applied;
	stage_stop(stage, 1);
	stage->members[0].is_recorder_stuck = true;
	for (unsigned i = 0; i < 10; i++)
		caller_write(&caller, OP_PUT, "/a", "y");
	stage_run(stage, 50);
	assert_true(stage->members[2].member->view.durable_length > reached.slot);
	stage_stop(stage, 2);
	assert_int_equal(unlink("c/namespace.db"), 0);
	unlink("c/namespace.db-wal");
	assert_int_equal(stage_start(stage, 2), SYNOD_OK);
	reached.member = stage->members[2].member;
	assert_true(stage_run_until(stage, PATIENCE_MS, has_applied, &reached));
	assert_int_equal(reached.member->applied, reached.slot);
	stage->members[0].is_recorder_stuck = false;
	caller_close(&caller);
	stage_free(stage);
}

/* Counts how often MEMBER gets further. */
struct steps {
	const struct member *member;
	uint64_t applied;
	unsigned count;
};

static bool
count_step(void *context)
{
	struct steps *steps = context;

	steps->count += steps->member->applied != steps->applied;
	steps->applied = steps->member->applied;
	return false;
}

/* One write after the other at the leader, each told to the followers before the next.  *MS: how
 * long that took. */
static unsigned
steps_during_writes(struct caller *caller, const struct member *follower, unsigned *ms)
{
	struct clock *clock = fake_world_clock(caller->stage->world);
	uint64_t begin_ms = clock_now_ms(clock);
	struct steps steps = {follower, follower->applied, 0};

	for (unsigned i = 0; i < 50; i++) {
		caller_write(caller, OP_PUT, "/a", i % 2 ? "odd" : "even");
		stage_run_until(caller->stage, 4, count_step, &steps);
	}
	*ms = (unsigned)(clock_now_ms(clock) - begin_ms);
	return steps.count;
}

static void
a_follower_applies_many_at_a_time_as_long_as_nobody_asks_it(void **state)
{
	struct watch_request watch = {1, slice_of("/a"), WATCH_NODE, 0, 0, 0};
	struct stage *stage = stage_new(3);
	struct member *leader = stage->members[0].member, *follower = stage->members[2].member;
	struct buffer body = BUFFER_EMPTY;
	struct caller caller, other;
	unsigned steps, ms;

	(void)state;
	caller_open(&caller, stage, 0);
	caller_open_session(&caller, TIMEOUT_MS);
	caller_open(&other, stage, 2);
	stage_run(stage, 500);
	steps = steps_during_writes(&caller, follower, &ms);
	assert_in_range(steps, 1, ms / HOUSEKEEPING_MS + 1);
	stage_run(stage, 2 * HOUSEKEEPING_MS);
	assert_int_equal(follower->applied, leader->applied);

	/* Whoever asks sees all that this member knows to be chosen. */
	for (unsigned i = 0; i < 10; i++) {
		const char *data = i % 2 ? "one" : "two";

		caller_write(&caller, OP_PUT, "/a", data);
		stage_run(stage, 4);
		assert_true(told_is(
			caller_await(&other, caller_read(&other, "/a", CONSISTENCY_LOCAL, 0), 100),
			data));
	}

	/* Events are not kept waiting. */
	watch_request_encode(&body, &watch);
	assert_int_equal(
		caller_result(&other,
	                      caller_ask(&other, (struct request){.op = OP_WATCH,
	                                                          .body = buffer_slice(&body)})),
		SYNOD_OK);
	buffer_fini(&body);
	stage_run(stage, 500);
	steps = steps_during_writes(&caller, follower, &ms);
	assert_in_range(steps, 49, 200);
	caller_close(&caller);
	caller_close(&other);
	stage_free(stage);
}

/* Values so large that a few of them keep the executor busy for as long as anybody may wait. */
#define LARGE_SIZE  400000
#define LARGE_COUNT 20

static void
the_executor_is_given_large_values_a_few_at_a_time(void **state)
{
	struct stage *stage = stage_new(3);
	struct member *follower = stage->members[2].member;
	char *large = check_calloc(1, LARGE_SIZE + 1);
	struct reached reached = {follower, 0};
	struct caller caller;

	(void)state;
	memset(large, 'x', LARGE_SIZE);
	caller_open(&caller, stage, 0);
	caller_open_session(&caller, TIMEOUT_MS);
	stage_run(stage, 500);
	stage->members[2].is_executor_stuck = true;
	for (unsigned i = 0; i < LARGE_COUNT; i++)
		assert_int_equal(caller_result(&caller, caller_write(&caller, OP_PUT, "/a", large)),
		                 SYNOD_OK);
	stage_run(stage, 500);
	reached.slot = stage->members[0].member->applied;
	assert_true(follower->view.chosen >= follower->applied + LARGE_COUNT);
	assert_in_range(executor_fed_bytes(follower->executor), 1,
	                FEED_AHEAD_BYTES_MAX + LARGE_SIZE + 1000);
	stage->members[2].is_executor_stuck = false;
	assert_true(stage_run_until(stage, PATIENCE_MS, has_applied, &reached));
	stage_run(stage, 500);
	assert_int_equal(executor_fed_bytes(follower->executor), 0);
	caller_close(&caller);
	free(large);
	stage_free(stage);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(writes_whose_entries_left_memory_are_answered_all_the_same),
		cmocka_unit_test(a_follower_without_its_database_applies_its_whole_journal),
		cmocka_unit_test(nothing_is_applied_from_the_journal_that_is_not_chosen),
		cmocka_unit_test(a_follower_applies_many_at_a_time_as_long_as_nobody_asks_it),
		cmocka_unit_test(the_executor_is_given_large_values_a_few_at_a_time),
	};

	alarm(120);
	log_open("/dev/null", "stage", LOG_LEVEL_ERROR);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
