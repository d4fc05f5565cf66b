/*
 * Subtrees that are deleted in slices, where a plain look is enough; determinism.c
 * compares them with those that are deleted at once, in thousands of random steps.
 */
#include "server/namespace/session/session.h"
#include "tests/unit/namespace/batch.h"
#include "tests/unit/namespace/living.h"

#define BELOW 30 /* nodes below the top */

static void
open_at_level(struct fixture *fixture, unsigned level, uint64_t change_count_max)
{
	struct namespace_options options = {
		.cut_nodes = 10, .purge_nodes = 4, .change_count_max = change_count_max};

	fixture_open_at_level(fixture, level, &options);
}

static void
make_tree(struct fixture *fixture, const char *top)
{
	char path[64];

	for (unsigned i = 0; i < BELOW / 2; i++) {
		snprintf(path, sizeof path, "%s/d%02u/x", top, i);
		assert_int_equal(put(fixture, path, "old"), SYNOD_OK);
	}
}

static int
delete_tree(struct fixture *fixture, const char *path)
{
	return write_node(fixture, OP_DELETE, OP_RECURSIVE, path, NULL);
}

static uint64_t
rows(struct fixture *fixture)
{
	assert_int_equal(namespace_write_back(fixture->namespace), SYNOD_OK);
	return number_of_sql(fixture, "SELECT count(*) FROM node");
}

static void
purge_all(struct fixture *fixture)
{
	for (unsigned i = 0; i < 100 && fixture->namespace->cuts.count > 0; i++)
		assert_int_equal(collect_at(fixture, 0), 0);
	assert_int_equal(fixture->namespace->cuts.count, 0);
	assert_int_equal(rows(fixture), namespace_nodes(fixture->namespace));
	assert_hash_is_true(fixture);
}

static void
all_is_gone_at_once_and_the_rows_follow(void **state)
{
	struct fixture fixture;

	(void)state;
	open_at_level(&fixture, LEVEL_NEWEST, 0);
	make_tree(&fixture, "/a");
	assert_true(namespace_next_due_ms(fixture.namespace) == UINT64_MAX);
	assert_int_equal(delete_tree(&fixture, "/a"), SYNOD_OK);
	assert_int_equal(deleted_count(&fixture), 1 + BELOW);
	assert_int_equal(namespace_nodes(fixture.namespace), 2);
	assert_int_equal(rows(&fixture), 2 + BELOW);
	assert_false(exists(&fixture, "/a/d03/x"));
	assert_int_equal(create(&fixture, "/a/d03"), SYNOD_NO_PARENT);
	assert_hash_is_true(&fixture);
	for (unsigned left = BELOW; left > 0; left -= left < 4 ? left : 4) {
		assert_int_equal(rows(&fixture), 2 + left);
		assert_int_equal(namespace_next_due_ms(fixture.namespace), 0);
		assert_int_equal(collect_at(&fixture, 0), 0);
	}
	assert_true(namespace_next_due_ms(fixture.namespace) == UINT64_MAX);
	purge_all(&fixture);
	fixture_close(&fixture);
}

static void
what_is_made_anew_stays(void **state)
{
	struct operation list = {.op = OP_LIST, .path = slice_of("/a")};
	struct fixture fixture;
	struct cursor cursor;

	(void)state;
	open_at_level(&fixture, LEVEL_NEWEST, 0);
	make_tree(&fixture, "/a");
	delete_tree(&fixture, "/a");
	collect_at(&fixture, 0);
	assert_int_equal(put(&fixture, "/a/d03/x", "new"), SYNOD_OK);
	assert_int_equal(stat_of(&fixture, "/a").children, 1);
	commit(&fixture);
	crash(&fixture);
	assert_int_equal(read_operation(&fixture, &list, NULL), SYNOD_OK);
	cursor_init(&cursor, buffer_slice(&fixture.result));
	assert_int_equal(cursor_array(&cursor), 3);
	cursor_raw(&cursor);
	assert_int_equal(cursor_array(&cursor), 1);
	purge_all(&fixture);
	assert_data(&fixture, "/a/d03/x", "new");
	assert_int_equal(namespace_nodes(fixture.namespace), 5);
	fixture_close(&fixture);
}

static void
a_transaction_that_fails_brings_all_of_it_back(void **state)
{
	struct batch batch = {0};
	struct fixture fixture;

	(void)state;
	open_at_level(&fixture, LEVEL_NEWEST, 0);
	make_tree(&fixture, "/a");
	make_tree(&fixture, "/b");
	delete_tree(&fixture, "/b");
	batch_add(&batch, THEN, OP_PUT, OP_PARENTS, "/a/new", "x");
	batch_add(&batch, THEN, OP_DELETE, OP_RECURSIVE, "/a", NULL);
	batch_add(&batch, THEN, OP_PUT, OP_PARENTS, "/a/d03/x", "x");
	batch_add(&batch, THEN, OP_DELETE, 0, "/missing", NULL);
	assert_int_equal(batch_run(&fixture, &batch), SYNOD_NOT_FOUND);
	assert_int_equal(fixture.namespace->cuts.count, 1);
	assert_int_equal(namespace_nodes(fixture.namespace), 3 + BELOW);
	assert_data(&fixture, "/a/d03/x", "old");
	assert_false(exists(&fixture, "/a/new"));
	purge_all(&fixture);
	assert_int_equal(delete_tree(&fixture, "/a"), SYNOD_OK);
	assert_int_equal(deleted_count(&fixture), 1 + BELOW);
	fixture_close(&fixture);
}

static void
nothing_is_cut_off_before_level_1(void **state)
{
	struct fixture fixture;

	(void)state;
	open_at_level(&fixture, 0, 0);
	make_tree(&fixture, "/a");
	delete_tree(&fixture, "/a");
	assert_int_equal(deleted_count(&fixture), 1 + BELOW);
	assert_int_equal(rows(&fixture), 2);
	fixture_close(&fixture);
}

static bool
count_changes(void *context, const struct change *change)
{
	(void)change;
	++*(unsigned *)context;
	return true;
}

/* The rest of a revision that is trimmed already. */
static void
no_more_is_written_down_than_is_kept(void **state)
{
	struct fixture fixture;
	bool has_stopped = false;
	unsigned count = 0;

	(void)state;
	open_at_level(&fixture, LEVEL_NEWEST, 12);
	make_tree(&fixture, "/a");
	delete_tree(&fixture, "/a");
	assert_int_equal(
		namespace_each_change(fixture.namespace, fixture.slot, count_changes, &count),
		SYNOD_OK);
	assert_int_equal(count, 1 + BELOW);
	while (fixture.namespace->cuts.count > 0) {
		collect_at(&fixture, 0);
		commit(&fixture);
		crash(&fixture);
		has_stopped |= fixture.namespace->cuts.count > 0 &&
		               fixture.namespace->cuts.cuts[0].chunk == 0;
	}
	assert_true(has_stopped);
	assert_true(fixture.namespace->history.count < BELOW);
	count = 0;
	assert_int_equal(namespace_each_change(fixture.namespace, 1, count_changes, &count),
	                 SYNOD_OK);
	assert_int_equal(count, fixture.namespace->history.count);
	fixture_close(&fixture);
}

static void
a_database_of_the_first_release_gets_what_it_lacks(void **state)
{
	struct fixture fixture;

	(void)state;
	open_at_level(&fixture, LEVEL_NEWEST, 0);
	make_tree(&fixture, "/a");
	commit(&fixture);
	namespace_close(fixture.namespace);
	execute(fixture.db, "DROP TABLE acl; DROP TABLE past_acl; DROP INDEX node_acl;"
	                    "ALTER TABLE node DROP COLUMN acl;"
	                    "DROP INDEX node_era; DROP INDEX node_parents; DROP TABLE cut;"
	                    "DROP TABLE quota; ALTER TABLE node DROP COLUMN era;"
	                    "ALTER TABLE node DROP COLUMN child_bytes; COMMIT");
	open_namespace(&fixture);
	assert_data(&fixture, "/a/d03/x", "old");
	delete_tree(&fixture, "/a");
	assert_int_equal(deleted_count(&fixture), 1 + BELOW);
	assert_int_equal(fixture.namespace->cuts.count, 1);
	purge_all(&fixture);
	fixture_close(&fixture);
}

static int
contend(struct fixture *fixture, const char *path)
{
	return write_node(fixture, OP_ACQUIRE, 0, path, NULL);
}

static void
a_session_has_room_for_other_locks_at_once(void **state)
{
	struct fixture fixture;
	char path[32];

	(void)state;
	open_at_level(&fixture, LEVEL_NEWEST, 0);
	for (unsigned i = 0; i < CONTENDERS_PER_SESSION_MAX; i++) {
		snprintf(path, sizeof path, "/l/%u", i);
		fixture.acknowledged = fixture.seq;
		assert_int_equal(contend(&fixture, path), SYNOD_OK);
	}
	assert_int_equal(contend(&fixture, "/other"), SYNOD_LIMIT);
	delete_tree(&fixture, "/l");
	assert_int_equal(fixture.namespace->cuts.count, 1);
	assert_int_equal(contend(&fixture, "/l/7"), SYNOD_OK);
	while (fixture.namespace->cuts.count > 0)
		collect_at(&fixture, 0);
	assert_int_equal(contend(&fixture, "/l/7"), SYNOD_EXISTS);
	assert_int_equal(session_find(fixture.namespace, fixture.session)->contender_count, 1);
	fixture_close(&fixture);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(all_is_gone_at_once_and_the_rows_follow),
		cmocka_unit_test(what_is_made_anew_stays),
		cmocka_unit_test(a_transaction_that_fails_brings_all_of_it_back),
		cmocka_unit_test(nothing_is_cut_off_before_level_1),
		cmocka_unit_test(no_more_is_written_down_than_is_kept),
		cmocka_unit_test(a_database_of_the_first_release_gets_what_it_lacks),
		cmocka_unit_test(a_session_has_room_for_other_locks_at_once),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
