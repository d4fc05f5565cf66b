/* Repeated listings of names: they read no rows, and show what a first listing would. */
#include "server/namespace/state.h"
#include "tests/unit/namespace/fixture.h"
#include "tests/unit/namespace/rules.h"

#define COUNT      NAME_CACHE_COUNT_MIN

#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_set_up, fixture_tear_down)

static void
fill(struct fixture *fixture, const char *parent)
{
	char path[32];

	for (unsigned i = 0; i < COUNT; i++) {
		snprintf(path, sizeof path, "%s/%02u", parent, i);
		fixture->acknowledged = fixture->seq;
		assert_int_equal(put(fixture, path, ""), SYNOD_OK);
	}
	/* Otherwise the cache of nodes would have all the names. */
	commit(fixture);
	cache_discard(&fixture->namespace->cache);
}

/* Return the number of children in the result, and set *IS_CACHED if no query was run for it. */
static uint32_t
run_list(struct fixture *fixture, struct operation operation, bool *is_cached)
{
	sqlite3_stmt *names = statement_of(fixture->namespace, STATEMENT_CHILD_NAMES);
	sqlite3_stmt *rows = statement_of(fixture->namespace, STATEMENT_CHILDREN);
	struct node_stat parent;
	struct cursor cursor;

	sqlite3_stmt_status(names, SQLITE_STMTSTATUS_RUN, true);
	sqlite3_stmt_status(rows, SQLITE_STMTSTATUS_RUN, true);
	operation.op = OP_LIST;
	assert_int_equal(read_operation(fixture, &operation, NULL), SYNOD_OK);
	*is_cached = sqlite3_stmt_status(names, SQLITE_STMTSTATUS_RUN, false) == 0 &&
	             sqlite3_stmt_status(rows, SQLITE_STMTSTATUS_RUN, false) == 0;
	cursor_init(&cursor, buffer_slice(&fixture->result));
	cursor_array(&cursor);
	stat_decode(&cursor, &parent);
	return cursor_array(&cursor);
}

#define assert_listing(fixture, count, expects_cached, ...)                                        \
	do {                                                                                       \
		bool is_cached;                                                                    \
                                                                                                   \
		assert_int_equal(run_list(fixture, (struct operation){__VA_ARGS__}, &is_cached),   \
		                 count);                                                           \
		assert_int_equal(is_cached, expects_cached);                                       \
	} while (0)

static void
a_repeated_listing_has_the_same_bytes(void **state)
{
	struct fixture *fixture = *state;
	struct buffer first = BUFFER_EMPTY;

	fill(fixture, "/p");
	assert_listing(fixture, COUNT, false, .path = slice_of("/p"));
	buffer_append(&first, fixture->result.bytes, fixture->result.size);
	put(fixture, "/p/00", "another value");
	put(fixture, "/p/00/below", "");
	assert_listing(fixture, COUNT, true, .path = slice_of("/p"));
	assert_true(slice_equal(buffer_slice(&first), buffer_slice(&fixture->result)));
	buffer_fini(&first);
}

static void
other_kinds_of_listings_neither_use_nor_fill_the_cache(void **state)
{
	struct fixture *fixture = *state;
	const struct slice path = slice_of("/p");

	fill(fixture, "/p");
	for (unsigned round = 0; round < 2; round++) {
		assert_listing(fixture, 10, false, .path = path, .limit = 10);
		assert_listing(fixture, COUNT - 1, false, .path = path, .after = slice_of("00"));
		assert_listing(fixture, COUNT, false, .path = path, .flags = OP_WITH_STAT);
		assert_listing(fixture, COUNT, false, .path = path, .flags = OP_WITH_DATA);
		assert_listing(fixture, COUNT, round > 0, .path = path);
	}
}

static void
a_change_of_the_children_is_seen(void **state)
{
	struct fixture *fixture = *state;
	const struct slice path = slice_of("/p");

	fill(fixture, "/p");
	assert_listing(fixture, COUNT, false, .path = path);
	put(fixture, "/p/new", "");
	assert_listing(fixture, COUNT + 1, false, .path = path);
	delete_node(fixture, "/p/00");
	assert_listing(fixture, COUNT, false, .path = path);
	write_node(fixture, OP_DELETE, OP_RECURSIVE, "/p", NULL);
	put(fixture, "/p", "");
	assert_listing(fixture, 0, true, .path = path);
}

static void
the_least_recently_used_listing_is_evicted(void **state)
{
	struct fixture *fixture = *state;
	char path[8];

	for (unsigned i = 0; i <= NAME_CACHE_ENTRIES; i++) {
		snprintf(path, sizeof path, "/p%u", i);
		fill(fixture, path);
		assert_listing(fixture, COUNT, false, .path = slice_of(path));
		assert_listing(fixture, COUNT, true, .path = slice_of("/p0"));
	}
	assert_listing(fixture, COUNT, false, .path = slice_of("/p1"));
}

static void
each_user_sees_only_the_readable_names(void **state)
{
	struct fixture *fixture = *state;
	struct person root = {.name = "root"};
	const struct slice path = slice_of("/p");

	close_ensemble(fixture, &root);
	fill(fixture, "/p");
	grant(fixture, "/p", "alice", "read");
	grant(fixture, "/p/07", "alice", "none");
	for (unsigned round = 0; round < 2; round++) {
		fixture->user = "alice";
		assert_listing(fixture, COUNT - 1, false, .path = path);
		fixture->user = "root";
		assert_listing(fixture, COUNT, round > 0, .path = path);
	}
	ungrant(fixture, "/p/07", "alice");
	fixture->user = "alice";
	assert_listing(fixture, COUNT, true, .path = path);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_repeated_listing_has_the_same_bytes),
		TEST(other_kinds_of_listings_neither_use_nor_fill_the_cache),
		TEST(a_change_of_the_children_is_seen),
		TEST(the_least_recently_used_listing_is_evicted),
		TEST(each_user_sees_only_the_readable_names),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
