/* The ACLs of a node also protect the nodes that Synod keeps about it. */
/* test: subject=access */
#include "shared/protocol/check_nodes.h"
#include "tests/unit/namespace/acls.h"
#include "tests/unit/namespace/batch.h"

#define SECRET     "the secret"
#define RECORD     "/services/web/mine"
#define CHECKS     CHECK_NODES_PATH "/web/mine"
#define DEFINITION CHECKS "/http"

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static int
set_up(void **state)
{
	const struct namespace_options options = {.cut_nodes = 4, .purge_nodes = 2};
	struct fixture *fixture = check_calloc(1, sizeof *fixture);

	fixture_open_with(fixture, ":memory:", &options);
	*state = fixture;
	return 0;
}

static int
tear_down(void **state)
{
	assert_hash_is_true(*state);
	return fixture_tear_down(state);
}

static bool
result_has(const struct fixture *fixture, const char *text)
{
	return memmem(fixture->result.bytes, fixture->result.size, text, strlen(text)) != NULL;
}

static int
ask(struct fixture *fixture, uint8_t op, uint32_t flags, const char *path)
{
	const struct operation operation = {.op = op, .flags = flags, .path = slice_of(path)};

	return read_operation(fixture, &operation, NULL);
}

static bool
log_has(struct fixture *fixture, const char *path, const char *text)
{
	assert_int_equal(ask(fixture, OP_LOG, OP_RECURSIVE | OP_WITH_DATA, path), SYNOD_OK);
	return result_has(fixture, text);
}

static int
get_in_transaction(struct fixture *fixture, const char *path)
{
	struct batch batch = {0};

	batch_add(&batch, THEN, OP_GET, 0, path, NULL);
	return batch_run(fixture, &batch);
}

static bool
listing_has(struct fixture *fixture, const char *path, const char *text)
{
	assert_int_equal(ask(fixture, OP_LIST, OP_WITH_DATA, path), SYNOD_OK);
	return result_has(fixture, text);
}

/* Alice gives PATH an ACL, and Bob makes the further requests. */
static void
protect(struct fixture *fixture, const char *path, const char *acl)
{
	identify(fixture, ALICE);
	assert_int_equal(set_acl(fixture, path, acl), SYNOD_OK);
	identify(fixture, BOB);
}

/* ---- check nodes ---- */

static int
register_check(struct fixture *fixture, const char *path, const char *content, uint64_t lease)
{
	const struct check_node_change change = {CHECK_NODE_SET, slice_of("http"),
	                                         slice_of(content), lease};
	struct operation operation = {.op = OP_REGISTER,
	                              .path = slice_of(path),
	                              .data = slice_of("{}"),
	                              .address = slice_of("10.0.0.7")};
	struct buffer checks = BUFFER_EMPTY;
	int error;

	check_changes_encode(&checks, &change, 1);
	operation.checks = buffer_slice(&checks);
	error = write_operation(fixture, &operation, NULL);
	buffer_fini(&checks);
	return error;
}

static void
assert_reads_of_checks(struct fixture *fixture, int expected)
{
	const struct condition guess = {.kind = CONDITION_DATA,
	                                .relation = RELATION_NOT_EQUAL,
	                                .path = slice_of(DEFINITION),
	                                .data = slice_of("guess")};
	struct batch batch = {0};

	assert_int_equal(ask(fixture, OP_GET, 0, DEFINITION), expected);
	assert_int_equal(ask(fixture, OP_LOG, OP_WITH_DATA, DEFINITION), expected);
	assert_int_equal(listing_has(fixture, CHECKS, SECRET), expected == SYNOD_OK);
	assert_int_equal(get_in_transaction(fixture, DEFINITION), expected);
	batch_if(&batch, &guess);
	assert_int_equal(batch_run(fixture, &batch), expected);
}

static void
an_acl_that_hides_an_instance_hides_its_checks(void **state)
{
	static const char *const paths[] = {RECORD, "/services/web", "/services"};
	struct fixture *fixture = *state;

	assert_int_equal(register_check(fixture, RECORD, SECRET, 0), SYNOD_OK);
	for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
		protect(fixture, paths[i], ONLY_ALICE);
		assert_reads_of_checks(fixture, SYNOD_DENIED);
		assert_false(log_has(fixture, "/", SECRET));
		identify(fixture, ALICE);
		assert_reads_of_checks(fixture, SYNOD_OK);
		assert_true(log_has(fixture, "/", SECRET));
		protect(fixture, paths[i], OPEN);
		assert_reads_of_checks(fixture, SYNOD_OK);
	}
}

static void
other_acls_hide_no_checks(void **state)
{
	struct fixture *fixture = *state;

	assert_int_equal(register_check(fixture, RECORD, SECRET, 0), SYNOD_OK);
	assert_int_equal(register_check(fixture, RECORD "2", "other", 0), SYNOD_OK);
	assert_int_equal(put(fixture, RECORD "/http", ""), SYNOD_OK);
	protect(fixture, RECORD "2", ONLY_ALICE);
	protect(fixture, RECORD "/http", ONLY_ALICE);
	protect(fixture, RECORD, "world:anyone:r");
	assert_reads_of_checks(fixture, SYNOD_OK);
	assert_true(log_has(fixture, CHECK_NODES_PATH, SECRET));
}

static void
the_checks_of_deleted_instances_stay_hidden(void **state)
{
	struct fixture *fixture = *state;

	for (char path[] = RECORD "0"; path[sizeof path - 2] < '6'; path[sizeof path - 2]++) {
		assert_int_equal(register_check(fixture, path, SECRET, 0), SYNOD_OK);
		protect(fixture, path, ONLY_ALICE);
	}
	identify(fixture, ALICE);
	assert_int_equal(write_node(fixture, OP_DELETE, 0, RECORD "0", NULL), SYNOD_OK);
	assert_int_equal(write_node(fixture, OP_DELETE, OP_RECURSIVE, "/services/web", NULL),
	                 SYNOD_OK);
	identify(fixture, BOB);
	assert_int_equal(register_check(fixture, RECORD "0", "successor", 0), SYNOD_OK);
	for (int i = 0; i < 10; i++) {
		assert_false(log_has(fixture, CHECK_NODES_PATH, SECRET));
		assert_true(result_has(fixture, "successor"));
		collect(fixture);
	}
}

static void
check_nodes_do_not_name_the_instances_of_a_hidden_service(void **state)
{
	struct fixture *fixture = *state;
	const struct operation owned = {
		.op = OP_OWNED, .path = slice_of("/"), .owner = grant_lease(fixture)};

	assert_int_equal(register_check(fixture, RECORD, "", owned.owner), SYNOD_OK);
	protect(fixture, "/services/web", ONLY_ALICE);
	assert_false(listing_has(fixture, CHECK_NODES_PATH "/web", "mine"));
	assert_false(log_has(fixture, "/", "mine"));
	assert_int_equal(read_operation(fixture, &owned, NULL), SYNOD_OK);
	assert_false(result_has(fixture, "mine"));
	identify(fixture, ALICE);
	assert_int_equal(read_operation(fixture, &owned, NULL), SYNOD_OK);
	assert_true(result_has(fixture, "mine"));
}

static void
only_a_writer_of_the_instance_changes_its_checks(void **state)
{
	struct fixture *fixture = *state;

	assert_int_equal(register_check(fixture, RECORD, SECRET, 0), SYNOD_OK);
	protect(fixture, RECORD, "world:anyone:r");
	assert_int_equal(register_check(fixture, RECORD, "forged", 0), SYNOD_DENIED);
	assert_int_equal(put(fixture, DEFINITION, "forged"), SYNOD_RESERVED);
	assert_int_equal(write_node(fixture, OP_DELETE, OP_RECURSIVE, CHECKS, NULL),
	                 SYNOD_RESERVED);
	assert_data(fixture, DEFINITION, "10.0.0.7\n" SECRET);
}

static void
checks_are_hidden_from_level_8(void **state)
{
	struct fixture *fixture = *state;

	assert_int_equal(register_check(fixture, RECORD, SECRET, 0), SYNOD_OK);
	protect(fixture, RECORD, ONLY_ALICE);
	assert_reads_of_checks(fixture, SYNOD_OK);
	raise_level_to(fixture, 8);
	assert_reads_of_checks(fixture, SYNOD_DENIED);
	assert_false(log_has(fixture, "/", SECRET));
}

/* ---- Consul's keys ---- */

#define FLAGS KV_METADATA_PATH "/app/leader/" KV_FLAGS
#define LOCK  KV_METADATA_PATH "/app/leader/" KV_LOCK_NODE

static void
hold_key(struct fixture *fixture, const char *key)
{
	const struct kv_operation lock = {.verb = KV_LOCK,
	                                  .key = slice_of(key),
	                                  .value = slice_of("v"),
	                                  .flags = 424242,
	                                  .session = kv_session(fixture, false, 0)};

	assert_int_equal(kv_one(fixture, lock), SYNOD_OK);
}

static void
assert_reads_of_metadata(struct fixture *fixture, int expected)
{
	assert_int_equal(ask(fixture, OP_GET, 0, FLAGS), expected);
	assert_int_equal(listing_has(fixture, KV_METADATA_PATH "/app/leader", "424242"),
	                 expected == SYNOD_OK);
	assert_int_equal(listing_has(fixture, LOCK, "h0000000000"), expected == SYNOD_OK);
	assert_int_equal(ask(fixture, OP_GET, 0, LOCK "/h0000000000"), expected);
	assert_int_equal(get_in_transaction(fixture, FLAGS), expected);
}

static void
an_acl_that_hides_a_key_hides_its_flags_and_lock(void **state)
{
	struct fixture *fixture = *state;

	hold_key(fixture, "app/leader");
	protect(fixture, "/app/leader", ONLY_ALICE);
	assert_reads_of_metadata(fixture, SYNOD_DENIED);
	assert_false(log_has(fixture, "/consul", "424242"));
	assert_true(listing_has(fixture, KV_METADATA_PATH "/app", "leader"));
	identify(fixture, ALICE);
	assert_reads_of_metadata(fixture, SYNOD_OK);
	assert_true(log_has(fixture, "/consul", "424242"));
}

static void
only_a_writer_of_the_key_changes_its_flags(void **state)
{
	static const char *const folders[] = {"/consul", KV_METADATA_PATH "/app", FLAGS};
	struct fixture *fixture = *state;

	hold_key(fixture, "app/leader");
	hold_key(fixture, "app/other");
	protect(fixture, "/app/leader", ONLY_ALICE);
	assert_int_equal(put(fixture, FLAGS, "1"), SYNOD_DENIED);
	for (size_t i = 0; i < sizeof folders / sizeof folders[0]; i++)
		assert_int_equal(write_node(fixture, OP_DELETE, OP_RECURSIVE, folders[i], NULL),
		                 SYNOD_DENIED);
	assert_int_equal(put(fixture, KV_METADATA_PATH "/app/other/" KV_FLAGS, "1"), SYNOD_OK);
	identify(fixture, ALICE);
	assert_int_equal(delete_node(fixture, FLAGS), SYNOD_OK);
}

/* As in the ordinary tree, a client that knows the name can still read the key. */
static void
the_acl_of_a_parent_hides_the_names_of_keys(void **state)
{
	struct fixture *fixture = *state;

	hold_key(fixture, "app/leader");
	protect(fixture, "/app", ONLY_ALICE);
	assert_false(listing_has(fixture, KV_METADATA_PATH "/app", "leader"));
	assert_false(log_has(fixture, "/", "leader"));
	assert_int_equal(kv_get(fixture, "app/leader").flags, 424242);
	assert_reads_of_metadata(fixture, SYNOD_OK);
	identify(fixture, ALICE);
	assert_int_equal(kv_do(fixture, KV_DELETE_TREE, "app", 0), SYNOD_OK);
	identify(fixture, BOB);
	assert_false(log_has(fixture, "/consul", "leader"));
	hold_key(fixture, "top");
	protect(fixture, "/", ONLY_ALICE);
	assert_false(listing_has(fixture, KV_METADATA_PATH, "top"));
}

static void
keys_at_unusual_places_are_protected(void **state)
{
	static const char *const keys[] = {KV_LOCK_NODE, "services/web", "dir/", "a/" KV_FLAGS};
	struct fixture *fixture = *state;
	struct kv_text node, flags;

	for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
		hold_key(fixture, keys[i]);
		assert_true(kv_key_to_node(slice_of(keys[i]), &node));
		kv_metadata_of(kv_slice(&node), &flags);
		kv_text_join(&flags, slice_of(KV_FLAGS));
		assert_int_equal(ask(fixture, OP_GET, 0, flags.bytes), SYNOD_OK);
		protect(fixture, node.bytes, ONLY_ALICE);
		assert_int_equal(ask(fixture, OP_GET, 0, flags.bytes), SYNOD_DENIED);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(an_acl_that_hides_an_instance_hides_its_checks),
		TEST(other_acls_hide_no_checks),
		TEST(the_checks_of_deleted_instances_stay_hidden),
		TEST(check_nodes_do_not_name_the_instances_of_a_hidden_service),
		TEST(only_a_writer_of_the_instance_changes_its_checks),
		TEST_AT_LEVEL(checks_are_hidden_from_level_8, 7),
		TEST(an_acl_that_hides_a_key_hides_its_flags_and_lock),
		TEST(only_a_writer_of_the_key_changes_its_flags),
		TEST(the_acl_of_a_parent_hides_the_names_of_keys),
		TEST(keys_at_unusual_places_are_protected),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
