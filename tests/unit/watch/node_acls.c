/* Node ACLs bind numbered watches: live changes, the history and the present state. */
#include "tests/unit/watch/listening.h"

static void
watch_tree(struct bench *bench, unsigned peer, uint32_t flags, uint64_t from)
{
	struct watch_request request = {
		1, slice_of("/t"), WATCH_SUBTREE, flags | WATCH_WITH_DATA, from, 0};

	assert_int_equal(start_watch(bench, peer, request), SYNOD_OK);
}

static void
write_tree(struct bench *bench)
{
	write_acl(bench, OP_CREATE, "/t/s", SECRET_ACL);
	put_node(bench, "/t/s/name", "1");
	put_node(bench, "/t/z", "2");
}

static void
changes_show_neither_protected_data_nor_protected_names(void **state)
{
	struct bench *bench = *state;

	put_node(bench, "/t", "0");
	add_secret_identity(&bench->peers[1]);
	for (unsigned peer = 0; peer < PEERS; peer++)
		watch_tree(bench, peer, 0, 0);
	write_tree(bench);
	assert_heard(bench, 0, "+/t/s +/t/z=2");
	assert_heard(bench, 1, "+/t/s=secret +/t/s/name=1 +/t/z=2");
	assert_heard(bench, 2, "+/t/s +/t/z=2");
}

static void
the_initial_state_shows_neither(void **state)
{
	struct bench *bench = *state;

	put_node(bench, "/t", "0");
	write_tree(bench);
	add_secret_identity(&bench->peers[1]);
	watch_tree(bench, 0, WATCH_INITIAL, 0);
	watch_tree(bench, 1, WATCH_INITIAL, 0);
	assert_heard(bench, 0, "state /t=0 /t/s /t/z=2");
	assert_heard(bench, 1, "state /t=0 /t/s=secret /t/z=2 /t/s/name=1");
}

static void
the_history_stays_protected_after_a_deletion(void **state)
{
	struct bench *bench = *state;
	uint64_t from;

	put_node(bench, "/t", "0");
	from = bench->fixture.slot + 1;
	write_tree(bench);
	publish(bench, delete_node(&bench->fixture, "/t/s/name"));
	publish(bench, delete_node(&bench->fixture, "/t/s"));
	add_secret_identity(&bench->peers[1]);
	watch_tree(bench, 0, 0, from);
	watch_tree(bench, 1, 0, from);
	assert_heard(bench, 0, "+/t/s +/t/z=2 -/t/s");
	assert_heard(bench, 1, "+/t/s=secret +/t/s/name=1 +/t/z=2 -/t/s/name -/t/s");
}

static void
a_new_acl_sends_the_state_to_the_watches_that_it_affects(void **state)
{
	struct bench *bench = *state;
	uint64_t from;

	put_node(bench, "/t", "0");
	put_node(bench, "/t/s", "1");
	put_node(bench, "/t/s/name", "2");
	from = bench->fixture.slot + 1;
	add_secret_identity(&bench->peers[1]);
	watch_tree(bench, 0, 0, 0);
	watch_tree(bench, 1, 0, 0);
	write_acl(bench, OP_SET_ACL, "/t/s", SECRET_ACL);
	assert_heard(bench, 0, "state /t=0 /t/s");
	put_node(bench, "/t/s", "3");
	assert_heard(bench, 0, "~/t/s");
	write_acl(bench, OP_SET_ACL, "/t/s", OPEN_ACL);
	assert_heard(bench, 0, "state /t=0 /t/s=3 /t/s/name=2");
	assert_heard(bench, 1, "~/t/s=3");
	watch_tree(bench, 2, 0, from);
	assert_heard(bench, 2, "state /t=0 /t/s=3 /t/s/name=2");
}

static void
acl_changes_are_sent_only_on_request(void **state)
{
	struct bench *bench = *state;
	uint64_t from;

	put_node(bench, "/t", "0");
	from = bench->fixture.slot + 1;
	watch_tree(bench, 0, 0, 0);
	watch_tree(bench, 1, WATCH_WITH_ACL_CHANGES, 0);
	write_acl(bench, OP_SET_ACL, "/t", "world:anyone:ra");
	watch_tree(bench, 2, 0, from);
	assert_heard(bench, 0, "");
	assert_heard(bench, 1, "acl/t");
	assert_heard(bench, 2, "");
}

static void
a_watch_of_an_unreadable_node_is_refused_or_ends(void **state)
{
	struct watch_request of_new = {1, slice_of("/new"), WATCH_NODE, WATCH_WITH_DATA, 0, 0};
	struct bench *bench = *state;

	put_node(bench, "/t", "0");
	watch_tree(bench, 0, 0, 0);
	assert_int_equal(start_watch(bench, 1, of_new), SYNOD_OK);
	write_acl(bench, OP_SET_ACL, "/t", SECRET_ACL);
	write_acl(bench, OP_CREATE, "/new", SECRET_ACL);
	assert_heard(bench, 0, "DENIED");
	assert_heard(bench, 1, "DENIED");
	assert_int_equal(start_watch(bench, 2, of_new), SYNOD_DENIED);
	assert_int_equal(watches_count(bench->watches), 0);
}

static void
a_new_identity_reveals_what_was_withheld(void **state)
{
	struct bench *bench = *state;

	put_node(bench, "/t", "0");
	watch_tree(bench, 0, 0, 0);
	write_tree(bench);
	watches_tick(bench->watches, 1);
	assert_heard(bench, 0, "+/t/s +/t/z=2");
	add_secret_identity(&bench->peers[0]);
	watches_tick(bench->watches, 2);
	assert_heard(bench, 0, "state /t=0 /t/s=secret /t/z=2 /t/s/name=1");
}

static void
an_owner_sees_its_nodes_without_protected_data(void **state)
{
	struct watch_request owned = {1, slice_of("/"), WATCH_OWNED, WATCH_WITH_DATA, 0, 0};
	struct bench *bench = *state;

	write_acl(bench, OP_CREATE, "/t", SECRET_ACL);
	assert_int_equal(start_watch(bench, 0, owned), SYNOD_OK);
	publish(bench, create_ephemeral(&bench->fixture, "/t/mine"));
	assert_heard(bench, 0, "+/t/mine=kind");
	write_acl(bench, OP_SET_ACL, "/t/mine", SECRET_ACL);
	put_node(bench, "/t/mine", "other");
	assert_heard(bench, 0, "~/t/mine");
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		BENCH_TEST(changes_show_neither_protected_data_nor_protected_names),
		BENCH_TEST(the_initial_state_shows_neither),
		BENCH_TEST(the_history_stays_protected_after_a_deletion),
		BENCH_TEST(a_new_acl_sends_the_state_to_the_watches_that_it_affects),
		BENCH_TEST(acl_changes_are_sent_only_on_request),
		BENCH_TEST(a_watch_of_an_unreadable_node_is_refused_or_ends),
		BENCH_TEST(a_new_identity_reveals_what_was_withheld),
		BENCH_TEST(an_owner_sees_its_nodes_without_protected_data),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
