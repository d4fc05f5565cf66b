/* The filter against a scripted member: the handshake, ordering, keepalives and flow control. */
/* test: omit=tsan */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <malloc.h>
#include <string.h>

#include "server/base/log.h"
#include "server/zookeeper/nodes.h"
#include "shared/base/error.h"
#include "shared/protocol/path_watch.h"
#include "tests/support/zookeeper_rig.h"

#define TIMEOUT_MS 8000
#define RESEND_MS  100 /* longer than the first pauses between attempts */

static struct rig rig;
static struct buffer input; /* what the client sends next */

static int
set_up(void **state)
{
	(void)state;
	rig_init(&rig);
	return 0;
}

static int
set_up_session(void **state)
{
	set_up(state);
	rig_connect(&rig, TIMEOUT_MS);
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	rig_fini(&rig);
	buffer_fini(&input);
	return 0;
}

/* Add a request to the input.  PATH may be NULL; reads set a watch, and writes name no version. */
static void
add(int32_t xid, int32_t opcode, const char *path)
{
	size_t begin = jute_packet_begin(&input);

	jute_write_int(&input, xid);
	jute_write_int(&input, opcode);
	if (path != NULL)
		jute_write_bytes(&input, slice_of(path));
	if (opcode == ZK_OP_DELETE)
		jute_write_int(&input, ZK_ANY_VERSION);
	else
		jute_write_bool(&input, true);
	jute_packet_end(&input, begin);
}

static void
send_input(void)
{
	rig_send(&rig, buffer_slice(&input));
	buffer_fini(&input);
}

static struct jute_reader
expect(int32_t xid, int64_t zxid, int32_t error)
{
	struct rig_packet packet = {0};

	assert_true(rig_packet(&rig, &packet));
	assert_int_equal(packet.xid, xid);
	assert_int_equal(packet.zxid, zxid);
	assert_int_equal(packet.error, error);
	return packet.record;
}

static void
expect_event(int64_t zxid, const char *path)
{
	struct jute_reader record = expect(ZK_XID_EVENT, zxid, ZK_OK);

	jute_read_long(&record);
	assert_true(slice_equal(jute_read_bytes(&record), slice_of(path)));
}

static void
expect_nothing(void)
{
	assert_int_equal(rig.output.size, rig.output_at);
}

static void
expect_closed(enum zookeeper_close_cause cause)
{
	struct zookeeper_statistics statistics;

	zookeeper_filter_statistics(rig.filter, &statistics);
	assert_int_equal(statistics.closes[cause], 1);
	assert_true(rig.is_closed);
	expect_nothing();
}

static void
connect_with(int64_t last_zxid, int32_t timeout_ms, int64_t session)
{
	rig_write_connect(&input, last_zxid, timeout_ms, session);
	send_input();
	rig_answer(&rig, 0, SYNOD_OK, 0);
}

/* Refuse the only request in flight. */
static void
refuse_and_expect_again(int error)
{
	struct buffer first = BUFFER_EMPTY;

	assert_int_equal(rig.frame_count, 1);
	buffer_append(&first, rig.frames[0].bytes.bytes, rig.frames[0].bytes.size);
	rig_answer(&rig, 0, error, 0);
	assert_int_equal(rig.frame_count, 0);
	rig_advance(&rig, RESEND_MS);
	assert_int_equal(rig.frame_count, 1);
	assert_true(slice_equal(buffer_slice(&first), buffer_slice(&rig.frames[0].bytes)));
	buffer_fini(&first);
}

/* Refuse every request, but confirm keepalives.  Return the milliseconds until the close. */
static unsigned
refuse_until_closed(void)
{
	unsigned ms = 0;

	for (; !rig.is_closed && ms < TIMEOUT_MS; ms += 10) {
		if (rig.frame_count > 0)
			rig_answer(&rig, 0,
			           rig.frames[0].type == FRAME_REQUEST ? SYNOD_RETRY : SYNOD_OK, 0);
		rig_advance(&rig, 10);
	}
	return ms;
}

/* ---- the handshake ---- */

static void
requests_behind_the_handshake_wait_for_the_session(void **state)
{
	struct jute_reader reader;
	struct slice response;

	(void)state;
	rig_write_connect(&input, 0, 1, RIG_SESSION);
	add(1, ZK_OP_DELETE, "/a");
	for (size_t i = 0; i < input.size; i++)
		rig_send(&rig, (struct slice){input.bytes + i, 1});
	rig_answer(&rig, 0, SYNOD_OK, 0);
	assert_int_equal(rig.frame_count, 1);
	assert_int_equal(rig.frames[0].request.op, OP_SESSION_RESUME);
	rig_answer(&rig, 0, SYNOD_OK, RIG_REVISION);
	assert_true(rig_raw_packet(&rig, &response));
	reader = jute_reader_of(response);
	assert_int_equal(jute_read_long(&reader), RIG_TIMEOUT_MIN_MS);
	assert_int_equal(jute_read_long(&reader), RIG_SESSION);
	assert_int_equal(rig.frames[0].request.seq, RIG_LAST_SEQ + 1);
}

static void
a_member_that_cannot_serve_closes_without_a_response(void **state)
{
	(void)state;
	rig.refusal = "no leader";
	connect_with(0, TIMEOUT_MS, RIG_SESSION);
	assert_int_equal(rig.frame_count, 0);
	expect_closed(ZOOKEEPER_CLOSE_UNAVAILABLE);
}

static void
an_election_during_a_resume_is_not_reported_as_expiry(void **state)
{
	(void)state;
	connect_with(0, TIMEOUT_MS, RIG_SESSION);
	assert_in_range(refuse_until_closed(), TIMEOUT_MS / 8, TIMEOUT_MS / 7);
	expect_closed(ZOOKEEPER_CLOSE_UNAVAILABLE);
}

static void
a_handshake_is_resent_with_the_same_password(void **state)
{
	struct slice response;

	(void)state;
	connect_with(0, TIMEOUT_MS, 0);
	refuse_and_expect_again(SYNOD_RETRY);
	rig_answer(&rig, 0, SYNOD_OK, RIG_REVISION);
	assert_true(rig_raw_packet(&rig, &response));
	assert_false(rig.is_closed);
}

static void
a_client_ahead_of_the_ensemble_gets_no_session(void **state)
{
	(void)state;
	connect_with(RIG_REVISION + 2, TIMEOUT_MS, 0);
	assert_int_equal(rig.frames[0].request.consistency, CONSISTENCY_LINEARIZABLE);
	rig_answer(&rig, 0, SYNOD_OK, RIG_REVISION + 1);
	assert_int_equal(rig.frame_count, 0);
	expect_closed(ZOOKEEPER_CLOSE_CLIENT_AHEAD);
}

static void
a_client_ahead_of_a_lagging_member_reads_nothing_older(void **state)
{
	(void)state;
	connect_with(RIG_REVISION + 2, TIMEOUT_MS, 0);
	rig_answer(&rig, 0, SYNOD_OK, RIG_REVISION + 2);
	rig_answer(&rig, 0, SYNOD_OK, RIG_REVISION);
	add(1, ZK_OP_EXISTS, "/a");
	send_input();
	assert_int_equal(rig.frames[0].request.at_least, RIG_REVISION + 2);
}

static void
a_four_letter_command_is_answered_after_a_half_close(void **state)
{
	(void)state;
	rig_send(&rig, slice_of("ruok\n"));
	rig_send(&rig, (struct slice){NULL, 0});
	rig_answer(&rig, 0, SYNOD_OK, 0);
	assert_string_equal(rig.command, "ruok");
	zookeeper_stream_reply(rig.stream, slice_of("imok"));
	assert_true(slice_equal(buffer_slice(&rig.output), slice_of("imok")));
	assert_true(rig.is_closed);
}

/* ---- ordering ---- */

static void
a_mixed_pipeline_is_sent_at_once_and_answered_in_order(void **state)
{
	(void)state;
	add(1, ZK_OP_DELETE, "/a");
	add(2, ZK_OP_GET_DATA, "/b");
	add(3, ZK_OP_GET_DATA, "/synod");
	add(4, ZK_OP_DELETE, "/c");
	send_input();
	assert_int_equal(rig.frame_count, 3);
	assert_int_equal(rig.frames[1].request.consistency, CONSISTENCY_ORDERED);
	assert_int_equal(rig.frames[1].request.after_seq, rig.frames[0].request.seq);
	rig_answer(&rig, 2, SYNOD_NOT_EMPTY, 0);
	rig_answer(&rig, 1, SYNOD_OK, 102);
	expect_nothing();
	rig_answer(&rig, 0, SYNOD_OK, 101);
	expect(1, 101, ZK_OK);
	expect(2, 102, ZK_OK);
	expect(3, 102, ZK_NO_NODE);
	expect(4, 102, ZK_NOT_EMPTY);
	add(5, ZK_OP_DELETE, "/d");
	send_input();
	assert_int_equal(rig.frames[0].request.acknowledged, RIG_LAST_SEQ + 2);
}

static void
an_event_stays_between_the_responses_that_are_held(void **state)
{
	(void)state;
	add(1, ZK_OP_DELETE, "/a");
	add(2, ZK_OP_GET_DATA, "/b");
	add(3, ZK_OP_DELETE, "/b");
	send_input();
	rig_notify(&rig, 101, NOTIFY_DELETED, "/a");
	expect_event(101, "/a");
	rig_answer(&rig, 1, SYNOD_OK, 101);
	rig_notify(&rig, 102, NOTIFY_DELETED, "/b");
	rig_answer(&rig, 1, SYNOD_OK, 102);
	rig_notify(&rig, 103, NOTIFY_CREATED, "/later");
	expect_nothing();
	rig_answer(&rig, 0, SYNOD_OK, 101);
	expect(1, 101, ZK_OK);
	expect(2, 101, ZK_OK);
	expect_event(102, "/b");
	expect(3, 102, ZK_OK);
	expect_event(103, "/later");
}

static void
events_of_hidden_nodes_are_dropped(void **state)
{
	(void)state;
	rig_notify(&rig, 101, NOTIFY_CREATED, "/synod/members");
	rig_notify(&rig, 101, NOTIFY_CREATED, "/zookeeper");
	rig_notify(&rig, 101, NOTIFY_DENIED, "/a");
	rig_notify(&rig, 101, NOTIFY_CREATED, "/synodal");
	expect_event(101, "/synodal");
	expect_nothing();
}

static void
a_read_behind_sync_is_as_new_as_the_sync(void **state)
{
	(void)state;
	add(1, ZK_OP_SYNC, "/");
	add(2, ZK_OP_EXISTS, "/a");
	send_input();
	assert_int_equal(rig.frame_count, 1);
	assert_int_equal(rig.frames[0].request.consistency, CONSISTENCY_LINEARIZABLE);
	rig_answer(&rig, 0, SYNOD_OK, 200);
	assert_int_equal(rig.frames[0].request.at_least, 200);
}

/* The page has NAME, and then LAST unless that is NULL. */
static void
answer_names(uint64_t revision, const char *name, const char *last, bool has_more)
{
	struct buffer page = BUFFER_EMPTY;

	pack_array(&page, 3);
	stat_encode(&page, &(struct node_stat){0});
	pack_array(&page, last != NULL ? 2 : 1);
	pack_array(&page, 1);
	pack_string(&page, slice_of(name));
	if (last != NULL) {
		pack_array(&page, 1);
		pack_string(&page, slice_of(last));
	}
	pack_bool(&page, has_more);
	rig_answer_with(&rig, 0, SYNOD_OK, revision, buffer_slice(&page));
	buffer_fini(&page);
}

static void
answer_page(uint64_t revision, const char *name, bool has_more)
{
	answer_names(revision, name, NULL, has_more);
}

static void
an_event_waits_for_the_last_page_of_the_listing_that_set_its_watch(void **state)
{
	struct jute_reader names;
	struct operation list;

	(void)state;
	add(1, ZK_OP_GET_CHILDREN, "/a");
	send_input();
	answer_page(101, "x", true);
	rig_notify(&rig, 102, NOTIFY_CHILDREN_CHANGED, "/a");
	assert_int_equal(operation_decode(OP_LIST, rig.frames[0].request.body, &list, NULL), 0);
	assert_int_equal(list.as_of, 101);
	assert_int_equal(list.flags, 0);
	answer_page(102, "y", false);
	names = expect(1, 101, ZK_OK);
	assert_int_equal(jute_read_count(&names), 2);
	expect_event(102, "/a");
}

static void
a_listing_starts_again_unless_a_later_request_has_passed_it(void **state)
{
	struct jute_reader names;

	(void)state;
	add(1, ZK_OP_GET_CHILDREN, "/a");
	send_input();
	answer_page(101, "x", true);
	rig_answer(&rig, 0, SYNOD_CONFLICT, 102);
	answer_page(103, "z", false);
	names = expect(1, 103, ZK_OK);
	assert_int_equal(jute_read_count(&names), 1);

	add(2, ZK_OP_GET_CHILDREN, "/a");
	add(3, ZK_OP_DELETE, "/a/x");
	send_input();
	answer_page(103, "x", true);
	rig_answer(&rig, 1, SYNOD_CONFLICT, 104);
	expect_closed(ZOOKEEPER_CLOSE_UNAVAILABLE);
}

static void
the_deletion_of_a_node_precedes_the_failure_of_its_listing(void **state)
{
	(void)state;
	add(1, ZK_OP_GET_CHILDREN, "/a");
	send_input();
	answer_page(101, "x", true);
	rig_notify(&rig, 102, NOTIFY_DELETED, "/a");
	rig_answer(&rig, 0, SYNOD_NOT_FOUND, 102);
	rig_answer(&rig, 0, SYNOD_NOT_FOUND, 102);
	expect_event(102, "/a");
	expect(1, 102, ZK_NO_NODE);
}

static void
the_end_of_the_session_does_not_cut_off_the_response_to_close(void **state)
{
	struct buffer ended = BUFFER_EMPTY;

	(void)state;
	add(1, ZK_OP_DELETE, "/a");
	add(2, ZK_OP_CLOSE_SESSION, NULL);
	add(3, ZK_OP_DELETE, "/b");
	send_input();
	rig_answer(&rig, 0, SYNOD_OK, 101);
	assert_int_equal(rig.frame_count, 1);
	pack_array(&ended, 0);
	rig_frame(&rig, FRAME_ENDED, &ended);
	rig_answer(&rig, 0, SYNOD_OK, 102);
	expect(1, 101, ZK_OK);
	expect(2, 102, ZK_OK);
	assert_true(rig.is_closed);
}

static void
restore_two_batches(void)
{
	size_t begin = jute_packet_begin(&input);

	jute_write_int(&input, ZK_XID_SET_WATCHES);
	jute_write_int(&input, ZK_OP_SET_WATCHES);
	jute_write_long(&input, RIG_REVISION);
	jute_write_int(&input, PATH_WATCH_ENTRIES_MAX + 1);
	for (unsigned i = 0; i <= PATH_WATCH_ENTRIES_MAX; i++)
		jute_write_bytes(&input, slice_of("/a"));
	jute_write_long(&input, 0); /* two empty vectors */
	jute_packet_end(&input, begin);
	send_input();
	rig_answer(&rig, 0, SYNOD_OK, RIG_REVISION);
}

static void
the_events_of_all_restored_watches_precede_the_response(void **state)
{
	(void)state;
	restore_two_batches();
	rig_notify(&rig, 101, NOTIFY_DELETED, "/a");
	rig_answer(&rig, 0, SYNOD_OK, 101);
	expect_event(101, "/a");
	expect(ZK_XID_SET_WATCHES, 101, ZK_OK);
}

static void
a_watch_that_cannot_be_restored_closes_the_connection(void **state)
{
	(void)state;
	restore_two_batches();
	rig_answer(&rig, 0, SYNOD_LIMIT, RIG_REVISION);
	expect_closed(ZOOKEEPER_CLOSE_LIMIT);
}

static void
only_a_quota_is_reported_as_one(void **state)
{
	(void)state;
	add(1, ZK_OP_DELETE, "/a");
	add(2, ZK_OP_DELETE, "/a");
	add(3, ZK_OP_EXISTS, "/a");
	send_input();
	rig_answer(&rig, 0, SYNOD_QUOTA, RIG_REVISION);
	rig_answer(&rig, 0, SYNOD_NO_SPACE, RIG_REVISION);
	rig_answer(&rig, 0, SYNOD_LIMIT, RIG_REVISION);
	expect(1, RIG_REVISION, ZK_QUOTA_EXCEEDED);
	expect(2, RIG_REVISION, ZK_SYSTEM_ERROR);
	expect(3, RIG_REVISION, ZK_SYSTEM_ERROR);
}

/* ---- resending ---- */

static void
refused_writes_are_resent_in_order_around_a_waiting_read(void **state)
{
	(void)state;
	add(1, ZK_OP_DELETE, "/a");
	add(2, ZK_OP_GET_DATA, "/a");
	add(3, ZK_OP_DELETE, "/b");
	add(4, ZK_OP_DELETE, "/c");
	send_input();
	rig_answer(&rig, 3, SYNOD_OUT_OF_ORDER, 150);
	rig_answer(&rig, 2, SYNOD_BUSY, 0);
	rig_answer(&rig, 0, SYNOD_RETRY, 0);
	add(5, ZK_OP_DELETE, "/d");
	send_input();
	rig_advance(&rig, RESEND_MS);
	assert_int_equal(rig.frame_count, 2);
	assert_int_equal(rig.frames[1].request.seq, RIG_LAST_SEQ + 1);
	rig_answer(&rig, 1, SYNOD_OK, 101);
	rig_answer(&rig, 0, SYNOD_OK, 102);
	assert_int_equal(rig.frame_count, 2);
	for (unsigned i = 0; i < 3; i++) {
		struct operation write;

		assert_int_equal(
			operation_decode(OP_DELETE, rig.frames[0].request.body, &write, NULL), 0);
		assert_int_equal(write.path.bytes[1], 'b' + i);
		assert_int_equal(rig.frames[0].request.seq, RIG_LAST_SEQ + 2 + i);
		rig_answer(&rig, 0, SYNOD_OK, 103 + i);
	}
	for (int32_t xid = 1; xid <= 5; xid++)
		expect(xid, 100 + xid, ZK_OK);
}

static void
events_keep_their_places_around_a_resent_write(void **state)
{
	(void)state;
	add(1, ZK_OP_DELETE, "/a");
	send_input();
	refuse_and_expect_again(SYNOD_RETRY);
	refuse_and_expect_again(SYNOD_NO_SPACE);
	rig_notify(&rig, 101, NOTIFY_DELETED, "/a");
	rig_notify(&rig, 102, NOTIFY_CREATED, "/later");
	rig_answer(&rig, 0, SYNOD_OK, 101);
	expect_event(101, "/a");
	expect(1, 101, ZK_OK);
	expect_event(102, "/later");
}

static void
a_sync_and_a_later_page_are_resent_but_no_ordered_read(void **state)
{
	(void)state;
	add(1, ZK_OP_SYNC, "/");
	add(2, ZK_OP_GET_CHILDREN, "/a");
	send_input();
	refuse_and_expect_again(SYNOD_RETRY);
	rig_answer(&rig, 0, SYNOD_OK, 101);
	answer_page(101, "x", true);
	refuse_and_expect_again(SYNOD_BUSY);
	answer_page(102, "y", false);
	expect(1, 101, ZK_OK);
	expect(2, 101, ZK_OK);
	add(3, ZK_OP_GET_DATA, "/a");
	send_input();
	rig_answer(&rig, 0, SYNOD_RETRY, 0);
	expect_closed(ZOOKEEPER_CLOSE_UNAVAILABLE);
}

static void
an_identity_waits_for_the_writes_before_it(void **state)
{
	size_t begin;

	(void)state;
	add(1, ZK_OP_DELETE, "/a");
	begin = jute_packet_begin(&input);
	jute_write_int(&input, ZK_XID_AUTH);
	jute_write_int(&input, ZK_OP_AUTH);
	jute_write_int(&input, 0);
	jute_write_bytes(&input, slice_of("digest"));
	jute_write_bytes(&input, slice_of("user:password"));
	jute_packet_end(&input, begin);
	send_input();
	refuse_and_expect_again(SYNOD_RETRY);
	rig_answer(&rig, 0, SYNOD_DENIED, 101);
	assert_int_equal(rig.frames[0].request.op, OP_AUTH_ADD);
}

static void
a_close_waits_for_the_writes_before_it_and_is_resent(void **state)
{
	(void)state;
	add(1, ZK_OP_DELETE, "/a");
	add(2, ZK_OP_CLOSE_SESSION, NULL);
	send_input();
	refuse_and_expect_again(SYNOD_RETRY);
	rig_answer(&rig, 0, SYNOD_OK, 101);
	refuse_and_expect_again(SYNOD_RETRY);
	rig_answer(&rig, 0, SYNOD_SESSION_ENDED, 102);
	expect(1, 101, ZK_OK);
	expect(2, 102, ZK_OK);
}

static void
a_waiting_close_is_sent_when_the_client_disconnects(void **state)
{
	(void)state;
	add(1, ZK_OP_DELETE, "/a");
	add(2, ZK_OP_CLOSE_SESSION, NULL);
	send_input();
	stream_close(&rig.inner);
	assert_int_equal(rig.frame_count, 2);
	assert_int_equal(rig.frames[1].request.op, OP_SESSION_CLOSE);
}

static void
resending_ends_after_half_of_the_timeout(void **state)
{
	(void)state;
	add(1, ZK_OP_DELETE, "/a");
	send_input();
	assert_in_range(refuse_until_closed(), TIMEOUT_MS / 2, TIMEOUT_MS / 2 + RESEND_MS);
	expect_closed(ZOOKEEPER_CLOSE_UNAVAILABLE);
}

/* ---- keepalives ---- */

static void
a_ping_is_answered_only_when_the_session_is_renewed(void **state)
{
	(void)state;
	add(ZK_XID_PING, ZK_OP_PING, NULL);
	send_input();
	expect_nothing();
	rig_answer(&rig, 0, SYNOD_OK, 0);
	expect(ZK_XID_PING, RIG_REVISION, ZK_OK);
	add(ZK_XID_PING, ZK_OP_PING, NULL);
	send_input();
	rig_answer(&rig, 0, SYNOD_SESSION_ENDED, 0);
	expect_closed(ZOOKEEPER_CLOSE_SESSION_ENDED);
}

static void
any_request_renews_the_session_and_silence_does_not(void **state)
{
	(void)state;
	add(1, ZK_OP_EXISTS, "/zookeeper");
	add(2, ZK_OP_EXISTS, "/zookeeper");
	send_input();
	rig_advance(&rig, TIMEOUT_MS / 4);
	assert_int_equal(rig.frame_count, 1);
	assert_int_equal(rig.frames[0].type, FRAME_KEEPALIVE);
	rig_answer(&rig, 0, SYNOD_OK, 0);
	rig_advance(&rig, 2 * TIMEOUT_MS);
	assert_int_equal(rig.frame_count, 0);
	assert_int_equal(rig.timer_ms, UINT64_MAX);
}

/* Send SIZE bytes of a large packet every 100 ms, until the filter renews the session. */
static bool
upload_until_renewal(size_t size)
{
	static const uint8_t zeros[1000];

	for (unsigned ms = 0; ms < TIMEOUT_MS && rig.frame_count == 0; ms += 100) {
		rig_send(&rig, (struct slice){zeros, size});
		rig_advance(&rig, 100);
	}
	return rig.frame_count > 0;
}

static void
a_slow_packet_counts_as_a_ping_unless_it_only_trickles(void **state)
{
	(void)state;
	jute_write_int(&input, 1000000);
	send_input();
	for (unsigned i = 0; i < 20; i++) {
		assert_true(upload_until_renewal(1000));
		assert_int_equal(rig.frames[0].type, FRAME_KEEPALIVE);
		expect_nothing();
		rig_answer(&rig, 0, SYNOD_OK, 0);
		expect(ZK_XID_PING, RIG_REVISION, ZK_OK);
	}
	if (upload_until_renewal(100)) /* for the last progress */
		rig_answer(&rig, 0, SYNOD_OK, 0);
	assert_false(upload_until_renewal(100));
}

static void
reads_stop_before_a_session_without_a_leader_can_expire(void **state)
{
	(void)state;
	for (unsigned ms = 0; !rig.is_closed; ms += 100) {
		assert_true(ms < TIMEOUT_MS * 3 / 4);
		add(1, ZK_OP_EXISTS, "/zookeeper");
		send_input();
		expect(1, RIG_REVISION, ZK_OK);
		rig_advance(&rig, 100);
	}
	expect_closed(ZOOKEEPER_CLOSE_UNAVAILABLE);
}

static void
nothing_is_served_after_a_pause_as_long_as_the_timeout(void **state)
{
	(void)state;
	for (int32_t xid = 1; xid <= 3; xid++) {
		rig_advance(&rig, TIMEOUT_MS * 3 / 4);
		add(xid, ZK_OP_EXISTS, "/zookeeper");
		send_input();
		expect(xid, RIG_REVISION, ZK_OK);
		rig_answer(&rig, 0, SYNOD_OK, 0);
	}
	rig_advance(&rig, TIMEOUT_MS);
	add(4, ZK_OP_EXISTS, "/zookeeper");
	send_input();
	expect_closed(ZOOKEEPER_CLOSE_UNAVAILABLE);
}

static void
a_late_request_does_not_keep_the_connection_beyond_the_session(void **state)
{
	(void)state;
	rig_advance(&rig, TIMEOUT_MS * 3 / 4);
	add(1, ZK_OP_EXISTS, "/zookeeper");
	send_input();
	expect(1, RIG_REVISION, ZK_OK);
	rig_advance(&rig, TIMEOUT_MS / 4 - 1);
	expect_closed(ZOOKEEPER_CLOSE_UNAVAILABLE);
}

static void
a_delayed_confirmation_counts_from_its_keepalive(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 3; i++)
		add(ZK_XID_PING, ZK_OP_PING, NULL);
	send_input();
	for (unsigned i = 0; i < 2; i++) {
		rig_advance(&rig, TIMEOUT_MS * 3 / 8);
		rig_answer(&rig, 0, SYNOD_OK, 0);
		expect(ZK_XID_PING, RIG_REVISION, ZK_OK);
	}
	rig_advance(&rig, TIMEOUT_MS / 4 - 1);
	expect_closed(ZOOKEEPER_CLOSE_UNAVAILABLE);
}

static void
overlapping_keepalives_keep_the_connection(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 30; i++) {
		add(ZK_XID_PING, ZK_OP_PING, NULL);
		send_input();
		rig_advance(&rig, TIMEOUT_MS / 8);
		assert_false(rig.is_closed);
		if (i >= 2)
			rig_answer(&rig, 0, SYNOD_OK, 0);
	}
}

/* ---- flow control ---- */

static void
held_responses_delay_reads_unless_they_wait_for_one(void **state)
{
	(void)state;
	add(1, ZK_OP_GET_CHILDREN, "/a");
	add(2, ZK_OP_EXISTS, "/zookeeper");
	send_input();
	assert_int_equal(rig.stream->ops->pending(rig.stream), 0);
	answer_page(101, "x", true);
	assert_true(rig.stream->ops->pending(rig.stream) > 0);
}

static void
a_long_pipeline_stays_within_the_window_of_the_session(void **state)
{
	const int32_t count = 3 * SESSION_WINDOW;
	unsigned most = 0;

	(void)state;
	for (int32_t xid = 1; xid <= count; xid++)
		add(xid, ZK_OP_DELETE, "/a");
	send_input();
	assert_false(rig.is_receiving);
	for (int32_t xid = 1; xid <= count; xid++) {
		most = rig.frame_count > most ? rig.frame_count : most;
		rig_answer(&rig, 0, SYNOD_OK, RIG_REVISION);
		expect(xid, RIG_REVISION, ZK_OK);
	}
	assert_in_range(most, 256, SESSION_WINDOW - 1);
	assert_true(rig.is_receiving);
}

static void
a_write_waits_for_a_long_run_of_reads(void **state)
{
	(void)state;
	for (int32_t xid = 1; xid <= 200; xid++)
		add(xid, ZK_OP_GET_DATA, "/a");
	add(201, ZK_OP_DELETE, "/a");
	send_input();
	while (rig.frames[rig.frame_count - 1].request.op != OP_DELETE)
		rig_answer(&rig, 0, SYNOD_OK, RIG_REVISION);
	assert_in_range(rig.frame_count, 1, 20);
}

static void
requests_wait_while_the_client_does_not_read(void **state)
{
	(void)state;
	rig.unsent = 8U << 20;
	add(1, ZK_OP_GET_DATA, "/a");
	send_input();
	rig_advance(&rig, 100);
	assert_int_equal(rig.frame_count, 0);
	assert_false(rig.is_receiving);
	rig.unsent = 0;
	rig_advance(&rig, 20);
	assert_int_equal(rig.frame_count, 1);
}

static void
a_half_close_does_not_drop_responses_behind_unread_ones(void **state)
{
	(void)state;
	add(1, ZK_OP_DELETE, "/a");
	send_input();
	rig_send(&rig, (struct slice){NULL, 0});
	rig.unsent = 8U << 20;
	rig_answer(&rig, 0, SYNOD_OK, 101);
	assert_false(rig.is_closed);
	rig.unsent = 0;
	rig_advance(&rig, 20);
	expect(1, 101, ZK_OK);
	assert_true(rig.is_closed);
}

static void
a_client_keeps_its_session_for_as_long_as_it_takes_responses(void **state)
{
	(void)state;
	rig.unsent = 16U << 20;
	add(ZK_XID_PING, ZK_OP_PING, NULL);
	send_input();
	for (unsigned round = 0; round < 8; round++) {
		rig_advance(&rig, TIMEOUT_MS / 4);
		assert_int_equal(rig.frame_count, 0);
		rig.unsent -= 1U << 20;
		rig_advance(&rig, TIMEOUT_MS / 4);
		assert_int_equal(rig.frame_count, 1);
		assert_int_equal(rig.frames[0].type, FRAME_KEEPALIVE);
		rig_answer(&rig, 0, SYNOD_OK, 0);
	}
	expect_nothing();
}

static void
the_pages_of_pipelined_listings_have_a_limit(void **state)
{
	static char name[LIST_PAGE_SIZE_MAX];
	const int32_t count = 200;

	(void)state;
	for (int32_t xid = 1; xid <= count; xid++) { /* widens the window */
		add(xid, ZK_OP_GET_DATA, "/a");
		send_input();
		rig_answer(&rig, 0, SYNOD_OK, RIG_REVISION);
		expect(xid, RIG_REVISION, ZK_OK);
	}
	for (int32_t xid = 1; xid <= count; xid++)
		add(xid, ZK_OP_GET_CHILDREN, "/a");
	send_input();
	memset(name, 'x', sizeof name - 1);
	for (int32_t xid = 1; xid <= count && !rig.is_closed; xid++)
		answer_names(RIG_REVISION, name, "y", true);
	expect_closed(ZOOKEEPER_CLOSE_LIMIT);
}

static void
requests_that_need_no_member_yield_the_thread(void **state)
{
	struct rig_packet packet;
	unsigned answered = 0;

	(void)state;
	for (int32_t xid = 1; xid <= 5000; xid++)
		add(xid, ZK_OP_EXISTS, "/synod");
	send_input();
	assert_false(rig.is_receiving);
	rig_advance(&rig, 100);
	while (rig_packet(&rig, &packet))
		answered++;
	assert_int_equal(answered, 5000);
}

/* Under a sanitizer mallinfo2() reports nothing, and the sizes are equal. */
static void
an_idle_session_gives_its_buffers_back(void **state)
{
	size_t before = mallinfo2().uordblks;

	(void)state;
	for (int32_t xid = 1; xid <= 2000; xid++)
		add(xid, ZK_OP_GET_CHILDREN, "/a");
	send_input();
	for (unsigned round = 0; round < 3; round++) {
		while (rig.frame_count > 0)
			rig_answer(&rig, 0, SYNOD_OK, RIG_REVISION);
		rig_advance(&rig, 1100);
	}
	buffer_fini(&rig.output);
	assert_false(rig.is_closed);
	assert_true(mallinfo2().uordblks <
	            before + rig.frame_capacity * sizeof *rig.frames + 32768);
}

#define NEW(test)       cmocka_unit_test_setup_teardown(test, set_up, tear_down)
#define CONNECTED(test) cmocka_unit_test_setup_teardown(test, set_up_session, tear_down)

static void
a_suspect_has_an_ephemeral_owner(void **state)
{
	struct buffer packed = BUFFER_EMPTY;
	struct cursor cursor;

	(void)state;
	stat_encode(&packed, &(struct node_stat){.kind = NODE_SUSPECT});
	cursor_init(&cursor, buffer_slice(&packed));
	assert_int_equal(zk_stat_read(NULL, &cursor, false).ephemeral_owner, INT64_MAX);
	buffer_fini(&packed);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_suspect_has_an_ephemeral_owner),
		NEW(requests_behind_the_handshake_wait_for_the_session),
		NEW(a_member_that_cannot_serve_closes_without_a_response),
		NEW(an_election_during_a_resume_is_not_reported_as_expiry),
		NEW(a_handshake_is_resent_with_the_same_password),
		NEW(a_client_ahead_of_the_ensemble_gets_no_session),
		NEW(a_client_ahead_of_a_lagging_member_reads_nothing_older),
		NEW(a_four_letter_command_is_answered_after_a_half_close),
		CONNECTED(a_mixed_pipeline_is_sent_at_once_and_answered_in_order),
		CONNECTED(an_event_stays_between_the_responses_that_are_held),
		CONNECTED(events_of_hidden_nodes_are_dropped),
		CONNECTED(a_read_behind_sync_is_as_new_as_the_sync),
		CONNECTED(an_event_waits_for_the_last_page_of_the_listing_that_set_its_watch),
		CONNECTED(a_listing_starts_again_unless_a_later_request_has_passed_it),
		CONNECTED(the_deletion_of_a_node_precedes_the_failure_of_its_listing),
		CONNECTED(the_end_of_the_session_does_not_cut_off_the_response_to_close),
		CONNECTED(the_events_of_all_restored_watches_precede_the_response),
		CONNECTED(a_watch_that_cannot_be_restored_closes_the_connection),
		CONNECTED(only_a_quota_is_reported_as_one),
		CONNECTED(refused_writes_are_resent_in_order_around_a_waiting_read),
		CONNECTED(events_keep_their_places_around_a_resent_write),
		CONNECTED(a_sync_and_a_later_page_are_resent_but_no_ordered_read),
		CONNECTED(an_identity_waits_for_the_writes_before_it),
		CONNECTED(a_close_waits_for_the_writes_before_it_and_is_resent),
		CONNECTED(a_waiting_close_is_sent_when_the_client_disconnects),
		CONNECTED(resending_ends_after_half_of_the_timeout),
		CONNECTED(a_ping_is_answered_only_when_the_session_is_renewed),
		CONNECTED(any_request_renews_the_session_and_silence_does_not),
		CONNECTED(a_slow_packet_counts_as_a_ping_unless_it_only_trickles),
		CONNECTED(reads_stop_before_a_session_without_a_leader_can_expire),
		CONNECTED(nothing_is_served_after_a_pause_as_long_as_the_timeout),
		CONNECTED(a_late_request_does_not_keep_the_connection_beyond_the_session),
		CONNECTED(a_delayed_confirmation_counts_from_its_keepalive),
		CONNECTED(overlapping_keepalives_keep_the_connection),
		CONNECTED(held_responses_delay_reads_unless_they_wait_for_one),
		CONNECTED(a_long_pipeline_stays_within_the_window_of_the_session),
		CONNECTED(a_write_waits_for_a_long_run_of_reads),
		CONNECTED(requests_wait_while_the_client_does_not_read),
		CONNECTED(a_half_close_does_not_drop_responses_behind_unread_ones),
		CONNECTED(a_client_keeps_its_session_for_as_long_as_it_takes_responses),
		CONNECTED(the_pages_of_pipelined_listings_have_a_limit),
		CONNECTED(requests_that_need_no_member_yield_the_thread),
		CONNECTED(an_idle_session_gives_its_buffers_back),
	};

	log_threshold = LOG_LEVEL_ERROR;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
