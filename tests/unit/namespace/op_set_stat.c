/* SET_STAT.  The property test checks how later writes continue from it. */
#include "server/namespace/deferred/deferred.h"
#include "server/namespace/deferred/sweep.h"
#include "tests/unit/namespace/acls.h"
#include "tests/unit/namespace/batch.h"
#include "tests/unit/namespace/rules.h"

static int
set_up(void **state)
{
	fixture_set_up(state);
	return put(*state, "/n", "data");
}

static struct operation
stat_write(const char *path)
{
	return (struct operation){.op = OP_SET_STAT,
	                          .path = slice_of(path),
	                          .version = 7,
	                          .access_version = UINT32_MAX,
	                          .czxid = 0,
	                          .mzxid = 1,
	                          .pzxid = 2};
}

static int
run(struct fixture *fixture, struct operation operation)
{
	struct batch batch = {0};

	batch_add_with(&batch, THEN, &operation, NULL);
	return batch_run(fixture, &batch);
}

static void
it_is_unknown_below_level_3(void **state)
{
	assert_int_equal(run(*state, stat_write("/")), SYNOD_UNSUPPORTED);
}

static void
the_history_has_the_new_version_with_the_data(void **state)
{
	struct fixture *fixture = *state;
	struct change change;

	assert_int_equal(run(fixture, stat_write("/n")), SYNOD_OK);
	change = last_change(fixture, 0);
	assert_int_equal(change.kind, CHANGE_MODIFIED);
	assert_int_equal(change.version, 7);
	assert_true(slice_equal(change.data, slice_of("data")));
	assert_int_equal(stat_of(fixture, "/n").modified, fixture->slot);
}

static void
invalid_values_and_nodes_in_use_are_refused(void **state)
{
	struct fixture *fixture = *state;
	struct party party = join(fixture, 1);
	struct operation set = stat_write("/n");

	set.pzxid = fixture->slot + 1;
	assert_int_equal(run(fixture, set), SYNOD_BAD_ARGUMENT);
	assert_int_equal(run(fixture, set), SYNOD_OK); /* one revision later */
	set.version = UINT64_MAX;
	assert_int_equal(run(fixture, set), SYNOD_BAD_ARGUMENT);
	assert_int_equal(create_ephemeral(fixture, "/e"), SYNOD_OK);
	assert_int_equal(run(fixture, stat_write("/e")), SYNOD_BAD_ARGUMENT);
	assert_int_equal(acquire(fixture, &party, "/n"), SYNOD_OK);
	assert_int_equal(run(fixture, stat_write("/n")), SYNOD_BAD_ARGUMENT);
	assert_int_equal(run(fixture, stat_write(ACCESS_CLOSED_PATH)), SYNOD_RESERVED);
}

static void
only_an_administrator_of_the_root_may(void **state)
{
	struct person root = {.name = "root"}, ann = {.name = "ann"};
	struct fixture *fixture = *state;

	close_ensemble(fixture, &root);
	grant(fixture, "/n", "ann", "admin");
	assert_int_equal(run(fixture, stat_write("/n")), SYNOD_OK);
	ann.session = open_session_of(fixture, ann.name, 3);
	become(fixture, &root, &ann);
	assert_int_equal(put(fixture, "/n", "hers"), SYNOD_OK);
	assert_int_equal(run(fixture, stat_write("/n")), SYNOD_DENIED);
}

static void
an_acl_protects_the_stat_except_from_the_transaction_that_creates_the_node(void **state)
{
	const struct operation creation = creation_with_acl("/r", "x", "world:anyone:r");
	const struct operation set = stat_write("/r");
	struct batch batch = {0};

	batch_add_with(&batch, THEN, &creation, NULL);
	batch_add_with(&batch, THEN, &set, NULL);
	assert_int_equal(batch_run(*state, &batch), SYNOD_OK);
	assert_int_equal(run(*state, set), SYNOD_DENIED);
}

static void
the_zxids_are_stored_and_hashed(void **state)
{
	static const char *const damage[] = {
		"UPDATE node SET zxids = NULL",
		"UPDATE node SET zxids = x'01' WHERE name = 'n'",
		"UPDATE node SET zxids = CAST(printf('%024d', 1) AS BLOB) WHERE name = 'n'",
	};
	struct fixture *fixture = *state;
	struct state_hash hash;

	assert_int_equal(run(fixture, stat_write("/n")), SYNOD_OK);
	assert_int_equal(set_acl(fixture, "/n", OPEN), SYNOD_OK);
	commit(fixture);
	for (size_t i = 0; i < sizeof damage / sizeof *damage; i++) {
		crash(fixture);
		assert_int_equal(stat_of(fixture, "/n").imported.pzxid, 2 + 1);
		assert_int_equal(stat_of(fixture, "/n").access_version, UINT64_C(1) << 32);
		assert_hash_is_true(fixture);
		execute(fixture->db, damage[i]);
		assert_int_equal(namespace_hash_rows(fixture->namespace, &hash), SYNOD_OK);
		assert_false(hash_equal(hash, namespace_hash(fixture->namespace)));
	}
}

static bool
is_deferred_by_commit(struct fixture *fixture)
{
	sweep_start_deferring(fixture->namespace);
	commit(fixture);
	return deferred_find(fixture->namespace, slice_of("/"), slice_of("n"), NULL);
}

static void
import_and_write(struct fixture *fixture)
{
	assert_true(is_deferred_by_commit(fixture));
	assert_int_equal(run(fixture, stat_write("/n")), SYNOD_OK);
	assert_true(is_deferred_by_commit(fixture));
	assert_int_equal(put(fixture, "/n", "resets the mzxid"), SYNOD_OK);
	assert_true(is_deferred_by_commit(fixture));
}

static void
the_removal_of_the_zxids_passes_through_the_write_buffer(void **state)
{
	struct fixture *fixture = *state;

	import_and_write(fixture);
	assert_int_equal(namespace_flush_deferred(fixture->namespace), SYNOD_OK);
	commit(fixture);
	crash(fixture);
	assert_int_equal(number_of_sql(fixture, "SELECT count(zxids) FROM node"), 1);
	assert_int_equal(delete_node(fixture, "/n"), SYNOD_OK);
	assert_int_equal(put(fixture, "/n", "has no zxids"), SYNOD_OK);
	assert_true(is_deferred_by_commit(fixture));
	crash(fixture);
	assert_int_equal(stat_of(fixture, "/n").imported.pzxid, 0);
	assert_hash_is_true(fixture);
	assert_int_equal(namespace_flush_deferred(fixture->namespace), SYNOD_OK);
	assert_false(is_deferred_by_commit(fixture));
	assert_int_equal(number_of_sql(fixture, "SELECT count(zxids) FROM node"), 0);
}

static void
the_zxids_pass_through_the_write_buffer(void **state)
{
	struct fixture *fixture = *state;

	import_and_write(fixture);
	for (unsigned flushes = 0; flushes < 2; flushes++) {
		crash(fixture);
		assert_int_equal(stat_of(fixture, "/n").imported.pzxid, 2 + 1);
		assert_int_equal(stat_of(fixture, "/n").access_version, UINT32_MAX);
		assert_hash_is_true(fixture);
		assert_int_equal(namespace_flush_deferred(fixture->namespace), SYNOD_OK);
		assert_false(is_deferred_by_commit(fixture));
	}
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, fixture_tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST_AT_LEVEL(it_is_unknown_below_level_3, 2),
		TEST(the_history_has_the_new_version_with_the_data),
		TEST(invalid_values_and_nodes_in_use_are_refused),
		TEST(only_an_administrator_of_the_root_may),
		TEST(an_acl_protects_the_stat_except_from_the_transaction_that_creates_the_node),
		TEST(the_zxids_are_stored_and_hashed),
		TEST(the_removal_of_the_zxids_passes_through_the_write_buffer),
		TEST(the_zxids_pass_through_the_write_buffer),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
