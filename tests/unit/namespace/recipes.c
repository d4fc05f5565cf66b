/* Counters and queues: results, order, permissions, limits, and the index of a queue. */
#include "server/namespace/safety.h"
#include "server/namespace/state.h"
#include "shared/protocol/quota.h"
#include "shared/protocol/recipe_nodes.h"
#include "tests/unit/namespace/acls.h"
#include "tests/unit/namespace/bulk.h"
#include "tests/unit/namespace/living.h"
#include "tests/unit/namespace/rules.h"

#define BACKLOG 1000

static int
add(struct fixture *fixture, const char *path, int64_t delta)
{
	const struct operation operation = {
		.op = OP_ADD, .path = slice_of(path), .delta = (uint64_t)delta};

	return write_operation(fixture, &operation, NULL);
}

static void
assert_sum(struct fixture *fixture, int64_t delta, const char *sum)
{
	struct cursor cursor;

	assert_int_equal(add(fixture, "/a/c", delta), SYNOD_OK);
	cursor_init(&cursor, buffer_slice(&fixture->result));
	assert_int_equal(cursor_array(&cursor), 1);
	assert_true(slice_equal(cursor_binary(&cursor), slice_of(sum)));
	assert_data(fixture, "/a/c", sum);
}

static int
consume(struct fixture *fixture, uint8_t op)
{
	return write_node(fixture, op, 0, "/q", NULL);
}

struct item {
	struct slice path, data;
	uint64_t deliveries, retry;
};

static struct item
next_item(struct fixture *fixture, uint8_t op)
{
	struct item item = {0};
	struct node_stat stat;
	struct cursor cursor;

	fixture->acknowledged = fixture->seq > 1 ? fixture->seq - 1 : 0;
	assert_int_equal(consume(fixture, op), SYNOD_OK);
	cursor_init(&cursor, buffer_slice(&fixture->result));
	assert_int_equal(cursor_array(&cursor), 4);
	if (!cursor_nil(&cursor))
		item.path = cursor_string(&cursor);
	if (!cursor_nil(&cursor)) {
		assert_int_equal(cursor_array(&cursor), 2);
		stat_decode(&cursor, &stat);
		item.data = cursor_binary(&cursor);
		cursor_leave(&cursor);
	}
	item.deliveries = cursor_u64(&cursor);
	item.retry = cursor_u64(&cursor);
	cursor_leave(&cursor);
	assert_int_equal(cursor_finish(&cursor), SYNOD_OK);
	return item;
}

/* DELIVERIES is 0 for a take. */
static void
assert_next(struct fixture *fixture, const char *path, uint64_t deliveries)
{
	struct item item = next_item(fixture, deliveries > 0 ? OP_CLAIM : OP_TAKE);

	assert_true(slice_equal(item.path, slice_of(path)));
	assert_int_equal(item.deliveries, deliveries);
}

static void
assert_empty(struct fixture *fixture, enum queue_retry retry)
{
	struct item item = next_item(fixture, OP_CLAIM);

	assert_null(item.path.bytes);
	assert_int_equal(item.retry, retry);
}

static const char *
path_with(const char *prefix, unsigned number)
{
	static char path[64];

	snprintf(path, sizeof path, "/q/%s%04u", prefix, number);
	return path;
}

static void
put_backlog(struct fixture *fixture, unsigned count)
{
	for (unsigned i = 0; i < count; i++) {
		fixture->acknowledged = fixture->seq;
		assert_int_equal(put(fixture, path_with("item-", i), "x"), SYNOD_OK);
	}
}

static void
set_quota(struct fixture *fixture, const char *at, uint64_t nodes, uint64_t bytes)
{
	const struct quota_limits limits = {slice_of(at), .nodes = nodes, .bytes = bytes,
	                                    .soft_percent = QUOTA_SOFT_PERCENT};
	struct buffer path = BUFFER_EMPTY, text = BUFFER_EMPTY;
	struct operation quota = {.op = OP_PUT, .flags = OP_PARENTS};

	quota_path(&path, limits.path);
	quota_format(&text, &limits);
	quota.path = buffer_slice(&path);
	quota.data = buffer_slice(&text);
	assert_int_equal(write_operation(fixture, &quota, NULL), SYNOD_OK);
	buffer_fini(&path);
	buffer_fini(&text);
}

static void
counter_begins_at_zero_and_stays_within_64_bits(void **state)
{
	static const char *const texts[] = {
		"", "\n", "-", "x", "1x", "- 1", "+1", "1\n2", "0x1", "9223372036854775808", "1.0"};
	struct fixture *fixture = *state;

	assert_sum(fixture, 5, "5");
	assert_sum(fixture, -7, "-2");
	put(fixture, "/a/c", NULL);
	assert_sum(fixture, INT64_MAX, "9223372036854775807");
	assert_int_equal(add(fixture, "/a/c", 1), SYNOD_BAD_ARGUMENT);
	assert_sum(fixture, INT64_MIN, "-1");
	assert_int_equal(add(fixture, "/a/c", INT64_MIN), SYNOD_BAD_ARGUMENT);
	assert_sum(fixture, -INT64_MAX, "-9223372036854775808");
	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
		put(fixture, "/a/c", texts[i]);
		assert_int_equal(add(fixture, "/a/c", 1), SYNOD_BAD_ARGUMENT);
		assert_data(fixture, "/a/c", texts[i]);
	}
	assert_int_equal(add(fixture, ACCESS_CLOSED_PATH, 1), SYNOD_RESERVED);
	assert_hash_is_true(fixture);
}

static void
counter_may_have_white_space_from_level_9(void **state)
{
	struct fixture *fixture = *state;

	put(fixture, "/c", " -7\r\n");
	assert_int_equal(add(fixture, "/c", 1), SYNOD_BAD_ARGUMENT);
	raise_level(fixture);
	assert_int_equal(add(fixture, "/c", 1), SYNOD_OK);
	assert_data(fixture, "/c", "-6");
}

static void
create_numbered(struct fixture *fixture, uint8_t op, const char *prefix, const char *expected)
{
	const struct operation operation = {.op = op,
	                                    .flags = OP_SEQUENTIAL,
	                                    .path = slice_of(prefix),
	                                    .key = op == OP_CREATE_ONCE ? slice_of("key")
	                                                                : absent()};

	assert_int_equal(write_operation(fixture, &operation, NULL), SYNOD_OK);
	assert_true(slice_equal(written(fixture).path, slice_of(expected)));
}

static void
count_from(struct fixture *fixture, uint64_t number)
{
	const struct operation raise = {
		.op = OP_PUT, .path = slice_of("/q"), .sequence_min = number};

	assert_int_equal(write_operation(fixture, &raise, NULL), SYNOD_OK);
}

static void
queue_keeps_its_order_when_its_numbers_get_longer(void **state)
{
	static const char *const items[] = {"/q/item-9999999999", "/q/item-a10000000000",
	                                    "/q/item-a99999999999", "/q/item-b100000000000"};
	struct fixture *fixture = *state;

	count_from(fixture, 9'999'999'999);
	create_numbered(fixture, OP_CREATE, "/q/item-", items[0]);
	create_numbered(fixture, OP_CREATE_ONCE, "/q/item-", items[1]);
	create_numbered(fixture, OP_CREATE_ONCE, "/q/item-", items[1]);
	create_numbered(fixture, OP_CREATE, "/q/other-item-", "/q/other-item-10000000001");
	count_from(fixture, 99'999'999'999);
	create_numbered(fixture, OP_CREATE, "/q/item-", items[2]);
	create_numbered(fixture, OP_CREATE, "/q/item-", items[3]);
	for (unsigned i = 0; i < 4; i++)
		assert_next(fixture, items[i], i % 2);
}

static void
deleted_queue_keeps_no_index(void **state)
{
	struct fixture *fixture = *state;

	put_backlog(fixture, 1);
	assert_next(fixture, "/q/item-0000", 0);
	assert_int_equal(fixture->namespace->queues.count, 1);
	assert_int_equal(delete_node(fixture, "/q"), SYNOD_OK);
	assert_int_equal(fixture->namespace->queues.count, 0);
}

static void
queue_below_a_large_deleted_subtree_keeps_no_index(void **)
{
	struct fixture fixture;
	char path[32];

	fixture_open_with(&fixture, ":memory:", &(struct namespace_options){.cut_nodes = 8});
	put(&fixture, "/top", NULL);
	put(&fixture, "/top/q", NULL);
	for (unsigned i = 0; i < 20; i++) {
		snprintf(path, sizeof path, "/top/q/item-%04u", i);
		assert_int_equal(put(&fixture, path, "x"), SYNOD_OK);
	}
	assert_int_equal(write_node(&fixture, OP_TAKE, 0, "/top/q", NULL), SYNOD_OK);
	assert_int_equal(fixture.namespace->queues.count, 1);
	assert_int_equal(write_node(&fixture, OP_DELETE, OP_RECURSIVE, "/top", NULL), SYNOD_OK);
	assert_int_equal(fixture.namespace->queues.count, 0);
	fixture_close(&fixture);
}

static void
resent_write_returns_its_first_result_after_a_restart(void **state)
{
	struct fixture *fixture = *state;
	struct operation large = {.op = OP_PUT, .flags = OP_PARENTS};
	struct slice value = value_of_size(DATA_SIZE_MAX);

	assert_sum(fixture, 5, "5");
	fixture->seq--;
	assert_sum(fixture, 5, "5");
	large.data = value;
	for (unsigned i = 0; i < 3; i++) {
		large.path = slice_of(path_with("item-", i));
		write_operation(fixture, &large, NULL);
	}
	for (unsigned i = 0; i < 2; i++) {
		uint64_t token;

		assert_next(fixture, path_with("item-", i), i);
		token = fixture->applied.revision;
		commit(fixture);
		crash(fixture);
		put(fixture, "/other", "");
		fixture->seq -= 2;
		assert_true(slice_equal(next_item(fixture, i ? OP_CLAIM : OP_TAKE).data, value));
		assert_true(fixture->applied.revision == token);
		fixture->seq++;
	}
	assert_next(fixture, path_with("item-", 2), 0);
}

static void
failed_condition_changes_nothing(void **state)
{
	const struct condition guard = {.kind = CONDITION_TOKEN,
	                                .relation = RELATION_EQUAL,
	                                .path = slice_of("/lock"),
	                                .number = 1};
	static const uint8_t ops[] = {OP_ADD, OP_TAKE, OP_CLAIM};
	struct fixture *fixture = *state;

	put_backlog(fixture, 1);
	for (size_t i = 0; i < sizeof ops; i++) {
		const struct operation operation = {
			.op = ops[i], .path = slice_of("/q"), .delta = 1, .condition_count = 1};

		assert_int_equal(write_operation(fixture, &operation, &guard), SYNOD_FENCED);
	}
	assert_data(fixture, "/q", NULL);
	assert_next(fixture, "/q/item-0000", 1);
}

static void
level_7_has_none_of_them(void **state)
{
	struct fixture *fixture = *state;

	put_backlog(fixture, 1);
	assert_int_equal(add(fixture, "/c", 1), SYNOD_UNSUPPORTED);
	assert_int_equal(consume(fixture, OP_TAKE), SYNOD_UNSUPPORTED);
	assert_int_equal(consume(fixture, OP_CLAIM), SYNOD_UNSUPPORTED);
	fixture->seq -= 3;
	raise_level(fixture);
	assert_false(exists(fixture, "/c"));
	assert_next(fixture, "/q/item-0000", 1);
}

static void
returned_item_keeps_its_place_once(void **state)
{
	struct fixture *fixture = *state;

	assert_empty(fixture, QUEUE_RETRY_ON_ITEM);
	put_backlog(fixture, 2);
	put(fixture, "/q/a-note", "");
	put(fixture, "/q/other", "");
	for (unsigned deliveries = 1; deliveries <= 2; deliveries++) {
		assert_next(fixture, "/q/item-0000", deliveries);
		assert_true(stat_of(fixture, "/q/item+claim-0000").owner == fixture->session);
		delete_node(fixture, "/q/item+claim-0000");
	}
	assert_data(fixture, "/q/item+data-0000", "x");
	put(fixture, "/q/item-0002", NULL);
	assert_next(fixture, "/q/item-0001", 1);
	assert_next(fixture, "/q/item-0000", 3);
	assert_next(fixture, "/q/item-0002", 1);
	assert_data(fixture, "/q/item+data-0002", NULL);
	assert_empty(fixture, QUEUE_RETRY_ON_ITEM);
	put(fixture, "/q/item-0001", "restored");
	assert_empty(fixture, QUEUE_RETRY_ON_CHANGE);
	assert_hash_is_true(fixture);
}

static int
count_rows(unsigned kind, void *context, void *statement, void *unused)
{
	(void)kind;
	(void)statement;
	(void)unused;
	++*(unsigned *)context;
	return 0;
}

static void
claim_reads_few_rows_behind_many_claims_and_before_a_backlog(void **state)
{
	struct fixture *fixture = *state;
	unsigned rows = 0;

	put_backlog(fixture, BACKLOG);
	commit(fixture);
	sqlite3_trace_v2(fixture->db, SQLITE_TRACE_ROW, count_rows, &rows);
	assert_next(fixture, "/q/item-0000", 1);
	assert_in_range(rows, 1, BACKLOG / 10);
	for (unsigned i = 1; i < BACKLOG; i++)
		assert_next(fixture, path_with("item-", i), 1);
	assert_in_range(rows, BACKLOG, 3 * BACKLOG);
	sqlite3_trace_v2(fixture->db, 0, NULL, NULL);
	delete_node(fixture, "/q/item+claim-0700");
	commit(fixture);
	crash(fixture);
	assert_next(fixture, "/q/item-0700", 2);
	assert_empty(fixture, QUEUE_RETRY_ON_ITEM);
}

static void
index_follows_a_growing_queue_and_its_deletion(void **state)
{
	struct fixture fixture;
	struct batch batch = {0};

	(void)state;
	fixture_open_with(&fixture, ":memory:", &(struct namespace_options){.cut_nodes = 8});
	put(&fixture, "/q", NULL);
	assert_empty(&fixture, QUEUE_RETRY_ON_ITEM);
	put_backlog(&fixture, 200);
	for (unsigned i = 0; i < 100; i++)
		assert_next(&fixture, path_with("item-", i), 0);
	batch_add(&batch, THEN, OP_DELETE, OP_RECURSIVE, "/q", NULL);
	batch_add(&batch, THEN, OP_PUT, OP_PARENTS, "/q/item-0001", "");
	batch_add(&batch, THEN, OP_DELETE, 0, "/missing", NULL);
	assert_int_equal(batch_run(&fixture, &batch), SYNOD_NOT_FOUND);
	assert_next(&fixture, "/q/item-0100", 0);
	assert_int_equal(write_node(&fixture, OP_DELETE, OP_RECURSIVE, "/q", NULL), SYNOD_OK);
	put(&fixture, "/q/item-0150", "");
	assert_next(&fixture, "/q/item-0150", 0);
	assert_empty(&fixture, QUEUE_RETRY_ON_ITEM);
	fixture_close(&fixture);
}

static void
counters_of_vanished_items_are_removed_in_slices(void **state)
{
	struct fixture *fixture = *state;

	for (unsigned i = 0; i < 100; i++)
		put(fixture, path_with("item+count-", i), NULL);
	put(fixture, "/q/item-0099", "");
	assert_empty(fixture, QUEUE_RETRY_NOW);
	assert_next(fixture, "/q/item-0099", 0);
	assert_int_equal(stat_of(fixture, "/q").children, 0);
}

static void
each_step_needs_its_permission(void **state)
{
	struct fixture *fixture = *state;
	struct person admin = {.name = "admin"}, ann = {.name = "ann"};
	static const struct {
		const char *rights;
		int add, add_new, take, claim;
	} cases[] = {
		{"write,create,delete", SYNOD_DENIED, SYNOD_DENIED, SYNOD_DENIED, SYNOD_DENIED},
		{"read,write", SYNOD_OK, SYNOD_DENIED, SYNOD_DENIED, SYNOD_DENIED},
		{"read,create", SYNOD_DENIED, SYNOD_OK, SYNOD_DENIED, SYNOD_DENIED},
		{"read,delete", SYNOD_DENIED, SYNOD_DENIED, SYNOD_OK, SYNOD_DENIED},
	};

	close_ensemble(fixture, &admin);
	ann.session = open_session_of(fixture, ann.name, 3);
	put_backlog(fixture, 4);
	for (unsigned i = 0; i < sizeof cases / sizeof *cases; i++) {
		grant(fixture, "/q", "ann", cases[i].rights);
		fixture->acknowledged = 0;
		become(fixture, &admin, &ann);
		assert_int_equal(add(fixture, "/q", 1), cases[i].add);
		assert_int_equal(add(fixture, path_with("new", i), 1), cases[i].add_new);
		assert_int_equal(consume(fixture, OP_CLAIM), cases[i].claim);
		assert_int_equal(consume(fixture, OP_TAKE), cases[i].take);
		become(fixture, &ann, &admin);
	}
	grant(fixture, "/q", "ann", "read,create,delete");
	grant(fixture, "/q/item-0001", "ann", "none");
	become(fixture, &admin, &ann);
	assert_next(fixture, "/q/item-0002", 1);
	become(fixture, &ann, &admin);
	assert_next(fixture, "/q/item-0001", 1);
}

static void
acls_protect_the_counter_the_queue_and_its_items(void **state)
{
	struct fixture *fixture = *state;

	create_with_acl(fixture, "/unread", "1", "world:anyone:w");
	create_with_acl(fixture, "/unwritten", "1", "world:anyone:r");
	assert_int_equal(add(fixture, "/unread", 1), SYNOD_DENIED);
	assert_int_equal(add(fixture, "/unwritten", 1), SYNOD_DENIED);
	create_with_acl(fixture, "/q", NULL, "world:anyone:cda");
	assert_int_equal(consume(fixture, OP_TAKE), SYNOD_DENIED);
	set_acl(fixture, "/q", OPEN);
	create_with_acl(fixture, "/q/item-0", "secret", ONLY_ALICE);
	assert_int_equal(consume(fixture, OP_TAKE), SYNOD_DENIED);
	assert_int_equal(consume(fixture, OP_CLAIM), SYNOD_DENIED);
	identify(fixture, ALICE);
	assert_next(fixture, "/q/item-0", 1);
	assert_data(fixture, "/q/item-0", "secret");
	assert_true(exists(fixture, "/q/item+count-0"));
}

static void
quota_refuses_the_whole_write(void **state)
{
	struct fixture *fixture = *state;

	assert_sum(fixture, 9, "9");
	set_quota(fixture, "/a", 100, 1);
	assert_int_equal(add(fixture, "/a/c", 1), SYNOD_QUOTA);
	assert_sum(fixture, -1, "8");
	put_backlog(fixture, 2);
	set_quota(fixture, "/q", 3, 2);
	assert_int_equal(consume(fixture, OP_CLAIM), SYNOD_QUOTA);
	assert_next(fixture, "/q/item-0000", 0);
	assert_next(fixture, "/q/item-0001", 1);
	assert_hash_is_true(fixture);
}

static void
claim_whose_name_would_be_too_long_is_refused(void **state)
{
	struct fixture *fixture = *state;
	char path[PATH_SIZE_MAX + 1] = "/q/item-";

	memset(path + strlen(path), '0', PATH_SIZE_MAX - strlen(path));
	assert_int_equal(put(fixture, path, ""), SYNOD_OK);
	assert_int_equal(consume(fixture, OP_CLAIM), SYNOD_BAD_PATH);
	assert_int_equal(write_node(fixture, OP_ACK, 0, path, NULL), SYNOD_FENCED);
	assert_next(fixture, path, 0);
}

/* ---- the end of a claim ---- */

#define ITEM  "/q/item-0000"
#define CLAIM "/q/item+claim-0000"

/* Return the token. */
static uint64_t
claim(struct fixture *fixture, uint64_t deliveries)
{
	assert_next(fixture, ITEM, deliveries);
	return fixture->applied.revision;
}

static int
end_claim(struct fixture *fixture, uint8_t op, uint64_t token)
{
	return write_operation(
		fixture, &(struct operation){.op = op, .path = slice_of(ITEM), .token = token},
		nullptr);
}

static int
put_guarded(struct fixture *fixture, const char *item, uint64_t token)
{
	const struct condition guard = {.kind = CONDITION_TOKEN,
	                                .relation = RELATION_EQUAL,
	                                .path = slice_of(item),
	                                .number = token};
	const struct operation write = {
		.op = OP_PUT, .path = slice_of("/progress"), .condition_count = 1};

	return write_operation(fixture, &write, &guard);
}

/* The ACK stands between two writes, whose results it must not disturb. */
static struct batch
result_with_ack(uint64_t token)
{
	struct batch batch = {};

	batch_add(&batch, THEN, OP_PUT, 0, "/result", "done");
	batch_add_with(&batch, THEN,
	               &(struct operation){.op = OP_ACK, .path = slice_of(ITEM), .token = token},
	               nullptr);
	batch_add(&batch, THEN, OP_PUT, 0, "/result", "done");
	return batch;
}

static void
assert_fenced(struct fixture *fixture, uint64_t token)
{
	struct batch batch = result_with_ack(token);

	assert_int_equal(batch_run(fixture, &batch), SYNOD_FENCED);
	assert_int_equal(batch_result(fixture).failed_index, 1);
	assert_int_equal(end_claim(fixture, OP_ACK, token), SYNOD_FENCED);
	assert_int_equal(end_claim(fixture, OP_NACK, token), SYNOD_FENCED);
	assert_int_equal(put_guarded(fixture, ITEM, token), SYNOD_FENCED);
}

static void
ack_deletes_the_item_wherever_it_is_stored(void **state)
{
	struct fixture *fixture = *state;

	put(fixture, "/q", nullptr);
	for (unsigned form = 0; form < 3; form++) {
		if (form == 0)
			put(fixture, ITEM, "x");
		else if (form == 1)
			create_with_acl(fixture, ITEM, "x", OPEN "," ONLY_ALICE);
		else
			create_ttl(fixture, ITEM, 5000);
		assert_int_equal(end_claim(fixture, OP_ACK, claim(fixture, 1)), SYNOD_OK);
		assert_int_equal(stat_of(fixture, "/q").children, 0);
	}
	assert_hash_is_true(fixture);
}

static void
ack_accepts_a_vanished_item_and_spares_its_twin(void **state)
{
	struct fixture *fixture = *state;

	put(fixture, "/q", nullptr);
	create_ttl(fixture, ITEM, 5000);
	uint64_t token = claim(fixture, 1);

	assert_int_equal(collect_at(fixture, 5000), 1);
	assert_int_equal(end_claim(fixture, OP_ACK, token), SYNOD_OK);
	assert_int_equal(stat_of(fixture, "/q").children, 0);

	put(fixture, ITEM, "first");
	token = claim(fixture, 1);
	put(fixture, ITEM, "restored");
	assert_int_equal(end_claim(fixture, OP_ACK, token), SYNOD_OK);
	assert_data(fixture, ITEM, "restored");
	assert_int_equal(write_node(fixture, OP_ACK, 0, CLAIM, nullptr), SYNOD_BAD_ARGUMENT);
}

static void
only_the_current_claim_writes(void **state)
{
	struct fixture *fixture = *state;

	put_backlog(fixture, 1);
	assert_fenced(fixture, 0);
	uint64_t first = claim(fixture, 1);

	assert_int_equal(put_guarded(fixture, ITEM, first), SYNOD_OK);
	assert_int_equal(put_guarded(fixture, "/q/item-0001", first), SYNOD_FENCED);
	assert_int_equal(put_guarded(fixture, "/", first), SYNOD_FENCED);
	assert_int_equal(end_claim(fixture, OP_NACK, first), SYNOD_OK);
	assert_fenced(fixture, first);
	uint64_t second = claim(fixture, 2);

	assert_fenced(fixture, first);
	assert_int_equal(end_claim(fixture, OP_NACK, second), SYNOD_OK);
	assert_fenced(fixture, stat_of(fixture, CLAIM).created);
	assert_false(exists(fixture, "/result"));
}

static void
result_and_ack_are_atomic_in_any_session(void **state)
{
	struct fixture *fixture = *state;
	struct party other = join(fixture, 2);

	put_backlog(fixture, 1);
	uint64_t token = claim(fixture, 1);
	struct batch batch = result_with_ack(token);

	batch_add(&batch, THEN, OP_DELETE, 0, "/missing", nullptr);
	assert_int_equal(batch_run(fixture, &batch), SYNOD_NOT_FOUND);
	assert_false(exists(fixture, "/result"));
	assert_empty(fixture, QUEUE_RETRY_ON_ITEM);
	assert_int_equal(end_claim(fixture, OP_NACK, token), SYNOD_OK);
	token = claim(fixture, 2);

	act_as(fixture, &other);
	batch = result_with_ack(token);
	assert_int_equal(batch_run(fixture, &batch), SYNOD_OK);
	assert_int_equal(batch_result(fixture).count, 3);
	assert_true(slice_equal(batch_result(fixture).results[1], slice_of("\x90")));
	assert_fenced(fixture, token);
	assert_empty(fixture, QUEUE_RETRY_ON_ITEM);
	assert_hash_is_true(fixture);
}

static void
pause_doubles_up_to_a_minute(void **state)
{
	struct fixture *fixture = *state;

	for (unsigned stays = 0; stays < 2; stays++) {
		uint64_t pause_ms = 100;

		put(fixture, "/q", nullptr);
		write_kind(fixture, OP_CREATE, ITEM, stays ? NODE_CONTAINER : NODE_PERSISTENT, 0,
		           0);
		assert_int_equal(end_claim(fixture, OP_NACK, claim(fixture, 1)), SYNOD_OK);
		for (unsigned deliveries = 2; deliveries < 70; deliveries++) {
			assert_int_equal(end_claim(fixture, OP_NACK, claim(fixture, deliveries)),
			                 SYNOD_OK);
			commit(fixture);
			crash(fixture);
			assert_int_equal(collect_at(fixture, fixture->uptime_ms + pause_ms - 1), 0);
			assert_empty(fixture, QUEUE_RETRY_ON_ITEM);
			assert_int_equal(collect_at(fixture, fixture->uptime_ms + 1), 1);
			pause_ms = pause_ms < 30000 ? 2 * pause_ms : 60000;
		}
		assert_int_equal(end_claim(fixture, OP_ACK, claim(fixture, 70)), SYNOD_OK);
	}
}

static void
unseen_item_has_no_pause_and_later_items_pass_one(void **state)
{
	struct fixture *fixture = *state;
	struct operation unseen = {.op = OP_NACK, .path = slice_of(ITEM), .is_unseen = true};

	put_backlog(fixture, 1);
	for (unsigned deliveries = 1; deliveries <= 3; deliveries++) {
		unseen.token = claim(fixture, deliveries);
		assert_int_equal(write_operation(fixture, &unseen, nullptr), SYNOD_OK);
	}
	assert_int_equal(end_claim(fixture, OP_NACK, claim(fixture, 4)), SYNOD_OK);
	put(fixture, "/q/item-0001", "");
	assert_next(fixture, "/q/item-0001", 1);
}

static void
claim_ends_above_a_quota_and_on_a_full_disk(void **state)
{
	struct fixture *fixture = *state;
	struct buffer body = BUFFER_EMPTY;
	struct batch batch = {};

	put_backlog(fixture, 1);
	end_claim(fixture, OP_NACK, claim(fixture, 1));
	uint64_t token = claim(fixture, 2);

	set_quota(fixture, "/q", 1, 0);
	assert_int_equal(end_claim(fixture, OP_NACK, token), SYNOD_OK);
	assert_int_equal(collect_at(fixture, 100), 1);
	set_quota(fixture, "/q", 100, 100);
	token = claim(fixture, 3);
	set_quota(fixture, "/q", 1, 0);
	batch_add_with(&batch, THEN,
	               &(struct operation){.op = OP_ACK, .path = slice_of(ITEM), .token = token},
	               nullptr);
	batch_encode(&batch, &body);
	assert_int_equal(safety_screen(OP_TXN, buffer_slice(&body)), SAFETY_ADMIT);
	assert_int_equal(safety_screen(OP_ACK, absent()), SAFETY_ADMIT);
	assert_int_equal(safety_screen(OP_NACK, absent()), SAFETY_ADMIT);
	assert_int_equal(batch_run(fixture, &batch), SYNOD_OK);
	assert_hash_is_true(fixture);
	buffer_fini(&body);
}

static void
nack_in_a_transaction_pauses_above_a_quota_and_on_a_full_disk(void **state)
{
	struct fixture *fixture = *state;
	struct buffer body = BUFFER_EMPTY;
	struct batch batch = {};

	put_backlog(fixture, 1);
	end_claim(fixture, OP_NACK, claim(fixture, 1));
	const struct operation nack = {
		.op = OP_NACK, .path = slice_of(ITEM), .token = claim(fixture, 2)};

	set_quota(fixture, "/q", 1, 0);
	batch_add_with(&batch, THEN, &nack, nullptr);
	batch_encode(&batch, &body);
	assert_int_equal(safety_screen(OP_TXN, buffer_slice(&body)), SAFETY_ADMIT);
	assert_int_equal(batch_run(fixture, &batch), SYNOD_OK);
	assert_int_equal(collect_at(fixture, 100), 1);
	buffer_fini(&body);
}

static void
claim_is_used_only_with_the_permissions_of_its_steps(void **state)
{
	struct fixture *fixture = *state;
	struct person admin = {.name = "admin"}, ann = {.name = "ann"};
	static const struct {
		const char *rights, *hidden;
		int guard, ack;
	} cases[] = {
		{"create,delete", nullptr, SYNOD_DENIED, SYNOD_DENIED},
		{"lock,delete", nullptr, SYNOD_FENCED, SYNOD_DENIED},
		{"read,delete", ITEM, SYNOD_DENIED, SYNOD_DENIED},
		{"read,delete", CLAIM, SYNOD_FENCED, SYNOD_FENCED},
		{"read,delete", "/q/item+data-0000", SYNOD_OK, SYNOD_DENIED},
		{"read,create", nullptr, SYNOD_OK, SYNOD_DENIED},
	};

	close_ensemble(fixture, &admin);
	ann.session = open_session_of(fixture, ann.name, 3);
	put_backlog(fixture, 1);
	grant(fixture, "/progress", "ann", "write,create");
	end_claim(fixture, OP_NACK, claim(fixture, 1));
	uint64_t token = claim(fixture, 2);

	fixture->acknowledged = 0;
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		grant(fixture, "/q", "ann", cases[i].rights);
		if (cases[i].hidden != nullptr)
			grant(fixture, cases[i].hidden, "ann", "none");
		become(fixture, &admin, &ann);
		assert_int_equal(put_guarded(fixture, ITEM, token), cases[i].guard);
		assert_int_equal(end_claim(fixture, OP_ACK, token), cases[i].ack);
		become(fixture, &ann, &admin);
		if (cases[i].hidden != nullptr)
			ungrant(fixture, cases[i].hidden, "ann");
	}
	grant(fixture, "/q", "ann", "read,delete");
	become(fixture, &admin, &ann);
	assert_int_equal(end_claim(fixture, OP_NACK, token), SYNOD_OK);
	become(fixture, &ann, &admin);
	assert_false(exists(fixture, CLAIM));
	grant(fixture, "/q", "ann", "read,create,delete");
	become(fixture, &admin, &ann);
	assert_int_equal(end_claim(fixture, OP_NACK, claim(fixture, 3)), SYNOD_OK);
	assert_int_equal(collect_at(fixture, 200), 1);
	assert_int_equal(end_claim(fixture, OP_ACK, claim(fixture, 4)), SYNOD_OK);
}

static void
claim_of_level_8_guards_and_is_acknowledged_after_the_raise(void **state)
{
	struct fixture *fixture = *state;

	put_backlog(fixture, 1);
	uint64_t token = claim(fixture, 1);

	assert_int_equal(put_guarded(fixture, ITEM, token), SYNOD_FENCED);
	assert_int_equal(end_claim(fixture, OP_ACK, token), SYNOD_UNSUPPORTED);
	fixture->seq--;
	raise_level(fixture);
	assert_int_equal(put_guarded(fixture, ITEM, token), SYNOD_OK);
	assert_int_equal(end_claim(fixture, OP_ACK, token), SYNOD_OK);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_set_up, fixture_tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(counter_begins_at_zero_and_stays_within_64_bits),
		TEST_AT_LEVEL(counter_may_have_white_space_from_level_9, 8),
		TEST(queue_keeps_its_order_when_its_numbers_get_longer),
		TEST(deleted_queue_keeps_no_index),
		cmocka_unit_test(queue_below_a_large_deleted_subtree_keeps_no_index),
		TEST(resent_write_returns_its_first_result_after_a_restart),
		TEST(failed_condition_changes_nothing),
		TEST_AT_LEVEL(level_7_has_none_of_them, 7),
		TEST(returned_item_keeps_its_place_once),
		TEST(claim_reads_few_rows_behind_many_claims_and_before_a_backlog),
		cmocka_unit_test(index_follows_a_growing_queue_and_its_deletion),
		TEST(counters_of_vanished_items_are_removed_in_slices),
		TEST(each_step_needs_its_permission),
		TEST(acls_protect_the_counter_the_queue_and_its_items),
		TEST(quota_refuses_the_whole_write),
		TEST(claim_whose_name_would_be_too_long_is_refused),
		TEST(ack_deletes_the_item_wherever_it_is_stored),
		TEST(ack_accepts_a_vanished_item_and_spares_its_twin),
		TEST(only_the_current_claim_writes),
		TEST(result_and_ack_are_atomic_in_any_session),
		TEST(pause_doubles_up_to_a_minute),
		TEST(unseen_item_has_no_pause_and_later_items_pass_one),
		TEST(claim_ends_above_a_quota_and_on_a_full_disk),
		TEST(nack_in_a_transaction_pauses_above_a_quota_and_on_a_full_disk),
		TEST(claim_is_used_only_with_the_permissions_of_its_steps),
		TEST_AT_LEVEL(claim_of_level_8_guards_and_is_acknowledged_after_the_raise, 8),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
