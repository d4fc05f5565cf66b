/* Refusals, withheld history and permissions on leases and locks. */
/* test: subject=access */
#include "shared/protocol/upgrade_hold.h"
#include "tests/unit/namespace/batch.h"
#include "tests/unit/namespace/rules.h"

static struct person root = {.name = "root"}, alice = {.name = "alice"}, anonymous = {.name = ""};

/* Access control is enabled, alice may read /app, and root is the current user. */
static void
open_at_level(struct fixture *fixture, unsigned level)
{
	fixture_open_at_level(fixture, level, NULL);
	anonymous.session = fixture->session;
	close_ensemble(fixture, &root);
	alice.session = open_session_of(fixture, "alice", 3);
	alice.seq = anonymous.seq = 0;
	grant(fixture, "/app", "alice", "read");
}

static bool
result_has(const struct fixture *fixture, const char *text)
{
	return memmem(fixture->result.bytes, fixture->result.size, text, strlen(text)) != NULL;
}

static void
assert_denied(const struct fixture *fixture, int error, const char *text)
{
	assert_int_equal(error, SYNOD_DENIED);
	if (!result_has(fixture, text))
		fail_msg("no \"%s\" in \"%.*s\"", text, (int)fixture->result.size,
		         (const char *)fixture->result.bytes);
}

static int
read_node(struct fixture *fixture, const char *path)
{
	const struct operation operation = {.op = OP_GET, .path = slice_of(path)};

	return read_operation(fixture, &operation, NULL);
}

static int
read_log(struct fixture *fixture, const char *user, const char *path, uint64_t from)
{
	const struct operation operation = {.op = OP_LOG,
	                                    .flags = OP_RECURSIVE | OP_WITH_DATA,
	                                    .path = slice_of(path),
	                                    .from = from};

	fixture->user = user;
	return read_operation(fixture, &operation, NULL);
}

static int
run_guarded_transaction(struct fixture *fixture)
{
	const struct condition condition = {
		.kind = CONDITION_EXISTS, .relation = RELATION_EQUAL, .path = slice_of("/secret")};
	struct batch batch = {0};

	batch_if(&batch, &condition);
	return batch_run(fixture, &batch);
}

static int
run_deleting_transaction(struct fixture *fixture)
{
	struct batch batch = {0};

	batch_add(&batch, THEN, OP_DELETE, 0, "/app/x", NULL);
	return batch_run(fixture, &batch);
}

static void
a_refusal_names_user_permission_and_path(void **state)
{
	struct fixture fixture;
	struct fixture *f = &fixture;

	(void)state;
	open_at_level(f, LEVEL_NEWEST);
	grant(f, "/w", "alice", "write,delete");
	grant(f, "/w/a/kept", "alice", "none");
	become(f, &root, &alice);
	assert_denied(f, put(f, "/app/x", "1"),
	              "user 'alice' lacks the write permission on /app/x");
	assert_denied(f, read_node(f, "/secret"), "lacks the read permission on /secret");
	assert_denied(f, write_node(f, OP_SET, OP_PREVIOUS, "/w", "1"),
	              "the read permission on /w");
	assert_denied(f, put(f, "/w/new", "1"), "lacks the create permission on /w/new");
	assert_denied(f, write_node(f, OP_CREATE, OP_SEQUENTIAL, "/app/job-", NULL),
	              "lacks the create permission on /app/job-");
	assert_false(result_has(f, "job-0"));
	assert_denied(f, write_node(f, OP_DELETE, OP_RECURSIVE, "/w/a", NULL),
	              "lacks the delete permission on a path below /w/a");
	assert_denied(f, write_node(f, OP_ACQUIRE, 0, "/app/l", NULL), "lock permission on /app/l");
	assert_denied(f, put(f, "/synod/access/x", "1"),
	              "admin permission on /, which is needed for /synod/access/x");
	assert_denied(f, run_guarded_transaction(f),
	              "'alice' lacks the read permission on /secret");
	assert_denied(f, run_deleting_transaction(f), "lacks the delete permission on /app/x");
	become(f, &alice, &anonymous);
	assert_denied(f, read_node(f, "/app"), "'anonymous' lacks the read permission on /app");
	assert_true(result_has(f, "log in first"));
	fixture_close(f);
}

static void
the_advice_to_log_in_names_a_version_only_where_it_is_stored(void **state)
{
	(void)state;
	for (unsigned level = 1; level <= LEVEL_NEWEST; level++) {
		struct fixture fixture, *f = &fixture;

		open_at_level(f, level);
		become(f, &root, &anonymous);
		assert_denied(f, put(f, "/app/x", "1"), "log in first");
		assert_int_equal(result_has(f, "first (clients from 0.2.0 on)"), level == 1);
		assert_int_equal(result_has(f, "first (needs client 0.2.0 or later)"),
		                 level == 2 || level == 3);
		assert_int_equal(result_has(f, "first ("), level < 4);
		fixture_close(f);
	}
}

/* Members of 0.2.0 store these answers too. */
static void
stored_answers_are_unchanged_at_level_1(void **state)
{
	struct fixture fixture;

	(void)state;
	open_at_level(&fixture, 1);
	put(&fixture, "/tree/kept", "");
	grant(&fixture, "/tree", "alice", "read,delete");
	grant(&fixture, "/tree/kept", "alice", "read");
	become(&fixture, &root, &alice);
	assert_int_equal(put(&fixture, "/app/x", "1"), SYNOD_DENIED);
	assert_int_equal(fixture.result.size, 1);
	assert_int_equal(run_guarded_transaction(&fixture), SYNOD_DENIED);
	assert_int_equal(fixture.result.size, 1);
	assert_int_equal(run_deleting_transaction(&fixture), SYNOD_DENIED);
	assert_true(batch_result(&fixture).has_failed);
	assert_int_equal(revoke_id(&fixture, root.session, true), SYNOD_NO_LEASE);
	assert_int_equal(fixture.result.size, 1);
	assert_int_equal(write_node(&fixture, OP_DELETE, OP_RECURSIVE, "/tree", NULL),
	                 SYNOD_DENIED);
	assert_null(memmem(fixture.result.bytes, fixture.result.size, "alice", 5));
	become(&fixture, &alice, &anonymous);
	assert_int_equal(try_grant(&fixture, 5000), SYNOD_OK);
	fixture_close(&fixture);
}

static void
a_lease_needs_a_permission_that_makes_it_useful(void **state)
{
	struct fixture fixture;

	(void)state;
	open_at_level(&fixture, LEVEL_NEWEST);
	grant(&fixture, "/services", ACCESS_EVERYONE, "read");
	become(&fixture, &root, &anonymous);
	assert_denied(&fixture, try_grant(&fixture, 5000),
	              "user 'anonymous' lacks the create, write");
	become(&fixture, &anonymous, &alice);
	assert_int_equal(try_grant(&fixture, 5000), SYNOD_OK);
	become(&fixture, &alice, &root);
	grant(&fixture, "/locks", ACCESS_ANONYMOUS, "lock");
	become(&fixture, &root, &anonymous);
	assert_int_equal(try_grant(&fixture, 5000), SYNOD_OK);
	fixture_close(&fixture);
}

static void
a_contender_may_leave_after_losing_the_lock_permission(void **state)
{
	struct fixture fixture;

	(void)state;
	for (unsigned level = 1; level <= LEVEL_NEWEST; level++) {
		open_at_level(&fixture, level);
		grant(&fixture, "/l", "alice", "lock");
		become(&fixture, &root, &alice);
		assert_int_equal(write_node(&fixture, OP_ACQUIRE, 0, "/l", NULL), SYNOD_OK);
		become(&fixture, &alice, &root);
		ungrant(&fixture, "/l", "alice");
		assert_int_equal(write_node(&fixture, OP_ACQUIRE, 0, "/l", NULL), SYNOD_OK);
		become(&fixture, &root, &alice);
		assert_int_equal(write_node(&fixture, OP_RELEASE, 0, "/l", NULL),
		                 level == 1 ? SYNOD_DENIED : SYNOD_OK);
		assert_int_equal(write_node(&fixture, OP_RELEASE, 0, "/l", NULL), SYNOD_DENIED);
		fixture_close(&fixture);
	}
}

static void
assert_history(struct fixture *fixture, bool is_withheld)
{
	assert_int_equal(read_log(fixture, "alice", "/app", 0), SYNOD_OK);
	assert_int_equal(result_has(fixture, "blue"), !is_withheld);
	assert_int_equal(result_has(fixture, "withheld from user 'alice'"), is_withheld);
}

static void
unrelated_changes_of_permissions_keep_history_visible(void **state)
{
	struct fixture fixture;

	(void)state;
	open_at_level(&fixture, LEVEL_NEWEST);
	put(&fixture, "/app/colour", "blue");
	grant(&fixture, "/app", "bob", "read");
	grant(&fixture, "/elsewhere", "alice", "read");
	grant(&fixture, "/", "ops", "read");
	put(&fixture, ACCESS_ROLES_PATH "/ops/bob", "");
	ungrant(&fixture, "/app", "bob");
	assert_history(&fixture, false);
	fixture_close(&fixture);
}

static void
withheld_history_is_reported(void **state)
{
	static const char *const rules[][2] = {
		{"/", "alice"}, {"/app/colour", ACCESS_EVERYONE}, {"/app", "dev"}};
	struct fixture fixture;

	(void)state;
	open_at_level(&fixture, LEVEL_NEWEST);
	put(&fixture, ACCESS_ROLES_PATH "/dev/alice", "");
	for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++) {
		put(&fixture, "/app/colour", "blue");
		grant(&fixture, rules[i][0], rules[i][1], "read");
		assert_history(&fixture, true);
	}
	put(&fixture, "/app/colour", "blue");
	delete_node(&fixture, ACCESS_ROLES_PATH "/dev/alice");
	assert_history(&fixture, true);
	commit(&fixture);
	crash(&fixture);
	assert_history(&fixture, true);
	assert_int_equal(read_log(&fixture, "alice", "/app", 1), SYNOD_COMPACTED);
	assert_true(result_has(&fixture, "withheld from user 'alice'"));
	assert_int_equal(read_log(&fixture, "root", "/app", 0), SYNOD_OK);
	assert_true(result_has(&fixture, "blue"));
	fixture_close(&fixture);
}

static void
assert_history_after_restart(struct fixture *fixture, bool is_withheld)
{
	commit(fixture);
	crash(fixture);
	assert_history(fixture, is_withheld);
}

static void
an_upgrade_hold_withholds_no_history(void **state)
{
	struct fixture fixture;

	(void)state;
	open_at_level(&fixture, 3);
	put(&fixture, "/app/colour", "blue");
	put(&fixture, UPGRADE_HOLD_PATH, "");
	assert_history_after_restart(&fixture, false);
	delete_node(&fixture, UPGRADE_HOLD_PATH);
	assert_history_after_restart(&fixture, false);
	fixture_close(&fixture);
}

static void
deleting_all_roles_reveals_no_history(void **state)
{
	struct fixture fixture;

	(void)state;
	open_at_level(&fixture, LEVEL_NEWEST);
	put(&fixture, ACCESS_ROLES_PATH "/guest/alice", "");
	grant(&fixture, "/app/colour", "guest", "lock");
	put(&fixture, "/app/colour", "blue");
	delete_node(&fixture, ACCESS_ROLES_PATH "/guest/alice");
	delete_node(&fixture, ACCESS_ROLES_PATH "/guest");
	delete_node(&fixture, ACCESS_ROLES_PATH);
	assert_history_after_restart(&fixture, true);
	fixture_close(&fixture);
}

static void
a_change_that_the_list_has_dropped_still_withholds_history(void **state)
{
	struct fixture fixture;

	(void)state;
	open_at_level(&fixture, LEVEL_NEWEST);
	put(&fixture, "/app/colour", "blue");
	grant(&fixture, "/app", "alice", "read,watch");
	for (int i = 0; i < 300; i++)
		grant(&fixture, "/elsewhere", "bob", "read");
	assert_history(&fixture, true);
	fixture_close(&fixture);
}

static void
hidden_nodes_show_in_neither_the_notice_nor_the_count_of_children(void **state)
{
	struct fixture fixture;

	(void)state;
	open_at_level(&fixture, LEVEL_NEWEST);
	put(&fixture, "/app/dir/shown", "1");
	grant(&fixture, "/app/dir/hidden", "alice", "none");
	grant(&fixture, "/app/dir/absent", "alice", "none");
	grant(&fixture, "/app/other/hidden", "alice", "none");
	fixture.user = "alice";
	assert_int_equal(stat_of(&fixture, "/app/dir").children, 1);
	put(&fixture, "/app/dir/hidden", "1");
	assert_int_equal(stat_of(&fixture, "/app/dir").children, 1);

	put(&fixture, "/app/other/hidden", "1");
	assert_int_equal(read_log(&fixture, "alice", "/app/other/hidden", 0), SYNOD_DENIED);
	grant(&fixture, "/app/other/hidden/below", "alice", "read");
	assert_int_equal(read_log(&fixture, "alice", "/app/other/hidden/below", 0), SYNOD_OK);
	assert_false(result_has(&fixture, "withheld"));
	fixture_close(&fixture);
}

/* Programs that walk a tree do not list a node whose count is 0. */
static void
a_listing_counts_the_readable_children_beside_hidden_ones(void **state)
{
	const struct operation list = {
		.op = OP_LIST, .flags = OP_WITH_STAT, .path = slice_of("/app")};
	struct node_stat parent, child;
	struct fixture fixture;
	struct cursor cursor;

	(void)state;
	open_at_level(&fixture, LEVEL_NEWEST);
	put(&fixture, "/app/dir/one", "1");
	put(&fixture, "/app/dir/two", "2");
	put(&fixture, "/app/dir/hidden", "3");
	put(&fixture, "/app/hidden", "4");
	grant(&fixture, "/app/dir/hidden", "alice", "none");
	grant(&fixture, "/app/hidden", "alice", "none");
	fixture.user = "alice";
	assert_int_equal(read_operation(&fixture, &list, NULL), SYNOD_OK);
	cursor_init(&cursor, buffer_slice(&fixture.result));
	assert_int_equal(cursor_array(&cursor), 3);
	stat_decode(&cursor, &parent);
	assert_int_equal(cursor_array(&cursor), 1);
	assert_int_equal(cursor_array(&cursor), 3);
	assert_true(slice_equal(cursor_string(&cursor), slice_of("dir")));
	stat_decode(&cursor, &child);
	assert_int_equal(parent.children, 1);
	assert_int_equal(child.children, 2);
	fixture_close(&fixture);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_refusal_names_user_permission_and_path),
		cmocka_unit_test(the_advice_to_log_in_names_a_version_only_where_it_is_stored),
		cmocka_unit_test(stored_answers_are_unchanged_at_level_1),
		cmocka_unit_test(a_lease_needs_a_permission_that_makes_it_useful),
		cmocka_unit_test(a_contender_may_leave_after_losing_the_lock_permission),
		cmocka_unit_test(unrelated_changes_of_permissions_keep_history_visible),
		cmocka_unit_test(withheld_history_is_reported),
		cmocka_unit_test(an_upgrade_hold_withholds_no_history),
		cmocka_unit_test(deleting_all_roles_reveals_no_history),
		cmocka_unit_test(a_change_that_the_list_has_dropped_still_withholds_history),
		cmocka_unit_test(hidden_nodes_show_in_neither_the_notice_nor_the_count_of_children),
		cmocka_unit_test(a_listing_counts_the_readable_children_beside_hidden_ones),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
