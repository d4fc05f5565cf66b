/* Fast failover: turns, exclusive support and withdrawn grants. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "shared/protocol/protocol.h"
#include "tests/unit/paxos/alone.h"

#define TURN_MS    11
#define TIMEOUT_MS 250

static const struct paxos_options options = {.heartbeat_ms = 50};

static void
heartbeat(struct world *world, member_id leader)
{
	alone_forget(world);
	alone_receive(world,
	              (struct paxos_message){.type = MESSAGE_HEARTBEAT,
	                                     .from = leader,
	                                     .ballot = {1, 1, leader},
	                                     .sequence = 1},
	              0);
}

/* Member 1 of five follows LEADER. */
static void
follow(struct world *world, member_id leader)
{
	world_init(world, 5, &options, 1);
	world->is_lied_to = true;
	world_start(world, world_member(world, 1));
	heartbeat(world, leader);
}

static void
step(struct world *world, struct paxos_event event)
{
	alone_forget(world);
	world_step(world, world_member(world, 1), &event);
}

static void
lose(struct world *world, member_id member, unsigned round_trip_ms)
{
	step(world, (struct paxos_event){.type = EVENT_UNREACHABLE,
	                                 .unreachable = {member, round_trip_ms}});
}

static void
wait_ms(struct world *world, unsigned ms)
{
	world->now_ms += ms;
	step(world, (struct paxos_event){.type = EVENT_TICK});
}

static bool
is_asking(const struct world *world)
{
	return alone_sent(world, MESSAGE_PREVOTE, 2) != NULL;
}

static bool
has_granted(const struct world *world, member_id to)
{
	const struct paxos_message *answer = alone_sent(world, MESSAGE_PREVOTE_ANSWER, to);

	return answer != NULL && (answer->flags & MESSAGE_GRANTED) != 0;
}

/* Return true if member 1 grants a pre-vote to FROM, whose log is empty. */
static bool
grants(struct world *world, member_id from)
{
	alone_forget(world);
	alone_receive(world,
	              (struct paxos_message){
			      .type = MESSAGE_PREVOTE, .from = from, .ballot = {1, 2, from}},
	              0);
	return has_granted(world, from);
}

static void
answer(struct world *world, member_id from, uint8_t flags)
{
	alone_receive(world,
	              (struct paxos_message){.type = MESSAGE_PREVOTE_ANSWER,
	                                     .from = from,
	                                     .ballot = {1, 2, 1},
	                                     .flags = flags},
	              0);
}

static void
the_voter_after_the_leader_asks_at_once_and_needs_a_quorum(void **state)
{
	struct world world;

	(void)state;
	follow(&world, 5);
	lose(&world, 4, 0);
	assert_int_equal(5, alone_view(&world).leader);
	lose(&world, 5, 0);
	assert_int_equal(0, alone_view(&world).leader);
	assert_true(is_asking(&world));
	answer(&world, 2, MESSAGE_GRANTED);
	assert_int_equal(ROLE_FOLLOWER, alone_view(&world).role);
	answer(&world, 3, MESSAGE_GRANTED);
	assert_int_equal(ROLE_CANDIDATE, alone_view(&world).role);
	assert_false(grants(&world, 4));
	world_fini(&world);
}

static void
later_voters_wait_for_turns_that_grow_with_the_round_trip(void **state)
{
	const unsigned turns_ms = 2 * (TURN_MS + 2 * 20);
	struct world world;

	(void)state;
	follow(&world, 3);
	lose(&world, 3, 20);
	assert_int_equal(world.now_ms + turns_ms, paxos_deadline(world_member(&world, 1)->paxos));
	wait_ms(&world, turns_ms - 1);
	assert_false(is_asking(&world));
	wait_ms(&world, 1);
	assert_true(is_asking(&world));
	world_fini(&world);
}

static void
a_voter_supports_one_candidate_until_the_timeout(void **state)
{
	struct world world;

	(void)state;
	follow(&world, 3);
	lose(&world, 3, 0);
	assert_true(grants(&world, 4));
	assert_false(grants(&world, 5));
	assert_true(grants(&world, 4));
	wait_ms(&world, TIMEOUT_MS - 1);
	assert_false(is_asking(&world));
	assert_false(grants(&world, 5));
	world.now_ms++;
	assert_true(grants(&world, 5));
	wait_ms(&world, 2 * TIMEOUT_MS);
	assert_true(is_asking(&world));
	world_fini(&world);
}

static void
a_request_that_came_just_before_the_reset_is_granted_then(void **state)
{
	struct world world;

	(void)state;
	for (unsigned age_ms = 50; age_ms <= 51; age_ms++) {
		follow(&world, 5);
		assert_false(grants(&world, 2));
		world.now_ms += age_ms;
		lose(&world, 5, 0);
		assert_int_equal(age_ms == 50, has_granted(&world, 2));
		assert_int_equal(age_ms == 51, is_asking(&world));
		world_fini(&world);
	}
}

static void
of_two_crossing_requests_the_better_candidate_wins(void **state)
{
	struct world world;

	(void)state;
	follow(&world, 5);
	lose(&world, 5, 0);
	assert_true(grants(&world, 2)); /* equal logs, and the higher id */
	assert_int_equal(MESSAGE_LAST, alone_sent(&world, MESSAGE_PREVOTE, 3)->flags);
	assert_non_null(alone_sent(&world, MESSAGE_PREVOTE, 2));
	assert_int_equal(MESSAGE_LAST, alone_sent(&world, MESSAGE_PREVOTE, 2)->flags);
	answer(&world, 3, MESSAGE_GRANTED);
	answer(&world, 4, MESSAGE_GRANTED);
	assert_int_equal(ROLE_FOLLOWER, alone_view(&world).role);
	world_fini(&world);

	follow(&world, 5);
	alone_receive(
		&world,
		(struct paxos_message){.type = MESSAGE_PREPARE, .from = 5, .ballot = {1, 1, 5}}, 0);
	alone_persist(&world);
	alone_receive(
		&world,
		(struct paxos_message){
			.type = MESSAGE_ACCEPT_SYNC, .from = 5, .ballot = {1, 1, 5}, .length = 2},
		2);
	lose(&world, 5, 0);
	assert_false(grants(&world, 2)); /* the shorter log */
	world_fini(&world);
}

static void
a_candidate_that_withdraws_frees_its_supporter(void **state)
{
	struct world world;

	(void)state;
	follow(&world, 3);
	lose(&world, 3, 0);
	assert_true(grants(&world, 4));
	assert_false(grants(&world, 5));
	alone_forget(&world);
	alone_receive(&world,
	              (struct paxos_message){.type = MESSAGE_PREVOTE,
	                                     .from = 4,
	                                     .ballot = {1, 2, 4},
	                                     .flags = MESSAGE_LAST},
	              0);
	assert_true(has_granted(&world, 5));
	assert_false(grants(&world, 4));
	world_fini(&world);
}

static void
a_grant_is_withdrawn_when_the_leader_is_heard(void **state)
{
	struct world world;

	(void)state;
	follow(&world, 3);
	lose(&world, 3, 0);
	assert_true(grants(&world, 4));
	heartbeat(&world, 3);
	assert_int_equal(3, alone_view(&world).leader);
	assert_non_null(alone_sent(&world, MESSAGE_PREVOTE_ANSWER, 4));
	assert_false(has_granted(&world, 4));
	assert_false(grants(&world, 4));
	world_fini(&world);

	follow(&world, 5);
	lose(&world, 5, 0);
	answer(&world, 2, MESSAGE_GRANTED);
	answer(&world, 2, 0);
	answer(&world, 3, MESSAGE_GRANTED);
	assert_int_equal(ROLE_FOLLOWER, alone_view(&world).role);
	world_fini(&world);
}

static void
a_voter_with_a_full_disk_only_grants(void **state)
{
	struct world world;

	(void)state;
	follow(&world, 5);
	step(&world, (struct paxos_event){.type = EVENT_NO_SPACE, .no_space = true});
	lose(&world, 5, 0);
	assert_false(is_asking(&world));
	wait_ms(&world, TIMEOUT_MS - 1);
	assert_false(is_asking(&world));
	assert_true(grants(&world, 2));
	world_fini(&world);
}

/* Member 1 would have the first turn after member 5. */
static void
assert_goes_last(struct world *world)
{
	lose(world, 5, 0);
	wait_ms(world, 4 * TURN_MS - 1);
	assert_false(is_asking(world));
	wait_ms(world, 1);
	assert_true(is_asking(world));
	world_fini(world);
}

static void
a_voter_with_little_space_or_a_recent_stall_goes_last(void **state)
{
	struct world world;

	(void)state;
	follow(&world, 5);
	step(&world, (struct paxos_event){.type = EVENT_LOW_SPACE, .low_space = true});
	assert_goes_last(&world);
	follow(&world, 5);
	step(&world, (struct paxos_event){.type = EVENT_STALLED, .stalled.journal_ms = 1000});
	assert_goes_last(&world);
}

static void
a_voter_that_is_far_behind_goes_last(void **state)
{
	struct paxos_message ahead = {.type = MESSAGE_HEARTBEAT,
	                              .from = 5,
	                              .ballot = {1, 1, 5},
	                              .length = 9,
	                              .chosen = 9};
	struct world world;

	(void)state;
	follow(&world, 5);
	for (unsigned i = 0; i < 7; i++) {
		world.now_ms += 50;
		ahead.base = world.now_ms;
		alone_receive(&world, ahead, 0);
	}
	assert_goes_last(&world);
}

static void
a_leader_sends_a_heartbeat_on_a_new_link(void **state)
{
	struct world world;

	(void)state;
	alone_begin(&world, &options);
	alone_lead(&world);
	lose(&world, 1, 0);
	assert_int_equal(ROLE_LEADER, alone_view(&world).role);
	step(&world, (struct paxos_event){.type = EVENT_CONNECTED});
	wait_ms(&world, 0);
	assert_non_null(alone_sent(&world, MESSAGE_HEARTBEAT, 3));
	world_fini(&world);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_voter_after_the_leader_asks_at_once_and_needs_a_quorum),
		cmocka_unit_test(later_voters_wait_for_turns_that_grow_with_the_round_trip),
		cmocka_unit_test(a_voter_supports_one_candidate_until_the_timeout),
		cmocka_unit_test(a_request_that_came_just_before_the_reset_is_granted_then),
		cmocka_unit_test(of_two_crossing_requests_the_better_candidate_wins),
		cmocka_unit_test(a_candidate_that_withdraws_frees_its_supporter),
		cmocka_unit_test(a_grant_is_withdrawn_when_the_leader_is_heard),
		cmocka_unit_test(a_voter_with_a_full_disk_only_grants),
		cmocka_unit_test(a_voter_with_little_space_or_a_recent_stall_goes_last),
		cmocka_unit_test(a_voter_that_is_far_behind_goes_last),
		cmocka_unit_test(a_leader_sends_a_heartbeat_on_a_new_link),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
