/* Which writes keep an operator's drain. */
/* test: subject=discovery */
#include "tests/unit/namespace/living.h"

#define HOUR_MS    3600000ULL
#define DRAINS_MAX 10000
#define PATH       "/services/web/a"
#define CURATOR    "\"serviceType\":\"DYNAMIC\",\"payload\":{\"state\":\"x\"},\"name\":\"state\"}"
#define DRAINED    "{\"x\":\"\\\"\", \"state\" : \"draining\",\"maintenance\":\"\xff \\\"b\\\"\"}"
#define MERGED     "{\"state\":\"draining\",\"maintenance\":\"\xff \\\"b\\\"\"," CURATOR

static void
assert_stored(struct fixture *fixture, const char *path, const char *old, const char *data,
              const char *expected)
{
	assert_int_equal(write_node(fixture, OP_PUT, OP_PARENTS, path, "{\"state\":null}"),
	                 SYNOD_OK);
	assert_int_equal(write_node(fixture, OP_SET, 0, path, old), SYNOD_OK);
	assert_int_equal(write_node(fixture, OP_SET, 0, path, data), SYNOD_OK);
	assert_data(fixture, path, expected);
}

static void
assert_replaced(struct fixture *fixture, const char *path, const char *old, const char *data)
{
	assert_stored(fixture, path, old, data, data);
}

static void
a_record_without_a_state_inherits_the_drain(void **state)
{
	struct fixture fixture;

	(void)state;
	fixture_open(&fixture);
	assert_stored(&fixture, PATH, "{\"state\":\"draining\",\"maintenance\":1}", "{" CURATOR,
	              "{\"state\":\"draining\"," CURATOR);
	assert_stored(&fixture, PATH, DRAINED, "{" CURATOR, MERGED);
	commit(&fixture);
	crash(&fixture);
	assert_int_equal(write_node(&fixture, OP_SET, 0, PATH, "{" CURATOR), SYNOD_OK);
	assert_data(&fixture, PATH, MERGED);
	assert_hash_is_true(&fixture);
	fixture_close(&fixture);
}

static void
other_writes_are_stored_unchanged(void **state)
{
	struct fixture fixture;

	(void)state;
	fixture_open(&fixture);
	assert_replaced(&fixture, PATH, DRAINED, "{\"state\":null," CURATOR);
	assert_replaced(&fixture, PATH, DRAINED, "{\"state\":\"passing\"," CURATOR);
	assert_replaced(&fixture, PATH, DRAINED, "{\"address\":\"h\"}");
	assert_replaced(&fixture, PATH, DRAINED, "{\"serviceType\\");
	assert_replaced(&fixture, PATH, DRAINED, NULL);
	assert_replaced(&fixture, PATH, NULL, "{" CURATOR);
	assert_replaced(&fixture, PATH, "{\"state\":\"critical\"}", "{" CURATOR);
	assert_replaced(&fixture, PATH, "{\"x\":{\"state\":\"draining\"}}", "{" CURATOR);
	assert_replaced(&fixture, PATH "/below", DRAINED, "{" CURATOR);
	assert_replaced(&fixture, "/other/web/a", DRAINED, "{" CURATOR);
	fixture_close(&fixture);
}

static void
create_record(struct fixture *fixture, const char *data, const char *expected)
{
	assert_int_equal(write_node(fixture, OP_CREATE, OP_PARENTS, PATH, data), SYNOD_OK);
	assert_data(fixture, PATH, expected);
}

static void
a_deleted_record_leaves_its_drain_for_an_hour(void **state)
{
	struct fixture fixture;

	(void)state;
	fixture_open(&fixture);
	create_record(&fixture, MERGED, MERGED);
	delete_node(&fixture, PATH);
	commit(&fixture);
	crash(&fixture);
	assert_int_equal(collect_at(&fixture, HOUR_MS - 1), 0);
	create_record(&fixture, "{" CURATOR, MERGED);
	assert_int_equal(stat_of(&fixture, "/synod/drains").children, 0);
	delete_node(&fixture, PATH);
	assert_int_equal(collect_at(&fixture, 2 * HOUR_MS), 1);
	create_record(&fixture, "{" CURATOR, "{" CURATOR);
	assert_hash_is_true(&fixture);
	fixture_close(&fixture);
}

static void
a_drain_that_has_ended_does_not_return(void **state)
{
	struct fixture fixture;

	(void)state;
	fixture_open(&fixture);
	create_record(&fixture, MERGED, MERGED);
	delete_node(&fixture, PATH);
	create_record(&fixture, "{\"state\":null," CURATOR, "{\"state\":null," CURATOR);
	delete_node(&fixture, PATH);
	create_record(&fixture, "{" CURATOR, "{" CURATOR);
	fixture_close(&fixture);
}

static void
the_drains_of_deleted_records_are_limited(void **state)
{
	struct fixture fixture;
	char path[32];

	(void)state;
	fixture_open(&fixture);
	for (unsigned i = 0; i <= DRAINS_MAX; i++) {
		snprintf(path, sizeof path, "/services/web/%u", i);
		fixture.acknowledged = fixture.seq;
		assert_int_equal(write_node(&fixture, OP_CREATE, OP_PARENTS, path, MERGED),
		                 SYNOD_OK);
		delete_node(&fixture, path);
	}
	assert_int_equal(stat_of(&fixture, "/synod/drains").children, DRAINS_MAX);
	fixture_close(&fixture);
}

static void
level_3_replaces_a_drained_record(void **state)
{
	struct fixture fixture;

	(void)state;
	fixture_open_at_level(&fixture, 3, NULL);
	assert_replaced(&fixture, PATH, DRAINED, "{" CURATOR);
	put(&fixture, PATH, MERGED);
	delete_node(&fixture, PATH);
	assert_false(exists(&fixture, "/synod/drains"));
	create_record(&fixture, "{" CURATOR, "{" CURATOR);
	fixture_close(&fixture);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_record_without_a_state_inherits_the_drain),
		cmocka_unit_test(other_writes_are_stored_unchanged),
		cmocka_unit_test(a_deleted_record_leaves_its_drain_for_an_hour),
		cmocka_unit_test(a_drain_that_has_ended_does_not_return),
		cmocka_unit_test(the_drains_of_deleted_records_are_limited),
		cmocka_unit_test(level_3_replaces_a_drained_record),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
