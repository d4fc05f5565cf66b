/* What a denied STAT reveals about the nodes above a granted subtree. */
/* test: subject=access */
#include "server/namespace/access/ancestors.h"
#include "tests/unit/namespace/rules.h"

static int
set_up(void **state)
{
	struct person root = {.name = "root"};

	fixture_set_up(state);
	close_ensemble(*state, &root);
	grant(*state, "/apps/shop", "ann", "read");
	grant(*state, "/missing/shop", "ann", "read");
	grant(*state, "/apps/bank/inbox", "ann", "create");
	grant(*state, "/apps/bank/accounts", "bob", "read");
	return put(*state, "/apps/bank/accounts", "data");
}

static int
reveal(struct fixture *fixture, const char *path, unsigned flags)
{
	const struct operation stat = {.op = OP_STAT, .path = slice_of(path), .flags = flags};
	struct buffer body = BUFFER_EMPTY, result = BUFFER_EMPTY;
	int error = SYNOD_DENIED;

	operation_encode(&body, &stat, NULL);
	assert_int_equal(access_reveal_ancestor(fixture->namespace, slice_of("ann"),
	                                        buffer_slice(&body), &error, &result),
	                 SYNOD_OK);
	assert_int_equal(result.size, error == SYNOD_OK ? 1 : 0); /* an empty array */
	buffer_fini(&body);
	buffer_fini(&result);
	return error;
}

static void
an_ancestor_shows_only_whether_it_exists(void **state)
{
	assert_int_equal(reveal(*state, "/", 0), SYNOD_OK);
	assert_int_equal(reveal(*state, "/apps", 0), SYNOD_OK);
	assert_int_equal(reveal(*state, "/missing", 0), SYNOD_NOT_FOUND);
	assert_int_equal(reveal(*state, "/apps", OP_WITH_WATCH), SYNOD_DENIED);
}

static void
other_nodes_stay_hidden(void **state)
{
	assert_int_equal(reveal(*state, "/apps/bank", 0), SYNOD_DENIED);
	assert_int_equal(reveal(*state, "/apps/bank/accounts", 0), SYNOD_DENIED);
	assert_int_equal(reveal(*state, "/apps/sho", 0), SYNOD_DENIED);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, fixture_tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(an_ancestor_shows_only_whether_it_exists),
		TEST(other_nodes_stay_hidden),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
