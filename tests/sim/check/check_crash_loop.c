/* A member crashes at most twice at a slot, then serves nothing and skips nothing, and recovers. */
#include "tests/sim/check/check_crash_loop.h"

#include <string.h>

#include "client/synod.h"
#include "server/member/levels.h"
#include "server/member/state.h"
#include "shared/base/check.h"
#include "tests/sim/changes.h"
#include "tests/sim/oracle.h"
#include "tests/sim/sites.h"

#define STEP_US      (120 * SECOND_US)
#define PAUSED_US    (3 * SECOND_US)
#define SHED_US      (2 * SECOND_US)
#define ASK_EVERY_US SECOND_US

enum step {
	STEP_SOME_CRASH, /* and repair themselves from a snapshot */
	STEP_ALL_CRASH,
	STEP_PAUSED,
	STEP_CORRECTED, /* the command no longer crashes */
};

struct check_crash_loop {
	struct world *world;
	struct random random;
	enum step step;
	uint64_t since_us, ask_us;
	uint64_t after, slot; /* SLOT is that of the first command after AFTER; 0: none yet */
	bool is_affected[MEMBERS_LIMIT];
	unsigned crashes[MEMBERS_LIMIT];
	uint64_t crashed_us[MEMBERS_LIMIT];
	uint64_t unpaused_us[MEMBERS_LIMIT]; /* when it was last seen not to be paused */
	bool is_crashing;
};

static void
start(struct world *world, void *argument, uint64_t number)
{
	struct host *host = argument;

	(void)world;
	(void)number;
	if (!host->is_up)
		host_start(host);
}

static void
restart(struct check_crash_loop *check, struct host *host)
{
	host_crash(host, false);
	world_schedule(check->world, random_below(&check->random, SECOND_US), start, host, 0);
}

void
check_crash_loop_on_command(struct check_crash_loop *check, uint64_t slot)
{
	struct host *host = check->world->running;

	if (check->slot == 0 && slot > check->after)
		check->slot = slot;
	if (slot != check->slot || !check->is_affected[host->index])
		return;
	check->is_crashing = true;
	host_escape(host, ESCAPE_ABORT);
}

bool
check_crash_loop_on_escape(struct check_crash_loop *check)
{
	struct world *world = check->world;
	struct host *host = world->running;
	uint64_t retry_us = world->options.crash_retry_ms * 900; /* less the drift of its clock */

	if (!check->is_crashing)
		return false;
	check->is_crashing = false;
	world_trace(world, host, "crashes at slot %lu", (unsigned long)check->slot);
	if (++check->crashes[host->index] > 2 &&
	    world->now_us < check->crashed_us[host->index] + retry_us)
		world_fail(world, "crash_loop", "%s keeps crashing at one slot", host->name);
	check->crashed_us[host->index] = world->now_us;
	restart(check, host);
	return true;
}

static void
enter(struct check_crash_loop *check, enum step step)
{
	check->step = step;
	check->since_us = check->world->now_us;
	check->ask_us = check->since_us + ASK_EVERY_US;
}

/* Let the next command crash all members, or some of them.  One voter then survives. */
static void
poison(struct check_crash_loop *check, enum step step)
{
	const struct world *world = check->world;
	bool has_survivor = false;

	check->slot = 0;
	for (unsigned i = 0; i < world->options.members; i++) {
		const struct paxos_view *view = &world->hosts[i]->member->view;

		if (view->chosen > check->after)
			check->after = view->chosen;
		check->crashes[i] = 0;
		check->is_affected[i] = step == STEP_ALL_CRASH ||
		                        (has_survivor && random_below(&check->random, 4) != 0);
		has_survivor |= view->is_voter;
	}
	enter(check, step);
}

/* Some members retry because of a restart, and the others when their delay has passed. */
static void
correct(struct check_crash_loop *check)
{
	memset(check->is_affected, 0, sizeof check->is_affected);
	for (unsigned i = 0; i < check->world->options.members; i++)
		if (random_below(&check->random, 2) == 0)
			restart(check, check->world->hosts[i]);
	enter(check, STEP_CORRECTED);
}

struct counts {
	unsigned applied, ready, paused;
};

static struct counts
count_members(const struct check_crash_loop *check)
{
	struct counts counts = {0};

	for (unsigned i = 0; i < check->world->options.members; i++) {
		const struct member *member = check->world->hosts[i]->member;

		if (member == NULL || check->slot == 0)
			continue;
		counts.applied += member->applied >= check->slot;
		counts.ready += member->watchdog.state == READINESS_OK;
		counts.paused += executor_paused_slot(member->executor) == check->slot;
	}
	return counts;
}

static void
on_write(void *context, const struct synod_result *result)
{
	(void)context;
	(void)result;
}

static void
send_write(struct check_crash_loop *check)
{
	struct host *client = check->world->hosts[MEMBERS_LIMIT];
	const struct synod_write_options options = {.call.done = on_write};

	check->ask_us = check->world->now_us + ASK_EVERY_US;
	synod_put(client->handle, "/poison", "", 0, &options, NULL);
	host_wake(client);
}

static void
check_shedding(struct check_crash_loop *check)
{
	struct world *world = check->world;

	for (unsigned i = 0; i < world->options.members; i++) {
		const struct member *member = world->hosts[i]->member;

		if (member == NULL || executor_paused_slot(member->executor) == 0)
			check->unpaused_us[i] = world->now_us;
		else if (world->now_us > check->unpaused_us[i] + SHED_US &&
		         !member->watchdog.is_shedding)
			world_fail(world, "crash_loop", "%s is paused but accepts clients",
			           member->name);
	}
}

struct check_crash_loop *
check_crash_loop_begin(struct world *world)
{
	struct check_crash_loop *check;

	if (world->options.crash_retry_ms == 0 || !world->hosts[MEMBERS_LIMIT]->is_up ||
	    changes_are_pending(world))
		return NULL;
	for (unsigned i = 0; i < world->options.members; i++) {
		const struct host *host = world->hosts[i];

		if (!host->is_up || host->is_wiped || host->is_rotten || host->is_stopping ||
		    !levels_has_floor(host->member))
			return NULL;
	}
	check = check_calloc(1, sizeof *check);
	check->world = world;
	check->random = random_for(world->seed, 4003);
	poison(check, STEP_SOME_CRASH);
	/* A disk fault at the last start may have left a member without a crash record. */
	for (unsigned i = 0; i < world->options.members; i++)
		restart(check, world->hosts[i]);
	return check;
}

bool
check_crash_loop_advance(struct check_crash_loop *check)
{
	struct world *world = check->world;
	uint64_t passed_us = world->now_us - check->since_us, members = world->options.members;
	struct counts counts = count_members(check);
	bool has_recovered =
		counts.applied == members && counts.ready == members && sites_leader(world) != NULL;

	if (passed_us > STEP_US)
		world_fail(world, "crash_loop", "step %d does not end: applied=%u paused=%u",
		           check->step, counts.applied, counts.paused);
	if ((check->step == STEP_ALL_CRASH || check->step == STEP_PAUSED) && counts.applied > 0)
		world_fail(world, "crash_loop", "a member has skipped a command that crashes");
	check_shedding(check);
	if (check->slot == 0 && world->now_us >= check->ask_us)
		send_write(check);
	/* Without a leader, a learner may never reach the slot. */
	if (check->step == STEP_ALL_CRASH &&
	    (counts.paused == members || (counts.paused > 0 && passed_us > STEP_US / 8))) {
		enter(check, STEP_PAUSED);
	} else if (check->step == STEP_SOME_CRASH && has_recovered) {
		poison(check, STEP_ALL_CRASH);
	} else if (check->step == STEP_PAUSED && passed_us > PAUSED_US) {
		correct(check);
	} else if (check->step == STEP_CORRECTED && has_recovered && check_state_is_equal(world)) {
		world->statistics.crash_loops++;
		return true;
	}
	return false;
}
