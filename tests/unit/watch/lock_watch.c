/* The watch with the flag LOCKS follows a session's contenders while its user may have them. */
#include "tests/unit/watch/listening.h"

static struct person root, ann;

static int
watch_locks(struct bench *bench, unsigned peer, uint64_t number, uint64_t from)
{
	snprintf(bench->peers[peer].client.user, sizeof bench->peers[peer].client.user, "ann");
	return start_watch(
		bench, peer,
		(struct watch_request){number, slice_of("/"), WATCH_OWNED, WATCH_LOCKS, from, 0});
}

static void
set_rule(struct bench *bench, const char *path, const char *user, const char *rights)
{
	bench->fixture.acknowledged = 0;
	become(&bench->fixture, &ann, &root);
	grant(&bench->fixture, path, user, rights);
	become(&bench->fixture, &root, &ann);
	publish(bench, SYNOD_OK);
}

/* Ann may only lock /a, and holds it. */
static void
hold(struct bench *bench)
{
	root = (struct person){.name = "root"};
	close_ensemble(&bench->fixture, &root);
	ann = (struct person){"ann", open_session_of(&bench->fixture, "ann", 3), 0};
	become(&bench->fixture, &root, &ann);
	set_rule(bench, "/a", "ann", "lock");
	set_rule(bench, "/node", "ann", "create");
	assert_int_equal(watch_locks(bench, 0, 1, 0), SYNOD_OK);
	publish(bench, create_ephemeral(&bench->fixture, "/node"));
	publish(bench, write_node(&bench->fixture, OP_ACQUIRE, 0, "/a", "value"));
	assert_heard(bench, 0, "granted/a/0000000000");
}

static void
it_outlasts_other_rules(void **state)
{
	struct bench *bench = *state;

	hold(bench);
	set_rule(bench, "/a", "bob", "none");
	assert_heard(bench, 0, "");
	set_rule(bench, "/node", "ann", "none");
	assert_heard(bench, 0, "state /a/0000000000");
	publish(bench, write_node(&bench->fixture, OP_RELEASE, 0, "/a", NULL));
	assert_heard(bench, 0, "-/a/0000000000");
}

static void
it_ends_with_the_lock_permission_also_if_resumed(void **state)
{
	struct bench *bench = *state;

	hold(bench);
	set_rule(bench, "/a", "ann", "none");
	assert_heard(bench, 0, "DENIED");
	assert_int_equal(watch_locks(bench, 1, 1, bench->fixture.slot), SYNOD_OK);
	assert_heard(bench, 1, "DENIED");
	assert_int_equal(watches_count(bench->watches), 0);
}

static void
a_connection_has_one(void **state)
{
	const struct watch_request of_tree = {3, slice_of("/"), WATCH_SUBTREE, WATCH_LOCKS, 0, 0};
	struct bench *bench = *state;

	hold(bench);
	assert_int_equal(watch_locks(bench, 0, 2, 0), SYNOD_OK);
	assert_heard(bench, 0, "CLOSED");
	assert_int_equal(start_watch(bench, 0, of_tree), SYNOD_BAD_ARGUMENT);
	assert_int_equal(watches_count(bench->watches), 1);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		BENCH_TEST(it_outlasts_other_rules),
		BENCH_TEST(it_ends_with_the_lock_permission_also_if_resumed),
		BENCH_TEST(a_connection_has_one),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
