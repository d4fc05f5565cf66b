/* Writes that lead to a deletion, or end a lock, under access rules and ACLs. */
/* test: subject=access */
#include "tests/unit/namespace/acls.h"

#define RECORD "/services/web/1"

static struct person admin, writer;

/* Continue as a user with every permission but `delete` and `admin`. */
static struct fixture *
as_writer(struct fixture *fixture)
{
	admin = (struct person){.name = "admin"};
	close_ensemble(fixture, &admin);
	grant(fixture, "/", "writer", "read,write,create,lock");
	writer = (struct person){"writer", open_session_of(fixture, "writer", 3), 0};
	become(fixture, &admin, &writer);
	return fixture;
}

static void
giving_a_node_a_lifetime_needs_delete(void **state)
{
	struct fixture *fixture = as_writer(*state);
	const struct operation service = {
		.op = OP_PUT, .path = slice_of("/a"), .kind = NODE_SERVICE};

	assert_int_equal(put(fixture, "/a", "v"), SYNOD_OK);
	assert_int_equal(write_kind(fixture, OP_PUT, "/a", NODE_TTL, 0, 1000), SYNOD_DENIED);
	assert_int_equal(write_kind(fixture, OP_PUT, "/a", NODE_EPHEMERAL, 0, 0), SYNOD_DENIED);
	assert_int_equal(write_kind(fixture, OP_PUT, "/a", NODE_CONTAINER, 0, 0), SYNOD_DENIED);
	assert_int_equal(write_kind(fixture, OP_PUT, "/a", NODE_LEASED, grant_lease(fixture), 0),
	                 SYNOD_DENIED);
	assert_int_equal(write_operation(fixture, &service, NULL), SYNOD_DENIED);
	assert_int_equal(kv_do(fixture, KV_LOCK, "a", kv_session(fixture, true, 0)), SYNOD_DENIED);
	become(fixture, &writer, &admin);
	grant(fixture, "/a", "writer", "write,delete");
	become(fixture, &admin, &writer);
	assert_int_equal(write_kind(fixture, OP_PUT, "/a", NODE_TTL, 0, 1000), SYNOD_OK);
}

static void
creating_and_renewing_need_no_delete(void **state)
{
	struct fixture *fixture = as_writer(*state);
	uint64_t session = kv_session(fixture, true, 0);

	assert_int_equal(write_kind(fixture, OP_PUT, "/ttl", NODE_TTL, 0, 1000), SYNOD_OK);
	assert_int_equal(write_kind(fixture, OP_PUT, "/ttl", NODE_TTL, 0, 1000), SYNOD_OK);
	assert_int_equal(write_kind(fixture, OP_PUT, "/ttl", NODE_TTL, 0, 2000), SYNOD_OK);
	assert_int_equal(write_kind(fixture, OP_PUT, "/ttl", NODE_TTL, 0, 1999), SYNOD_DENIED);
	assert_int_equal(create_ephemeral(fixture, "/own"), SYNOD_OK);
	assert_int_equal(write_kind(fixture, OP_PUT, "/own", NODE_LEASED, session, 0), SYNOD_OK);
	assert_int_equal(kv_do(fixture, KV_LOCK, "key", session), SYNOD_OK);
	assert_int_equal(kv_do(fixture, KV_LOCK, "key", session), SYNOD_OK);
	assert_int_equal(kv_do(fixture, KV_LOCK, "key", kv_session(fixture, true, 0)),
	                 SYNOD_CONFLICT);
	assert_int_equal(revoke_id(fixture, session, false), SYNOD_OK);
	assert_false(exists(fixture, "/key"));
}

static void
making_a_node_collectable_needs_delete(void **state)
{
	struct fixture *fixture = as_writer(*state);
	const struct operation counter = {
		.op = OP_PUT, .path = slice_of("/container"), .sequence_min = 1};

	assert_int_equal(write_node(fixture, OP_ACQUIRE, 0, "/a", NULL), SYNOD_OK);
	assert_int_equal(put(fixture, "/a", "v"), SYNOD_OK);
	assert_int_equal(put(fixture, "/a", NULL), SYNOD_DENIED);
	assert_int_equal(set_acl(fixture, "/a", "world:anyone:crwa"), SYNOD_OK);
	assert_int_equal(put(fixture, "/a", NULL), SYNOD_OK);
	assert_int_equal(set_acl(fixture, "/a", OPEN), SYNOD_DENIED);
	assert_int_equal(create_container(fixture, "/container"), SYNOD_OK);
	assert_int_equal(write_operation(fixture, &counter, NULL), SYNOD_DENIED);
}

static void
the_acl_of_the_parent_protects_an_automatic_node(void **state)
{
	struct fixture *fixture = *state;

	assert_int_equal(create_with_acl(fixture, "/p", NULL, "world:anyone:crwa"), SYNOD_OK);
	assert_int_equal(write_node(fixture, OP_ACQUIRE, 0, "/p/a", NULL), SYNOD_OK);
	assert_int_equal(put(fixture, "/p/a", "v"), SYNOD_OK);
	assert_int_equal(put(fixture, "/p/a", NULL), SYNOD_DENIED);
	assert_int_equal(kv_do(fixture, KV_DELETE, "p/a", 0), SYNOD_DENIED);
}

static void
making_an_existing_instance_expire_needs_delete(void **state)
{
	struct fixture *fixture = as_writer(*state);
	const char *deregisters = "{\"checks\":[{\"deregister_after_ms\" :1000}]}";

	assert_int_equal(put(fixture, RECORD, "{}"), SYNOD_OK);
	assert_int_equal(write_kind(fixture, OP_REGISTER, RECORD, NODE_EPHEMERAL, 0, 0),
	                 SYNOD_DENIED);
	assert_int_equal(put(fixture, RECORD, deregisters), SYNOD_DENIED);
	assert_int_equal(
		put(fixture, RECORD, "{\"checks\":[{\"\\u0064eregister_after_ms\":1000}]}"),
		SYNOD_DENIED);
	assert_int_equal(
		put(fixture, RECORD, "{\"checks\":[{\"output\":\"deregister_after_ms\"}]}"),
		SYNOD_OK);
	assert_int_equal(put(fixture, "/services/web/2", deregisters), SYNOD_OK);
	assert_int_equal(put(fixture, "/services/web/2", deregisters), SYNOD_OK);
}

static void
another_user_cannot_release_a_key_or_take_over_a_node(void **state)
{
	struct fixture *fixture = as_writer(*state);
	uint64_t session;

	become(fixture, &writer, &admin);
	session = kv_session(fixture, false, 0);
	assert_int_equal(kv_do(fixture, KV_LOCK, "a", session), SYNOD_OK);
	assert_int_equal(create_ephemeral(fixture, "/b"), SYNOD_OK);
	become(fixture, &admin, &writer);
	assert_int_equal(kv_do(fixture, KV_UNLOCK, "a", session), SYNOD_CONFLICT);
	assert_int_equal(kv_get(fixture, "a").session, session);
	assert_int_equal(write_kind(fixture, OP_PUT, "/b", NODE_EPHEMERAL, 0, 0), SYNOD_DENIED);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_set_up, fixture_tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(giving_a_node_a_lifetime_needs_delete),
		TEST(creating_and_renewing_need_no_delete),
		TEST(making_a_node_collectable_needs_delete),
		TEST(the_acl_of_the_parent_protects_an_automatic_node),
		TEST(making_an_existing_instance_expire_needs_delete),
		TEST(another_user_cannot_release_a_key_or_take_over_a_node),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
