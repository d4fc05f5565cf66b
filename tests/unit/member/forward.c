/* Requests at whole members, one or three of them: refused, proposed, forwarded, read, given back.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <unistd.h>

#include "server/base/log.h"
#include "server/member/request/forward.h"
#include "shared/base/error.h"
#include "tests/support/stage.h"

#define PATIENCE_MS 10000
#define TIMEOUT_MS  30000 /* of sessions that are to last */

static void
a_follower_forwards_writes_and_relays_their_answers(void **state)
{
	struct stage *stage = stage_new(3);
	const struct told *told;
	struct caller caller;
	uint64_t revision, bad, good;

	(void)state;
	caller_open(&caller, stage, 2);
	caller_open_session(&caller, TIMEOUT_MS);
	told = caller_await(&caller, caller_write(&caller, OP_PUT, "/a", "x"), PATIENCE_MS);
	assert_int_equal(told->error, SYNOD_OK);
	revision = told->revision;
	told = caller_await(&caller, caller_read(&caller, "/a", CONSISTENCY_LINEARIZABLE, 0),
	                    PATIENCE_MS);
	assert_true(told_is(told, "x"));
	assert_true(told->revision >= revision);
	bad = caller_write(&caller, OP_PUT, "bad", "x");
	good = caller_write(&caller, OP_PUT, "/a", "y");
	assert_int_equal(caller_result(&caller, bad), SYNOD_BAD_PATH);
	assert_int_equal(caller_result(&caller, good), SYNOD_OK);
	assert_int_equal(stage->members[2].member->requests.pending_count, 0);
	assert_int_equal(stage->members[0].member->requests.pending_count, 0);
	caller_close(&caller);
	stage_free(stage);
}

static void
a_member_without_a_leader_says_retry(void **state)
{
	struct stage *stage = stage_new(3);
	struct caller caller;

	(void)state;
	caller_open(&caller, stage, 0);
	stage_stop(stage, 2);
	stage_stop(stage, 1);
	stage_run(stage, 2000);
	assert_int_equal(caller_result(&caller, caller_ask_session(&caller, TIMEOUT_MS)),
	                 SYNOD_RETRY);
	assert_int_equal(
		caller_result(&caller, caller_read(&caller, "/", CONSISTENCY_LINEARIZABLE, 0)),
		SYNOD_RETRY);
	assert_int_equal(caller_result(&caller, caller_read(&caller, "/", CONSISTENCY_LOCAL, 0)),
	                 SYNOD_OK);
	caller_close(&caller);
	stage_free(stage);
}

static void
a_request_is_given_back_as_soon_as_the_link_to_the_leader_is_down(void **state)
{
	struct stage *stage = stage_new(3);
	const struct told *told;
	struct caller caller;

	(void)state;
	caller_open(&caller, stage, 2);
	caller_open_session(&caller, TIMEOUT_MS);
	stage_part_first(stage, true);
	told = caller_await(&caller, caller_write(&caller, OP_PUT, "/a", "x"), 1000);
	assert_non_null(told);
	assert_int_equal(told->error, SYNOD_RETRY);
	caller_close(&caller);
	stage_free(stage);
}

static bool
has_forwarded(void *context)
{
	const struct member *member = context;

	return forwards_last(member) != NULL;
}

/* The link is up, but the leader does not know any more what it was asked. */
static void
a_request_that_is_never_answered_is_given_back_after_a_while(void **state)
{
	struct stage *stage = stage_new(3);
	struct member *follower = stage->members[2].member;
	struct caller caller;
	uint64_t xid;

	(void)state;
	caller_open(&caller, stage, 2);
	caller_open_session(&caller, TIMEOUT_MS);
	xid = caller_write(&caller, OP_PUT, "/a", "x");
	assert_true(stage_run_until(stage, 1000, has_forwarded, follower));
	/* As if under another number: the answer that comes is not taken for this one's. */
	forwards_last(follower)->write.tag++;
	assert_null(caller_await(&caller, xid, FORWARD_WAIT_MAX_MS - 100));
	assert_int_equal(caller_result(&caller, xid), SYNOD_RETRY);
	assert_int_equal(follower->requests.pending_count, 0);
	caller_close(&caller);
	stage_free(stage);
}

/* Nobody waits for an answer that an earlier leader owes, though it is still linked. */
static void
a_request_is_given_back_as_soon_as_another_leads(void **state)
{
	struct paxos_event hand_over = {.type = EVENT_TRANSFER, .transfer = 2};
	struct stage *stage = stage_new(3);
	struct member *follower = stage->members[2].member;
	struct caller caller;
	const struct told *told;
	uint64_t xid;

	(void)state;
	caller_open(&caller, stage, 2);
	caller_open_session(&caller, TIMEOUT_MS);
	xid = caller_write(&caller, OP_PUT, "/a", "x");
	assert_true(stage_run_until(stage, 1000, has_forwarded, follower));
	forwards_last(follower)->write.tag++; /* the answer will be lost */
	stage_run(stage, 100);
	member_step(stage->members[0].member, &hand_over);
	told = caller_await(&caller, xid, FORWARD_WAIT_MAX_MS / 2);
	assert_non_null(told);
	assert_int_equal(told->error, SYNOD_RETRY);
	assert_true(links_is_up(follower->links, 1));
	assert_int_equal(follower->requests.pending_count, 0);
	caller_close(&caller);
	stage_free(stage);
}

static uint64_t
ask_watch_with(struct caller *caller, const char *path, uint32_t flags)
{
	struct watch_request watch = {1, slice_of(path), WATCH_NODE, flags, 0, 0};
	struct buffer body = BUFFER_EMPTY;
	uint64_t xid;

	watch_request_encode(&body, &watch);
	xid = caller_ask(caller, (struct request){.op = OP_WATCH, .body = buffer_slice(&body)});
	buffer_fini(&body);
	return xid;
}

static uint64_t
ask_watch(struct caller *caller, const char *path)
{
	return ask_watch_with(caller, path, 0);
}

/* The leader answers before this member has applied the write itself: its executor is held up. */
static void
an_event_comes_before_the_answer_that_the_leader_gave(void **state)
{
	struct stage *stage = stage_new(3);
	const struct told *told;
	struct caller caller;
	uint64_t xid;

	(void)state;
	caller_open(&caller, stage, 2);
	caller_open_session(&caller, TIMEOUT_MS);
	assert_int_equal(caller_result(&caller, ask_watch(&caller, "/a")), SYNOD_OK);
	stage->members[2].is_executor_stuck = true;
	xid = caller_write(&caller, OP_PUT, "/a", "x");
	assert_null(caller_await(&caller, xid, 300));
	stage->members[2].is_executor_stuck = false;
	told = caller_await(&caller, xid, PATIENCE_MS);
	assert_non_null(told);
	assert_int_equal(told->error, SYNOD_OK);
	assert_true(told > caller.told);
	assert_int_equal(told[-1].type, FRAME_EVENT);
	assert_int_equal(told[-1].revision, told->revision);
	assert_int_equal(stage->members[2].member->requests.pending_count, 0);
	caller_close(&caller);
	stage_free(stage);
}

/* They wait until this member has applied as far: then the first comes first. */
static void
answers_of_the_leader_keep_their_order(void **state)
{
	struct stage *stage = stage_new(3);
	uint64_t xids[6], next = 0;
	struct caller caller;

	(void)state;
	caller_open(&caller, stage, 2);
	caller_open_session(&caller, TIMEOUT_MS);
	assert_int_equal(caller_result(&caller, ask_watch(&caller, "/a")), SYNOD_OK);
	stage->members[2].is_recorder_stuck = true;
	stage->members[2].waits_for_journal = true;
	for (unsigned i = 0; i < 6; i++) /* some are refused, which is true at once */
		xids[i] = caller_write(&caller, i % 3 == 2 ? OP_CREATE : OP_PUT, "/a", "x");
	assert_null(caller_await(&caller, xids[5], 300));
	stage->members[2].is_recorder_stuck = false;
	stage->members[2].waits_for_journal = false;
	assert_int_equal(caller_result(&caller, xids[5]), SYNOD_EXISTS);
	for (unsigned i = 0; i < caller.told_count; i++) {
		const struct told *told = &caller.told[i];

		if (told->type == FRAME_RESPONSE && told->xid >= xids[0])
			assert_int_equal(told->xid, xids[next++]);
	}
	assert_int_equal(next, 6);
	caller_close(&caller);
	stage_free(stage);
}

/* A watch begins at an index that the leader has to confirm, which may take longer than a write. */
static void
a_write_is_answered_after_the_watch_before_it_has_begun(void **state)
{
	struct stage *stage = stage_new(3);

	(void)state;
	for (unsigned at = 0; at < 3; at++) {
		struct caller caller;
		const struct told *told;
		unsigned events = 0;
		uint64_t xid;

		caller_open(&caller, stage, at);
		caller_open_session(&caller, TIMEOUT_MS);
		ask_watch_with(&caller, "/a", WATCH_INITIAL);
		xid = caller_write(&caller, OP_PUT, "/a", "x");
		told = caller_await(&caller, xid, PATIENCE_MS);
		assert_non_null(told);
		for (const struct told *before = caller.told; before < told; before++)
			events += before->type == FRAME_EVENT && before->revision >= told->revision;
		assert_true(events > 0);
		assert_int_equal(stage->members[at].member->requests.pending_count, 0);
		caller_close(&caller);
	}
	stage_free(stage);
}

/* However long that takes. */
static void
a_write_waits_for_a_watch_that_has_not_begun(void **state)
{
	struct stage *stage = stage_new(1);
	struct client *client = NULL;
	struct caller caller;
	uint64_t xid;

	(void)state;
	caller_open(&caller, stage, 0);
	caller_open_session(&caller, TIMEOUT_MS);
	for (uint64_t id = 1; !client; id++)
		client = clients_find(stage->members[0].member->clients, id);
	atomic_fetch_add(&client->starting, 1);
	xid = caller_write(&caller, OP_PUT, "/a", "x");
	assert_null(caller_await(&caller, xid, 300));
	assert_int_equal(caller_result(&caller, caller_read(&caller, "/", CONSISTENCY_LOCAL, 0)),
	                 -1); /* nothing overtakes it */
	atomic_fetch_sub(&client->starting, 1);
	assert_int_equal(caller_result(&caller, xid), SYNOD_OK);
	caller_close(&caller);
	stage_free(stage);
}

/* Who goes takes its watches along, and the answers that wait for them. */
static void
a_watcher_that_goes_leaves_nothing_behind(void **state)
{
	struct stage *stage = stage_new(3);
	struct caller caller;

	(void)state;
	caller_open(&caller, stage, 2);
	caller_open_session(&caller, TIMEOUT_MS);
	assert_int_equal(caller_result(&caller, ask_watch(&caller, "/a")), SYNOD_OK);
	ask_watch(&caller, "/b");
	caller_write(&caller, OP_PUT, "/a", "x");
	caller_close(&caller);
	stage_run(stage, 2000);
	assert_int_equal(stage->members[2].member->requests.pending_count, 0);
	stage_free(stage);
}

static void
frames_that_make_no_sense_are_refused(void **state)
{
	static const uint8_t not_an_array[] = {0x01};
	static const uint8_t no_request[] = {0x93, 0x01, 0x02, 0x01};
	static const uint8_t cut_short[] = {0x92, 0x01};
	static const uint8_t unasked[] = {0x92, 0x05, 0xc0};
	struct stage *stage = stage_new(1);
	struct member *member = stage->members[0].member;

	(void)state;
	assert_int_equal(forward_on_request(member, 2, (struct slice){not_an_array, 1}),
	                 SYNOD_BAD_MESSAGE);
	assert_int_equal(forward_on_request(member, 2, (struct slice){no_request, 4}),
	                 SYNOD_BAD_MESSAGE);
	assert_int_equal(forward_on_response(member, 2, (struct slice){not_an_array, 1}),
	                 SYNOD_BAD_MESSAGE);
	assert_int_equal(forward_on_response(member, 2, (struct slice){cut_short, 2}),
	                 SYNOD_BAD_MESSAGE);
	assert_int_equal(forward_on_response(member, 2, (struct slice){unasked, 3}), SYNOD_OK);
	assert_int_equal(member->requests.pending_count, 0);
	stage_free(stage);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_follower_forwards_writes_and_relays_their_answers),
		cmocka_unit_test(a_member_without_a_leader_says_retry),
		cmocka_unit_test(a_request_is_given_back_as_soon_as_the_link_to_the_leader_is_down),
		cmocka_unit_test(a_request_that_is_never_answered_is_given_back_after_a_while),
		cmocka_unit_test(a_request_is_given_back_as_soon_as_another_leads),
		cmocka_unit_test(an_event_comes_before_the_answer_that_the_leader_gave),
		cmocka_unit_test(answers_of_the_leader_keep_their_order),
		cmocka_unit_test(a_write_is_answered_after_the_watch_before_it_has_begun),
		cmocka_unit_test(a_write_waits_for_a_watch_that_has_not_begun),
		cmocka_unit_test(a_watcher_that_goes_leaves_nothing_behind),
		cmocka_unit_test(frames_that_make_no_sense_are_refused),
	};

	alarm(120);
	log_open("/dev/null", "stage", LOG_LEVEL_ERROR);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
