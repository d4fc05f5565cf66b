/* SESSION_RESUME at whole members. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <unistd.h>

#include "server/base/log.h"
#include "shared/base/error.h"
#include "tests/support/stage.h"

#define PATIENCE_MS 10000
#define TIMEOUT_MS  30000

static uint64_t
ask_resume(struct caller *caller, uint64_t session, const uint8_t *secret, unsigned timeout_ms)
{
	return caller_request(caller, &(struct operation){.op = OP_SESSION_RESUME,
	                                                  .owner = session,
	                                                  .secret = {secret, CALLER_SECRET_SIZE},
	                                                  .timeout_ms = timeout_ms});
}

/* Await the successful response to XID, take its seq, and return the session's timeout. */
static uint64_t
await_resumed(struct caller *caller, uint64_t xid)
{
	const struct told *told = caller_await(caller, xid, PATIENCE_MS);
	struct cursor cursor;
	uint64_t timeout_ms;

	assert_non_null(told);
	assert_int_equal(told->error, SYNOD_OK);
	cursor_init(&cursor, buffer_slice(&told->result));
	assert_int_equal(cursor_array(&cursor), 3);
	caller->session = cursor_u64(&cursor);
	timeout_ms = cursor_u64(&cursor);
	caller->seq = cursor_u64(&cursor);
	return timeout_ms;
}

static uint64_t
resume(struct caller *caller, const struct caller *first, unsigned timeout_ms)
{
	return await_resumed(caller, ask_resume(caller, first->session, first->secret, timeout_ms));
}

static int
put(struct caller *caller, const char *data)
{
	return caller_result(caller, caller_write(caller, OP_PUT, "/a", data));
}

static bool
holds(struct caller *caller, const char *data)
{
	uint64_t xid = caller_read(caller, "/a", CONSISTENCY_LINEARIZABLE, 0);

	return told_is(caller_await(caller, xid, PATIENCE_MS), data);
}

static bool
is_closed(void *context)
{
	return ((const struct caller *)context)->is_closed;
}

static uint64_t
session_count(struct stage *stage)
{
	return namespace_sessions(executor_namespace(stage->members[0].member->executor));
}

static void
resuming_closes_the_older_connection_at_any_member(void **state)
{
	struct stage *stage = stage_new(3);

	(void)state;
	for (unsigned i = 0; i < 9; i++) {
		struct caller older, newer;

		caller_open(&older, stage, i / 3);
		caller_open_session(&older, TIMEOUT_MS);
		assert_int_equal(put(&older, "older"), SYNOD_OK);
		caller_open(&newer, stage, i % 3);
		assert_int_equal(resume(&newer, &older, 0), TIMEOUT_MS);
		assert_true(stage_run_until(stage, PATIENCE_MS, is_closed, &older));
		assert_int_equal(put(&newer, "newer"), SYNOD_OK);
		assert_true(holds(&newer, "newer"));
		caller_close(&older);
		caller_close(&newer);
	}
	stage_free(stage);
}

static void
writes_and_a_close_of_the_older_connection_have_no_effect(void **state)
{
	struct stage *stage = stage_new(3);
	struct caller older, newer;
	uint64_t close;

	(void)state;
	caller_open(&older, stage, 1);
	caller_open_session(&older, TIMEOUT_MS);
	assert_int_equal(put(&older, "first"), SYNOD_OK);
	stage->members[1].is_executor_stuck = true; /* so that it keeps the connection */
	caller_open(&newer, stage, 2);
	resume(&newer, &older, 0);
	assert_int_equal(put(&older, "fenced"), SYNOD_SESSION_MOVED);
	close = caller_request(&older, &(struct operation){.op = OP_SESSION_CLOSE});
	assert_int_equal(caller_result(&older, close), SYNOD_SESSION_MOVED);
	stage->members[1].is_executor_stuck = false;
	assert_true(holds(&newer, "first"));
	assert_int_equal(put(&newer, "second"), SYNOD_OK);
	assert_true(holds(&newer, "second"));
	caller_close(&older);
	caller_close(&newer);
	stage_free(stage);
}

static void
of_two_simultaneous_resumptions_one_connection_stays(void **state)
{
	struct stage *stage = stage_new(3);

	(void)state;
	for (unsigned i = 0; i < 9; i++) {
		struct caller first, a, b;

		caller_open(&first, stage, 0);
		caller_open_session(&first, TIMEOUT_MS);
		caller_open(&a, stage, i / 3);
		caller_open(&b, stage, i % 3);
		ask_resume(&a, first.session, first.secret, 0);
		ask_resume(&b, first.session, first.secret, 0);
		stage_run(stage, 500);
		assert_true(a.is_closed != b.is_closed);
		caller_close(&first);
		caller_close(&a);
		caller_close(&b);
	}
	stage_free(stage);
}

static void
a_failed_resumption_leaves_the_older_connection_alone(void **state)
{
	static const uint8_t wrong[CALLER_SECRET_SIZE] = "not the secret";
	struct stage *stage = stage_new(1);
	struct caller older, other;

	(void)state;
	caller_open(&older, stage, 0);
	caller_open_session(&older, TIMEOUT_MS);
	caller_open(&other, stage, 0);
	assert_int_equal(caller_result(&other, ask_resume(&other, older.session, wrong, 0)),
	                 SYNOD_SESSION_ENDED);
	assert_int_equal(caller_result(&other, ask_resume(&other, 999999, older.secret, 0)),
	                 SYNOD_SESSION_ENDED);
	assert_int_equal(put(&other, "x"), SYNOD_SESSION_ENDED);
	assert_int_equal(caller_result(&older, ask_resume(&older, older.session, older.secret, 0)),
	                 SYNOD_BAD_ARGUMENT);
	assert_int_equal(put(&older, "x"), SYNOD_OK);
	caller_close(&older);
	caller_close(&other);
	stage_free(stage);
}

static void
resuming_renews_the_session_with_its_new_timeout(void **state)
{
	struct stage *stage = stage_new(1);
	struct caller older, newer;

	(void)state;
	caller_open(&older, stage, 0);
	caller_open_session(&older, 2000);
	stage_run(stage, 1500);
	caller_open(&newer, stage, 0);
	assert_int_equal(resume(&newer, &older, 4000), 4000);
	stage_run(stage, 3800);
	assert_int_equal(session_count(stage), 1);
	stage_run(stage, 500);
	assert_int_equal(session_count(stage), 0);
	caller_close(&older);
	caller_close(&newer);
	stage_free(stage);
}

static void
an_expiry_proposed_behind_a_resumption_has_no_effect(void **state)
{
	struct stage *stage = stage_new(1);
	struct caller older, newer;
	uint64_t xid;

	(void)state;
	caller_open(&older, stage, 0);
	caller_open(&newer, stage, 0);
	caller_open_session(&older, 2000);
	stage_run(stage, 1900);
	stage->members[0].is_executor_stuck = true;
	xid = ask_resume(&newer, older.session, older.secret, 0);
	stage_run(stage, 300);
	stage->members[0].is_executor_stuck = false;
	await_resumed(&newer, xid);
	stage_run(stage, 1500);
	caller_keepalive(&newer, 1);
	assert_int_equal(caller_alive(&newer, 1, PATIENCE_MS)->error, SYNOD_OK);
	stage_run(stage, 2300);
	assert_int_equal(session_count(stage), 0);
	caller_close(&older);
	caller_close(&newer);
	stage_free(stage);
}

static void
the_fence_survives_a_restart(void **state)
{
	struct stage *stage = stage_new(1);
	struct caller older, newer, again;

	(void)state;
	caller_open(&older, stage, 0);
	caller_open_session(&older, 3000);
	caller_open(&newer, stage, 0);
	resume(&newer, &older, 0);
	stage_stop(stage, 0);
	assert_int_equal(stage_start(stage, 0), SYNOD_OK);
	stage_run(stage, 1000);
	caller_open(&again, stage, 0);
	assert_int_equal(caller_result(&again, caller_attach(&again, older.session, older.secret)),
	                 SYNOD_OK);
	assert_int_equal(put(&again, "seq 1"), SYNOD_SESSION_MOVED);
	stage_run(stage, 4000);
	assert_int_equal(session_count(stage), 0);
	caller_close(&older);
	caller_close(&newer);
	caller_close(&again);
	stage_free(stage);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(resuming_closes_the_older_connection_at_any_member),
		cmocka_unit_test(writes_and_a_close_of_the_older_connection_have_no_effect),
		cmocka_unit_test(of_two_simultaneous_resumptions_one_connection_stays),
		cmocka_unit_test(a_failed_resumption_leaves_the_older_connection_alone),
		cmocka_unit_test(resuming_renews_the_session_with_its_new_timeout),
		cmocka_unit_test(an_expiry_proposed_behind_a_resumption_has_no_effect),
		cmocka_unit_test(the_fence_survives_a_restart),
	};

	alarm(120);
	log_open("/dev/null", "stage", LOG_LEVEL_ERROR);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
