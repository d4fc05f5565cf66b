/* Where the kept log begins: members behind it, and what a snapshot must not break. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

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
work(void)
{
	for (unsigned i = 0; i < world.member_count; i++) {
		world_persist(&world, &world.members[i], UINT32_MAX);
		world_apply(&world, &world.members[i], UINT64_MAX / 2);
	}
}

/* The first such message arrives; true if there was one. */
static bool
deliver(member_id from, member_id to, uint8_t type)
{
	for (uint32_t i = 0; i < world.packet_count; i++) {
		const struct paxos_message *packet = &world.packets[i];

		if (packet->from != from || packet->to != to || packet->type != type)
			continue;
		world_deliver(&world, i, false);
		work();
		return true;
	}
	return false;
}

static void
drop_all(void)
{
	while (world.packet_count > 0)
		world_drop(&world, 0);
}

static void
ask(member_id from, member_id to, uint8_t question, uint8_t answer)
{
	assert_true(deliver(from, to, question));
	deliver(to, from, answer);
}

/* ID asks for pre-votes of A and B, again and again, until it may stand. */
static void
stand(member_id id, member_id a, member_id b)
{
	for (unsigned i = 0; view(id).role != ROLE_CANDIDATE; i++) {
		assert_true(i < 100);
		world.now_ms = paxos_deadline(member(id)->paxos);
		world_tick(&world, member(id));
		if (deliver(id, a, MESSAGE_PREVOTE))
			deliver(a, id, MESSAGE_PREVOTE_ANSWER);
		if (deliver(id, b, MESSAGE_PREVOTE))
			deliver(b, id, MESSAGE_PREVOTE_ANSWER);
	}
	work();
}

static bool
has_leader(struct world *any)
{
	return world_leader(any) != NULL;
}

/* The schedule that lets member 1 lead first. */
static int
set_up(void **state)
{
	struct paxos_options options = {.cache_entries = 2};

	(void)state;
	for (uint64_t seed = 1;; seed++) {
		world_init(&world, 5, &options, seed);
		for (unsigned i = 0; i < 5; i++)
			world_start(&world, &world.members[i]);
		if (!world_run(&world, 3000, has_leader) || !world_run(&world, 10, NULL))
			return -1;
		if (world_leader(&world)->id == 1)
			return 0;
		world_fini(&world);
	}
}

static int
tear_down(void **state)
{
	(void)state;
	world_fini(&world);
	return 0;
}

/*
 * Member 4 has accepted a start of its own that nobody else has, and stands again.  Member 3
 * promises, then 1 and 2 win a higher ballot with it and choose something else.  Member 5 gets
 * their database, and only then the old PREPARE: if it still promised, it would vouch to 4 for
 * slots as chosen in which 4 has its own start.
 */
static void
a_snapshot_brings_the_promise_under_which_it_was_chosen(void **state)
{
	int error;

	(void)state;
	drop_all();
	stand(4, 3, 5);
	ask(4, 1, MESSAGE_PREPARE, MESSAGE_PROMISE);
	ask(4, 2, MESSAGE_PREPARE, MESSAGE_PROMISE);
	assert_int_equal(view(4).role, ROLE_LEADER);
	drop_all();
	world_crash(&world, member(4));
	world_start(&world, member(4));
	stand(4, 3, 5);
	ask(4, 3, MESSAGE_PREPARE, MESSAGE_PROMISE);

	stand(1, 2, 3);
	ask(1, 2, MESSAGE_PREPARE, MESSAGE_PROMISE);
	ask(1, 3, MESSAGE_PREPARE, MESSAGE_PROMISE);
	assert_int_equal(view(1).role, ROLE_LEADER);
	ask(1, 2, MESSAGE_ACCEPT_SYNC, MESSAGE_ACCEPTED);
	ask(1, 3, MESSAGE_ACCEPT_SYNC, MESSAGE_ACCEPTED);
	assert_true(view(1).is_serving);
	assert_int_equal(world_propose(&world, member(1), 3, &error), 3);
	work();
	ask(1, 2, MESSAGE_ACCEPT, MESSAGE_ACCEPTED);
	ask(1, 3, MESSAGE_ACCEPT, MESSAGE_ACCEPTED);

	assert_true(world_install(&world, member(5), member(1)));
	work();
	assert_true(ballot_equal(view(5).ballot, view(1).ballot));
	assert_true(deliver(4, 5, MESSAGE_PREPARE));
	assert_false(deliver(5, 4, MESSAGE_PROMISE));
	assert_int_equal(view(4).role, ROLE_CANDIDATE);
}

static void
a_snapshot_keeps_what_was_accepted_behind_it(void **state)
{
	struct world_member *leader = world_leader(&world);
	member_id other = leader->id % 5 + 1;
	int error;

	(void)state;
	uint64_t before = view(other).length;
	assert_int_equal(world_propose(&world, leader, 2, &error), 2);
	work();
	for (member_id id = 1; id <= 5; id++)
		if (id != leader->id)
			deliver(leader->id, id, MESSAGE_ACCEPT);
	deliver(other % 5 + 1, leader->id, MESSAGE_ACCEPTED);
	struct paxos_view seen = view(other);
	assert_int_equal(seen.length, before + 2);
	struct paxos_event event = {.type = EVENT_INSTALLED};
	event.installed = (struct paxos_installed){before + 1, seen.ballot, NULL};
	uint64_t applied = seen.applied;
	world_step(&world, member(other), &event);
	seen = view(other);
	assert_true(applied <= before);
	assert_int_equal(seen.applied, before + 1);
	assert_int_equal(seen.base, before + 1);
	assert_int_equal(seen.length, before + 2);
	assert_non_null(paxos_entry(member(other)->paxos, before + 2));
	assert_null(paxos_entry(member(other)->paxos, before + 1));
	assert_true(ballot_equal(seen.accepted, view(leader->id).accepted));
	/* An older one changes nothing. */
	event.installed.slot = before;
	world_step(&world, member(other), &event);
	assert_int_equal(view(other).applied, before + 1);
}

int
main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(a_snapshot_brings_the_promise_under_which_it_was_chosen),
		TEST(a_snapshot_keeps_what_was_accepted_behind_it),
	};
#undef TEST
	return cmocka_run_group_tests_name("paxos/base", tests, NULL, NULL);
}
