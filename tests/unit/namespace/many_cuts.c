/* One command that deletes more large subtrees than it can leave tombstones. */
#include "server/namespace/state.h"
#include "tests/unit/namespace/keys.h"

#define SUBTREES 260
#define KEYS     18 /* in each: enough for a tombstone while there are 256 others */

static void
fill_subtree(struct fixture *fixture, unsigned number)
{
	struct kv_operation operations[KEYS];
	char keys[KEYS][32];

	for (unsigned i = 0; i < KEYS; i++) {
		snprintf(keys[i], sizeof keys[i], "t%u/%u", number, i);
		operations[i] = (struct kv_operation){.verb = KV_SET, .key = slice_of(keys[i])};
	}
	assert_int_equal(
		kv_send(fixture, OP_KV_WRITE, &(struct kv_request){.count = KEYS}, operations),
		SYNOD_OK);
}

static void
subtrees_beyond_the_last_tombstone_are_deleted_node_by_node(void **state)
{
	const struct namespace_options options = {.cut_nodes = 1};
	struct fixture *fixture = check_calloc(1, sizeof *fixture);
	uint64_t nodes;

	fixture_open_with(fixture, ":memory:", &options);
	*state = fixture;
	nodes = fixture->namespace->nodes;
	for (unsigned i = 0; i < SUBTREES; i++)
		fill_subtree(fixture, i);
	assert_int_equal(kv_do(fixture, KV_DELETE_TREE, "t", 0), SYNOD_OK);
	assert_int_equal(fixture->namespace->cuts.count, 256);
	assert_int_equal(fixture->namespace->nodes, nodes);
	assert_int_equal(kv_do(fixture, KV_GET_TREE, "t", 0), SYNOD_OK);
	assert_null(kv_first(fixture).key.bytes);
	assert_hash_is_true(fixture);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(
			subtrees_beyond_the_last_tombstone_are_deleted_node_by_node,
			fixture_tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
