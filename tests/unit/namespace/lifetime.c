/* The collection of automatic nodes, and native and Consul locks on one path. */
#include "tests/unit/namespace/acls.h"

#define MINUTE_MS UINT64_C(60000)
#define NO_WRITE  "world:anyone:cdra"

/* Return the token, or 0 if the session waits. */
static uint64_t
lock(struct fixture *fixture, const char *path)
{
	assert_int_equal(write_node(fixture, OP_ACQUIRE, 0, path, NULL), SYNOD_OK);
	return acquired(fixture).token;
}

static void
unlock(struct fixture *fixture, const char *path)
{
	assert_int_equal(write_node(fixture, OP_RELEASE, 0, path, NULL), SYNOD_OK);
}

/* Restart, and collect as the leader would after DURATION_MS. */
static void
pass_time(struct fixture *fixture, uint64_t duration_ms)
{
	commit(fixture);
	crash(fixture);
	fixture->uptime_ms += duration_ms;
	for (int i = 0; namespace_next_due_ms(fixture->namespace) <= fixture->uptime_ms; i++) {
		assert_true(i < 10);
		collect(fixture);
	}
	assert_hash_is_true(fixture);
}

static void
a_lock_is_collected_with_the_parents_that_it_created(void **state)
{
	struct fixture *fixture = *state;

	assert_int_equal(create(fixture, "/app"), SYNOD_OK);
	lock(fixture, "/app/orders/17/lock");
	unlock(fixture, "/app/orders/17/lock");
	pass_time(fixture, MINUTE_MS - 1);
	assert_true(exists(fixture, "/app/orders/17/lock"));
	pass_time(fixture, 1);
	assert_false(exists(fixture, "/app/orders"));
	pass_time(fixture, MINUTE_MS);
	assert_true(exists(fixture, "/app"));
}

static void
data_and_acls_keep_automatic_nodes_until_they_are_removed(void **state)
{
	struct fixture *fixture = *state;

	lock(fixture, "/a/b");
	assert_int_equal(put(fixture, "/a", ""), SYNOD_OK);
	unlock(fixture, "/a/b");
	assert_int_equal(set_acl(fixture, "/a/b", NO_WRITE), SYNOD_OK);
	pass_time(fixture, MINUTE_MS);
	assert_int_equal(set_acl(fixture, "/a/b", OPEN), SYNOD_OK);
	pass_time(fixture, MINUTE_MS);
	assert_false(exists(fixture, "/a/b"));
	assert_data(fixture, "/a", "");
	assert_int_equal(put(fixture, "/a", NULL), SYNOD_OK);
	pass_time(fixture, MINUTE_MS);
	assert_false(exists(fixture, "/a"));
}

static void
locking_leaves_a_persistent_node_persistent(void **state)
{
	struct fixture *fixture = *state;
	struct batch batch = {0};

	assert_int_equal(create(fixture, "/a"), SYNOD_OK);
	batch_add(&batch, THEN, OP_ACQUIRE, 0, "/a", NULL);
	batch_add(&batch, THEN, OP_DELETE, 0, "/missing", NULL);
	assert_int_equal(batch_run(fixture, &batch), SYNOD_NOT_FOUND);
	assert_int_equal(stat_of(fixture, "/a").kind, NODE_PERSISTENT);
	assert_true(lock(fixture, "/a") != 0);
	assert_int_equal(stat_of(fixture, "/a").token, 0);
	pass_time(fixture, MINUTE_MS);
	unlock(fixture, "/a");
	pass_time(fixture, MINUTE_MS);
	assert_int_equal(stat_of(fixture, "/a").version, 0);
	assert_int_equal(create(fixture, "/a/child"), SYNOD_OK);
	assert_int_equal(put(fixture, "/services/web/1", "{}"), SYNOD_OK);
	assert_int_equal(write_node(fixture, OP_ACQUIRE, 0, "/services/web/1", NULL),
	                 SYNOD_NOT_A_LOCK);
}

static void
the_upgrade_saves_values_that_were_due(void **state)
{
	struct fixture *fixture = *state;

	lock(fixture, "/old/lost");
	assert_int_equal(put(fixture, "/old/lost", "v"), SYNOD_OK);
	unlock(fixture, "/old/lost");
	pass_time(fixture, MINUTE_MS);
	assert_false(exists(fixture, "/old/lost"));
	lock(fixture, "/lock");
	assert_int_equal(put(fixture, "/lock", "v"), SYNOD_OK);
	unlock(fixture, "/lock");
	assert_int_equal(write_kind(fixture, OP_CREATE, "/service", NODE_SERVICE, 0, 0), SYNOD_OK);
	assert_int_equal(create(fixture, "/service/a"), SYNOD_OK);
	assert_int_equal(delete_node(fixture, "/service/a"), SYNOD_OK);
	raise_level(fixture);
	pass_time(fixture, MINUTE_MS);
	assert_data(fixture, "/lock", "v");
	assert_data(fixture, "/service", "kind");
	assert_true(exists(fixture, "/old"));
}

static void
a_key_held_since_level_2_outlasts_the_lifetime_of_its_node(void **state)
{
	struct fixture *fixture = *state;
	uint64_t session = kv_session(fixture, false, 0), lease = grant_lease(fixture);

	assert_int_equal(create_ttl(fixture, "/ttl", 1000), SYNOD_OK);
	assert_int_equal(create_leased(fixture, "/leased", lease), SYNOD_OK);
	assert_int_equal(kv_do(fixture, KV_LOCK, "ttl", session), SYNOD_OK);
	assert_int_equal(kv_do(fixture, KV_LOCK, "leased", session), SYNOD_OK);
	raise_level(fixture);
	pass_time(fixture, MINUTE_MS);
	assert_int_equal(revoke_id(fixture, lease, false), SYNOD_OK);
	assert_int_equal(kv_get(fixture, "ttl").session, session);
	assert_int_equal(kv_get(fixture, "leased").session, session);
}

static void
a_consul_release_or_delete_grants_the_native_waiter(void **state)
{
	struct fixture *fixture = *state;
	uint64_t session = kv_session(fixture, false, 15);

	assert_int_equal(kv_do(fixture, KV_LOCK, "a", session), SYNOD_OK);
	assert_int_equal(write_node(fixture, OP_ACQUIRE, OP_TRY, "/a", NULL), SYNOD_HELD);
	assert_int_equal(lock(fixture, "/a"), 0);
	pass_time(fixture, MINUTE_MS);
	assert_int_equal(kv_do(fixture, KV_LOCK, "a", session), SYNOD_OK);
	assert_int_equal(kv_do(fixture, KV_UNLOCK, "a", session), SYNOD_OK);
	assert_int_equal(token_of(fixture, "/a/0000000000"), fixture->slot);
	assert_int_equal(kv_do(fixture, KV_LOCK, "a", session), SYNOD_CONFLICT);
	unlock(fixture, "/a");
	assert_int_equal(kv_do(fixture, KV_LOCK, "a", session), SYNOD_OK);
	assert_int_equal(lock(fixture, "/a"), 0);
	assert_int_equal(kv_do(fixture, KV_DELETE, "a", 0), SYNOD_OK);
	assert_int_equal(token_of(fixture, "/a/0000000001"), fixture->slot);
}

static void
a_consul_lock_delay_binds_native_clients(void **state)
{
	struct fixture *fixture = *state;
	uint64_t session = kv_session(fixture, true, 15);

	assert_int_equal(kv_do(fixture, KV_LOCK, "a", session), SYNOD_OK);
	assert_int_equal(revoke_id(fixture, session, false), SYNOD_OK);
	assert_int_equal(lock(fixture, "/a"), 0);
	assert_int_equal(put(fixture, "/a", "v"), SYNOD_OK);
	pass_time(fixture, 14999);
	assert_int_equal(token_of(fixture, "/a/0000000000"), 0);
	pass_time(fixture, 1);
	assert_true(token_of(fixture, "/a/0000000000") != 0);
}

static void
a_native_lock_delay_binds_consul_sessions(void **state)
{
	struct fixture *fixture = *state;
	uint64_t session = kv_session(fixture, false, 0);
	struct party holder = join(fixture, 2), other = join(fixture, 3);

	assert_int_equal(put(fixture, "/a", "v"), SYNOD_OK);
	assert_int_equal(acquire_as(fixture, &holder, "/a", 0, 0, 5000), SYNOD_OK);
	assert_int_equal(expire(fixture, &holder), SYNOD_OK);
	act_as(fixture, &other);
	assert_int_equal(kv_do(fixture, KV_LOCK, "a", session), SYNOD_CONFLICT);
	assert_int_equal(kv_first(fixture).failure, KV_DELAYED);
	pass_time(fixture, 5000);
	assert_int_equal(stat_of(fixture, "/a").kind, NODE_PERSISTENT);
	assert_int_equal(kv_do(fixture, KV_LOCK, "a", session), SYNOD_OK);
}

static void
only_deleting_its_metadata_frees_a_held_key(void **state)
{
	struct fixture *fixture = *state;

	assert_int_equal(kv_do(fixture, KV_LOCK, "a", kv_session(fixture, false, 0)), SYNOD_OK);
	assert_int_equal(lock(fixture, "/a"), 0);
	assert_int_equal(create(fixture, "/consul/keys/a/!lock/x"), SYNOD_BAD_ARGUMENT);
	assert_int_equal(
		write_node(fixture, OP_CREATE, OP_SEQUENTIAL, "/consul/keys/a/!lock/", NULL),
		SYNOD_BAD_ARGUMENT);
	assert_int_equal(
		write_kind(fixture, OP_PUT, "/consul/keys/a/!lock/h0000000000", NODE_TTL, 0, 1),
		SYNOD_BAD_ARGUMENT);
	assert_int_equal(write_node(fixture, OP_DELETE, OP_RECURSIVE, "/consul", NULL), SYNOD_OK);
	pass_time(fixture, 10000);
	assert_true(token_of(fixture, "/a/0000000000") != 0);
}

static void
consul_refuses_an_unchanged_value_on_an_expiring_node(void **state)
{
	struct fixture *fixture = *state;

	assert_int_equal(create_ttl(fixture, "/a", 1000), SYNOD_OK);
	assert_int_equal(put(fixture, "/a", "v"), SYNOD_OK);
	assert_int_equal(kv_do(fixture, KV_SET, "a", 0), SYNOD_BAD_ARGUMENT);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_set_up, fixture_tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_lock_is_collected_with_the_parents_that_it_created),
		TEST(data_and_acls_keep_automatic_nodes_until_they_are_removed),
		TEST(locking_leaves_a_persistent_node_persistent),
		TEST_AT_LEVEL(the_upgrade_saves_values_that_were_due, 2),
		TEST_AT_LEVEL(a_key_held_since_level_2_outlasts_the_lifetime_of_its_node, 2),
		TEST(a_consul_release_or_delete_grants_the_native_waiter),
		TEST(a_consul_lock_delay_binds_native_clients),
		TEST(a_native_lock_delay_binds_consul_sessions),
		TEST(only_deleting_its_metadata_frees_a_held_key),
		TEST(consul_refuses_an_unchanged_value_on_an_expiring_node),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
