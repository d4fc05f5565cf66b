/* Large values stand by themselves, so that nobody reads them who looks for something else. */
#include "tests/unit/namespace/batch.h"
#include "tests/unit/namespace/living.h"

#define SIZE 100000

static char large[SIZE + 1];

static void
open_at_level(struct fixture *fixture, unsigned level)
{
	struct namespace_options options = {.cut_nodes = 4, .purge_nodes = 4};

	memset(large, 'l', SIZE);
	fixture_open_at_level(fixture, level, &options);
}

static uint64_t
values(struct fixture *fixture)
{
	assert_int_equal(namespace_write_back(fixture->namespace), SYNOD_OK);
	return number_of_sql(fixture, "SELECT count(*) FROM large");
}

static void
a_value_moves_as_it_grows_and_shrinks(void **state)
{
	struct fixture fixture;

	(void)state;
	open_at_level(&fixture, LEVEL_NEWEST);
	put(&fixture, "/a", "small");
	assert_int_equal(values(&fixture), 0);
	put(&fixture, "/a", large);
	assert_int_equal(values(&fixture), 1);
	assert_int_equal(
		number_of_sql(&fixture, "SELECT count(*) FROM node WHERE length(data) > 600"), 0);
	commit(&fixture);
	crash(&fixture);
	assert_data(&fixture, "/a", large);
	assert_hash_is_true(&fixture);
	large[0] = 'm';
	put(&fixture, "/a", large);
	assert_int_equal(values(&fixture), 1);
	put(&fixture, "/a", "small");
	assert_int_equal(values(&fixture), 0);
	commit(&fixture);
	crash(&fixture);
	assert_data(&fixture, "/a", "small");
	assert_hash_is_true(&fixture);
	fixture_close(&fixture);
}

static void
assert_values_are_deleted(unsigned level)
{
	struct fixture fixture;
	char path[32];

	open_at_level(&fixture, level);
	put(&fixture, "/a", large);
	put(&fixture, "/b/x", large); /* few: cut off only if the size of values counts */
	for (unsigned i = 0; i < 10; i++) {
		snprintf(path, sizeof path, "/c/%u", i); /* many: cut off */
		put(&fixture, path, large);
	}
	assert_int_equal(values(&fixture), 12);
	delete_node(&fixture, "/a");
	assert_int_equal(values(&fixture), 11);
	write_node(&fixture, OP_DELETE, OP_RECURSIVE, "/b", NULL);
	assert_int_equal(values(&fixture), level >= 3 ? 11 : 10);
	write_node(&fixture, OP_DELETE, OP_RECURSIVE, "/c", NULL);
	assert_hash_is_true(&fixture);
	while (fixture.namespace->cuts.count > 0)
		assert_int_equal(collect_at(&fixture, 0), 0);
	assert_int_equal(values(&fixture), 0);
	assert_hash_is_true(&fixture);
	fixture_close(&fixture);
}

static void
it_goes_with_its_node(void **state)
{
	(void)state;
	assert_values_are_deleted(2);
	assert_values_are_deleted(LEVEL_NEWEST);
}

static void
a_transaction_that_fails_leaves_it_as_it_was(void **state)
{
	struct fixture fixture;
	struct batch batch = {0};

	(void)state;
	open_at_level(&fixture, LEVEL_NEWEST);
	put(&fixture, "/a", large);
	put(&fixture, "/b/x", large);
	commit(&fixture);
	batch_add(&batch, THEN, OP_SET, 0, "/a", "small");
	batch_add(&batch, THEN, OP_DELETE, OP_RECURSIVE, "/b", NULL);
	batch_add(&batch, THEN, OP_DELETE, 0, "/none", NULL);
	assert_int_not_equal(batch_run(&fixture, &batch), SYNOD_OK);
	assert_data(&fixture, "/a", large);
	assert_data(&fixture, "/b/x", large);
	assert_int_equal(values(&fixture), 2);
	assert_hash_is_true(&fixture);
	fixture_close(&fixture);
}

/* That is where 0.1.0 stored every value. */
static void
one_in_the_row_of_its_node_is_read_and_moves_when_written(void **state)
{
	struct fixture fixture;

	(void)state;
	open_at_level(&fixture, LEVEL_NEWEST);
	fixture.namespace->options.row_bytes = 2 * (size_t)SIZE;
	put(&fixture, "/a", large);
	assert_int_equal(values(&fixture), 0);
	commit(&fixture);
	crash(&fixture);
	assert_data(&fixture, "/a", large);
	put(&fixture, "/a", large);
	assert_int_equal(values(&fixture), 1);
	fixture_close(&fixture);
}

/* What was there before the quota is counted from the rows. */
static void
a_quota_counts_it(void **state)
{
	struct fixture fixture;
	struct quota_limits limits = {slice_of("/a"), 100, 10 * SIZE, QUOTA_SOFT_PERCENT};
	struct buffer place = BUFFER_EMPTY, text = BUFFER_EMPTY;

	(void)state;
	open_at_level(&fixture, LEVEL_NEWEST);
	put(&fixture, "/a/large", large);
	put(&fixture, "/a/small", "small");
	quota_path(&place, limits.path);
	buffer_append(&place, "", 1);
	quota_format(&text, &limits);
	buffer_append(&text, "", 1);
	assert_int_equal(
		write_node(&fixture, OP_PUT, OP_PARENTS, (char *)place.bytes, (char *)text.bytes),
		SYNOD_OK);
	while (quotas_are_counting(fixture.namespace))
		assert_int_equal(collect_at(&fixture, 0), 0);
	assert_int_equal(fixture.namespace->quotas.count, 1);
	assert_int_equal(fixture.namespace->quotas.quotas[0]->use.bytes, SIZE + 5);
	assert_hash_is_true(&fixture);
	buffer_fini(&place);
	buffer_fini(&text);
	fixture_close(&fixture);
}

/* Pages that SQLite has looked at since it was last asked. */
static int
pages_read(struct fixture *fixture)
{
	int hits, misses, most;

	sqlite3_db_status(fixture->db, SQLITE_DBSTATUS_CACHE_HIT, &hits, &most, 1);
	sqlite3_db_status(fixture->db, SQLITE_DBSTATUS_CACHE_MISS, &misses, &most, 1);
	return hits + misses;
}

static void
who_looks_for_others_reads_none_of_it(void **state)
{
	struct fixture fixture;
	char path[32];

	(void)state;
	open_at_level(&fixture, LEVEL_NEWEST);
	for (unsigned i = 0; i < 64; i++) {
		snprintf(path, sizeof path, "/a/%02u", i);
		put(&fixture, path, i == 40 ? "small" : large);
	}
	commit(&fixture);
	crash(&fixture);
	pages_read(&fixture);
	assert_data(&fixture, "/a/40", "small");
	assert_true(pages_read(&fixture) < 20);
	fixture_close(&fixture);
}

/* The counters of its node change with every child. */
static void
it_is_not_written_again_when_only_its_node_changes(void **state)
{
	struct fixture fixture;

	(void)state;
	open_at_level(&fixture, LEVEL_NEWEST);
	put(&fixture, "/a", large);
	commit(&fixture);
	put(&fixture, "/a/child", "small");
	assert_int_equal(namespace_write_back(fixture.namespace), SYNOD_OK);
	assert_true(fixture.namespace->long_bytes < 1000 + SIZE);
	put(&fixture, "/a", large);
	assert_int_equal(namespace_write_back(fixture.namespace), SYNOD_OK);
	assert_true(fixture.namespace->long_bytes >= 2 * SIZE);
	fixture_close(&fixture);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_value_moves_as_it_grows_and_shrinks),
		cmocka_unit_test(it_goes_with_its_node),
		cmocka_unit_test(a_transaction_that_fails_leaves_it_as_it_was),
		cmocka_unit_test(one_in_the_row_of_its_node_is_read_and_moves_when_written),
		cmocka_unit_test(a_quota_counts_it),
		cmocka_unit_test(who_looks_for_others_reads_none_of_it),
		cmocka_unit_test(it_is_not_written_again_when_only_its_node_changes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
