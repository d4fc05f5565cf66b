/*
 * Random schedules: three to five cores, a network that loses, repeats and reorders, disks that
 * forget what was not synced, crashes, partitions, clocks that jump; then everything is
 * healed and the ensemble must make progress.  The invariants are judged at every step
 * by tests/support/world.c.
 *
 *     SEEDS=100000 ensemble     more schedules
 *     SEED=4711 ensemble        this one only, with a trace on stderr
 */
/* test: suite=check run=early */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "shared/base/check.h"
#include "shared/base/error.h"
#include "tests/support/world.h"

#define SEEDS_DEFAULT 1500
#define PACKETS_MAX   400 /* the network's buffers end somewhere */

/* How likely each misfortune is, per thousand actions; different for every seed. */
struct weather {
	unsigned drop, repeat, reorder;
	unsigned crash, restart;
	unsigned cut, mend;
	unsigned deliver, persist, apply, load;
	unsigned propose, read, tick, oddity;
	unsigned trim, install;
	unsigned change;
	unsigned tick_ms;
	unsigned pause;
	unsigned paused[WORLD_MEMBERS_MAX]; /* stands still for so many more actions */
	bool is_cut[WORLD_MEMBERS_MAX][WORLD_MEMBERS_MAX]; /* [from][to] */
};

/* Schedules in which the configuration changes. */
struct changes {
	bool are_wanted;
	unsigned newcomer;               /* the lowest id that was never used */
	bool is_gone[WORLD_MEMBERS_MAX]; /* it was released, and its machine is switched off */
};

static uint64_t current_seed;
static uint64_t installed_count, epoch_count;
static struct changes changes;

/* CHECK aborts; the seed must be known then. */
static void
tell_seed(int number)
{
	char text[96];
	int size = snprintf(text, sizeof(text), "replay: SEED=%" PRIu64 " (then: signal %d)\n",
	                    current_seed, number);

	if (write(STDERR_FILENO, text, (size_t)size) < 0)
		_exit(2);
	signal(number, SIG_DFL);
	raise(number);
}

static unsigned
pick(struct world *world, unsigned from, unsigned to)
{
	return from + (unsigned)world_random(world, to - from + 1);
}

static bool
chance(struct world *world, unsigned per_thousand)
{
	return world_random(world, 1000) < per_thousand;
}

/* Often calm, sometimes wild: extremes reach corners that averages do not. */
static unsigned
intensity(struct world *world, unsigned most)
{
	return chance(world, 400) ? 0 : pick(world, 0, most);
}

static void
make_weather(struct world *world, struct weather *weather)
{
	memset(weather, 0, sizeof(*weather));
	weather->drop = intensity(world, 200);
	weather->repeat = intensity(world, 150);
	weather->reorder = intensity(world, 500);
	weather->crash = intensity(world, 8);
	weather->restart = pick(world, 5, 60);
	weather->cut = intensity(world, 12);
	weather->mend = pick(world, 2, 30);
	weather->deliver = pick(world, 200, 900);
	weather->persist = pick(world, 30, 400);
	weather->apply = pick(world, 20, 200);
	weather->load = pick(world, 20, 200);
	weather->propose = pick(world, 10, 250);
	weather->read = pick(world, 0, 60);
	weather->tick = pick(world, 40, 300);
	weather->tick_ms = pick(world, 2, 40);
	weather->oddity = intensity(world, 6);
	weather->pause = intensity(world, 10);
	weather->trim = intensity(world, 60);
	weather->install = intensity(world, 20);
	weather->change = changes.are_wanted ? pick(world, 1, 60) : 0;
}

static void
make_options(struct world *world, struct paxos_options *options)
{
	memset(options, 0, sizeof(*options));
	if (chance(world, 700)) {
		options->window_entries = pick(world, 2, 40);
		options->message_entries = pick(world, 1, 8);
	}
	if (chance(world, 300))
		options->window_bytes = pick(world, 100, 2000);
	if (chance(world, 500))
		options->message_bytes = pick(world, 60, 400);
	if (chance(world, 600))
		options->cache_entries = pick(world, 1, 60);
	if (chance(world, 300))
		options->cache_bytes = pick(world, 100, 4000);
	options->chosen_delay_ms = pick(world, 1, 20);
	options->defer_ms = 2 * (options->chosen_delay_ms - 1);
}

static struct world_member *
any_member(struct world *world)
{
	return &world->members[world_random(world, world->member_count)];
}

static void
cut_links(struct world *world, struct weather *weather)
{
	unsigned victim = (unsigned)world_random(world, world->member_count);
	unsigned kind = (unsigned)world_random(world, 4);

	for (unsigned i = 0; i < world->member_count; i++) {
		if (kind == 0 || kind == 1)
			weather->is_cut[victim][i] = true; /* deaf, or dumb, or both */
		if (kind == 0 || kind == 2)
			weather->is_cut[i][victim] = true;
		if (kind == 3 && chance(world, 500)) /* not even transitive */
			weather->is_cut[victim][i] = weather->is_cut[i][victim] = true;
	}
}

static void
move_packet(struct world *world, struct weather *weather)
{
	uint32_t index = 0;
	const struct paxos_message *packet;

	if (world->packet_count == 0)
		return;
	if (chance(world, weather->reorder))
		index = (uint32_t)world_random(world, world->packet_count);
	while (index < world->packet_count && weather->paused[world->packets[index].to - 1] > 0)
		index++;
	if (index == world->packet_count) /* all of them are for members that stand still */
		index = 0;
	packet = &world->packets[index];
	if (weather->is_cut[packet->from - 1][packet->to - 1] || chance(world, weather->drop))
		world_drop(world, index);
	else if (weather->paused[packet->to - 1] == 0)
		world_deliver(world, index, chance(world, weather->repeat));
	while (world->packet_count > PACKETS_MAX)
		world_drop(world, (uint32_t)world_random(world, world->packet_count));
}

/* Things that a shell tells its core now and then. */
static void
something_odd(struct world *world, struct world_member *member)
{
	struct paxos_event event = {.type = EVENT_TICK};

	switch (world_random(world, 4)) {
	case 0:
		event.type = EVENT_TRANSFER;
		event.transfer = world_random(world, world->member_count + 1);
		break;
	case 1:
		event.type = EVENT_STALLED;
		event.stalled.journal_ms = pick(world, 0, 8000);
		break;
	case 2:
		event.type = EVENT_NO_SPACE;
		event.no_space = true;
		break;
	default:
		event.type = EVENT_NO_SPACE;
		event.no_space = false;
		break;
	}
	world_step(world, member, &event);
}

/* A snapshot is asked for when it is wanted; but it may come late. */
static void
install(struct world *world, struct world_member *member, struct world_member *source)
{
	struct paxos_view view;

	paxos_view(member->paxos, &view);
	if (source->paxos != NULL && (view.snapshot_wanted > 0 || chance(world, 100)))
		installed_count += world_install(world, member, source);
}

/* ---- changes of the configuration ---- */

/* Anything may become of the members that there are; new ones learn first. */
static void
invent_configuration(struct world *world, const struct paxos_configuration *present, char *text)
{
	char voters[2 * WORLD_MEMBERS_MAX + 1] = "", learners[2 * WORLD_MEMBERS_MAX + 1] = "";
	unsigned count = present->voter_count + present->learner_count;

	for (unsigned i = 0; i < count; i++) {
		bool votes = i < present->voter_count;
		member_id id =
			votes ? present->voters[i] : present->learners[i - present->voter_count];
		char one[3] = {(char)('0' + id), ',', '\0'};

		if (strlen(voters) < 2 * PAXOS_VOTERS_MAX && chance(world, votes ? 700 : 500))
			strcat(voters, one);
		else if (chance(world, 600))
			strcat(learners, one);
	}
	if (changes.newcomer <= world->member_count && chance(world, 600)) {
		char one[3] = {(char)('0' + changes.newcomer), ',', '\0'};

		strcat(learners, one);
	}
	sprintf(text, "%s/%s", voters, learners);
}

/* An id that a chosen configuration has named is used. */
static void
note_newcomers(struct world *world)
{
	const struct paxos_configuration *newest = &world->epochs[world->epoch_count - 1];

	for (unsigned i = 0; i < newest->learner_count; i++) {
		if (newest->learners[i] >= changes.newcomer)
			changes.newcomer = (unsigned)newest->learners[i] + 1;
	}
}

static void
change(struct world *world, struct world_member *member)
{
	char next[4 * WORLD_MEMBERS_MAX + 3];
	int error;

	note_newcomers(world);
	invent_configuration(world, &member->disk.configuration, next);
	if (next[0] != '/' && world->epoch_count + 1 < WORLD_EPOCHS_MAX)
		world_change(world, member, next, &error);
}

/* Nobody needs MEMBER any more, it says. */
static bool
may_go(struct world_member *member)
{
	struct paxos_view view;

	paxos_view(member->paxos, &view);
	return view.is_released;
}

static void
act_on(struct world *world, struct weather *weather, struct world_member *member)
{
	int error;

	if (member->paxos == NULL) {
		if (!changes.is_gone[member->id - 1] && chance(world, weather->restart))
			world_start(world, member);
		return;
	}
	if (weather->paused[member->id - 1] > 0) {
		/* What wakes it is a client, before its own clock does. */
		if (--weather->paused[member->id - 1] == 0)
			world_read(world, member);
		return;
	}
	if (chance(world, weather->pause))
		weather->paused[member->id - 1] = pick(world, 1, 150);
	if (chance(world, weather->crash)) {
		world_crash(world, member);
		return;
	}
	if (chance(world, weather->persist))
		world_persist(world, member, pick(world, 1, 6));
	if (chance(world, weather->apply))
		world_apply(world, member, pick(world, 1, 30));
	if (chance(world, weather->load) && member->load_count > 0)
		world_load(world, member, pick(world, 0, 5));
	if (chance(world, weather->propose))
		world_propose(world, member, pick(world, 1, 6), &error);
	if (chance(world, weather->read))
		world_read(world, member);
	if (chance(world, weather->oddity))
		something_odd(world, member);
	if (chance(world, weather->trim))
		world_trim(world, member, world_random(world, world->chosen_length + 1));
	if (chance(world, weather->install))
		install(world, member, any_member(world));
	if (chance(world, weather->change))
		change(world, member);
	if (may_go(member) && chance(world, 100)) {
		changes.is_gone[member->id - 1] = true;
		world_crash(world, member);
		return;
	}
	/* A late tick is a member that was paused. */
	if (paxos_deadline(member->paxos) <= world->now_ms && chance(world, 800))
		world_tick(world, member);
}

static void
storm(struct world *world, struct weather *weather, unsigned actions)
{
	for (unsigned i = 0; i < actions; i++) {
		if (chance(world, weather->deliver))
			move_packet(world, weather);
		act_on(world, weather, any_member(world));
		if (chance(world, weather->tick))
			world->now_ms += world_random(world, weather->tick_ms);
		if (chance(world, weather->cut))
			cut_links(world, weather);
		if (chance(world, weather->mend))
			memset(weather->is_cut, 0, sizeof(weather->is_cut));
	}
}

static void
heal(struct world *world)
{
	for (unsigned i = 0; i < world->member_count; i++) {
		struct world_member *member = &world->members[i];

		if (member->paxos == NULL && !changes.is_gone[i])
			world_start(world, member);
		if (member->paxos == NULL)
			continue;
		world_step(world, member,
		           &(struct paxos_event){.type = EVENT_NO_SPACE, .no_space = false});
	}
}

/* Whoever still needs a snapshot gets one, from the member that has applied most. */
static void
help_those_behind(struct world *world)
{
	struct world_member *source = &world->members[0];

	for (unsigned i = 0; i < world->member_count; i++) {
		if (world->members[i].paxos != NULL &&
		    (source->paxos == NULL || world->members[i].applied > source->applied))
			source = &world->members[i];
	}
	for (unsigned i = 0; i < world->member_count; i++) {
		struct paxos_view view;

		if (world->members[i].paxos == NULL)
			continue;
		paxos_view(world->members[i].paxos, &view);
		if (view.snapshot_wanted > 0 && source->applied >= view.snapshot_wanted)
			installed_count += world_install(world, &world->members[i], source);
	}
}

static void
start_everybody(struct world *world)
{
	for (unsigned i = 0; i < world->member_count; i++) {
		if (world->members[i].paxos == NULL && !changes.is_gone[i])
			world_start(world, &world->members[i]);
	}
}

static bool
has_leader(struct world *world)
{
	help_those_behind(world);
	return world_leader(world) != NULL;
}

/* Everybody has applied everything that was proposed. */
static bool
is_even(struct world *world)
{
	struct world_member *leader;
	struct paxos_view view;

	start_everybody(world);
	help_those_behind(world);
	leader = world_leader(world);
	if (leader == NULL)
		return false;
	paxos_view(leader->paxos, &view);
	for (unsigned i = 0; i < world->member_count; i++) {
		if (world_is_member(world, i + 1) && world->members[i].applied != view.length)
			return false;
	}
	return view.length == world->chosen_length;
}

static uint32_t last_reads; /* the first of them */

static bool
are_reads_answered(struct world *world)
{
	for (uint32_t i = last_reads; i < world->read_count; i++) {
		if (!world->reads[i].is_answered)
			return false;
	}
	return true;
}

/* After the storm: a leader, a new value on every member, a read from every member. */
static void
require_progress(struct world *world)
{
	uint64_t before = world->chosen_length;
	int error = SYNOD_RETRY;

	for (unsigned attempt = 0; error != SYNOD_OK; attempt++) {
		CHECK(attempt < 100);
		CHECK(world_run(world, 30000, has_leader));
		world_propose(world, world_leader(world), 1, &error);
		world_run(world, 10, NULL);
	}
	CHECK(world_run(world, 30000, is_even));
	CHECK(world->chosen_length > before);
	world_run(world, 100, NULL); /* who was brought up has still to hear of the leader */
	last_reads = world->read_count;
	for (unsigned i = 0; i < world->member_count; i++) {
		if (world_is_member(world, i + 1))
			world_read(world, &world->members[i]);
	}
	CHECK(world_run(world, 10000, are_reads_answered));
	for (uint32_t i = last_reads; i < world->read_count; i++)
		CHECK(world->reads[i].error == SYNOD_OK);
}

/* Some of nine are members at first. */
static void
make_changing_world(struct world *world, const struct paxos_options *options)
{
	unsigned voters = pick(world, 1, 5), learners = pick(world, 0, 2);

	world_init(world, WORLD_MEMBERS_MAX, options, world->random.state);
	world_found(world, voters, learners);
	changes.newcomer = voters + learners + 1;
}

static uint64_t
run_schedule(uint64_t seed, bool is_changing, bool is_tracing)
{
	static const unsigned sizes[] = {1, 2, 3, 3, 3, 3, 4, 5, 5};
	struct world world;
	struct weather weather;
	struct paxos_options options;
	uint64_t chosen;

	current_seed = seed;
	memset(&world, 0, sizeof(world));
	world.random.state = seed;
	make_options(&world, &options);
	changes = (struct changes){.are_wanted = is_changing};
	if (is_changing)
		make_changing_world(&world, &options);
	else
		world_init(&world, sizes[world_random(&world, sizeof(sizes) / sizeof(sizes[0]))],
		           &options, world.random.state);
	world.is_tracing = is_tracing;
	if (chance(&world, 500))
		world.tail_max = pick(&world, 0, 20);
	for (unsigned round = 0; round < 2; round++) {
		make_weather(&world, &weather);
		start_everybody(&world);
		if (chance(&world, 700))
			world_run(&world, 1000, has_leader);
		storm(&world, &weather, pick(&world, 100, 2500));
		heal(&world);
		require_progress(&world);
	}
	chosen = world.chosen_length;
	epoch_count += world.epoch_count - 1;
	world_fini(&world);
	return chosen;
}

/* A test that chooses nothing would prove nothing. */
static void
run_schedules(bool is_changing)
{
	const char *one = getenv("SEED"), *many = getenv("SEEDS");
	uint64_t seeds = many != NULL ? strtoull(many, NULL, 10) : SEEDS_DEFAULT;
	uint64_t chosen = 0;

	installed_count = epoch_count = 0;
	if (one != NULL) {
		run_schedule(strtoull(one, NULL, 10), is_changing, true);
		return;
	}
	for (uint64_t seed = 1; seed <= seeds; seed++)
		chosen += run_schedule(seed, is_changing, false);
	assert_true(chosen > 20 * seeds);
	assert_true(installed_count > seeds / 10);
	if (is_changing)
		assert_true(epoch_count > seeds);
}

static void
keeps_every_promise_under_random_schedules(void **state)
{
	(void)state;
	run_schedules(false);
}

static void
keeps_every_promise_while_members_come_and_go(void **state)
{
	(void)state;
	run_schedules(true);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(keeps_every_promise_under_random_schedules),
		cmocka_unit_test(keeps_every_promise_while_members_come_and_go),
	};

	if (getenv("SEEDS") == NULL)
		alarm(120);
	signal(SIGABRT, tell_seed);
	if (signal(SIGALRM, tell_seed) == SIG_IGN)
		signal(SIGALRM, SIG_IGN); /* under an emulator */
	return cmocka_run_group_tests_name("paxos/ensemble", tests, NULL, NULL);
}
