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

/* Continue as a user with RIGHTS at PATH, and a second rule unless its path is NULL. */
static void
become_with_rules(struct fixture *fixture, const char *path, const char *rights,
                  const char *second_path, const char *second_rights)
{
	admin = (struct person){.name = "admin"};
	close_ensemble(fixture, &admin);
	assert_int_equal(kv_do(fixture, KV_SET, "services/web/password", 0), SYNOD_OK);
	assert_int_equal(kv_do(fixture, KV_SET, "services/web/port", 0), SYNOD_OK);
	grant(fixture, path, "writer", rights);
	if (second_path != NULL)
		grant(fixture, second_path, "writer", second_rights);
	writer = (struct person){"writer", open_session_of(fixture, "writer", 3), 0};
	become(fixture, &admin, &writer);
}

static int
read_node(struct fixture *fixture, uint8_t op, const char *path)
{
	return read_operation(fixture, &(struct operation){.op = op, .path = slice_of(path)}, NULL);
}

static void
rules_of_the_catalog_open_no_key(void **state)
{
	struct fixture *fixture = *state;
	int expected = level_has(namespace_level(fixture->namespace), RULE_KV_APART_FROM_CATALOG)
	                       ? SYNOD_DENIED
	                       : SYNOD_OK;

	become_with_rules(fixture, "/services", "read,write,create,delete", "/consul", "read");
	assert_int_equal(put(fixture, RECORD, "{}"), SYNOD_OK);
	assert_int_equal(kv_do(fixture, KV_GET, "services/web/password", 0), expected);
	assert_int_equal(kv_do(fixture, KV_GET_TREE, "services/", 0), expected);
	assert_int_equal(read_node(fixture, OP_GET, KV_SERVICES_PATH "/web/password"), expected);
	assert_int_equal(read_node(fixture, OP_LIST, KV_SERVICES_PATH), expected);
	assert_int_equal(kv_do(fixture, KV_SET, "services/web/password", 0), expected);
	assert_int_equal(kv_do(fixture, KV_DELETE_TREE, "services/web/", 0), expected);
}

static void
a_rule_at_its_node_opens_a_key_but_not_the_catalog(void **state)
{
	struct fixture *fixture = *state;

	become_with_rules(fixture, KV_SERVICES_PATH "/web", "read,write,create,delete", "/services",
	                  "none");
	assert_int_equal(kv_do(fixture, KV_GET, "services/web/password", 0), SYNOD_OK);
	assert_int_equal(kv_do(fixture, KV_SET, "services/web/a//b", 0), SYNOD_OK);
	assert_int_equal(kv_do(fixture, KV_SET, "services/db/port", 0), SYNOD_DENIED);
	assert_int_equal(put(fixture, RECORD, "{}"), SYNOD_DENIED);
	assert_int_equal(kv_do(fixture, KV_DELETE_TREE, "services/web/", 0), SYNOD_OK);
}

static void
assert_only_the_password_is_hidden(struct fixture *fixture)
{
	assert_int_equal(kv_do(fixture, KV_GET, "services/web/port", 0), SYNOD_OK);
	assert_int_equal(kv_do(fixture, KV_GET, "services/web/password", 0), SYNOD_DENIED);
	assert_int_equal(kv_do(fixture, KV_GET_TREE, "services/web/pa", 0), SYNOD_OK);
	assert_null(kv_first(fixture).key.bytes);
	assert_int_equal(kv_do(fixture, KV_DELETE_TREE, "services/", 0), SYNOD_DENIED);
	assert_int_equal(read_node(fixture, OP_COUNT, KV_SERVICES_PATH "/web"), SYNOD_DENIED);
}

static void
a_rule_of_the_catalog_still_hides_a_key(void **state)
{
	become_with_rules(*state, "/", "read,write,delete", "/services/web/password", "none");
	assert_only_the_password_is_hidden(*state);
}

static void
a_rule_at_its_node_hides_a_key(void **state)
{
	become_with_rules(*state, "/", "read,write,delete", KV_SERVICES_PATH "/web/password",
	                  "none");
	assert_only_the_password_is_hidden(*state);
}

static void
enabling_access_control_needs_the_key_once_an_acl_has_hidden_a_node(void **state)
{
	struct fixture *fixture = *state;

	assert_int_equal(create_with_acl(fixture, "/readable", "v", "world:anyone:r"), SYNOD_OK);
	assert_int_equal(create_with_acl(fixture, "/hidden", "v", "ip:192.0.2.1:r"), SYNOD_OK);
	assert_int_equal(put(fixture, ACCESS_CLOSED_PATH, ""), SYNOD_DENIED);
	assert_int_equal(put(fixture, ACCESS_CLOSED_PATH "/x", ""), SYNOD_DENIED);
	assert_int_equal(delete_node(fixture, "/hidden"), SYNOD_OK);
	assert_int_equal(put(fixture, ACCESS_CLOSED_PATH, ""), SYNOD_DENIED);
}

static void
enabling_access_control_needs_no_key_below_level_8(void **state)
{
	struct fixture *fixture = *state;

	assert_int_equal(create_with_acl(fixture, "/hidden", "v", "ip:192.0.2.1:r"), SYNOD_OK);
	assert_int_equal(put(fixture, ACCESS_CLOSED_PATH, ""), SYNOD_OK);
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
		TEST(rules_of_the_catalog_open_no_key),
		TEST_AT_LEVEL(rules_of_the_catalog_open_no_key, 7),
		TEST(a_rule_at_its_node_opens_a_key_but_not_the_catalog),
		TEST(a_rule_of_the_catalog_still_hides_a_key),
		TEST(a_rule_at_its_node_hides_a_key),
		TEST(enabling_access_control_needs_the_key_once_an_acl_has_hidden_a_node),
		TEST_AT_LEVEL(enabling_access_control_needs_no_key_below_level_8, 7),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
