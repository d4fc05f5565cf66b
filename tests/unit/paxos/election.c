/* Elections: timeouts, pre-votes, stickiness, stepping down. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <unistd.h>

#include "server/paxos/core.h"
#include "shared/base/error.h"
#include "shared/protocol/protocol.h"
#include "tests/unit/paxos/alone.h"

static const struct paxos_options options = {.heartbeat_ms = 50};

static void
heartbeat(struct world *world, struct ballot ballot)
{
	alone_receive(world,
	              (struct paxos_message){.type = MESSAGE_HEARTBEAT,
	                                     .from = ballot.member,
	                                     .ballot = ballot,
	                                     .sequence = 1},
	              0);
}

static void
prevote(struct world *world, struct ballot ballot)
{
	alone_forget(world);
	alone_receive(world,
	              (struct paxos_message){
			      .type = MESSAGE_PREVOTE, .from = ballot.member, .ballot = ballot},
	              0);
}

static bool
is_granted(const struct world *world, member_id to)
{
	return (alone_sent(world, MESSAGE_PREVOTE_ANSWER, to)->flags & MESSAGE_GRANTED) != 0;
}

static void
grants_a_prevote_only_while_no_leader_is_heard(void **state)
{
	struct world world;

	(void)state;
	alone_begin(&world, &options);
	prevote(&world, (struct ballot){1, 1, 2});
	assert_true(is_granted(&world, 2));
	assert_true(ballot_is_none(alone_view(&world).ballot)); /* asking changes nothing */
	heartbeat(&world, (struct ballot){1, 1, 3});
	prevote(&world, (struct ballot){1, 2, 2});
	assert_false(is_granted(&world, 2));
	world.now_ms += 250;
	prevote(&world, (struct ballot){1, 2, 2});
	assert_true(is_granted(&world, 2));
	world_fini(&world);
}

static void
grants_no_prevote_below_its_promise(void **state)
{
	struct world world;

	(void)state;
	alone_begin(&world, &options);
	alone_receive(
		&world,
		(struct paxos_message){.type = MESSAGE_PREPARE, .from = 3, .ballot = {1, 5, 3}}, 0);
	alone_persist(&world);
	prevote(&world, (struct ballot){1, 5, 2});
	assert_false(is_granted(&world, 2));
	assert_true(ballot_equal(alone_sent(&world, MESSAGE_PREVOTE_ANSWER, 2)->accepted,
	                         (struct ballot){1, 5, 3}));
	prevote(&world, (struct ballot){1, 6, 2});
	assert_true(is_granted(&world, 2));
	world_fini(&world);
}

static void
ignores_prepare_while_a_leader_is_heard_but_not_a_transfer(void **state)
{
	struct world world;

	(void)state;
	alone_begin(&world, &options);
	heartbeat(&world, (struct ballot){1, 1, 3});
	alone_receive(
		&world,
		(struct paxos_message){.type = MESSAGE_PREPARE, .from = 2, .ballot = {1, 2, 2}}, 0);
	assert_true(ballot_is_none(alone_view(&world).ballot));
	alone_receive(&world,
	              (struct paxos_message){.type = MESSAGE_PREPARE,
	                                     .from = 2,
	                                     .ballot = {1, 2, 2},
	                                     .flags = MESSAGE_BY_TRANSFER},
	              0);
	assert_true(ballot_equal(alone_view(&world).ballot, (struct ballot){1, 2, 2}));
	world_fini(&world);
}

static void
promises_the_leader_that_it_hears(void **state)
{
	struct world world;

	(void)state;
	alone_begin(&world, &options);
	heartbeat(&world, (struct ballot){1, 1, 3});
	alone_receive(
		&world,
		(struct paxos_message){.type = MESSAGE_PREPARE, .from = 3, .ballot = {1, 1, 3}}, 0);
	assert_true(ballot_equal(alone_view(&world).ballot, (struct ballot){1, 1, 3}));
	world_fini(&world);
}

static void
answers_no_heartbeat_below_its_promise(void **state)
{
	struct world world;

	(void)state;
	alone_begin(&world, &options);
	alone_receive(
		&world,
		(struct paxos_message){.type = MESSAGE_PREPARE, .from = 3, .ballot = {1, 5, 3}}, 0);
	heartbeat(&world, (struct ballot){1, 4, 2});
	assert_null(alone_sent(&world, MESSAGE_HEARTBEAT_ANSWER, 2));
	assert_non_null(alone_sent(&world, MESSAGE_REFUSE, 2));
	world_fini(&world);
}

static void
asks_for_prevotes_when_no_leader_is_heard(void **state)
{
	struct world world;

	(void)state;
	alone_begin(&world, &options);
	uint64_t deadline;

	heartbeat(&world, (struct ballot){1, 1, 3});
	deadline = paxos_deadline(world_member(&world, 1)->paxos);
	assert_in_range(deadline, world.now_ms + 250, world.now_ms + 500);
	world.now_ms = deadline;
	world_tick(&world, world_member(&world, 1));
	assert_non_null(alone_sent(&world, MESSAGE_PREVOTE, 2));
	assert_non_null(alone_sent(&world, MESSAGE_PREVOTE, 3));
	assert_int_equal(alone_view(&world).role, ROLE_FOLLOWER);
	assert_int_equal(alone_view(&world).leader, 0);
	world_fini(&world);
}

static void
tries_soon_after_its_start(void **state)
{
	struct world world;

	(void)state;
	alone_begin(&world, &options);
	assert_in_range(paxos_deadline(world_member(&world, 1)->paxos), world.now_ms,
	                world.now_ms + 125);
	world_fini(&world);
}

static void
picks_a_round_above_any_that_it_has_seen(void **state)
{
	struct world world;

	(void)state;
	alone_begin(&world, &options);
	alone_receive(
		&world,
		(struct paxos_message){.type = MESSAGE_PREPARE, .from = 3, .ballot = {1, 41, 3}},
		0);
	alone_persist(&world);
	world.now_ms = paxos_deadline(world_member(&world, 1)->paxos);
	world_tick(&world, world_member(&world, 1));
	assert_int_equal(alone_sent(&world, MESSAGE_PREVOTE, 2)->ballot.round, 42);
	world_fini(&world);
}

static void
a_leader_without_a_quorum_steps_down(void **state)
{
	struct world world;

	(void)state;
	alone_begin(&world, &options);
	alone_lead(&world);
	for (unsigned ms = 0; ms < 499; ms++) {
		world.now_ms++;
		world_tick(&world, world_member(&world, 1));
	}
	assert_int_equal(alone_view(&world).role, ROLE_LEADER);
	world.now_ms++;
	world_tick(&world, world_member(&world, 1));
	assert_int_equal(alone_view(&world).role, ROLE_FOLLOWER);

	/* The others stand first.  The failure has raised the longest timeout to about 1,100 ms. */
	alone_forget(&world);
	for (unsigned ms = 0; alone_sent(&world, MESSAGE_PREVOTE, 2) == NULL; ms++) {
		assert_in_range(ms, 0, 2200);
		world.now_ms++;
		world_tick(&world, world_member(&world, 1));
		assert_true(ms > 1100 || alone_sent(&world, MESSAGE_PREVOTE, 2) == NULL);
	}
	world_fini(&world);
}

/* The quorum's answer lay in a buffer while it stood still: somebody else may lead since then. */
static void
a_leader_that_stood_still_leads_no_longer_whatever_it_reads_first(void **state)
{
	struct paxos_message answer = {.type = MESSAGE_HEARTBEAT_ANSWER, .from = 2};
	struct world world;

	(void)state;
	alone_begin(&world, &options);
	alone_lead(&world);
	answer.ballot = alone_view(&world).ballot;
	answer.sequence = alone_sent(&world, MESSAGE_HEARTBEAT, 2)->sequence;
	world.now_ms += 100;
	alone_receive(&world, answer, 0);
	assert_int_equal(alone_view(&world).role, ROLE_LEADER);
	world.now_ms += 500;
	alone_receive(&world, answer, 0);
	assert_int_equal(alone_view(&world).role, ROLE_FOLLOWER);
	world_fini(&world);
}

static void
a_leader_sends_heartbeats_and_repeats_prepare_to_the_silent(void **state)
{
	struct world world;

	(void)state;
	alone_begin(&world, &options);
	alone_lead(&world);
	alone_forget(&world);
	world.now_ms += 50;
	assert_true(paxos_deadline(world_member(&world, 1)->paxos) <= world.now_ms);
	world_tick(&world, world_member(&world, 1));
	assert_non_null(alone_sent(&world, MESSAGE_HEARTBEAT, 2));
	assert_non_null(alone_sent(&world, MESSAGE_HEARTBEAT, 3));
	assert_non_null(alone_sent(&world, MESSAGE_PREPARE, 3));
	assert_null(alone_sent(&world, MESSAGE_PREPARE, 2));
	world_fini(&world);
}

static void
a_stalled_leader_steps_down_only_beyond_the_timeout(void **state)
{
	struct world world;

	(void)state;
	alone_begin(&world, &options);
	struct paxos_event event = {.type = EVENT_STALLED, .stalled = {.namespace_ms = 499}};

	alone_lead(&world);
	world_step(&world, world_member(&world, 1), &event);
	assert_int_equal(alone_view(&world).role, ROLE_LEADER);
	event.stalled.namespace_ms = 500;
	world_step(&world, world_member(&world, 1), &event);
	assert_int_equal(alone_view(&world).role, ROLE_FOLLOWER);
	world_fini(&world);
}

static void
a_candidate_gives_up_at_its_deadline(void **state)
{
	struct world world;

	(void)state;
	alone_begin(&world, &options);
	alone_stand(&world);
	assert_int_equal(alone_view(&world).role, ROLE_CANDIDATE);
	world.now_ms += 500;
	world_tick(&world, world_member(&world, 1));
	assert_int_equal(alone_view(&world).role, ROLE_FOLLOWER);
	world_fini(&world);
}

static void
a_sole_voter_that_stops_serving_was_in_contact_until_then(void **state)
{
	struct world world;
	struct world_member *self;

	(void)state;
	world_init(&world, 1, &options, 1);
	self = world_member(&world, 1);
	world_start(&world, self);
	world_tick(&world, self);
	alone_persist(&world);
	alone_persist(&world);
	world_step(&world, self, &(struct paxos_event){.type = EVENT_APPLIED, .applied = 1});
	world.now_ms += 60000;
	world_tick(&world, self);
	assert_true(alone_view(&world).is_serving);
	self->paxos->proposer.is_serving = false;
	assert_int_equal(paxos_away_ms(self->paxos, world.now_ms + 710), 710);
	world_fini(&world);
}

static void
pass(struct world *world, unsigned ms)
{
	while (ms-- > 0) {
		world->now_ms++;
		world_tick(world, world_member(world, 1));
	}
}

static void
a_voter_that_writes_a_promise_says_so_and_supports_no_rival(void **state)
{
	struct paxos_message prepare = {.type = MESSAGE_PREPARE, .from = 3, .ballot = {1, 1, 3}};
	struct world world;

	(void)state;
	alone_begin(&world, &options);
	alone_receive(&world, prepare, 0);
	pass(&world, 9000);
	assert_null(alone_sent(&world, MESSAGE_PREVOTE, 2));
	alone_receive(&world, prepare, 0);
	assert_non_null(alone_sent(&world, MESSAGE_PREVOTE_ANSWER, 3));
	assert_false(is_granted(&world, 3));
	alone_persist(&world);
	prevote(&world, (struct ballot){1, 2, 2});
	assert_false(is_granted(&world, 2));
	pass(&world, 250);
	prevote(&world, (struct ballot){1, 2, 2});
	assert_true(is_granted(&world, 2));
	world_fini(&world);
}

/* The leader's journal hangs, and both followers need OTHERS_MS for its first entry. */
static unsigned
stall_that_deposes_ms(unsigned others_ms)
{
	struct paxos_message answer = {.type = MESSAGE_PROMISE, .ballot = {1, 1, 1}};
	struct world world;
	unsigned ms = 0;

	alone_begin(&world, &options);
	alone_stand(&world);
	for (answer.from = 2; answer.from <= 3; answer.from++)
		alone_receive(&world, answer, 0);
	answer.type = MESSAGE_ACCEPTED;
	while (alone_view(&world).role == ROLE_LEADER && ms < 60000) {
		pass(&world, 50);
		ms += 50;
		answer.length = ms >= others_ms;
		for (answer.from = 2; answer.from <= 3; answer.from++)
			alone_receive(&world, answer, 0);
		world_step(&world, world_member(&world, 1),
		           &(struct paxos_event){.type = EVENT_STALLED, .stalled.journal_ms = ms});
	}
	world_fini(&world);
	return ms;
}

static void
a_leader_steps_down_only_for_a_hung_journal(void **state)
{
	(void)state;
	assert_int_equal(stall_that_deposes_ms(50), PACE_HUNG_MS);
	assert_int_equal(stall_that_deposes_ms(60000), PACE_HUNG_MS);
}

static void
takes_over_from_a_leader_that_it_hears(void **state)
{
	struct world world;

	(void)state;
	alone_begin(&world, &options);
	heartbeat(&world, (struct ballot){1, 1, 3});
	world_step(&world, world_member(&world, 1), &(struct paxos_event){.type = EVENT_TAKE_OVER});
	assert_int_equal(alone_view(&world).role, ROLE_CANDIDATE);
	heartbeat(&world, (struct ballot){1, 1, 3});
	world_step(&world, world_member(&world, 1), &(struct paxos_event){.type = EVENT_TAKE_OVER});
	assert_int_equal(alone_view(&world).role, ROLE_CANDIDATE);
	assert_true(ballot_equal(alone_view(&world).ballot, (struct ballot){1, 2, 1}));
	world_fini(&world);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(grants_a_prevote_only_while_no_leader_is_heard),
		cmocka_unit_test(grants_no_prevote_below_its_promise),
		cmocka_unit_test(ignores_prepare_while_a_leader_is_heard_but_not_a_transfer),
		cmocka_unit_test(promises_the_leader_that_it_hears),
		cmocka_unit_test(answers_no_heartbeat_below_its_promise),
		cmocka_unit_test(asks_for_prevotes_when_no_leader_is_heard),
		cmocka_unit_test(tries_soon_after_its_start),
		cmocka_unit_test(picks_a_round_above_any_that_it_has_seen),
		cmocka_unit_test(a_leader_without_a_quorum_steps_down),
		cmocka_unit_test(a_leader_that_stood_still_leads_no_longer_whatever_it_reads_first),
		cmocka_unit_test(a_leader_sends_heartbeats_and_repeats_prepare_to_the_silent),
		cmocka_unit_test(a_stalled_leader_steps_down_only_beyond_the_timeout),
		cmocka_unit_test(a_candidate_gives_up_at_its_deadline),
		cmocka_unit_test(a_sole_voter_that_stops_serving_was_in_contact_until_then),
		cmocka_unit_test(a_voter_that_writes_a_promise_says_so_and_supports_no_rival),
		cmocka_unit_test(a_leader_steps_down_only_for_a_hung_journal),
		cmocka_unit_test(takes_over_from_a_leader_that_it_hears),
	};

	alarm(120);
	return cmocka_run_group_tests_name("paxos/election", tests, NULL, NULL);
}
