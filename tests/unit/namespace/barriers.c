/* The collection of a barrier's nodes. */
#include <inttypes.h>

#include "tests/unit/namespace/parties.h"

#define BARRIER "/runs/1/start"
#define READY   BARRIER "/ready"

static void
begin_session(struct fixture *fixture)
{
	struct party party = join(fixture, fixture->slot);

	act_as(fixture, &party);
}

static void
create_ephemeral(struct fixture *fixture, uint64_t number)
{
	char path[64];
	struct operation operation = {.op = OP_CREATE, .flags = OP_PARENTS, .kind = NODE_EPHEMERAL};

	snprintf(path, sizeof path, BARRIER "/in-%016" PRIx64, number);
	operation.path = slice_of(path);
	assert_int_equal(write_operation(fixture, &operation, nullptr), SYNOD_OK);
}

/* Enter in a new session, and return that. */
static struct party
enter(struct fixture *fixture)
{
	begin_session(fixture);
	create_ephemeral(fixture, fixture->session);
	return (struct party){.session = fixture->session};
}

static void
pass_minutes(struct fixture *fixture)
{
	for (unsigned i = 0; i < 6; i++) {
		fixture->uptime_ms += CONTAINER_LINGER_MS;
		collect(fixture);
	}
	begin_session(fixture);
	assert_hash_is_true(fixture);
}

static void
round_stays_open_until_its_last_participant_has_died(void **state)
{
	struct fixture *fixture = *state;
	const struct party first = enter(fixture), second = enter(fixture);

	assert_int_equal(write_node(fixture, OP_CREATE, 0, READY, nullptr), SYNOD_OK);
	expire(fixture, &second);
	pass_minutes(fixture);
	assert_true(exists(fixture, READY));
	expire(fixture, &first);
	pass_minutes(fixture);
	assert_int_equal(exists(fixture, "/runs"), namespace_level(fixture->namespace) < 9);
}

static void
late_arrival_keeps_the_barrier(void **state)
{
	struct fixture *fixture = *state;
	const struct party early = enter(fixture);
	struct party late;

	expire(fixture, &early);
	late = enter(fixture);
	pass_minutes(fixture);
	assert_int_equal(stat_of(fixture, BARRIER).children, 1);
	expire(fixture, &late);
	pass_minutes(fixture);
	assert_false(exists(fixture, "/runs"));
}

static void
parents_that_existed_or_have_data_stay(void **state)
{
	struct fixture *fixture = *state;
	struct party party;

	put(fixture, "/runs", nullptr);
	party = enter(fixture);
	put(fixture, "/runs/1", "result");
	expire(fixture, &party);
	pass_minutes(fixture);
	assert_false(exists(fixture, BARRIER));
	assert_data(fixture, "/runs/1", "result");
	put(fixture, "/runs/1", nullptr);
	pass_minutes(fixture);
	assert_int_equal(stat_of(fixture, "/runs").children, 0);
}

static void
participant_cannot_have_the_node_of_another_client_collected(void **state)
{
	struct fixture *fixture = *state;
	struct party party;

	put(fixture, READY, nullptr);
	party = enter(fixture);
	expire(fixture, &party);
	pass_minutes(fixture);
	assert_true(exists(fixture, READY));
}

static void
parents_of_other_ephemeral_nodes_stay(void **state)
{
	struct fixture *fixture = *state;

	create_ephemeral(fixture, fixture->session + 1);
	expire(fixture, &(struct party){.session = fixture->session});
	pass_minutes(fixture);
	assert_int_equal(stat_of(fixture, BARRIER).children, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_set_up, fixture_tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(round_stays_open_until_its_last_participant_has_died),
		TEST_AT_LEVEL(round_stays_open_until_its_last_participant_has_died, 8),
		TEST(late_arrival_keeps_the_barrier),
		TEST(parents_that_existed_or_have_data_stay),
		TEST(participant_cannot_have_the_node_of_another_client_collected),
		TEST(parents_of_other_ephemeral_nodes_stay),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
