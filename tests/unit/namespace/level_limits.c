/* What feature level 2 allows, and that earlier levels refuse it as the released versions do. */
/* test: subject=upgrade */
#include "server/namespace/collect.h"
#include "server/namespace/tree/node.h"
#include "tests/unit/namespace/living.h"
#include "tests/unit/namespace/rules.h"

#define LINGER SETTINGS_PATH "/container_linger_ms"

static void
assert_refused(struct fixture *fixture, int error, int expected, const char *text)
{
	struct cursor cursor;
	struct slice found;

	assert_int_equal(error, expected);
	cursor_init(&cursor, buffer_slice(&fixture->result));
	found = cursor_string(&cursor);
	if (!slice_equal(found, slice_of(text)))
		fail_msg("'%.*s' is not '%s'", (int)found.size, found.bytes, text);
}

/* A path of SIZE bytes with a slash at every STEP bytes. */
static const char *
long_path(size_t size, size_t step)
{
	static char path[PATH_SIZE_MAX + 2];

	for (size_t i = 0; i < size; i++)
		path[i] = i % step == 0 ? '/' : 'a';
	path[size] = '\0';
	return path;
}

static int
create_deep(struct fixture *fixture, const char *path)
{
	return write_node(fixture, OP_CREATE, OP_PARENTS, path, "data");
}

static void
long_paths_need_level_2(void **state)
{
	struct fixture *fixture = *state;

	assert_refused(fixture, create_deep(fixture, long_path(257, 257)), SYNOD_BAD_PATH,
	               "a component is longer than 255 bytes");
	assert_refused(fixture, create_deep(fixture, long_path(1025, 200)), SYNOD_BAD_PATH,
	               "longer than 1024 bytes");
	assert_refused(fixture, create_deep(fixture, long_path(66, 2)), SYNOD_BAD_PATH,
	               "more than 32 components");
	assert_int_equal(write_node(fixture, OP_CREATE, OP_SEQUENTIAL, long_path(237, 237), NULL),
	                 SYNOD_BAD_PATH);
	raise_level(fixture);
	assert_int_equal(create_deep(fixture, long_path(4096, 4096)), SYNOD_OK);
	assert_int_equal(create_deep(fixture, long_path(4096, 16)), SYNOD_OK);
	assert_int_equal(create_deep(fixture, long_path(4097, 200)), SYNOD_BAD_PATH);
	assert_int_equal(create_deep(fixture, long_path(514, 2)), SYNOD_BAD_PATH);
	commit(fixture);
	crash(fixture);
	assert_data(fixture, long_path(4096, 4096), "data");
	assert_hash_is_true(fixture);
	assert_int_equal(write_node(fixture, OP_DELETE, OP_RECURSIVE, long_path(16, 16), NULL),
	                 SYNOD_OK);
	assert_int_equal(deleted_count(fixture), 256);
	assert_hash_is_true(fixture);
}

static void
new_flags_and_operations_are_unknown_below_level_2(void **state)
{
	static const uint32_t flags[] = {OP_WITH_WATCH, OP_WITH_ACL, OP_NO_BRAKE};
	static const uint8_t ops[] = {OP_GET_ACL,  OP_SET_ACL,     OP_COUNT,   OP_READ_TXN,
	                              OP_REGISTER, OP_CREATE_ONCE, OP_KV_WRITE};
	struct fixture *fixture = *state;

	for (size_t i = 0; i < sizeof flags / sizeof *flags; i++)
		assert_refused(fixture, write_node(fixture, OP_CREATE, flags[i], "bad path", NULL),
		               SYNOD_UNSUPPORTED, "unknown flag");
	for (size_t i = 0; i < sizeof ops / sizeof *ops; i++) {
		struct batch batch = {0};

		batch_add(&batch, ELSE, ops[i], 0, "/", NULL);
		assert_refused(fixture, batch_run(fixture, &batch), SYNOD_UNSUPPORTED,
		               "unknown operation in a transaction");
	}
	assert_int_equal(create_deep(fixture, LINGER), SYNOD_RESERVED);
}

static int
set_if(struct fixture *fixture, uint8_t kind, uint64_t number)
{
	const struct condition condition = {
		.kind = kind, .relation = RELATION_EQUAL, .number = number};
	const struct operation set = {.op = OP_SET, .path = slice_of("/n"), .condition_count = 1};

	return write_operation(fixture, &set, &condition);
}

static void
versions_compare_modulo_2_to_the_32(void **state)
{
	const uint64_t wrap = UINT64_C(1) << 32;
	struct fixture *fixture = *state;
	struct node *node;

	create(fixture, "/n");
	assert_int_equal(set_if(fixture, CONDITION_VERSION_32, 0), SYNOD_UNSUPPORTED);
	assert_int_equal(set_if(fixture, CONDITION_ACL_VERSION, 0), SYNOD_UNSUPPORTED);
	raise_level(fixture);
	assert_int_equal(node_find(fixture->namespace, slice_of("/n"), &node), SYNOD_OK);
	node->stat.version = wrap + 5;
	node->stat.access_version = wrap + 2;
	assert_int_equal(set_if(fixture, CONDITION_VERSION, 5), SYNOD_CONFLICT);
	assert_int_equal(set_if(fixture, CONDITION_VERSION_32, 4), SYNOD_CONFLICT);
	assert_int_equal(set_if(fixture, CONDITION_VERSION_32, 5), SYNOD_OK);
	assert_int_equal(set_if(fixture, CONDITION_ACL_VERSION, 6), SYNOD_CONFLICT);
	assert_int_equal(set_if(fixture, CONDITION_ACL_VERSION, 2), SYNOD_OK);
}

static void
ttls_from_1_ms_need_level_2(void **state)
{
	const char *text = "the ttl of a node is 1 second to 10 years (1000 to 315360000000 ms)";
	struct fixture *fixture = *state;

	assert_refused(fixture, create_ttl(fixture, "/short", 999), SYNOD_BAD_ARGUMENT, text);
	assert_refused(fixture, create_ttl(fixture, "/long", NODE_TTL_MAX_MS), SYNOD_BAD_ARGUMENT,
	               text);
	assert_refused(fixture, create_ttl(fixture, "/none", 0), SYNOD_BAD_ARGUMENT,
	               "a node of kind ttl needs a ttl: 1 second to 10 years");
	raise_level(fixture);
	assert_int_equal(create_ttl(fixture, "/short", 1), SYNOD_OK);
	assert_int_equal(create_ttl(fixture, "/long", NODE_TTL_MAX_MS), SYNOD_OK);
	assert_int_equal(create_ttl(fixture, "/over", NODE_TTL_MAX_MS + 1), SYNOD_BAD_ARGUMENT);
	assert_int_equal(collect_at(fixture, 1), 1);
	assert_true(exists(fixture, "/long"));
}

/* ---- large transactions ---- */

static void
add_times(struct batch *batch, unsigned count, uint8_t op, uint32_t flags, const char *path)
{
	for (unsigned i = 0; i < count; i++)
		batch_add(batch, THEN, op, flags, path, NULL);
}

static void
ten_thousand_operations_are_atomic(void **state)
{
	const uint32_t flags = OP_SEQUENTIAL | OP_WITH_STAT;
	struct fixture *fixture = *state;
	struct batch batch = {0};
	char prefix[80];

	snprintf(prefix, sizeof prefix, "/q/%060d", 0); /* the request is about 1 MB in Jute */
	create(fixture, "/q");
	add_times(&batch, 129, OP_CREATE, flags, prefix);
	assert_refused(fixture, batch_run(fixture, &batch), SYNOD_BAD_ARGUMENT,
	               "more than 128 operations in a branch");
	raise_level(fixture);
	add_times(&batch, 10001, OP_CREATE, flags, prefix);
	assert_int_equal(batch_run(fixture, &batch), SYNOD_BAD_ARGUMENT);

	add_times(&batch, 9999, OP_CREATE, flags, prefix);
	add_times(&batch, 1, OP_DELETE, 0, "/missing");
	assert_int_equal(batch_run(fixture, &batch), SYNOD_NOT_FOUND);
	assert_int_equal(batch_result(fixture).failed_index, 9999);
	assert_int_equal(stat_of(fixture, "/q").sequence, 0);

	add_times(&batch, 10000, OP_CREATE, flags, prefix);
	assert_int_equal(batch_run(fixture, &batch), SYNOD_OK);
	commit(fixture);
	crash(fixture);
	fixture->seq--; /* a resent request gets the stored response */
	add_times(&batch, 10000, OP_CREATE, flags, prefix);
	assert_int_equal(batch_run(fixture, &batch), SYNOD_OK);
	assert_int_equal(batch_result(fixture).count, 10000);
	assert_int_equal(stat_of(fixture, "/q").children, 10000);
	assert_hash_is_true(fixture);
}

static void
the_work_of_a_large_transaction_is_limited(void **state)
{
	static char large[DATA_SIZE_MAX + 1];
	struct fixture *fixture = *state;
	struct batch batch = {0};

	memset(large, 'x', DATA_SIZE_MAX);
	put(fixture, "/a", large);
	put(fixture, "/b", large);
	for (unsigned i = 0; i < 100; i++) {
		add_times(&batch, 1, OP_CREATE, OP_SEQUENTIAL, "/a/");
		add_times(&batch, 1, OP_CREATE, OP_SEQUENTIAL, "/b/");
	}
	assert_int_equal(batch_run(fixture, &batch), SYNOD_TOO_LARGE);
	for (unsigned i = 0; i < 200; i++) {
		add_times(&batch, 1, OP_CREATE, OP_PARENTS, long_path(768, 3));
		add_times(&batch, 1, OP_DELETE, OP_RECURSIVE, "/aa");
	}
	assert_int_equal(batch_run(fixture, &batch), SYNOD_TOO_LARGE);
	assert_int_equal(stat_of(fixture, "/a").children, 0);
	assert_hash_is_true(fixture);
}

/* ---- lifetimes ---- */

static void
empty_container(struct fixture *fixture)
{
	create_container(fixture, "/c");
	create(fixture, "/c/child");
	delete_node(fixture, "/c/child");
}

static void
a_setting_says_how_long_empty_containers_stay(void **state)
{
	struct fixture *fixture = *state;
	struct batch batch = {0};

	assert_int_equal(put(fixture, LINGER, "0"), SYNOD_BAD_ARGUMENT);
	assert_int_equal(put(fixture, LINGER, "1s"), SYNOD_BAD_ARGUMENT);
	assert_int_equal(put(fixture, SETTINGS_PATH "/other", "5"), SYNOD_BAD_ARGUMENT);
	assert_int_equal(put(fixture, LINGER, "500"), SYNOD_OK);
	batch_add(&batch, THEN, OP_SET, 0, LINGER, "9");
	batch_add(&batch, THEN, OP_DELETE, 0, "/missing", NULL);
	assert_int_equal(batch_run(fixture, &batch), SYNOD_NOT_FOUND);
	for (uint64_t due_ms = 500; due_ms <= 1000; due_ms += 500) {
		empty_container(fixture);
		assert_int_equal(collect_at(fixture, due_ms - 1), 0);
		assert_int_equal(collect_at(fixture, due_ms), 1);
		commit(fixture);
		crash(fixture);
	}
	assert_int_equal(write_node(fixture, OP_DELETE, OP_RECURSIVE, SETTINGS_PATH, NULL),
	                 SYNOD_OK);
	empty_container(fixture);
	assert_int_equal(stat_of(fixture, "/c").kind, NODE_CONTAINER);
	assert_int_equal(collect_at(fixture, 1000 + CONTAINER_LINGER_MS - 1), 0);
	assert_int_equal(collect_at(fixture, 1000 + CONTAINER_LINGER_MS), 1);
}

static void
a_node_without_the_brake_goes_with_its_session(void **state)
{
	struct operation node = {.op = OP_CREATE, .kind = NODE_EPHEMERAL};
	struct fixture *fixture = *state;
	struct party party;

	write_kind(fixture, OP_CREATE, "/s", NODE_SERVICE, 0, 0);
	party = join(fixture, 7);
	node.path = slice_of("/s/native");
	assert_int_equal(act(fixture, &party, &node, NULL), SYNOD_OK);
	node.path = slice_of("/s/exempt");
	node.flags = OP_NO_BRAKE;
	assert_int_equal(act(fixture, &party, &node, NULL), SYNOD_OK);
	commit(fixture);
	crash(fixture);
	assert_int_equal(expire(fixture, &party), SYNOD_OK);
	assert_int_equal(stat_of(fixture, "/s/native").kind, NODE_SUSPECT);
	assert_false(exists(fixture, "/s/exempt"));
	assert_hash_is_true(fixture);
}

/* ---- COUNT ---- */

/* Return the count, or the negative error. */
static int64_t
count_of(struct fixture *fixture, const char *path)
{
	const struct operation count = {.op = OP_COUNT, .path = slice_of(path)};
	int error = read_operation(fixture, &count, NULL);

	return error != SYNOD_OK ? -error : (int64_t)answered_count(fixture);
}

static void
a_count_has_the_descendants_that_the_user_may_read(void **state)
{
	struct person root = {.name = "root"};
	struct fixture *fixture = *state;

	close_ensemble(fixture, &root);
	put(fixture, "/app/open/a", "");
	put(fixture, "/app/secret/b/c", "");
	put(fixture, "/app/secret/shared/d", "");
	put(fixture, "/app-other/e", "");
	put(fixture, "/consul/keys/app/secret/!flags", "1");
	grant(fixture, "/", "alice", "read");
	grant(fixture, "/app/secret", "alice", "none");
	grant(fixture, "/app/secret/shared", "alice", "read");
	grant(fixture, "/app/missing", "alice", "none");
	fixture->user = "root";
	assert_int_equal(count_of(fixture, "/app"), 7);
	assert_int_equal(count_of(fixture, "/app/open/a"), 0);
	assert_int_equal(count_of(fixture, "/"), 15);
	assert_int_equal(count_of(fixture, "/nothing"), -SYNOD_NOT_FOUND);
	fixture->user = "alice";
	assert_int_equal(count_of(fixture, "/app"), 4);
	assert_int_equal(count_of(fixture, "/"), 8);
	assert_int_equal(count_of(fixture, "/app/secret"), -SYNOD_DENIED);
	assert_int_equal(count_of(fixture, "/consul/keys/app"), -SYNOD_DENIED);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_set_up, fixture_tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST_AT_LEVEL(long_paths_need_level_2, 1),
		TEST_AT_LEVEL(new_flags_and_operations_are_unknown_below_level_2, 0),
		TEST_AT_LEVEL(versions_compare_modulo_2_to_the_32, 1),
		TEST_AT_LEVEL(ttls_from_1_ms_need_level_2, 1),
		TEST_AT_LEVEL(ten_thousand_operations_are_atomic, 1),
		TEST_AT_LEVEL(the_work_of_a_large_transaction_is_limited, 2),
		TEST(a_setting_says_how_long_empty_containers_stay),
		TEST(a_node_without_the_brake_goes_with_its_session),
		TEST(a_count_has_the_descendants_that_the_user_may_read),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
