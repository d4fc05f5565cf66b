/* CREATE_ONCE: repeated keys, users, permissions, quotas and expiry. */
#include "shared/protocol/quota.h"
#include "tests/unit/namespace/batch.h"
#include "tests/unit/namespace/rules.h"

#define DAY_MS 86400000

static int
create_once(struct fixture *fixture, const char *prefix, const char *key)
{
	const struct operation operation = {
		.op = OP_CREATE_ONCE,
		.flags = OP_SEQUENTIAL | OP_WITH_STAT,
		.path = slice_of(prefix),
		.data = slice_of("data"),
		.key = slice_of(key),
	};

	return write_operation(fixture, &operation, NULL);
}

/* Return the revision in which the node was created. */
static uint64_t
assert_created(struct fixture *fixture, const char *prefix, const char *key, const char *path)
{
	assert_int_equal(create_once(fixture, prefix, key), SYNOD_OK);
	assert_true(slice_equal(written(fixture).path, slice_of(path)));
	return written(fixture).stat.created;
}

static void
repeated_key_returns_the_first_result_for_a_day(void **state)
{
	struct fixture *fixture = *state;
	uint64_t first;

	assert_int_equal(create_once(fixture, "/q/job-", "one"), SYNOD_NO_PARENT);
	assert_false(exists(fixture, "/idempotency"));
	create(fixture, "/q");
	first = assert_created(fixture, "/q/job-", "one", "/q/job-0000000000");
	assert_true(first == fixture->slot);
	assert_created(fixture, "/q/job-", "two", "/q/job-0000000001");
	assert_created(fixture, "/q/", "one", "/q/0000000002");
	delete_node(fixture, "/q/job-0000000000");
	commit(fixture);
	crash(fixture);
	collect_at(fixture, DAY_MS - 1000);
	assert_true(assert_created(fixture, "/q/job-", "one", "/q/job-0000000000") == first);
	assert_int_equal(stat_of(fixture, "/q").children, 2);
	assert_int_equal(collect_at(fixture, DAY_MS + 1000), 3);
	assert_created(fixture, "/q/job-", "one", "/q/job-0000000003");
	assert_hash_is_true(fixture);
}

static void
keys_are_per_user_and_need_only_the_create_permission(void **state)
{
	struct fixture *fixture = *state;
	struct person admin = {.name = "admin"}, ann = {.name = "ann"};

	close_ensemble(fixture, &admin);
	create(fixture, "/q");
	grant(fixture, "/q", "ann", "create");
	assert_created(fixture, "/q/", "one", "/q/0000000000");
	ann.session = open_session_of(fixture, ann.name, 3);
	become(fixture, &admin, &ann);
	assert_created(fixture, "/q/", "one", "/q/0000000001");
	assert_created(fixture, "/q/", "one", "/q/0000000001");
	assert_int_equal(create_once(fixture, "/other-", "one"), SYNOD_DENIED);
	become(fixture, &ann, &admin);
	assert_int_equal(stat_of(fixture, "/idempotency").children, 2);
	ungrant(fixture, "/q", "ann");
	become(fixture, &admin, &ann);
	assert_int_equal(create_once(fixture, "/q/", "one"), SYNOD_DENIED);
}

static void
key_of_an_earlier_release_is_not_executed_again(void **state)
{
	const struct operation old_key = {
		.op = OP_CREATE,
		.flags = OP_PARENTS,
		.path = slice_of("/idempotency/ca23f2c22480c43e3d9e491a01a3f224"),
	};
	struct fixture *fixture = *state;
	struct person admin = {.name = "admin"};

	close_ensemble(fixture, &admin);
	create(fixture, "/q");
	assert_int_equal(create_once(fixture, "/q/", "one"), SYNOD_UNSUPPORTED);
	assert_int_equal(write_operation(fixture, &old_key, NULL), SYNOD_OK);
	raise_level(fixture);
	assert_int_equal(create_once(fixture, "/q/", "one"), SYNOD_EXISTS);
	assert_int_equal(stat_of(fixture, "/q").children, 0);
}

static void
nothing_is_created_if_the_key_cannot_be_stored(void **state)
{
	const struct quota_limits limits = {slice_of("/idempotency"), 2, QUOTA_NONE,
	                                    QUOTA_SOFT_PERCENT};
	struct buffer path = BUFFER_EMPTY, text = BUFFER_EMPTY;
	struct operation quota = {.op = OP_PUT, .flags = OP_PARENTS};
	struct fixture *fixture = *state;

	create(fixture, "/q");
	create_ephemeral(fixture, "/idempotency");
	assert_int_equal(create_once(fixture, "/q/", "one"), SYNOD_NO_CHILDREN);
	delete_node(fixture, "/idempotency");
	quota_path(&path, limits.path);
	quota_format(&text, &limits);
	quota.path = buffer_slice(&path);
	quota.data = buffer_slice(&text);
	assert_int_equal(write_operation(fixture, &quota, NULL), SYNOD_OK);
	assert_created(fixture, "/q/", "one", "/q/0000000000");
	assert_int_equal(create_once(fixture, "/q/", "two"), SYNOD_QUOTA);
	assert_created(fixture, "/q/", "one", "/q/0000000000");
	assert_int_equal(stat_of(fixture, "/q").children, 1);
	assert_hash_is_true(fixture);
	buffer_fini(&path);
	buffer_fini(&text);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_set_up, fixture_tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(repeated_key_returns_the_first_result_for_a_day),
		TEST(keys_are_per_user_and_need_only_the_create_permission),
		TEST_AT_LEVEL(key_of_an_earlier_release_is_not_executed_again, 1),
		TEST(nothing_is_created_if_the_key_cannot_be_stored),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
