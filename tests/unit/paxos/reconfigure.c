/* Between two epochs: who may vote when, and what a change needs. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <unistd.h>

#include "shared/base/error.h"
#include "shared/protocol/protocol.h"
#include "tests/support/world.h"

static struct world world;

static struct world_member *
member(member_id id)
{
	return world_member(&world, id);
}

static struct paxos_view
view(member_id id)
{
	struct paxos_view seen;

	paxos_view(member(id)->paxos, &seen);
	return seen;
}

static void
drop_all(void)
{
	while (world.packet_count > 0)
		world_drop(&world, 0);
}

/* What ID answers FROM, who says this; 0: nothing. */
static uint8_t
answer(member_id id, member_id from, uint8_t type, struct ballot ballot)
{
	struct paxos_message message = {.type = type, .from = from, .to = id, .ballot = ballot};

	drop_all();
	world_step(&world, member(id),
	           &(struct paxos_event){.type = EVENT_MESSAGE, .message = &message});
	world_persist(&world, member(id), UINT32_MAX);
	for (uint32_t i = 0; i < world.packet_count; i++) {
		if (world.packets[i].from == id && world.packets[i].to == from)
			return world.packets[i].type;
	}
	return 0;
}

static bool
leads_first(struct world *any)
{
	return world_leader(any) == &any->members[0];
}

/* Three voters of whom the first leads, and two learners. */
static int
set_up(void **state)
{
	struct paxos_options options = {.voter_count = 3};

	(void)state;
	for (uint64_t seed = 1;; seed++) {
		world_init(&world, 5, &options, seed);
		for (unsigned i = 0; i < 5; i++)
			world_start(&world, &world.members[i]);
		if (world_run(&world, 400, leads_first))
			break;
		world_fini(&world);
	}
	world_run(&world, 200, NULL);
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	world_fini(&world);
	return 0;
}

static void
change_to(const char *next)
{
	int error;

	assert_true(world_change(&world, member(1), next, &error));
	world_run(&world, 300, NULL);
}

static void
a_change_needs_a_majority_of_the_next_voters(void **state)
{
	const struct paxos_update *update = &world.update;
	int error;

	(void)state;
	world_crash(&world, member(4));
	world_crash(&world, member(5));
	world_run(&world, 300, NULL);
	assert_false(world_change(&world, member(1), "1,4,5", &error));
	assert_int_equal(error, SYNOD_NO_QUORUM);
	assert_int_equal(update->lack_count, 2);
	assert_int_equal(update->lacks[0].member, 4);
	assert_false(update->lacks[0].is_up);

	assert_true(world_change(&world, member(1), "1,2,4", &error));
	assert_int_equal(update->lack_count, 1);
}

static void
only_a_serving_leader_proposes_a_change(void **state)
{
	int error;

	(void)state;
	assert_false(world_change(&world, member(2), "1,2,4", &error));
	assert_int_equal(error, SYNOD_RETRY);
	assert_true(world_change(&world, member(1), "1,2,4", &error));
	assert_false(world_change(&world, member(1), "1,2,5", &error)); /* one at a time */
	assert_int_equal(error, SYNOD_RETRY);
}

static void
an_epoch_that_ends_serves_nobody(void **state)
{
	uint64_t cookie;
	int error;

	(void)state;
	assert_true(world_change(&world, member(1), "1,2,4", &error));
	assert_int_equal(world_propose(&world, member(1), 1, &error), 0);
	assert_int_equal(error, SYNOD_RETRY);
	cookie = world_read(&world, member(1));
	assert_true(world.reads[cookie].is_answered);
	assert_int_equal(world.reads[cookie].error, SYNOD_RETRY);
	world_run(&world, 100, NULL);
	assert_int_equal(world_propose(&world, member(1), 1, &error), 1);
}

/* Member 1 alone has the STOP, and no quorum is without it. */
static void
a_leader_that_restarts_knows_that_its_epoch_has_ended(void **state)
{
	int error;

	(void)state;
	assert_true(world_change(&world, member(1), "1,2,4", &error));
	world_persist(&world, member(1), UINT32_MAX);
	drop_all();
	world_crash(&world, member(1));
	world_crash(&world, member(3));
	world_start(&world, member(1));
	assert_int_equal(view(1).epoch, 1);
	world_run(&world, 3000, NULL);
	assert_int_equal(view(1).epoch, 2);
	assert_int_equal(view(2).epoch, 2);
	assert_non_null(world_leader(&world));
}

static void
nobody_votes_in_an_epoch_before_he_has_what_came_before(void **state)
{
	(void)state;
	assert_int_equal(answer(2, 3, MESSAGE_PREPARE, (struct ballot){2, 1, 3}), MESSAGE_ENTERED);
	assert_int_equal(view(2).ballot.epoch, 1);
	assert_int_equal(answer(2, 3, MESSAGE_PREVOTE, (struct ballot){2, 1, 3}), 0);
}

static void
whoever_has_gone_on_votes_no_more_in_the_old_epoch(void **state)
{
	struct ballot before;

	(void)state;
	change_to("1,2,3/4,5");
	before = view(2).ballot;
	assert_int_equal(view(2).epoch, 2);
	assert_int_equal(answer(2, 3, MESSAGE_PREPARE, (struct ballot){1, 99, 3}), MESSAGE_ENTERED);
	assert_int_equal(answer(2, 3, MESSAGE_PREVOTE, (struct ballot){1, 99, 3}), MESSAGE_ENTERED);
	assert_int_equal(answer(2, 3, MESSAGE_HEARTBEAT, (struct ballot){1, 99, 3}),
	                 MESSAGE_ENTERED);
	assert_int_equal(answer(2, 3, MESSAGE_ACCEPT, (struct ballot){1, 99, 3}), 0);
	assert_true(ballot_equal(view(2).ballot, before));
}

static void
whoever_was_replaced_never_votes_again(void **state)
{
	(void)state;
	change_to("1,2,4/5");
	assert_false(view(3).is_voter);
	assert_false(view(3).is_learner);
	assert_true(view(3).is_released);
	assert_int_equal(answer(3, 2, MESSAGE_PREVOTE, (struct ballot){2, 99, 2}), 0);
	assert_int_equal(answer(3, 2, MESSAGE_PREPARE, (struct ballot){1, 99, 2}), MESSAGE_ENTERED);

	/* Nor after a restart, when all others are away. */
	for (member_id id = 1; id <= 5; id++)
		world_crash(&world, member(id));
	world_start(&world, member(3));
	world_run(&world, 3000, NULL);
	assert_int_equal(view(3).role, ROLE_FOLLOWER);
	assert_int_equal(view(3).ballot.epoch, view(3).accepted.epoch);
}

static void
what_is_learned_is_promised_first(void **state)
{
	struct paxos_message learn = {.type = MESSAGE_LEARN,
	                              .from = 5,
	                              .to = 2,
	                              .ballot = {2, 0, 0},
	                              .accepted = {1, 7, 3}};
	struct entry *stop = entry_new_copy(ENTRY_STOP, "5", 1);

	(void)state;
	world.is_lied_to = true;
	learn.previous = view(2).length;
	learn.chosen = learn.previous + 1;
	learn.entries = &stop;
	learn.entry_count = 1;
	world_step(&world, member(2),
	           &(struct paxos_event){.type = EVENT_MESSAGE, .message = &learn});
	assert_int_equal(member(2)->persist_count, 2);
	assert_int_equal(member(2)->persists[0].type, PERSIST_PROMISE);
	assert_true(ballot_equal(member(2)->persists[0].ballot, learn.accepted));
	assert_int_equal(member(2)->persists[1].type, PERSIST_APPEND);
	entry_release(stop);
}

/* Member 2 asked in epoch 1, and has accepted a value in epoch 2 before the answer comes. */
static void
an_answer_for_an_earlier_epoch_says_nothing_of_this_one(void **state)
{
	struct entry *value = entry_new_copy(ENTRY_COMMAND, "v", 1);
	struct paxos_message accept = {
		.type = MESSAGE_ACCEPT, .from = 1, .to = 2, .entries = &value, .entry_count = 1};
	struct paxos_message learn = {.type = MESSAGE_LEARN,
	                              .from = 5,
	                              .to = 2,
	                              .ballot = {3, 0, 0},
	                              .accepted = {2, 0, 0}};
	uint64_t chosen;

	(void)state;
	change_to("1,2,3/4,5");
	chosen = view(2).chosen;
	accept.ballot = view(1).ballot;
	accept.previous = view(2).length;
	accept.chosen = chosen;
	world_step(&world, member(2),
	           &(struct paxos_event){.type = EVENT_MESSAGE, .message = &accept});
	world_persist(&world, member(2), UINT32_MAX);
	assert_int_equal(view(2).length, chosen + 1);

	learn.chosen = learn.previous = view(2).length;
	world_step(&world, member(2),
	           &(struct paxos_event){.type = EVENT_MESSAGE, .message = &learn});
	assert_int_equal(view(2).chosen, chosen);
	entry_release(value);
}

static void
a_snapshot_of_a_later_epoch_cuts_off_what_it_has_overtaken(void **state)
{
	int error;

	(void)state;
	/* The leader has much that nobody else gets, and is cut off while the others go on. */
	assert_int_equal(world_propose(&world, member(1), 40, &error), 40);
	world_persist(&world, member(1), UINT32_MAX);
	drop_all();
	world_crash(&world, member(1));
	world_run(&world, 2000, NULL);
	assert_non_null(world_leader(&world));
	assert_true(world_change(&world, world_leader(&world), "2,3,4/1", &error));
	world_run(&world, 300, NULL);

	world_start(&world, member(1));
	assert_true(view(1).length > view(2).length);
	assert_true(world_install(&world, member(1), member(2)));
	assert_int_equal(view(1).epoch, 2);
	assert_true(view(1).is_learner);
	assert_int_equal(view(1).length, view(2).applied);
	assert_int_equal(view(1).accepted.epoch, 2);
	world_run(&world, 300, NULL);
	assert_int_equal(view(1).applied, view(2).applied);
}

static void
a_new_member_teaches_nobody_what_it_lacks(void **state)
{
	struct ballot old = {1, 99, 3};

	(void)state;
	world_fini(&world);
	world_init(&world, 4, &(struct paxos_options){0}, 1);
	world_found(&world, 3, 0);
	for (member_id id = 1; id <= 3; id++)
		world_start(&world, member(id));
	while (world_leader(&world) == NULL)
		world_run(&world, 100, NULL);
	assert_true(world_change(&world, world_leader(&world), "1,2,3/4", &(int){0}));
	world_run(&world, 100, NULL);

	world_start(&world, member(4));
	assert_int_equal(view(4).epoch, 2);
	assert_int_equal(answer(4, 3, MESSAGE_PREPARE, old), 0);
	assert_int_equal(answer(4, 3, MESSAGE_ENTERED, (struct ballot){.epoch = 1}), 0);
	world_run(&world, 300, NULL);
	assert_int_equal(view(4).applied, view(1).applied);
	assert_int_equal(answer(4, 3, MESSAGE_PREPARE, old), MESSAGE_ENTERED);
	assert_int_equal(answer(4, 3, MESSAGE_ENTERED, (struct ballot){.epoch = 1}), MESSAGE_LEARN);
}

int
main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(a_change_needs_a_majority_of_the_next_voters),
		TEST(only_a_serving_leader_proposes_a_change),
		TEST(an_epoch_that_ends_serves_nobody),
		TEST(a_leader_that_restarts_knows_that_its_epoch_has_ended),
		TEST(nobody_votes_in_an_epoch_before_he_has_what_came_before),
		TEST(whoever_has_gone_on_votes_no_more_in_the_old_epoch),
		TEST(whoever_was_replaced_never_votes_again),
		TEST(what_is_learned_is_promised_first),
		TEST(an_answer_for_an_earlier_epoch_says_nothing_of_this_one),
		TEST(a_snapshot_of_a_later_epoch_cuts_off_what_it_has_overtaken),
		TEST(a_new_member_teaches_nobody_what_it_lacks),
	};

	alarm(120);
	return cmocka_run_group_tests_name("paxos/reconfigure", tests, NULL, NULL);
}
