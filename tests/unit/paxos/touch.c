/* Touch: what proves that a confirmed leader was there, and of when the state is. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <unistd.h>

#include "server/paxos/touch.h"
#include "tests/unit/paxos/alone.h"

static const struct paxos_options options = {.heartbeat_ms = 50};

static uint64_t
away_ms(struct world *world)
{
	return paxos_away_ms(world_member(world, 1)->paxos, world->now_ms);
}

static uint64_t
stale_ms(struct world *world)
{
	return paxos_stale_ms(world_member(world, 1)->paxos, world->now_ms);
}

static void
begin_at(struct world *world, uint64_t now_ms)
{
	world_init(world, 3, &options, 1);
	world->is_lied_to = true;
	world->now_ms = now_ms;
	world_start(world, world_member(world, 1));
}

/* A heartbeat of member 3 that was a quorum's leader at MOMENT_MS, and knows CHOSEN. */
static void
hear(struct world *world, uint64_t moment_ms, uint64_t chosen)
{
	alone_receive(world,
	              (struct paxos_message){.type = MESSAGE_HEARTBEAT,
	                                     .from = 3,
	                                     .ballot = {1, 1, 3},
	                                     .sequence = 1,
	                                     .chosen = chosen,
	                                     .base = moment_ms},
	              0);
}

static void
a_heartbeat_that_waited_in_a_buffer_is_no_news(void **state)
{
	struct world world;

	(void)state;
	begin_at(&world, 1000);
	assert_int_equal(0, away_ms(&world)); /* it has only just started */
	world.now_ms = 2000;
	assert_int_equal(1000, away_ms(&world));
	hear(&world, 1950, 0);
	assert_int_equal(0, away_ms(&world));
	world.now_ms = 32000; /* the process stood still */
	hear(&world, 1990, 0);
	assert_int_equal(32000 - 1990, away_ms(&world));
	assert_int_equal(32000 - 1990, stale_ms(&world));
	hear(&world, 31960, 0);
	assert_int_equal(0, away_ms(&world));
	assert_int_equal(40, stale_ms(&world));
	world_fini(&world);
}

static void
marks_of_another_life_are_ignored(void **state)
{
	struct world world;

	(void)state;
	begin_at(&world, 1000);
	world.now_ms = 2000;
	hear(&world, 900, 0);
	hear(&world, 2001, 0);
	hear(&world, TOUCH_UNTOLD, 0);
	hear(&world, 0, 0);
	assert_int_equal(1000, away_ms(&world));
	assert_int_equal(PAXOS_UNKNOWN_MS, stale_ms(&world));
	world_fini(&world);
}

/* What was chosen when the leader was confirmed has to be applied first. */
static void
nobody_knows_the_age_of_a_state_that_is_being_caught_up(void **state)
{
	struct world world;

	(void)state;
	begin_at(&world, 1000);
	world.now_ms = 2000;
	alone_receive(
		&world,
		(struct paxos_message){.type = MESSAGE_PREPARE, .from = 3, .ballot = {1, 1, 3}}, 0);
	alone_persist(&world);
	alone_receive(&world,
	              (struct paxos_message){.type = MESSAGE_ACCEPT_SYNC,
	                                     .from = 3,
	                                     .ballot = {1, 1, 3},
	                                     .length = 4,
	                                     .chosen = 4},
	              4);
	alone_persist(&world);
	hear(&world, 1990, 4);
	assert_int_equal(0, away_ms(&world));
	assert_int_equal(PAXOS_UNKNOWN_MS, stale_ms(&world));
	world_apply(&world, world_member(&world, 1), 3);
	world.now_ms = 3000;
	hear(&world, 2990, 4);
	assert_int_equal(PAXOS_UNKNOWN_MS, stale_ms(&world));
	assert_int_equal(1010, paxos_behind_ms(world_member(&world, 1)->paxos, world.now_ms));
	world_apply(&world, world_member(&world, 1), 1);
	assert_int_equal(0, paxos_behind_ms(world_member(&world, 1)->paxos, world.now_ms));
	assert_int_equal(1010, stale_ms(&world)); /* it is at least as new as that */
	hear(&world, 2990, 4);
	assert_int_equal(10, stale_ms(&world));
	world_fini(&world);
}

static void
answer(struct world *world, uint64_t sequence, uint64_t clock_ms)
{
	alone_receive(world,
	              (struct paxos_message){.type = MESSAGE_HEARTBEAT_ANSWER,
	                                     .from = 2,
	                                     .ballot = {1, 1, 1},
	                                     .accepted = {1, 1, 1},
	                                     .length = 1,
	                                     .previous = 1,
	                                     .sequence = sequence,
	                                     .base = clock_ms},
	              0);
}

static const struct paxos_message *
next_heartbeat(struct world *world)
{
	struct world_member *self = world_member(world, 1);

	alone_forget(world);
	world->now_ms = paxos_deadline(self->paxos);
	world_tick(world, self);
	while (alone_sent(world, MESSAGE_HEARTBEAT, 2) == NULL) {
		world->now_ms = paxos_deadline(self->paxos);
		world_tick(world, self);
	}
	return alone_sent(world, MESSAGE_HEARTBEAT, 2);
}

static void
a_leader_was_confirmed_when_it_asked_not_when_it_read_the_answer(void **state)
{
	struct world world;
	uint64_t sequence, asked_ms;

	(void)state;
	begin_at(&world, 1000);
	alone_lead(&world);
	sequence = alone_sent(&world, MESSAGE_HEARTBEAT, 2)->sequence;
	answer(&world, sequence, 500000);
	world_apply(&world, world_member(&world, 1), 1);
	sequence = next_heartbeat(&world)->sequence;
	asked_ms = world.now_ms;
	world.now_ms += 450; /* it stood still, and the answer lay in a buffer */
	answer(&world, sequence, 500050);
	/* A machine that stands still so often has more patience. */
	world.now_ms = asked_ms + paxos_patience_ms(world_member(&world, 1)->paxos);
	assert_int_equal(world.now_ms - asked_ms, away_ms(&world));
	assert_int_equal(world.now_ms - asked_ms, stale_ms(&world));
	world_fini(&world);
}

/* Member 2's clock is another: only what it said itself is given back to it. */
static void
a_leader_tells_each_member_the_time_on_its_own_clock(void **state)
{
	struct world world;
	const struct paxos_message *heartbeat;
	uint64_t asked_ms;

	(void)state;
	begin_at(&world, 1000);
	alone_lead(&world);
	heartbeat = alone_sent(&world, MESSAGE_HEARTBEAT, 2);
	assert_int_equal(TOUCH_UNTOLD, heartbeat->base);
	answer(&world, heartbeat->sequence, 500000);
	assert_true(alone_view(&world).chosen > 0);
	heartbeat = next_heartbeat(&world);
	asked_ms = world.now_ms;
	assert_int_equal(500000, heartbeat->base);
	world.now_ms += 30;
	answer(&world, heartbeat->sequence, 500060);
	heartbeat = next_heartbeat(&world);
	assert_true(world.now_ms > asked_ms);
	assert_int_equal(500060 - 30, heartbeat->base);
	assert_int_equal(TOUCH_UNTOLD, alone_sent(&world, MESSAGE_HEARTBEAT, 3)->base);
	world_fini(&world);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_heartbeat_that_waited_in_a_buffer_is_no_news),
		cmocka_unit_test(marks_of_another_life_are_ignored),
		cmocka_unit_test(nobody_knows_the_age_of_a_state_that_is_being_caught_up),
		cmocka_unit_test(a_leader_was_confirmed_when_it_asked_not_when_it_read_the_answer),
		cmocka_unit_test(a_leader_tells_each_member_the_time_on_its_own_clock),
	};

	alarm(60);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
