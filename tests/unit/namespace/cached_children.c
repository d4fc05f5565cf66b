/* Children that are all in the cache: listing them, or looking for another, needs no SQL. */
#include "server/namespace/state.h"
#include "server/namespace/tree/node.h"
#include "shared/protocol/fields.h"
#include "tests/unit/namespace/batch.h"
#include "tests/unit/namespace/fixture.h"

#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_set_up, fixture_tear_down)

/* Return how often the statement has run since the last call. */
static int
take_runs(struct fixture *fixture, enum statement which)
{
	return sqlite3_stmt_status(statement_of(fixture->namespace, which), SQLITE_STMTSTATUS_RUN,
	                           true);
}

/* Return the names below /p, each followed by a space. */
static const char *
names(struct fixture *fixture)
{
	static char text[64];
	struct node_stat parent;
	struct cursor cursor;
	size_t size = 0;

	assert_int_equal(read_operation(fixture,
	                                &(struct operation){.op = OP_LIST, .path = slice_of("/p")},
	                                nullptr),
	                 SYNOD_OK);
	cursor_init(&cursor, buffer_slice(&fixture->result));
	cursor_array(&cursor);
	stat_decode(&cursor, &parent);
	text[0] = '\0';
	for (uint32_t left = cursor_array(&cursor); left > 0; left--) {
		struct fields child = fields_enter(&cursor, 1);
		struct slice name = field_string(&child);

		fields_leave(&child);
		size += (size_t)snprintf(text + size, sizeof text - size, "%.*s ", (int)name.size,
		                         name.bytes);
	}
	return text;
}

static void
a_listing_writes_and_reads_no_row(void **state)
{
	struct fixture *fixture = *state;

	put(fixture, "/p/b", "");
	put(fixture, "/p/gone", "");
	commit(fixture);
	put(fixture, "/p/ab", "");
	put(fixture, "/p/c/below", "");
	put(fixture, "/p/a", "");
	delete_node(fixture, "/p/gone");
	take_runs(fixture, STATEMENT_NODE_INSERT);
	assert_string_equal(names(fixture), "a ab b c ");
	assert_int_equal(take_runs(fixture, STATEMENT_NODE_INSERT), 0);
	assert_int_equal(take_runs(fixture, STATEMENT_CHILD_NAMES), 0);
}

static void
a_free_name_needs_no_query(void **state)
{
	struct fixture *fixture = *state;

	put(fixture, "/p/a", "");
	take_runs(fixture, STATEMENT_NODE_READ);
	assert_false(exists(fixture, "/p/b"));
	assert_false(exists(fixture, "/p/a/b"));
	assert_int_equal(take_runs(fixture, STATEMENT_NODE_READ), 0);
}

static void
a_delete_without_consul_keys_needs_no_query(void **state)
{
	struct fixture *fixture = *state;

	put(fixture, "/p/a", "");
	put(fixture, "/p/b", "");
	delete_node(fixture, "/p/a");
	take_runs(fixture, STATEMENT_NODE_READ);
	assert_int_equal(delete_node(fixture, "/p/b"), SYNOD_OK);
	assert_int_equal(take_runs(fixture, STATEMENT_NODE_READ), 0);
}

static void
evicted_nodes_are_still_found(void **state)
{
	struct fixture *fixture = *state;

	put(fixture, "/p/a", "");
	put(fixture, "/p/b", "");
	commit(fixture);
	node_evict(fixture->namespace, slice_of("/p/a"));
	put(fixture, "/p/c", "");
	assert_true(exists(fixture, "/p/a"));
	assert_string_equal(names(fixture), "a b c ");

	commit(fixture);
	node_evict(fixture->namespace, slice_of("/p"));
	delete_node(fixture, "/p/b");
	assert_string_equal(names(fixture), "a c ");
}

/* As many are deleted as created, so their number alone does not show the difference. */
static void
a_failed_transaction_leaves_no_name(void **state)
{
	struct fixture *fixture = *state;
	struct batch batch = {0};

	put(fixture, "/p/a", "");
	put(fixture, "/p/b", "");
	batch_add(&batch, THEN, OP_DELETE, 0, "/p/a", nullptr);
	batch_add(&batch, THEN, OP_CREATE, 0, "/p/undone", "");
	batch_add(&batch, THEN, OP_DELETE, 0, "/missing", nullptr);
	assert_int_equal(batch_run(fixture, &batch), SYNOD_NOT_FOUND);
	assert_string_equal(names(fixture), "a b ");
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_listing_writes_and_reads_no_row),
		TEST(a_free_name_needs_no_query),
		TEST(a_delete_without_consul_keys_needs_no_query),
		TEST(evicted_nodes_are_still_found),
		TEST(a_failed_transaction_leaves_no_name),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
