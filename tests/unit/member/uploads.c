/* Requests that arrive slowly at whole members: PROGRESS, and the renewal of their sessions. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <sys/param.h>

#include "server/base/log.h"
#include "shared/base/error.h"
#include "shared/protocol/placement.h"
#include "tests/support/stage.h"

#define TIMEOUT_MS 3000
#define STEP_MS    100
#define STEP_BYTES ((size_t)1000) /* well above the minimum rate */
#define LEADER     0
#define FOLLOWER   2

static struct stage *stage;
static struct caller caller;
static struct buffer unsent;

static void
begin(unsigned members, unsigned index)
{
	stage = stage_new(members);
	caller_open(&caller, stage, index);
	caller_open_session(&caller, TIMEOUT_MS);
}

static int
tear_down(void **state)
{
	(void)state;
	buffer_fini(&unsent);
	caller_close(&caller);
	stage_free(stage);
	return 0;
}

/* Append a write of SIZE bytes to `unsent`, and return its xid. */
static uint64_t
queue_write(size_t size)
{
	static const uint8_t data[1500000];
	const struct operation put = {.op = OP_PUT, .path = slice_of("/a"), .data = {data, size}};
	struct request request = {.xid = ++caller.last_xid, .op = OP_PUT, .seq = ++caller.seq};
	struct buffer body = BUFFER_EMPTY;
	size_t start = frame_begin(&unsent, FRAME_REQUEST);

	operation_encode(&body, &put, NULL);
	request.body = buffer_slice(&body);
	request_encode(&unsent, &request);
	frame_end(&unsent, start);
	buffer_fini(&body);
	return request.xid;
}

/* Send STEP_SIZE bytes every STEP_MS, for MS.  Returns the number of PROGRESS frames meanwhile. */
static unsigned
upload(size_t step_size, unsigned ms)
{
	unsigned before = caller.progress_count;

	for (unsigned i = 0; i < ms / STEP_MS && !caller.is_closed; i++) {
		size_t size = MIN(step_size, unsent.size);

		connection_write(caller.connection, (struct slice){unsent.bytes, size});
		connection_flush(caller.connection);
		buffer_consume(&unsent, size);
		stage_run(stage, STEP_MS);
	}
	return caller.progress_count - before;
}

static bool
session_lives(void)
{
	struct caller other;
	int error;

	caller_open(&other, stage, (unsigned)stage_leader(stage));
	error = caller_result(&other, caller_attach(&other, caller.session, caller.secret));
	caller_close(&other);
	assert_true(error == SYNOD_OK || error == SYNOD_SESSION_ENDED);
	return error == SYNOD_OK;
}

static void
a_slow_write_keeps_its_session_and_gets_no_alive(void **state)
{
	uint64_t xid;

	(void)state;
	begin(3, FOLLOWER);
	xid = queue_write(100 * STEP_BYTES);
	for (unsigned ms = 0; ms < 10000; ms += 500)
		assert_in_range(upload(STEP_BYTES, 500), 1, 3);
	upload(STEP_BYTES, STEP_MS);
	assert_int_equal(caller_result(&caller, xid), SYNOD_OK);
	for (unsigned i = 0; i < caller.told_count; i++)
		assert_int_not_equal(caller.told[i].type, FRAME_ALIVE);
}

static void
progress_stops_without_a_quorum(void **state)
{
	(void)state;
	begin(3, LEADER);
	queue_write(1000000);
	assert_true(upload(STEP_BYTES, 1000) > 0);
	stage_run(stage, 50); /* for the last confirmed one */
	stage_part_first(stage, true);
	assert_int_equal(upload(STEP_BYTES, 2000), 0);
	stage_part_first(stage, false);
	assert_true(upload(STEP_BYTES, 5000) > 0);
}

static void
an_upload_continues_under_a_new_leader(void **state)
{
	uint64_t xid;

	(void)state;
	begin(3, FOLLOWER);
	xid = queue_write(100 * STEP_BYTES);
	upload(STEP_BYTES, 1000);
	stage_stop(stage, LEADER);
	upload(STEP_BYTES, 10000);
	assert_int_equal(caller_result(&caller, xid), SYNOD_OK);
}

static void
a_session_expires_one_timeout_after_its_upload_stops(void **state)
{
	(void)state;
	begin(3, FOLLOWER);
	queue_write(1000000);
	upload(STEP_BYTES, 2 * TIMEOUT_MS);
	stage_run(stage, TIMEOUT_MS - 500);
	assert_true(session_lives());
	stage_run(stage, 700);
	assert_false(session_lives());
	assert_int_equal(upload(STEP_BYTES, 2000), 0);
}

static void
a_trickle_keeps_no_session(void **state)
{
	(void)state;
	begin(3, FOLLOWER);
	queue_write(1000000);
	assert_int_equal(upload(STEP_BYTES / 4, TIMEOUT_MS + 500), 0);
	assert_false(session_lives());
}

/* Short bursts reach the minimum rate, although the request as a whole is far below it. */
static void
a_request_that_never_ends_loses_its_connection_and_session(void **state)
{
	unsigned ms = 0;

	(void)state;
	begin(1, LEADER);
	queue_write(1500000);
	for (; !caller.is_closed; ms += TIMEOUT_MS - 200) {
		assert_true(ms < SESSION_TIMEOUT_MAX_MS + 60000);
		upload(700, STEP_MS);
		upload(50, 2 * STEP_MS);
		stage_run(stage, TIMEOUT_MS - 500);
	}
	stage_run(stage, TIMEOUT_MS);
	assert_false(session_lives());
}

static void
a_stream_of_whole_writes_keeps_its_session_without_progress_frames(void **state)
{
	(void)state;
	begin(3, FOLLOWER);
	for (unsigned ms = 0; ms < 3 * TIMEOUT_MS; ms += STEP_MS) {
		queue_write(STEP_BYTES);
		assert_int_equal(upload(SIZE_MAX, STEP_MS), 0);
	}
	assert_true(session_lives());
	for (unsigned ms = 0; ms < TIMEOUT_MS + 500; ms += STEP_MS) {
		queue_write(1);
		upload(SIZE_MAX, STEP_MS);
	}
	assert_false(session_lives());
}

static void
a_request_without_a_session_gets_progress_too(void **state)
{
	(void)state;
	stage = stage_new(3);
	caller_open(&caller, stage, FOLLOWER);
	queue_write(1000000);
	assert_true(upload(STEP_BYTES, 1000) > 0);
}

static void
a_client_is_not_asked_to_move_during_an_upload(void **state)
{
	size_t start = frame_begin(&unsent, FRAME_PING);
	unsigned before;

	(void)state;
	begin(3, FOLLOWER);
	pack_array(&unsent, 3);
	pack_u64(&unsent, 1);
	pack_bool(&unsent, false);
	pack_array(&unsent, 2);
	pack_string(&unsent, slice_of(""));
	pack_bool(&unsent, true); /* a writer, which belongs at the leader */
	frame_end(&unsent, start);
	queue_write(400 * STEP_BYTES);
	upload(STEP_BYTES, 500);
	before = caller.move_count;
	upload(STEP_BYTES, 40000);
	assert_int_equal(caller.move_count, before);
	stage_run(stage, 3000);
	assert_true(caller.move_count > before);
}

#define TEST(name) cmocka_unit_test_teardown(name, tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_slow_write_keeps_its_session_and_gets_no_alive),
		TEST(progress_stops_without_a_quorum),
		TEST(an_upload_continues_under_a_new_leader),
		TEST(a_session_expires_one_timeout_after_its_upload_stops),
		TEST(a_trickle_keeps_no_session),
		TEST(a_request_that_never_ends_loses_its_connection_and_session),
		TEST(a_stream_of_whole_writes_keeps_its_session_without_progress_frames),
		TEST(a_request_without_a_session_gets_progress_too),
		TEST(a_client_is_not_asked_to_move_during_an_upload),
	};

	log_open("/dev/null", "stage", LOG_LEVEL_ERROR);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
