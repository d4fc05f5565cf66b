/*
 * Quotas where a plain look is enough; determinism.c has them among thousands of random steps, and
 * counts again after many of them (assert_hash_is_true()).
 */
#include "tests/unit/namespace/batch.h"
#include "tests/unit/namespace/living.h"

static int
write_quota(struct fixture *fixture, const char *path, const char *text)
{
	struct operation operation = {.op = OP_PUT, .flags = OP_PARENTS};
	struct buffer place = BUFFER_EMPTY;
	int error;

	quota_path(&place, slice_of(path));
	operation.path = buffer_slice(&place);
	operation.data = slice_of(text);
	error = write_operation(fixture, &operation, NULL);
	buffer_fini(&place);
	return error;
}

static void
set_quota(struct fixture *fixture, const char *path, uint64_t nodes, uint64_t bytes)
{
	struct quota_limits limits = {slice_of(path), nodes, bytes, QUOTA_SOFT_PERCENT};
	struct buffer text = BUFFER_EMPTY;

	quota_format(&text, &limits);
	buffer_append(&text, "", 1);
	assert_int_equal(write_quota(fixture, path, (const char *)text.bytes), SYNOD_OK);
	buffer_fini(&text);
}

static const struct quota *
quota_of(struct fixture *fixture, const char *path)
{
	const struct quota_table *quotas = &fixture->namespace->quotas;

	for (size_t i = 0; i < quotas->count; i++)
		if (slice_equal(quotas->quotas[i]->limits.path, slice_of(path)))
			return quotas->quotas[i];
	fail_msg("%s has no quota", path);
	return NULL;
}

static void
assert_use(struct fixture *fixture, const char *path, uint64_t nodes, uint64_t bytes)
{
	assert_int_equal(quota_of(fixture, path)->use.nodes, nodes);
	assert_int_equal(quota_of(fixture, path)->use.bytes, bytes);
	assert_hash_is_true(fixture);
}

/* ---- limits ---- */

static void
assert_says(struct fixture *fixture, const char *expected)
{
	struct cursor cursor;
	struct slice text;

	cursor_init(&cursor, buffer_slice(&fixture->result));
	text = cursor_string(&cursor);
	assert_int_equal(text.size, strlen(expected));
	assert_memory_equal(text.bytes, expected, text.size);
}

static void
refuses_what_goes_beyond_and_says_which(void **state)
{
	struct fixture fixture;

	(void)state;
	fixture_open_with(&fixture, ":memory:", NULL);
	set_quota(&fixture, "/a", 3, 10);
	assert_int_equal(put(&fixture, "/a/b/c", "12345"), SYNOD_OK);
	assert_use(&fixture, "/a", 3, 5);
	assert_int_equal(put(&fixture, "/a/d", NULL), SYNOD_QUOTA);
	assert_says(&fixture, "/a may have 3 nodes and would have 4");
	assert_int_equal(put(&fixture, "/a/b/c", "12345678901"), SYNOD_QUOTA);
	assert_says(&fixture, "/a may have 10 bytes and would have 11");
	assert_data(&fixture, "/a/b/c", "12345");
	assert_false(exists(&fixture, "/a/d"));
	assert_int_equal(put(&fixture, "/a/b/c", "1234567890"), SYNOD_OK);
	assert_int_equal(put(&fixture, "/other", "12345678901"), SYNOD_OK);
	set_quota(&fixture, "/single", 1, 1);
	assert_int_equal(put(&fixture, "/single", "12"), SYNOD_QUOTA);
	assert_says(&fixture, "/single may have 1 byte and would have 2");
	assert_int_equal(put(&fixture, "/single", NULL), SYNOD_OK);
	assert_int_equal(put(&fixture, "/single/a", NULL), SYNOD_QUOTA);
	assert_says(&fixture, "/single may have 1 node and would have 2");
	assert_use(&fixture, "/a", 3, 10);
	fixture_close(&fixture);
}

static void
what_frees_room_is_done_above_the_limit_too(void **state)
{
	struct fixture fixture;

	(void)state;
	fixture_open_with(&fixture, ":memory:", NULL);
	put(&fixture, "/a/b", "12345678");
	put(&fixture, "/a/c", "12345678");
	set_quota(&fixture, "/a", 1, 4);
	assert_int_equal(put(&fixture, "/a/b", "1234567"), SYNOD_OK);
	assert_int_equal(put(&fixture, "/a/b", "7654321"), SYNOD_OK);
	assert_int_equal(put(&fixture, "/a/b", "12345678"), SYNOD_QUOTA);
	assert_int_equal(delete_node(&fixture, "/a/c"), SYNOD_OK);
	assert_use(&fixture, "/a", 2, 7);
	fixture_close(&fixture);
}

static void
each_quota_above_is_charged_and_the_tightest_holds(void **state)
{
	struct fixture fixture;

	(void)state;
	fixture_open_with(&fixture, ":memory:", NULL);
	set_quota(&fixture, "/", 100, QUOTA_NONE);
	set_quota(&fixture, "/a", QUOTA_NONE, 6);
	set_quota(&fixture, "/a/b", 2, 100);
	assert_int_equal(put(&fixture, "/a/b/c", "123456"), SYNOD_OK);
	assert_use(&fixture, "/", 4, 6); /* without what is below /synod */
	assert_use(&fixture, "/a", 3, 6);
	assert_use(&fixture, "/a/b", 2, 6);
	assert_int_equal(put(&fixture, "/a/b/d", NULL), SYNOD_QUOTA);
	assert_int_equal(put(&fixture, "/a/b/c", "1234567"), SYNOD_QUOTA);
	set_quota(&fixture, "/", 4, QUOTA_NONE);
	assert_int_equal(put(&fixture, "/a/e", NULL), SYNOD_QUOTA);
	assert_int_equal(put(&fixture, "/e", NULL), SYNOD_QUOTA);
	set_quota(&fixture, "/", 5, QUOTA_NONE); /* this is never refused */
	assert_int_equal(put(&fixture, "/e", NULL), SYNOD_OK);
	assert_int_equal(write_node(&fixture, OP_SET, 0, "/", "12"), SYNOD_OK);
	assert_use(&fixture, "/", 5, 8);
	fixture_close(&fixture);
}

static void
locks_and_names_that_the_server_chooses_count(void **state)
{
	struct fixture fixture;

	(void)state;
	fixture_open_with(&fixture, ":memory:", NULL);
	set_quota(&fixture, "/a", 3, QUOTA_NONE);
	assert_int_equal(write_node(&fixture, OP_ACQUIRE, 0, "/a/l", NULL), SYNOD_OK);
	assert_use(&fixture, "/a", 3, 0);
	assert_int_equal(write_node(&fixture, OP_CREATE, OP_SEQUENTIAL, "/a/n-", NULL),
	                 SYNOD_QUOTA);
	assert_int_equal(write_node(&fixture, OP_ACQUIRE, 0, "/a/m", NULL), SYNOD_QUOTA);
	assert_int_equal(write_node(&fixture, OP_RELEASE, 0, "/a/l", NULL), SYNOD_OK);
	assert_int_equal(write_node(&fixture, OP_CREATE, OP_SEQUENTIAL, "/a/n-", NULL), SYNOD_OK);
	assert_use(&fixture, "/a", 3, 0);
	/* The very node may have a quota. */
	set_quota(&fixture, "/q/n-0000000001", 0, QUOTA_NONE);
	assert_int_equal(write_node(&fixture, OP_CREATE, OP_SEQUENTIAL | OP_PARENTS, "/q/n-", NULL),
	                 SYNOD_OK);
	assert_int_equal(write_node(&fixture, OP_CREATE, OP_SEQUENTIAL, "/q/n-", NULL),
	                 SYNOD_QUOTA);
	fixture_close(&fixture);
}

/* ---- transactions ---- */

static void
a_transaction_is_judged_by_what_it_leaves(void **state)
{
	struct batch batch = {0};
	struct fixture fixture;

	(void)state;
	fixture_open_with(&fixture, ":memory:", NULL);
	set_quota(&fixture, "/a", 3, 100);
	put(&fixture, "/a/b", "1");
	put(&fixture, "/a/c", "1");
	batch_add(&batch, THEN, OP_PUT, 0, "/x", "1");
	batch_add(&batch, THEN, OP_PUT, 0, "/a/d", "1");
	assert_int_equal(batch_run(&fixture, &batch), SYNOD_QUOTA);
	assert_says(&fixture, "/a may have 3 nodes and would have 4");
	assert_false(exists(&fixture, "/x"));
	assert_use(&fixture, "/a", 3, 2);
	batch_add(&batch, THEN, OP_PUT, 0, "/a/d", "1");
	batch_add(&batch, THEN, OP_DELETE, 0, "/a/b", NULL);
	assert_int_equal(batch_run(&fixture, &batch), SYNOD_OK);
	assert_use(&fixture, "/a", 3, 2);
	fixture_close(&fixture);
}

/* Also of one that deletes a whole subtree, whose rows pass through no cache. */
static void
what_is_undone_has_used_nothing(void **state)
{
	struct namespace_options options = {.cut_nodes = 2};
	struct batch batch = {0};
	struct fixture fixture;

	(void)state;
	fixture_open_with(&fixture, ":memory:", &options);
	set_quota(&fixture, "/a", 100, 100);
	set_quota(&fixture, "/a/b", 100, 100);
	for (unsigned i = 0; i < 3; i++)
		write_node(&fixture, OP_CREATE, OP_SEQUENTIAL | OP_PARENTS, "/a/b/n", "123");
	batch_add(&batch, THEN, OP_PUT, 0, "/a/c", "12345");
	batch_add(&batch, THEN, OP_SET, 0, "/a/b", "12");
	batch_add(&batch, THEN, OP_DELETE, OP_RECURSIVE, "/a/b", NULL);
	batch_add(&batch, THEN, OP_PUT, OP_PARENTS, "/a/b/d", "1");
	batch_add(&batch, THEN, OP_SET, 0, "/missing", "1");
	assert_int_equal(batch_run(&fixture, &batch), SYNOD_NOT_FOUND);
	assert_use(&fixture, "/a", 5, 9);
	assert_use(&fixture, "/a/b", 4, 9);
	fixture_close(&fixture);
}

/* ---- masses ---- */

static void
a_deleted_subtree_is_out_of_the_use_at_once(void **state)
{
	struct namespace_options options = {.cut_nodes = 4, .purge_nodes = 2};
	struct fixture fixture;
	char path[32];

	(void)state;
	fixture_open_with(&fixture, ":memory:", &options);
	set_quota(&fixture, "/a", 100, 1000);
	set_quota(&fixture, "/a/t/2", 100, 1000);
	for (unsigned i = 0; i < 12; i++) {
		snprintf(path, sizeof path, "/a/t/%u/%u", i % 3, i);
		assert_int_equal(put(&fixture, path, "1234567"), SYNOD_OK);
	}
	put(&fixture, "/a/t/1/1", "12"); /* a smaller one since */
	assert_use(&fixture, "/a", 17, 11 * 7 + 2);
	assert_int_equal(write_node(&fixture, OP_DELETE, OP_RECURSIVE, "/a/t", NULL), SYNOD_OK);
	assert_int_equal(fixture.namespace->cuts.count, 1);
	assert_use(&fixture, "/a", 1, 0);
	assert_use(&fixture, "/a/t/2", 0, 0);
	put(&fixture, "/a/t/2/2", "1");
	while (fixture.namespace->cuts.count > 0)
		collect_at(&fixture, 0);
	assert_use(&fixture, "/a", 4, 1);
	assert_use(&fixture, "/a/t/2", 2, 1);
	fixture_close(&fixture);
}

static void
what_a_session_owned_is_given_back_with_it(void **state)
{
	struct operation operation = {.op = OP_CREATE,
	                              .kind = NODE_EPHEMERAL,
	                              .flags = OP_PARENTS | OP_SEQUENTIAL,
	                              .path = slice_of("/a/e"),
	                              .data = slice_of("12")};
	struct fixture fixture;

	(void)state;
	fixture_open_with(&fixture, ":memory:", NULL);
	set_quota(&fixture, "/a", 1000, 1000);
	for (unsigned i = 0; i < 300; i++) {
		fixture.acknowledged = fixture.seq;
		assert_int_equal(write_operation(&fixture, &operation, NULL), SYNOD_OK);
	}
	assert_use(&fixture, "/a", 301, 600);
	assert_int_equal(write_body(&fixture, OP_SESSION_CLOSE, slice_of("\x90")), SYNOD_OK);
	assert_use(&fixture, "/a", 1, 0);
	fixture_close(&fixture);
}

/* ---- counting what was there ---- */

#define THERE 40

/* One for each slice of three rows. */
static void
what_was_there_is_counted_while_it_changes(void **state)
{
	struct namespace_options options = {.count_nodes = 3, .cut_nodes = 5};
	struct fixture fixture;
	unsigned slices = 0;
	char path[32];

	(void)state;
	fixture_open_with(&fixture, ":memory:", &options);
	for (unsigned i = 0; i < THERE; i++) {
		snprintf(path, sizeof path, "/a/%u/%02u", i % 4, i);
		put(&fixture, path, "123");
	}
	set_quota(&fixture, "/a", 1000, 1000);
	assert_true(quota_of(&fixture, "/a")->use.is_counting);
	while (quotas_are_counting(fixture.namespace)) {
		assert_int_equal(namespace_next_due_ms(fixture.namespace), 0);
		snprintf(path, sizeof path, "/a/%u/%02u", slices % 4, slices * 7 % THERE);
		put(&fixture, path, "12345");
		if (slices == 5)
			write_node(&fixture, OP_DELETE, OP_RECURSIVE, "/a/0", NULL);
		if (slices == 12) /* in the midst of it */
			write_node(&fixture, OP_DELETE, OP_RECURSIVE, "/a/1", NULL);
		collect_at(&fixture, 0);
		assert_hash_is_true(&fixture);
		if (slices % 4 == 0) {
			commit(&fixture);
			crash(&fixture);
		}
		assert_true(++slices < 100);
	}
	assert_true(slices > THERE / 3 / 2);
	assert_hash_is_true(&fixture);
	/* What the nodes know of their children is true as well. */
	write_node(&fixture, OP_DELETE, OP_RECURSIVE, "/a/3", NULL);
	write_node(&fixture, OP_DELETE, OP_RECURSIVE, "/a/2", NULL);
	assert_hash_is_true(&fixture);
	fixture_close(&fixture);
}

static void
use_is_known_after_a_restart(void **state)
{
	struct fixture fixture;

	(void)state;
	fixture_open_with(&fixture, ":memory:", NULL);
	set_quota(&fixture, "/a", 3, 10);
	put(&fixture, "/a/b", "12345");
	commit(&fixture);
	put(&fixture, "/a/c", "1"); /* lost, and applied again in a member's life */
	crash(&fixture);
	fixture.seq--;
	assert_use(&fixture, "/a", 2, 5);
	assert_int_equal(put(&fixture, "/a/c", "1"), SYNOD_OK);
	assert_int_equal(put(&fixture, "/a/d", "1"), SYNOD_QUOTA);
	fixture_close(&fixture);
}

/* ---- the soft share ---- */

struct warned {
	unsigned count;
	char last[96];
};

static void
note_warning(void *context, struct slice path, struct slice text)
{
	struct warned *told = context;

	told->count++;
	snprintf(told->last, sizeof told->last, "%.*s %.*s", (int)path.size,
	         (const char *)path.bytes, (int)text.size, (const char *)text.bytes);
}

static bool
has_warning(struct fixture *fixture, const char *path)
{
	struct buffer place = BUFFER_EMPTY;
	bool result;

	quota_path(&place, slice_of(path));
	buffer_append(&place, "/" QUOTA_WARNING, sizeof "/" QUOTA_WARNING);
	result = exists(fixture, (const char *)place.bytes);
	buffer_fini(&place);
	return result;
}

static void
a_soft_share_is_told_once(void **state)
{
	struct warned told = {0};
	struct fixture fixture;
	char path[32];

	(void)state;
	fixture_open_with(&fixture, ":memory:", NULL);
	set_quota(&fixture, "/a", 20, QUOTA_NONE);
	for (unsigned i = 0; i < 14; i++) {
		snprintf(path, sizeof path, "/a/%02u", i);
		put(&fixture, path, NULL);
	}
	namespace_take_warnings(fixture.namespace, note_warning, &told);
	assert_int_equal(told.count, 0);
	assert_false(has_warning(&fixture, "/a"));
	for (unsigned i = 0; i < 4; i++) {
		put(&fixture, "/a/x", NULL);
		assert_true(has_warning(&fixture, "/a"));
		delete_node(&fixture, "/a/x");
	}
	namespace_take_warnings(fixture.namespace, note_warning, &told);
	assert_int_equal(told.count, 1);
	assert_string_equal(told.last, "/a nodes 16 of 20");
	delete_node(&fixture, "/a/00");
	assert_true(has_warning(&fixture, "/a"));
	delete_node(&fixture, "/a/01");
	assert_false(has_warning(&fixture, "/a"));
	fixture_close(&fixture);
}

/* ---- definitions ---- */

static void
what_is_no_quota_is_refused(void **state)
{
	struct operation operation = {
		.op = OP_PUT, .flags = OP_PARENTS, .data = slice_of("/a\nnodes 1")};
	struct fixture fixture;

	(void)state;
	fixture_open_with(&fixture, ":memory:", NULL);
	assert_int_equal(write_quota(&fixture, "/a", "/a\nnodes 5\n"), SYNOD_OK);
	assert_int_equal(write_quota(&fixture, "/a", "/a\nnodes many\n"), SYNOD_BAD_ARGUMENT);
	assert_int_equal(write_quota(&fixture, "/a", "/b\nnodes 5\n"), SYNOD_BAD_ARGUMENT);
	operation.path = slice_of("/synod/quotas/mine");
	assert_int_equal(write_operation(&fixture, &operation, NULL), SYNOD_BAD_ARGUMENT);
	assert_int_equal(quota_of(&fixture, "/a")->limits.nodes, 5);
	assert_int_equal(write_node(&fixture, OP_DELETE, OP_RECURSIVE, "/synod/quotas", NULL),
	                 SYNOD_OK);
	assert_int_equal(fixture.namespace->quotas.count, 0);
	assert_hash_is_true(&fixture);
	fixture_close(&fixture);
}

static void
there_are_at_most_a_thousand(void **state)
{
	struct fixture fixture;
	char path[32];

	(void)state;
	fixture_open_with(&fixture, ":memory:", NULL);
	for (unsigned i = 0; i < QUOTAS_MAX; i++) {
		snprintf(path, sizeof path, "/%u", i);
		fixture.acknowledged = fixture.seq;
		set_quota(&fixture, path, 1, QUOTA_NONE);
	}
	assert_int_equal(write_quota(&fixture, "/a", "/a\nnodes 5\n"), SYNOD_LIMIT);
	assert_int_equal(fixture.namespace->quotas.count, QUOTAS_MAX);
	assert_int_equal(put(&fixture, "/999/a", NULL), SYNOD_QUOTA);
	fixture_close(&fixture);
}

static void
tells_those_at_a_path_above_and_below(void **state)
{
	struct operation operation = {.op = OP_QUOTA, .path = slice_of("/a/b")};
	struct fixture fixture;
	struct cursor cursor;

	(void)state;
	fixture_open_with(&fixture, ":memory:", NULL);
	set_quota(&fixture, "/a", 7, QUOTA_NONE);
	set_quota(&fixture, "/a/b/c", 7, QUOTA_NONE);
	set_quota(&fixture, "/a/c", 7, QUOTA_NONE);
	assert_int_equal(read_operation(&fixture, &operation, NULL), SYNOD_OK);
	cursor_init(&cursor, buffer_slice(&fixture.result));
	assert_int_equal(cursor_array(&cursor), 1);
	assert_int_equal(cursor_array(&cursor), 2);
	assert_int_equal(cursor_array(&cursor), 7);
	assert_true(slice_equal(cursor_string(&cursor), slice_of("/a")));
	assert_int_equal(cursor_u64(&cursor), 0);
	assert_int_equal(cursor_u64(&cursor), 7);
	assert_int_equal(cursor_u64(&cursor), 0);
	assert_true(cursor_nil(&cursor));
	fixture_close(&fixture);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(refuses_what_goes_beyond_and_says_which),
		cmocka_unit_test(what_frees_room_is_done_above_the_limit_too),
		cmocka_unit_test(each_quota_above_is_charged_and_the_tightest_holds),
		cmocka_unit_test(locks_and_names_that_the_server_chooses_count),
		cmocka_unit_test(a_transaction_is_judged_by_what_it_leaves),
		cmocka_unit_test(what_is_undone_has_used_nothing),
		cmocka_unit_test(a_deleted_subtree_is_out_of_the_use_at_once),
		cmocka_unit_test(what_a_session_owned_is_given_back_with_it),
		cmocka_unit_test(what_was_there_is_counted_while_it_changes),
		cmocka_unit_test(use_is_known_after_a_restart),
		cmocka_unit_test(a_soft_share_is_told_once),
		cmocka_unit_test(what_is_no_quota_is_refused),
		cmocka_unit_test(there_are_at_most_a_thousand),
		cmocka_unit_test(tells_those_at_a_path_above_and_below),
	};

	alarm(280);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
