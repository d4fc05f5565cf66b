/* Ordered reads at whole members. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <unistd.h>

#include "server/base/log.h"
#include "shared/base/error.h"
#include "tests/support/stage.h"

#define PATIENCE_MS 10000
#define TIMEOUT_MS  30000

#define PAIRS       300

static uint64_t
read_after(struct caller *caller, const char *path, uint64_t after_seq, uint64_t at_least)
{
	struct operation operation = {.op = OP_GET, .path = slice_of(path)};
	struct buffer body = BUFFER_EMPTY;
	uint64_t xid;

	operation_encode(&body, &operation, NULL);
	xid = caller_ask(caller, (struct request){.op = OP_GET,
	                                          .consistency = CONSISTENCY_ORDERED,
	                                          .after_seq = after_seq,
	                                          .at_least = at_least,
	                                          .body = buffer_slice(&body)});
	buffer_fini(&body);
	return xid;
}

static void
open_at(struct caller *caller, struct stage *stage, unsigned index)
{
	caller_open(caller, stage, index);
	caller_open_session(caller, TIMEOUT_MS);
}

/* Send PAIRS writes with a read behind each, and return the virtual time until the last read. */
static uint64_t
run_pipeline(struct stage *stage, unsigned index)
{
	uint64_t xids[PAIRS], begun_ms, took_ms;
	struct caller caller;
	char data[16];

	open_at(&caller, stage, index);
	begun_ms = stage->members[index].member->now_ms;
	for (unsigned i = 0; i < PAIRS; i++) {
		snprintf(data, sizeof data, "%u", i);
		caller_write(&caller, OP_PUT, "/a", data);
		xids[i] = read_after(&caller, "/a", caller.seq, 0);
	}
	assert_non_null(caller_await(&caller, xids[PAIRS - 1], PATIENCE_MS));
	took_ms = stage->members[index].member->now_ms - begun_ms;
	for (unsigned i = 0; i < PAIRS; i++) {
		snprintf(data, sizeof data, "%u", i);
		assert_true(told_is(caller_await(&caller, xids[i], PATIENCE_MS), data));
	}
	caller_close(&caller);
	return took_ms;
}

static void
a_pipeline_of_writes_and_reads_keeps_its_order_without_stalling(void **state)
{
	struct stage *stage = stage_new(3);

	(void)state;
	assert_in_range(run_pipeline(stage, 0), 0, PAIRS / 4);
	assert_in_range(run_pipeline(stage, 1), 0, PAIRS / 4);
	stage_free(stage);
}

static void
a_follower_serves_a_read_after_a_write_without_waiting_for_a_heartbeat(void **state)
{
	struct stage *stage = stage_new(3);
	const struct member *follower = stage->members[1].member;
	struct caller caller;

	(void)state;
	open_at(&caller, stage, 1);
	for (unsigned i = 0; i < 12; i++) {
		uint64_t begun_ms, write_ms;

		stage_run(stage, i % 3 == 0 ? 1507 : 7);
		begun_ms = follower->now_ms;
		assert_int_equal(caller_result(&caller, caller_write(&caller, OP_PUT, "/a", "x")),
		                 SYNOD_OK);
		write_ms = follower->now_ms - begun_ms;
		assert_int_equal(caller_result(&caller, read_after(&caller, "/a", caller.seq, 0)),
		                 SYNOD_OK);
		assert_in_range(follower->now_ms - begun_ms, 0, 2 * write_ms + 3);
	}
	stage_run(stage, 1500);
	assert_int_equal(follower->requests.watcher_count, 0);
	caller_close(&caller);
	stage_free(stage);
}

static void
a_refused_write_keeps_its_place_in_the_order(void **state)
{
	struct stage *stage = stage_new(3);
	struct caller caller;
	uint64_t refused, read;

	(void)state;
	open_at(&caller, stage, 1);
	caller_write(&caller, OP_PUT, "/a", "before");
	refused = caller_write(&caller, OP_PUT, "no path", "x");
	read = read_after(&caller, "/a", caller.seq, 0);
	caller_write(&caller, OP_PUT, "/a", "after");
	assert_int_equal(caller_result(&caller, refused), SYNOD_BAD_PATH);
	assert_true(told_is(caller_await(&caller, read, PATIENCE_MS), "before"));
	caller_close(&caller);
	stage_free(stage);
}

static void
a_read_that_cannot_keep_its_place_fails(void **state)
{
	struct stage *stage = stage_new(1);
	const struct told *told;
	struct caller caller;

	(void)state;
	caller_open(&caller, stage, 0);
	assert_int_equal(caller_result(&caller, read_after(&caller, "/", 0, 0)), SYNOD_OK);
	assert_int_equal(caller_result(&caller, read_after(&caller, "/", 1, 0)),
	                 SYNOD_SESSION_ENDED);
	caller_open_session(&caller, TIMEOUT_MS);
	assert_int_equal(caller_result(&caller, caller_write(&caller, OP_PUT, "/a", "x")),
	                 SYNOD_OK);
	told = caller_await(&caller, read_after(&caller, "/a", 0, 0), PATIENCE_MS);
	assert_int_equal(told->error, SYNOD_RETRY);
	assert_int_not_equal(told->revision, 0);
	/* A write that never comes, and a revision of the future. */
	told = caller_await(&caller, read_after(&caller, "/a", 2, 0), PATIENCE_MS);
	assert_int_equal(told->error, SYNOD_RETRY);
	assert_int_equal(told->revision, 0);
	assert_int_equal(caller_result(&caller, read_after(&caller, "/a", 1, 1000000)),
	                 SYNOD_RETRY);
	caller_close(&caller);
	stage_free(stage);
}

static void
a_resent_read_does_not_wait_behind_later_ones(void **state)
{
	struct stage *stage = stage_new(1);
	struct caller caller;
	uint64_t later;

	(void)state;
	open_at(&caller, stage, 0);
	later = read_after(&caller, "/", 1, 0);
	assert_int_equal(caller_await(&caller, read_after(&caller, "/", 0, 0), 100)->error,
	                 SYNOD_OK);
	assert_int_equal(caller_result(&caller, later), SYNOD_RETRY);
	caller_close(&caller);
	stage_free(stage);
}

static void
a_read_runs_before_the_close_of_its_session(void **state)
{
	struct stage *stage = stage_new(3);
	struct caller caller;
	uint64_t before, after;

	(void)state;
	open_at(&caller, stage, 2);
	caller_write(&caller, OP_PUT, "/a", "x");
	before = read_after(&caller, "/a", caller.seq, 0);
	caller_request(&caller, &(struct operation){.op = OP_SESSION_CLOSE});
	after = read_after(&caller, "/a", caller.seq, 0);
	assert_true(told_is(caller_await(&caller, before, PATIENCE_MS), "x"));
	assert_int_equal(caller_result(&caller, after), SYNOD_SESSION_ENDED);
	caller_close(&caller);
	stage_free(stage);
}

static void
a_member_stops_while_ordered_reads_wait(void **state)
{
	struct stage *stage = stage_new(1);
	struct caller caller;

	(void)state;
	open_at(&caller, stage, 0);
	assert_null(caller_await(&caller, read_after(&caller, "/", 5, 0), 100));
	caller_close(&caller);
	stage_free(stage);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_pipeline_of_writes_and_reads_keeps_its_order_without_stalling),
		cmocka_unit_test(
			a_follower_serves_a_read_after_a_write_without_waiting_for_a_heartbeat),
		cmocka_unit_test(a_refused_write_keeps_its_place_in_the_order),
		cmocka_unit_test(a_read_that_cannot_keep_its_place_fails),
		cmocka_unit_test(a_resent_read_does_not_wait_behind_later_ones),
		cmocka_unit_test(a_read_runs_before_the_close_of_its_session),
		cmocka_unit_test(a_member_stops_while_ordered_reads_wait),
	};

	alarm(120);
	log_open("/dev/null", "stage", LOG_LEVEL_ERROR);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
