/* A lock blocks the paths above and below it only while it is in use. */
#include "server/namespace/collect.h"
#include "tests/unit/namespace/keys.h"

static int
try_lock(struct fixture *fixture, const char *path)
{
	return write_node(fixture, OP_ACQUIRE, OP_TRY, path, NULL);
}

static void
lock_and_release(struct fixture *fixture, const char *path)
{
	assert_int_equal(try_lock(fixture, path), SYNOD_OK);
	assert_int_equal(write_node(fixture, OP_RELEASE, 0, path, NULL), SYNOD_OK);
}

static void
released_locks_give_way_and_leave_nothing_behind(void **state)
{
	static const char *const paths[] = {"/db/users", "/db/a/b/c", "/db", "/db/x/y", "/db/x"};
	struct fixture *fixture = *state;

	for (size_t i = 0; i < sizeof paths / sizeof *paths; i++)
		lock_and_release(fixture, paths[i]);
	assert_hash_is_true(fixture);
	assert_int_equal(collect_at(fixture, CONTAINER_LINGER_MS), 1);
	collect(fixture);
	assert_false(exists(fixture, "/db"));
}

static void
released_locks_block_their_neighbours(void **state)
{
	lock_and_release(*state, "/db/users");
	assert_int_equal(try_lock(*state, "/db"), SYNOD_NOT_A_LOCK);
	assert_int_equal(try_lock(*state, "/db/users/1"), SYNOD_BAD_ARGUMENT);
}

static void
values_can_be_written_below_a_released_lock(void **state)
{
	lock_and_release(*state, "/native");
	lock_and_release(*state, "/key");
	assert_int_equal(put(*state, "/native/a", "v"), SYNOD_OK);
	assert_int_equal(kv_do(*state, KV_SET, "key/a", 0), SYNOD_OK);
	collect_at(*state, CONTAINER_LINGER_MS);
	assert_data(*state, "/native/a", "v");
	assert_data(*state, "/key/a", "v");
	assert_int_equal(try_lock(*state, "/native"), SYNOD_NOT_A_LOCK);
}

static void
a_lock_deletes_no_value_and_no_created_node(void **state)
{
	lock_and_release(*state, "/a/unused");
	lock_and_release(*state, "/a/value");
	assert_int_equal(put(*state, "/a/value", ""), SYNOD_OK);
	assert_int_equal(try_lock(*state, "/a"), SYNOD_NOT_A_LOCK);
	assert_true(exists(*state, "/a/unused"));
	assert_int_equal(write_node(*state, OP_CREATE, OP_PARENTS, "/b/created", NULL), SYNOD_OK);
	lock_and_release(*state, "/b/created");
	assert_int_equal(try_lock(*state, "/b"), SYNOD_NOT_A_LOCK);
}

static void
a_refused_request_deletes_nothing(void **state)
{
	lock_and_release(*state, "/db/users");
	assert_int_equal(kv_do(*state, KV_LOCK, "db", kv_session(*state, false, 0)), SYNOD_OK);
	assert_int_equal(try_lock(*state, "/db"), SYNOD_HELD);
	assert_true(exists(*state, "/db/users"));
	assert_hash_is_true(*state);
}

static void
assert_neighbours_are_refused(struct fixture *fixture, struct party *party)
{
	assert_int_equal(acquire(fixture, party, "/db"), SYNOD_NOT_A_LOCK);
	assert_int_equal(acquire(fixture, party, "/db/users/1"), SYNOD_BAD_ARGUMENT);
}

static void
a_lock_is_in_use_until_its_delay_ends(void **state)
{
	struct fixture *fixture = *state;
	struct party holder = join(fixture, 1), other = join(fixture, 2);

	assert_int_equal(acquire_as(fixture, &holder, "/db/users", 0, 0, 5000), SYNOD_OK);
	assert_neighbours_are_refused(fixture, &other);
	assert_int_equal(expire(fixture, &holder), SYNOD_OK);
	fixture->uptime_ms = 4999;
	assert_neighbours_are_refused(fixture, &other);
	fixture->uptime_ms = 5000;
	take(fixture, &other, "/db/users/1");
	assert_int_equal(stat_of(fixture, "/db/users").delay_ms, 0);
}

/* Release /db/users.  Continue as a user who may lock /db, and has only RIGHTS at PATH. */
static struct fixture *
as_user_with(struct fixture *fixture, const char *rights, const char *path)
{
	struct person admin = {.name = "admin"}, user = {.name = "ann"};

	close_ensemble(fixture, &admin);
	grant(fixture, "/db", "ann", "lock");
	grant(fixture, path, "ann", rights);
	lock_and_release(fixture, "/db/users");
	user.session = open_session_of(fixture, "ann", 3);
	become(fixture, &admin, &user);
	return fixture;
}

static void
removing_a_released_lock_needs_the_lock_permission_there(void **state)
{
	struct fixture *fixture = as_user_with(*state, "read", "/db/users");

	assert_int_equal(try_lock(fixture, "/db"), SYNOD_NOT_A_LOCK);
	assert_true(exists(fixture, "/db/users"));
}

static void
rules_on_other_paths_do_not_keep_a_released_lock(void **state)
{
	assert_int_equal(try_lock(as_user_with(*state, "none", "/db/secret"), "/db"), SYNOD_OK);
}

static void
a_hidden_released_lock_looks_like_a_held_one(void **state)
{
	assert_int_equal(try_lock(as_user_with(*state, "none", "/db/users"), "/db"),
	                 SYNOD_NOT_A_LOCK);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST_AT_LEVEL(released_locks_give_way_and_leave_nothing_behind, LEVEL_NEWEST),
		TEST_AT_LEVEL(released_locks_block_their_neighbours, 3),
		TEST_AT_LEVEL(values_can_be_written_below_a_released_lock, LEVEL_NEWEST),
		TEST_AT_LEVEL(a_lock_deletes_no_value_and_no_created_node, LEVEL_NEWEST),
		TEST_AT_LEVEL(a_refused_request_deletes_nothing, LEVEL_NEWEST),
		TEST_AT_LEVEL(a_lock_is_in_use_until_its_delay_ends, LEVEL_NEWEST),
		TEST_AT_LEVEL(removing_a_released_lock_needs_the_lock_permission_there,
	                      LEVEL_NEWEST),
		TEST_AT_LEVEL(rules_on_other_paths_do_not_keep_a_released_lock, LEVEL_NEWEST),
		TEST_AT_LEVEL(a_hidden_released_lock_looks_like_a_held_one, LEVEL_NEWEST),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
