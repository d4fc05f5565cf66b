/* Which ends of a grant start the lock delay, and that deleting the lock does not end it. */
#include "server/namespace/session/sessions_end.h"
#include "tests/unit/namespace/keys.h"

#define LOCK      "/locks/deep/job"
#define CONTENDER LOCK "/0000000000"
#define DELAY_MS  5000

/* Return a new session that holds PATH with a delay. */
static struct party
hold(struct fixture *fixture, const char *path, uint32_t flags, uint64_t delay_ms)
{
	struct party holder = join(fixture, fixture->slot);

	assert_int_equal(acquire_as(fixture, &holder, path, flags, 0, delay_ms), SYNOD_OK);
	assert_int_not_equal(acquired(fixture).token, 0);
	return holder;
}

static void
become_operator(struct fixture *fixture)
{
	fixture->session = join(fixture, fixture->slot).session;
	fixture->seq = 0;
}

static void
delete_tree(struct fixture *fixture, const char *path)
{
	assert_int_equal(write_node(fixture, OP_DELETE, OP_RECURSIVE, path, NULL), SYNOD_OK);
	assert_false(exists(fixture, path));
}

/* A new waiter gets PATH at END_MS and no sooner, also after a restart. */
static void
assert_granted_at(struct fixture *fixture, const char *path, uint64_t end_ms)
{
	struct party waiter = join(fixture, fixture->slot);
	struct acquired place;

	commit(fixture);
	crash(fixture);
	assert_int_equal(acquire(fixture, &waiter, path), SYNOD_OK);
	place = acquired(fixture);
	if (end_ms > 0) {
		collect_at(fixture, end_ms - 1);
		assert_int_equal(token_of(fixture, place.path), 0);
		collect_at(fixture, end_ms);
	}
	assert_int_not_equal(token_of(fixture, place.path), 0);
	assert_hash_is_true(fixture);
}

static void
assert_delayed_from_level_4(struct fixture *fixture)
{
	assert_granted_at(fixture, LOCK, namespace_level(fixture->namespace) >= 4 ? DELAY_MS : 0);
}

static void
ending_the_session_starts_the_delay(void **state)
{
	struct party holder = hold(*state, LOCK, 0, DELAY_MS);

	become_operator(*state);
	assert_int_equal(revoke_id(*state, holder.session, true), SYNOD_OK);
	assert_delayed_from_level_4(*state);
}

static void
a_restore_starts_the_delay(void **state)
{
	struct fixture *fixture = *state;

	hold(fixture, LOCK, 0, DELAY_MS);
	assert_int_equal(namespace_end_sessions(fixture->namespace, 1), SYNOD_OK);
	fixture->slot++;
	assert_delayed_from_level_4(fixture);
}

static void
deleting_the_contender_and_then_the_lock_keeps_the_delay(void **state)
{
	struct fixture *fixture = *state;

	hold(fixture, LOCK, 0, DELAY_MS);
	become_operator(fixture);
	assert_int_equal(delete_node(fixture, CONTENDER), SYNOD_OK);
	fixture->uptime_ms = 1000;
	assert_int_equal(delete_node(fixture, LOCK), SYNOD_OK);
	assert_delayed_from_level_4(fixture);
}

static void
deleting_an_ancestor_twice_keeps_the_delay(void **state)
{
	struct fixture *fixture = *state;

	hold(fixture, LOCK, 0, DELAY_MS);
	become_operator(fixture);
	delete_tree(fixture, "/locks");
	fixture->uptime_ms = 1000;
	assert_int_equal(create(fixture, "/locks"), SYNOD_OK);
	delete_tree(fixture, "/locks");
	assert_delayed_from_level_4(fixture);
}

static void
a_tombstone_keeps_the_longest_delay_of_each_lock(void **state)
{
	struct fixture fixture;

	(void)state;
	fixture_open_with(&fixture, ":memory:", &(struct namespace_options){.cut_nodes = 2});
	hold(&fixture, LOCK, OP_SHARED, DELAY_MS);
	hold(&fixture, LOCK, OP_SHARED, 1000);
	hold(&fixture, "/locks/short", 0, 2000);
	hold(&fixture, "/locks/plain", 0, 0);
	become_operator(&fixture);
	delete_tree(&fixture, "/locks");
	assert_int_equal(fixture.namespace->cuts.count, 1);
	assert_granted_at(&fixture, "/locks/plain", 0);
	assert_granted_at(&fixture, "/locks/short", 2000);
	assert_granted_at(&fixture, LOCK, DELAY_MS);
	assert_false(exists(&fixture, KV_METADATA_PATH "/locks"));
	fixture_close(&fixture);
}

static void
consul_sessions_obey_the_delay_of_a_deleted_lock(void **state)
{
	struct fixture *fixture = *state;
	uint64_t session = kv_session(fixture, false, 0);

	hold(fixture, "/job", 0, DELAY_MS);
	become_operator(fixture);
	delete_tree(fixture, "/job");
	fixture->uptime_ms = DELAY_MS - 1;
	kv_do(fixture, KV_LOCK, "job", session);
	assert_false(exists(fixture, "/job"));
	fixture->uptime_ms = DELAY_MS;
	kv_do(fixture, KV_LOCK, "job", session);
	assert_int_equal(kv_get(fixture, "job").session, session);
}

static void
a_holder_deletes_its_own_lock_without_a_delay(void **state)
{
	struct party holder = hold(*state, LOCK, 0, DELAY_MS);

	act_as(*state, &holder);
	delete_tree(*state, LOCK);
	assert_granted_at(*state, LOCK, 0);
}

/* Return TOP and COUNT times PART, in a static buffer. */
static const char *
repeated(const char *top, const char *part, unsigned count)
{
	static char path[PATH_SIZE_MAX + 1];
	size_t size = (size_t)snprintf(path, sizeof path, "%s", top);

	while (count-- > 0)
		size += (size_t)snprintf(path + size, sizeof path - size, "%s", part);
	return path;
}

static void
assert_delete_keeps_delay(unsigned level, const char *path, const char *deleted)
{
	struct fixture fixture;
	struct party other;

	fixture_open_at_level(&fixture, level, NULL);
	hold(&fixture, path, 0, DELAY_MS);
	become_operator(&fixture);
	assert_int_equal(write_node(&fixture, OP_DELETE, OP_RECURSIVE, deleted, NULL), SYNOD_OK);
	assert_false(exists(&fixture, path));
	other = join(&fixture, fixture.slot);
	if (level >= 5)
		assert_int_equal(acquire_as(&fixture, &other, path, OP_TRY, 0, 0), SYNOD_HELD);
	assert_granted_at(&fixture, path, level >= 5 ? DELAY_MS : 0);
	fixture_close(&fixture);
}

static void
from_level_5_the_delay_holds_where_no_consul_key_can_have_one(void **state)
{
	(void)state;
	for (unsigned level = 4; level <= LEVEL_NEWEST; level++) {
		assert_delete_keeps_delay(level, "/a/!lock/job", "/a");
		assert_delete_keeps_delay(level, "/a/!delay", "/a/!delay");
		assert_delete_keeps_delay(level, "/a/b/!flags", "/a/b");
		assert_delete_keeps_delay(level, repeated("/a", "/b", 253), "/a");
		assert_delete_keeps_delay(level, repeated("/a", "/b", 254), "/a");
		assert_delete_keeps_delay(level, "/consul/kv/job", "/consul/kv/job");
		assert_delete_keeps_delay(level, "/consul/keys/a/job", "/consul/keys/a");
	}
}

/* The longest path that can be locked, and the deepest that has a delay node of its own. */
static void
the_delay_holds_at_the_longest_paths(void **state)
{
	const unsigned longest = PATH_SIZE_MAX - 1 - SEQUENCE_DIGITS_MAX;

	(void)state;
	assert_delete_keeps_delay(LEVEL_NEWEST, repeated("/a/", "b", longest - 3), "/a");
	assert_delete_keeps_delay(LEVEL_NEWEST, repeated("/a", "/b", 252), "/a");
}

static void
a_substituted_delay_blocks_no_other_lock_and_leaves_no_node(void **state)
{
	struct fixture *fixture = *state;

	hold(fixture, "/a/!lock/job", 0, DELAY_MS);
	become_operator(fixture);
	delete_tree(fixture, "/a");
	assert_true(exists(fixture, KV_METADATA_PATH "/synod"));
	assert_granted_at(fixture, "/a/!lock/other", 0);
	assert_granted_at(fixture, "/a/!lock/job", DELAY_MS);
	assert_false(exists(fixture, KV_METADATA_PATH "/synod"));
}

static void
deleting_everything_keeps_the_delays(void **state)
{
	struct fixture *fixture = *state;

	hold(fixture, LOCK, 0, 1000);
	hold(fixture, "/locks/!lock", 0, DELAY_MS);
	become_operator(fixture);
	delete_tree(fixture, "/locks");
	assert_int_equal(kv_do(fixture, KV_DELETE_TREE, "", 0), SYNOD_OK);
	assert_int_equal(write_node(fixture, OP_DELETE, OP_RECURSIVE, "/consul", NULL), SYNOD_OK);
	assert_granted_at(fixture, LOCK, 1000);
	assert_granted_at(fixture, "/locks/!lock", DELAY_MS);
}

static void
a_lock_among_metadata_keeps_its_delay_when_the_key_is_deleted(void **state)
{
	struct fixture *fixture = *state;
	struct party other;

	hold(fixture, "/consul/keys/a/job", 0, DELAY_MS);
	become_operator(fixture);
	assert_int_equal(create(fixture, "/a"), SYNOD_OK);
	delete_tree(fixture, "/a");
	assert_granted_at(fixture, "/consul/keys/a/job", DELAY_MS);
	other = join(fixture, fixture->slot);
	assert_int_equal(acquire_as(fixture, &other, "/consul/keys/b/!flags", 0, 0, DELAY_MS),
	                 SYNOD_BAD_PATH);
}

static void
a_delete_fails_if_the_delay_cannot_be_stored(void **state)
{
	struct fixture *fixture = *state;

	hold(fixture, "/consul", 0, 0);
	hold(fixture, LOCK, 0, DELAY_MS);
	become_operator(fixture);
	assert_int_equal(write_node(fixture, OP_DELETE, OP_RECURSIVE, "/locks", NULL), SYNOD_HELD);
	assert_int_not_equal(token_of(fixture, CONTENDER), 0);
	delete_tree(fixture, "/consul");
	delete_tree(fixture, "/locks");
	assert_granted_at(fixture, LOCK, DELAY_MS);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST_AT_LEVEL(ending_the_session_starts_the_delay, 3),
		TEST_AT_LEVEL(ending_the_session_starts_the_delay, LEVEL_NEWEST),
		TEST_AT_LEVEL(a_restore_starts_the_delay, LEVEL_NEWEST),
		TEST_AT_LEVEL(deleting_the_contender_and_then_the_lock_keeps_the_delay, 3),
		TEST_AT_LEVEL(deleting_the_contender_and_then_the_lock_keeps_the_delay,
	                      LEVEL_NEWEST),
		TEST_AT_LEVEL(deleting_an_ancestor_twice_keeps_the_delay, 3),
		TEST_AT_LEVEL(deleting_an_ancestor_twice_keeps_the_delay, LEVEL_NEWEST),
		cmocka_unit_test(a_tombstone_keeps_the_longest_delay_of_each_lock),
		TEST_AT_LEVEL(consul_sessions_obey_the_delay_of_a_deleted_lock, LEVEL_NEWEST),
		TEST_AT_LEVEL(a_holder_deletes_its_own_lock_without_a_delay, LEVEL_NEWEST),
		cmocka_unit_test(from_level_5_the_delay_holds_where_no_consul_key_can_have_one),
		cmocka_unit_test(the_delay_holds_at_the_longest_paths),
		TEST_AT_LEVEL(a_substituted_delay_blocks_no_other_lock_and_leaves_no_node,
	                      LEVEL_NEWEST),
		TEST_AT_LEVEL(deleting_everything_keeps_the_delays, LEVEL_NEWEST),
		TEST_AT_LEVEL(a_lock_among_metadata_keeps_its_delay_when_the_key_is_deleted,
	                      LEVEL_NEWEST),
		TEST_AT_LEVEL(a_delete_fails_if_the_delay_cannot_be_stored, LEVEL_NEWEST),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
