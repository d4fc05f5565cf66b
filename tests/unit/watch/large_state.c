/* Large frames, and states that are sent from a spool. */
/* test: suite=check */
#include "server/watch/table.h"
#include "tests/support/disk_memory.h"
#include "tests/unit/namespace/rules.h"
#include "tests/unit/watch/watching.h"

#define VALUE_SIZE 900000
#define NODE_COUNT 21 /* of that size: three more than fit into memory */

static struct hall hall;
static struct onlooker reader;
static struct disk *disk;

/* What the reader has received. */
static struct received {
	unsigned nodes, changes, complete_states, compacted_states;
	uint64_t state_revision;
	bool is_inside_state;
	int error;
} received;

static void
put_large(unsigned first, unsigned count)
{
	char path[16];

	for (unsigned i = first; i < first + count; i++) {
		snprintf(path, sizeof path, "/a/%03u", i);
		hall_put_bytes(&hall, path, VALUE_SIZE);
	}
}

static int
set_up(void **state)
{
	(void)state;
	received = (struct received){0};
	disk = memory_disk_new(1);
	memory_disk_set_capacity(disk, 2 * SPOOLS_FREE_BYTES_MIN);
	assert_int_equal(disk->ops->make_directory(disk, "/data"), SYNOD_OK);
	hall_open(&hall, NULL);
	watches_allow_large_states(hall.watches, disk, "/data");
	onlooker_come(&reader);
	reader.sink.is_stuck = true;
	put_large(0, NODE_COUNT);
	return 0;
}

/* memory_disk_free() checks that every spool was closed. */
static int
tear_down(void **state)
{
	(void)state;
	onlooker_go(&hall, &reader);
	hall_close(&hall);
	memory_disk_free(disk);
	return 0;
}

static int
watch_state(void)
{
	return watch_from(&hall, &reader, 1, "/a", WATCH_SUBTREE, WATCH_INITIAL | WATCH_WITH_DATA,
	                  0);
}

static void
receive_state(struct event *event)
{
	if (received.is_inside_state)
		assert_int_equal(event->revision, received.state_revision);
	else
		received.nodes = 0;
	for (uint32_t i = 0; i < event->item_count; i++) {
		struct state_item item;

		state_item_decode(&event->items, &item);
		assert_false(event->items.failed);
		assert_true(item.stat.modified <= event->revision);
		assert_int_equal(item.data.size, item.stat.data_size);
		received.nodes++;
	}
	received.state_revision = event->revision;
	received.is_inside_state = event->more;
	received.complete_states += !event->more;
	received.compacted_states += !event->more && event->compacted;
}

/* Read what has been sent, and let the member continue. */
static void
receive(void)
{
	struct frame frame;
	struct event event;

	flusher_flush(&hall.flusher);
	while (sink_frame(&reader.sink, &frame)) {
		assert_true(frame.body.size < FRAME_CLIENT_MAX);
		assert_int_equal(event_decode(frame.body, &event), SYNOD_OK);
		if (event.kind == EVENT_STATE) {
			receive_state(&event);
		} else if (event.kind == EVENT_END) {
			received.error = event.error;
		} else {
			assert_false(received.is_inside_state);
			received.changes += event.item_count;
		}
	}
	hall_tick(&hall, WATCH_MARK_MS);
	hall_settle(&hall);
}

static void
receive_all(void)
{
	for (unsigned i = 0; i < 100; i++)
		receive();
}

static bool
holds_response(uint64_t revision)
{
	const struct pending pending = {.op = OP_GET, .connection = reader.sink.connection};

	return watches_must_hold(hall.watches, &pending, revision);
}

/* The nodes begin with COUNT small ones.  Returns the bytes that precede the response. */
static size_t
watch_with_small_nodes(unsigned count, uint32_t flags, int error)
{
	char path[16];

	for (unsigned i = 0; i < count; i++) {
		snprintf(path, sizeof path, "/a/-%03u", i);
		hall_put_bytes(&hall, path, 10000);
	}
	assert_int_equal(watch_from(&hall, &reader, 1, "/a", WATCH_SUBTREE,
	                            WATCH_INITIAL | WATCH_WITH_DATA | flags, 0),
	                 error);
	return reader.sink.sent.size + reader.sink.written.size;
}

static void
assert_one_whole_state(unsigned small_count)
{
	receive_all();
	assert_int_equal(received.complete_states, 1);
	assert_int_equal(received.nodes, 1 + small_count + NODE_COUNT);
}

static void
small_pieces_are_sent_while_the_state_is_read(void **state)
{
	(void)state;
	reader.sink.is_stuck = false;
	assert_in_range(watch_with_small_nodes(300, WATCH_EARLY_STATE, SYNOD_OK), 2900000, 3100000);
	assert_one_whole_state(300);
}

static void
a_slow_client_gets_one_early_piece(void **state)
{
	(void)state;
	assert_in_range(watch_with_small_nodes(300, WATCH_EARLY_STATE, SYNOD_OK), 1, 80000);
	assert_one_whole_state(300);
}

static void
no_piece_is_early_without_the_flag(void **state)
{
	(void)state;
	assert_int_equal(watch_with_small_nodes(300, 0, SYNOD_OK), 0);
}

static void
a_refusal_can_follow_early_pieces(void **state)
{
	(void)state;
	memory_disk_set_capacity(disk, SPOOLS_FREE_BYTES_MIN);
	assert_true(watch_with_small_nodes(100, WATCH_EARLY_STATE, SYNOD_TOO_LARGE) > 0);
	receive_all();
	assert_int_equal(received.complete_states, 0);
}

static void
a_large_event_does_not_wait_for_the_flusher(void **state)
{
	(void)state;
	watch_from(&hall, &reader, 1, "/b", WATCH_NODE, WATCH_WITH_DATA, 0);
	hall_put(&hall, "/b", "small");
	assert_int_equal(reader.sink.sent.size, 0);
	hall_put_bytes(&hall, "/b", 300000);
	assert_int_equal(reader.sink.written.size, 0);
	assert_all_told(&hall, &reader);
}

static void
a_spooled_state_shows_one_revision_and_precedes_later_changes(void **state)
{
	uint64_t revision = hall.fixture.slot;

	(void)state;
	assert_int_equal(watch_state(), SYNOD_OK);
	hall_put(&hall, "/a/020", "changed");
	hall_delete(&hall, "/a/019");
	hall_put(&hall, "/a/new", "");
	hall_put(&hall, "/a/newer", "");
	hall_settle(&hall);
	assert_true(reader.sink.sent.size <= WATCH_OUTPUT_MAX + VALUE_SIZE);
	assert_false(holds_response(revision));
	assert_true(holds_response(revision + 1));
	receive_all();
	assert_int_equal(received.state_revision, revision);
	assert_int_equal(received.nodes, NODE_COUNT + 1);
	assert_int_equal(received.complete_states, 1);
	assert_int_equal(received.compacted_states, 0);
	assert_int_equal(received.changes, 4);
	assert_false(holds_response(hall.fixture.slot));
}

static void
the_watch_is_live_after_the_last_part(void **state)
{
	(void)state;
	put_large(NODE_COUNT, 20);
	assert_int_equal(watch_state(), SYNOD_OK);
	receive();
	assert_true(connection_unsent(reader.sink.connection) <= WATCH_OUTPUT_MAX + VALUE_SIZE);
	receive_all();
	assert_int_equal(received.nodes, NODE_COUNT + 20 + 1);
	assert_false(holds_response(hall.fixture.slot));
	hall_put(&hall, "/a/new", "");
	receive_all();
	assert_int_equal(received.changes, 1);
	assert_int_equal(received.complete_states, 1);
}

static void
a_response_passes_the_first_state_but_no_change(void **state)
{
	(void)state;
	assert_int_equal(watch_state(), SYNOD_OK);
	receive();
	hall_put(&hall, "/b", "");
	assert_false(holds_response(hall.fixture.slot));
	hall_put(&hall, "/a/new", "");
	assert_true(holds_response(hall.fixture.slot));
	assert_false(holds_response(hall.fixture.slot - 1));
	receive_all();
	assert_int_equal(received.changes, 1);
	assert_false(holds_response(hall.fixture.slot));
}

static void
a_held_response_is_replaced_by_busy(void **state)
{
	struct pending pending = {.op = OP_PUT, .xid = 7, .connection = reader.sink.connection};
	struct buffer scratch = BUFFER_EMPTY;
	struct response response;
	struct sink sink;

	(void)state;
	assert_int_equal(watch_state(), SYNOD_OK);
	hall_put(&hall, "/a/new", "");
	hall_settle(&hall);
	response_encode_head(&pending.response, pending.xid, SYNOD_OK, hall.fixture.slot, 0);
	pack_nil(&pending.response);
	watches_keep_back(hall.watches, &pending, hall.fixture.slot);
	hall_tick(&hall, TRANSFER_WAIT_MAX_MS - 1);
	assert_null(watches_released(hall.watches));
	hall_tick(&hall, 1);
	assert_ptr_equal(watches_released(hall.watches), &pending);

	sink_init(&sink);
	pending.connection = sink.connection;
	pending_write(&pending, buffer_slice(&pending.response), &scratch);
	connection_flush(sink.connection);
	assert_true(sink_response(&sink, &response));
	assert_int_equal(response.xid, 7);
	assert_int_equal(response.error, SYNOD_BUSY);
	assert_int_equal(response.revision, 0);
	assert_int_equal(pending.outcome.error, SYNOD_OK); /* for the audit log */
	sink_fini(&sink);
	buffer_fini(&scratch);
	buffer_fini(&pending.response);
}

static void
a_state_waits_while_others_fill_the_spools(void **state)
{
	struct spools *spools = &hall.watches->state.spools;

	(void)state;
	spools->size_bytes = SPOOLS_BYTES_MAX - WATCH_STATE_SIZE_MAX;
	assert_int_equal(watch_state(), SYNOD_BUSY);
	assert_false(watches_admit_state(hall.watches, reader.sink.connection,
	                                 (size_t)NODE_COUNT * VALUE_SIZE));
	assert_true(
		watches_admit_state(hall.watches, reader.sink.connection, WATCH_STATE_SIZE_MAX));
	spools->size_bytes = 0;
	assert_int_equal(watch_state(), SYNOD_OK);
}

static void
a_pause_follows_several_large_states(void **state)
{
	(void)state;
	for (unsigned id = 1; id <= 4; id++) {
		assert_false(watches_pause_large_states(hall.watches));
		assert_int_equal(watch_from(&hall, &reader, id, "/a", WATCH_SUBTREE,
		                            WATCH_INITIAL | WATCH_WITH_DATA, 0),
		                 SYNOD_OK);
	}
	hall_tick(&hall, 1000);
	assert_true(watches_pause_large_states(hall.watches));
	hall_tick(&hall, 100);
	assert_false(watches_pause_large_states(hall.watches));
}

static void
begin_as_alice(void)
{
	struct person root = {.name = "root"};

	hall.fixture.acknowledged = 0;
	close_ensemble(&hall.fixture, &root);
	watches_skip(hall.watches, hall.fixture.slot);
	grant(&hall.fixture, "/a", "alice", "read,watch");
	publish(&hall);
	snprintf(reader.client.user, sizeof reader.client.user, "alice");
	assert_int_equal(watch_state(), SYNOD_OK);
}

static void
a_change_of_permissions_is_followed_by_another_state(void **state)
{
	(void)state;
	begin_as_alice();
	grant(&hall.fixture, "/a/000", "alice", "none");
	publish(&hall);
	receive_all();
	assert_int_equal(received.complete_states, 2);
	assert_int_equal(received.compacted_states, 1);
	assert_int_equal(received.nodes, NODE_COUNT);
}

static void
no_response_passes_a_later_state(void **state)
{
	(void)state;
	begin_as_alice();
	receive_all();
	grant(&hall.fixture, "/a/000", "alice", "none");
	publish(&hall);
	for (unsigned i = 0; i < 3; i++)
		receive();
	assert_true(received.is_inside_state);
	assert_true(holds_response(1));
	receive_all();
	assert_false(holds_response(hall.fixture.slot));
}

static void
losing_the_permission_ends_the_state(void **state)
{
	(void)state;
	begin_as_alice();
	grant(&hall.fixture, "/a", "alice", "none");
	publish(&hall);
	receive_all();
	assert_int_equal(received.error, SYNOD_DENIED);
	assert_int_equal(received.complete_states, 0);
}

static int
fail_to_read(struct disk_file *file, uint64_t offset, void *bytes, size_t size)
{
	(void)file;
	(void)offset;
	(void)bytes;
	(void)size;
	return SYNOD_IO;
}

static void
a_read_error_ends_the_watch(void **state)
{
	static struct disk_ops failing;
	struct disk_file *file;

	(void)state;
	assert_int_equal(watch_state(), SYNOD_OK);
	file = watch_table_find(&hall.watches->table, reader.sink.connection->id, 1)->spool->file;
	failing = *file->ops;
	failing.read = fail_to_read;
	file->ops = &failing;
	receive_all();
	assert_int_equal(received.error, SYNOD_IO);
	assert_int_equal(watches_count(hall.watches), 0);
}

static void
nothing_is_spooled_on_a_nearly_full_disk(void **state)
{
	(void)state;
	memory_disk_set_capacity(disk, SPOOLS_FREE_BYTES_MIN + VALUE_SIZE);
	assert_int_equal(watch_state(), SYNOD_TOO_LARGE);
	assert_int_equal(watches_count(hall.watches), 0);
}

static void
nothing_is_spooled_for_a_gateway(void **state)
{
	static struct transport_ops ops;

	(void)state;
	ops = *reader.sink.base.ops;
	ops.is_in_process = true;
	reader.sink.base.ops = &ops;
	assert_int_equal(watch_state(), SYNOD_TOO_LARGE);
}

static void
a_state_above_the_limit_is_refused(void **state)
{
	(void)state;
	put_large(NODE_COUNT, (WATCH_LARGE_STATE_SIZE_MAX / VALUE_SIZE) + 1 - NODE_COUNT);
	assert_int_equal(watch_state(), SYNOD_TOO_LARGE);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(small_pieces_are_sent_while_the_state_is_read),
		TEST(a_slow_client_gets_one_early_piece),
		TEST(no_piece_is_early_without_the_flag),
		TEST(a_refusal_can_follow_early_pieces),
		TEST(a_large_event_does_not_wait_for_the_flusher),
		TEST(a_spooled_state_shows_one_revision_and_precedes_later_changes),
		TEST(the_watch_is_live_after_the_last_part),
		TEST(a_change_of_permissions_is_followed_by_another_state),
		TEST(a_response_passes_the_first_state_but_no_change),
		TEST(no_response_passes_a_later_state),
		TEST(a_held_response_is_replaced_by_busy),
		TEST(a_state_waits_while_others_fill_the_spools),
		TEST(a_pause_follows_several_large_states),
		TEST(losing_the_permission_ends_the_state),
		TEST(a_read_error_ends_the_watch),
		TEST(nothing_is_spooled_on_a_nearly_full_disk),
		TEST(nothing_is_spooled_for_a_gateway),
		TEST(a_state_above_the_limit_is_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
