/* Values that are still arriving: they show that their sender is alive, and confirm nothing. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "shared/base/error.h"
#include "shared/protocol/protocol.h"
#include "tests/unit/paxos/alone.h"

#define STEP_MS     10
#define TRANSFER_MS 3000
#define TIMEOUT_MS  500

static struct world world;

static int
set_up(void **state)
{
	(void)state;
	alone_begin(&world, &(struct paxos_options){.heartbeat_ms = 50});
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	world_fini(&world);
	return 0;
}

/* Let DURATION_MS pass, while bytes arrive from member FROM; 0: from no member. */
static void
receive_for(member_id from, unsigned duration_ms)
{
	for (unsigned ms = 0; ms < duration_ms; ms += STEP_MS) {
		world.now_ms += STEP_MS;
		if (from != 0)
			world_step(
				&world, world_member(&world, 1),
				&(struct paxos_event){.type = EVENT_RECEIVING, .receiving = from});
		world_tick(&world, world_member(&world, 1));
	}
}

static unsigned
sent_count(uint8_t type, member_id to)
{
	unsigned count = 0;

	for (uint32_t i = 0; i < world.packet_count; i++)
		count += world.packets[i].type == type && world.packets[i].to == to;
	return count;
}

static void
hear_from_member_3(uint8_t type)
{
	alone_receive(
		&world,
		(struct paxos_message){.type = type, .from = 3, .ballot = {1, 1, 3}, .sequence = 7},
		0);
	alone_persist(&world);
	alone_forget(&world);
}

static void
answer_as_member_2(uint64_t sequence)
{
	alone_receive(&world,
	              (struct paxos_message){.type = MESSAGE_HEARTBEAT_ANSWER,
	                                     .from = 2,
	                                     .ballot = {1, 1, 1},
	                                     .accepted = {1, 1, 1},
	                                     .length = 1,
	                                     .previous = 1,
	                                     .sequence = sequence},
	              0);
}

static void
serve(void)
{
	alone_lead(&world);
	answer_as_member_2(1);
	world_apply(&world, world_member(&world, 1), 1);
	assert_true(alone_view(&world).is_serving);
	alone_forget(&world);
}

static void
a_follower_times_out_from_the_last_byte(void **state)
{
	(void)state;
	hear_from_member_3(MESSAGE_HEARTBEAT);
	receive_for(3, TRANSFER_MS);
	assert_null(alone_sent(&world, MESSAGE_PREVOTE, 2));
	receive_for(0, TIMEOUT_MS + STEP_MS);
	assert_non_null(alone_sent(&world, MESSAGE_PREVOTE, 2));
}

static void
a_follower_answers_once_per_heartbeat_interval_and_names_no_heartbeat(void **state)
{
	(void)state;
	hear_from_member_3(MESSAGE_HEARTBEAT);
	receive_for(3, TRANSFER_MS);
	assert_int_equal(sent_count(MESSAGE_HEARTBEAT_ANSWER, 3), TRANSFER_MS / 50);
	for (uint32_t i = 0; i < world.packet_count; i++)
		assert_int_equal(world.packets[i].sequence, 0);
}

static void
the_first_message_of_a_new_leader_may_be_slow(void **state)
{
	(void)state;
	hear_from_member_3(MESSAGE_PREPARE);
	receive_for(3, TRANSFER_MS);
	assert_null(alone_sent(&world, MESSAGE_PREVOTE, 2));
	assert_non_null(alone_sent(&world, MESSAGE_HEARTBEAT_ANSWER, 3));
}

static void
bytes_of_another_member_do_not_stand_for_the_leader(void **state)
{
	(void)state;
	hear_from_member_3(MESSAGE_HEARTBEAT);
	receive_for(2, TIMEOUT_MS + STEP_MS);
	assert_non_null(alone_sent(&world, MESSAGE_PREVOTE, 2));
	assert_null(alone_sent(&world, MESSAGE_HEARTBEAT_ANSWER, 2));
	assert_null(alone_sent(&world, MESSAGE_HEARTBEAT_ANSWER, 3));
}

static void
a_followers_read_waits_for_the_answer_behind_the_value(void **state)
{
	uint64_t read;

	(void)state;
	hear_from_member_3(MESSAGE_HEARTBEAT);
	read = world_read(&world, world_member(&world, 1));
	receive_for(3, TRANSFER_MS);
	assert_false(world.reads[read].is_answered);
	receive_for(0, TIMEOUT_MS + STEP_MS);
	assert_int_equal(world.reads[read].error, SYNOD_RETRY);
}

static void
a_candidate_waits_for_a_slow_promise_and_asks_for_no_copies(void **state)
{
	(void)state;
	alone_stand(&world);
	alone_forget(&world);
	receive_for(2, TRANSFER_MS);
	assert_int_equal(alone_view(&world).role, ROLE_CANDIDATE);
	assert_int_equal(sent_count(MESSAGE_PREPARE, 2), 0);
	receive_for(0, TIMEOUT_MS + STEP_MS);
	assert_int_equal(alone_view(&world).role, ROLE_FOLLOWER);
}

static void
a_leader_times_out_from_the_last_byte(void **state)
{
	(void)state;
	serve();
	receive_for(2, TRANSFER_MS);
	assert_true(alone_view(&world).is_serving);
	receive_for(0, TIMEOUT_MS + STEP_MS);
	assert_int_equal(alone_view(&world).role, ROLE_FOLLOWER);
}

static void
bytes_and_unasked_answers_confirm_no_read(void **state)
{
	uint64_t read;

	(void)state;
	serve();
	read = world_read(&world, world_member(&world, 1));
	receive_for(2, TRANSFER_MS);
	answer_as_member_2(0);
	assert_true(alone_view(&world).is_serving);
	assert_false(world.reads[read].is_answered);
	assert_true(paxos_away_ms(world_member(&world, 1)->paxos, world.now_ms) >= TRANSFER_MS);
}

static void
a_stalled_leader_steps_down_although_bytes_arrive(void **state)
{
	(void)state;
	serve();
	receive_for(2, TRANSFER_MS);
	world_step(&world, world_member(&world, 1),
	           &(struct paxos_event){.type = EVENT_STALLED, .stalled.namespace_ms = 5000});
	assert_int_equal(alone_view(&world).role, ROLE_FOLLOWER);
}

int
main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(a_follower_times_out_from_the_last_byte),
		TEST(a_follower_answers_once_per_heartbeat_interval_and_names_no_heartbeat),
		TEST(the_first_message_of_a_new_leader_may_be_slow),
		TEST(bytes_of_another_member_do_not_stand_for_the_leader),
		TEST(a_followers_read_waits_for_the_answer_behind_the_value),
		TEST(a_candidate_waits_for_a_slow_promise_and_asks_for_no_copies),
		TEST(a_leader_times_out_from_the_last_byte),
		TEST(bytes_and_unasked_answers_confirm_no_read),
		TEST(a_stalled_leader_steps_down_although_bytes_arrive),
	};
#undef TEST

	return cmocka_run_group_tests_name("paxos/receiving", tests, NULL, NULL);
}
