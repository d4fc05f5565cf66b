/* Which user may renew which lease. */
#include "server/executor/lease_guard.h"

#include "tests/unit/namespace/batch.h"
#include "tests/unit/namespace/rules.h"

static struct person root = {.name = "root"}, alice = {.name = "alice"};

struct guarded {
	struct fixture fixture;
	struct lease_guard *guard;
	uint64_t anonymous_lease; /* granted before access control was enabled */
	uint64_t lease;           /* of alice */
};

static void
follow(struct guarded *guarded)
{
	const struct applied *applied = &guarded->fixture.applied;

	lease_guard_update(guarded->guard, guarded->fixture.namespace, applied->session_opened,
	                   applied->session_ended);
}

static bool
permits(struct guarded *guarded, const char *user, uint64_t lease)
{
	char owner[ACCESS_NAME_MAX + 1];

	follow(guarded);
	return lease_guard_permits(guarded->guard, slice_of(user), lease, owner);
}

static int
set_up(void **state)
{
	struct guarded *guarded = *state = check_calloc(1, sizeof *guarded);
	struct fixture *fixture = &guarded->fixture;

	fixture_open(fixture);
	guarded->guard = lease_guard_new();
	guarded->anonymous_lease = grant_lease(fixture);
	assert_true(permits(guarded, "bob", guarded->anonymous_lease));
	close_ensemble(fixture, &root);
	grant(fixture, "/alice", "alice", "create"); /* or she may not have leases */
	follow(guarded);
	alice.session = open_session_of(fixture, "alice", 3);
	alice.seq = 0;
	become(fixture, &root, &alice);
	guarded->lease = grant_lease(fixture);
	follow(guarded);
	become(fixture, &alice, &root);
	return 0;
}

static int
tear_down(void **state)
{
	struct guarded *guarded = *state;

	lease_guard_free(guarded->guard);
	fixture_close(&guarded->fixture);
	free(guarded);
	return 0;
}

static void
only_owner_and_administrators_renew_by_default(void **state)
{
	struct guarded *guarded = *state;

	grant(&guarded->fixture, "/", "bob", "read,write,create,delete,lock,watch");
	grant(&guarded->fixture, "/app", "bob", "admin");
	assert_true(permits(guarded, "alice", guarded->lease));
	assert_true(permits(guarded, "root", guarded->lease));
	assert_true(permits(guarded, ACCESS_ENSEMBLE, guarded->lease));
	assert_false(permits(guarded, "bob", guarded->lease));
	assert_false(permits(guarded, "", guarded->lease));
	assert_true(permits(guarded, "", guarded->anonymous_lease));
	assert_false(permits(guarded, "alice", guarded->anonymous_lease));
	delete_node(&guarded->fixture, ACCESS_CLOSED_PATH);
	assert_true(permits(guarded, "bob", guarded->lease));
}

static void
the_nearest_rule_below_synod_leases_decides(void **state)
{
	struct guarded *guarded = *state;
	struct fixture *fixture = &guarded->fixture;

	grant(fixture, LEASES_PATH "/alice", "bob", "write");
	assert_true(permits(guarded, "bob", guarded->lease));
	assert_false(permits(guarded, "bob", guarded->anonymous_lease));
	assert_false(permits(guarded, "carol", guarded->lease));
	grant(fixture, LEASES_PATH, ACCESS_EVERYONE, "write");
	grant(fixture, LEASES_PATH "/alice", "bob", "none");
	grant(fixture, LEASES_PATH "/alice", "root", "none");
	assert_true(permits(guarded, "", guarded->lease));
	assert_true(permits(guarded, "bob", guarded->anonymous_lease));
	assert_false(permits(guarded, "bob", guarded->lease));
	assert_true(permits(guarded, "root", guarded->lease));
}

static void
roles_count_until_they_are_taken_away(void **state)
{
	struct guarded *guarded = *state;
	struct fixture *fixture = &guarded->fixture;

	grant(fixture, LEASES_PATH "/alice", "renewers", "write");
	put(fixture, ACCESS_ROLES_PATH "/renewers/bob", "");
	assert_true(permits(guarded, "bob", guarded->lease));
	delete_node(fixture, ACCESS_ROLES_PATH "/renewers/bob");
	assert_false(permits(guarded, "bob", guarded->lease));
}

static void
none_cancels_only_wider_subjects(void **state)
{
	struct guarded *guarded = *state;
	struct fixture *fixture = &guarded->fixture;

	put(fixture, ACCESS_ROLES_PATH "/renewers/bob", "");
	grant(fixture, LEASES_PATH, ACCESS_EVERYONE, "write");
	grant(fixture, LEASES_PATH, "renewers", "none");
	assert_false(permits(guarded, "bob", guarded->lease));
	assert_true(permits(guarded, "carol", guarded->lease));
	grant(fixture, LEASES_PATH, ACCESS_EVERYONE, "none");
	grant(fixture, LEASES_PATH, "renewers", "write");
	assert_true(permits(guarded, "bob", guarded->lease));
	grant(fixture, LEASES_PATH, "bob", "none");
	assert_false(permits(guarded, "bob", guarded->lease));
}

static void
a_replaced_namespace_is_read_again(void **state)
{
	struct guarded *guarded = *state;
	uint64_t lease = grant_lease(&guarded->fixture);

	put(&guarded->fixture, "/later", "1"); /* the guard has not seen the grant */
	lease_guard_invalidate(guarded->guard);
	assert_false(permits(guarded, "alice", lease));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(only_owner_and_administrators_renew_by_default,
	                                        set_up, tear_down),
		cmocka_unit_test_setup_teardown(the_nearest_rule_below_synod_leases_decides, set_up,
	                                        tear_down),
		cmocka_unit_test_setup_teardown(roles_count_until_they_are_taken_away, set_up,
	                                        tear_down),
		cmocka_unit_test_setup_teardown(none_cancels_only_wider_subjects, set_up,
	                                        tear_down),
		cmocka_unit_test_setup_teardown(a_replaced_namespace_is_read_again, set_up,
	                                        tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
