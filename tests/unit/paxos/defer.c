/* Deferred replication: which members wait for their values, and for how long. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <unistd.h>

#include "server/paxos/core.h"
#include "tests/support/world.h"

#define BIT(id) (1U << (id))

static const struct paxos_options options = {.defer_ms = PAXOS_DEFER_MS};

struct fixture {
	struct world world;
	struct world_member *leader;
	unsigned frozen;      /* bits of members that receive nothing */
	member_id stalled;    /* its disk writes nothing */
	unsigned accepts[10]; /* ACCEPTs delivered, by member */
};

static bool
has_leader(struct world *world)
{
	return world_leader(world) != NULL;
}

/* Deliver and persist until nothing is left, without time passing. */
static void
exchange(struct fixture *fixture)
{
	struct world *world = &fixture->world;

	do {
		while (world->packet_count > 0) {
			struct paxos_message *packet = &world->packets[0];

			if ((fixture->frozen & BIT(packet->to)) != 0) {
				world_drop(world, 0);
				continue;
			}
			fixture->accepts[packet->to] += packet->type == MESSAGE_ACCEPT;
			world_deliver(world, 0, false);
		}
		for (member_id id = 1; id <= world->member_count; id++)
			if (id != fixture->stalled)
				world_persist(world, world_member(world, id), UINT32_MAX);
	} while (world->packet_count > 0);
}

static void
propose(struct fixture *fixture, uint32_t count)
{
	int error;

	assert_int_equal(world_propose(&fixture->world, fixture->leader, count, &error), count);
	exchange(fixture);
}

/* The leader ticks only when it has asked to. */
static void
pass(struct fixture *fixture, unsigned ms)
{
	for (unsigned i = 0; i < ms; i++) {
		if (++fixture->world.now_ms >= paxos_deadline(fixture->leader->paxos))
			world_tick(&fixture->world, fixture->leader);
		exchange(fixture);
	}
}

static void
step(struct fixture *fixture, member_id id, struct paxos_event event)
{
	world_step(&fixture->world, world_member(&fixture->world, id), &event);
	exchange(fixture);
}

static bool
is_behind(struct fixture *fixture, member_id id)
{
	return world_member(&fixture->world, id)->disk.length < fixture->leader->disk.length;
}

static unsigned
count_behind(struct fixture *fixture)
{
	unsigned count = 0;

	for (member_id id = 1; id <= fixture->world.member_count; id++)
		count += is_behind(fixture, id);
	return count;
}

/* Return the first follower that is behind, or the first that is not. */
static member_id
find_follower(struct fixture *fixture, bool behind)
{
	for (member_id id = 1; id <= fixture->world.member_count; id++) {
		if (id != fixture->leader->id && is_behind(fixture, id) == behind)
			return id;
	}
	fail();
	return 0;
}

static bool
is_all_chosen(const struct fixture *fixture)
{
	return fixture->leader->paxos->chosen == fixture->leader->disk.length;
}

/* A burst has reached all members, and one more value is deferred wherever it can be. */
static void
begin(struct fixture *fixture, unsigned voters, unsigned learners)
{
	struct world *world = &fixture->world;

	*fixture = (struct fixture){0};
	world_init(world, voters + learners, &options, 1);
	world_found(world, voters, learners);
	for (member_id id = 1; id <= world->member_count; id++)
		world_start(world, world_member(world, id));
	assert_true(world_run(world, 5000, has_leader));
	world_run(world, 2 * DEFER_BURST_MS, NULL);
	fixture->leader = world_leader(world);
	for (unsigned i = 0; i <= DEFER_BURST_MS / PAXOS_DEFER_MS; i++) {
		propose(fixture, 1);
		assert_int_equal(count_behind(fixture), 0);
	}
	propose(fixture, 1);
	assert_true(is_all_chosen(fixture));
}

static void
only_a_quorum_gets_values_at_once(void **state)
{
	struct fixture fixture;

	(void)state;
	for (unsigned voters = 1; voters <= PAXOS_VOTERS_MAX; voters++) {
		for (unsigned learners = 0; learners <= 2; learners += 2) {
			unsigned spare = voters + learners - (voters / 2 + 1);

			begin(&fixture, voters, learners);
			pass(&fixture, PAXOS_DEFER_MS - 1);
			assert_int_equal(count_behind(&fixture), spare);
			pass(&fixture, 1);
			assert_int_equal(count_behind(&fixture), 0);
			world_fini(&fixture.world);
		}
	}
}

/* Neither follower gets a message that only says what is chosen. */
static void
deferred_member_gets_one_message_per_interval(void **state)
{
	struct fixture fixture;
	member_id prompt, deferred;

	(void)state;
	begin(&fixture, 3, 0);
	prompt = find_follower(&fixture, false);
	deferred = find_follower(&fixture, true);
	fixture.accepts[prompt] = fixture.accepts[deferred] = 0;
	for (unsigned i = 0; i < 4 * PAXOS_DEFER_MS; i++) {
		propose(&fixture, 1);
		pass(&fixture, 1);
	}
	assert_int_equal(fixture.accepts[prompt], 4 * PAXOS_DEFER_MS);
	assert_int_equal(fixture.accepts[deferred], 4);
	world_fini(&fixture.world);
}

static void
frozen_prompt_voter_delays_one_value_briefly(void **state)
{
	struct fixture fixture;

	(void)state;
	for (unsigned voters = 3; voters <= PAXOS_VOTERS_MAX; voters += 2) {
		begin(&fixture, voters, 0);
		fixture.frozen = BIT(find_follower(&fixture, false));
		propose(&fixture, 1);
		assert_false(is_all_chosen(&fixture));
		pass(&fixture, PAXOS_DEFER_STALL_MS);
		assert_true(is_all_chosen(&fixture));
		propose(&fixture, 1);
		assert_true(is_all_chosen(&fixture));
		world_fini(&fixture.world);
	}
}

static void
nothing_is_deferred_while_the_journal_of_the_leader_is_late(void **state)
{
	struct fixture fixture;

	(void)state;
	begin(&fixture, 3, 0);
	fixture.stalled = fixture.leader->id;
	for (unsigned i = 0; i < 2 * PACE_JOURNAL_LATE_MS; i++) {
		propose(&fixture, 1);
		if (i >= PACE_JOURNAL_LATE_MS)
			assert_int_equal(fixture.leader->paxos->chosen,
			                 fixture.leader->paxos->log.length);
		pass(&fixture, 1);
	}
	world_fini(&fixture.world);
}

static void
lost_link_is_replaced_at_once(void **state)
{
	struct fixture fixture;
	member_id prompt;

	(void)state;
	begin(&fixture, 3, 0);
	prompt = find_follower(&fixture, false);
	fixture.frozen = BIT(prompt);
	propose(&fixture, 1);
	step(&fixture, fixture.leader->id,
	     (struct paxos_event){.type = EVENT_LINK_DOWN, .link_down = prompt});
	assert_true(is_all_chosen(&fixture));
	world_fini(&fixture.world);
}

static void
member_with_waiting_clients_is_not_deferred(void **state)
{
	struct fixture fixture;
	member_id learner = 4;

	(void)state;
	begin(&fixture, 3, 1);
	assert_true(is_behind(&fixture, learner));
	step(&fixture, learner, (struct paxos_event){.type = EVENT_AWAITED, .awaited = true});
	assert_false(is_behind(&fixture, learner));
	propose(&fixture, 1);
	assert_false(is_behind(&fixture, learner));
	step(&fixture, learner, (struct paxos_event){.type = EVENT_AWAITED, .awaited = false});
	propose(&fixture, 1);
	propose(&fixture, 1);
	assert_true(is_behind(&fixture, learner));
	world_fini(&fixture.world);
}

static void
large_batch_is_sent_early(void **state)
{
	struct fixture fixture;

	(void)state;
	begin(&fixture, 3, 0);
	for (unsigned i = 2; i < DEFER_ENTRIES_MAX; i++)
		propose(&fixture, 1);
	assert_int_equal(count_behind(&fixture), 1);
	propose(&fixture, 1);
	assert_int_equal(count_behind(&fixture), 0);
	world_fini(&fixture.world);
}

static void
transfer_to_a_deferred_voter_takes_no_time(void **state)
{
	struct fixture fixture;
	member_id target;

	(void)state;
	begin(&fixture, 3, 0);
	target = find_follower(&fixture, true);
	step(&fixture, fixture.leader->id,
	     (struct paxos_event){.type = EVENT_TRANSFER, .transfer = target});
	assert_int_equal(world_member(&fixture.world, target)->paxos->role, ROLE_LEADER);
	world_fini(&fixture.world);
}

static void
membership_change_reaches_all_members_at_once(void **state)
{
	struct fixture fixture;
	int error;

	(void)state;
	begin(&fixture, 3, 1);
	assert_true(world_change(&fixture.world, fixture.leader, "1,2,3,4", &error));
	exchange(&fixture);
	assert_int_equal(count_behind(&fixture), 0);
	world_fini(&fixture.world);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_a_quorum_gets_values_at_once),
		cmocka_unit_test(deferred_member_gets_one_message_per_interval),
		cmocka_unit_test(frozen_prompt_voter_delays_one_value_briefly),
		cmocka_unit_test(nothing_is_deferred_while_the_journal_of_the_leader_is_late),
		cmocka_unit_test(lost_link_is_replaced_at_once),
		cmocka_unit_test(member_with_waiting_clients_is_not_deferred),
		cmocka_unit_test(large_batch_is_sent_early),
		cmocka_unit_test(transfer_to_a_deferred_voter_takes_no_time),
		cmocka_unit_test(membership_change_reaches_all_members_at_once),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
