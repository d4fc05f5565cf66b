/* One seed, from the first start to the last check. */
#include "tests/sim/run.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/member/state.h"
#include "server/storage/disk.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "tests/sim/backup_fetch.h"
#include "tests/sim/changes.h"
#include "tests/sim/check/check_addresses.h"
#include "tests/sim/check/check_crash_loop.h"
#include "tests/sim/check/check_divergence.h"
#include "tests/sim/check/check_placement.h"
#include "tests/sim/check/check_recovery.h"
#include "tests/sim/check/check_restore.h"
#include "tests/sim/check/check_upgrade.h"
#include "tests/sim/disk.h"
#include "tests/sim/drills.h"
#include "tests/sim/faults.h"
#include "tests/sim/founders.h"
#include "tests/sim/history.h"
#include "tests/sim/host.h"
#include "tests/sim/memory.h"
#include "tests/sim/moves.h"
#include "tests/sim/network.h"
#include "tests/sim/oracle.h"
#include "tests/sim/put_back.h"
#include "tests/sim/rejoin.h"
#include "tests/sim/sites.h"
#include "tests/sim/workload/living.h"
#include "tests/sim/workload/workload.h"
#include "tests/sim/workload/zookeeper.h"

/* Once everything works again, this much has to be enough. */
/* Members look at their free space every now and then; a sync that hung may still hang. */
#define SETTLE_US(world) (2 * SECOND_US + (world)->options.outage_ms * 2500)
#define DRAIN_US         (120 * SECOND_US)
#define PROGRESS_US      (60 * SECOND_US)
#define CONVERGE_US      (60 * SECOND_US)
#define SCRUB_US         (20 * SECOND_US)
#define SITES_US         (900 * SECOND_US)

static struct world *running;

struct world *
run_world(void)
{
	return running;
}

/* ---- signals: CHECK aborts, and the process that did is the culprit ---- */

static void
on_signal(int number)
{
	(void)number;
	if (!running || running->is_over)
		_exit(3);
	running->escape_kind = ESCAPE_ABORT;
	siglongjmp(running->escape, 1);
}

static void
catch_signals(void)
{
	static const int numbers[] = {SIGABRT, SIGSEGV, SIGFPE, SIGBUS};
	struct sigaction action = {.sa_handler = on_signal, .sa_flags = SA_NODEFER};

	for (unsigned i = 0; i < sizeof numbers / sizeof *numbers; i++)
		sigaction(numbers[i], &action, NULL);
}

/* ---- phases ---- */

enum phase {
	PHASE_FAULTS,
	PHASE_DRAIN,
	PHASE_PLACE,
	PHASE_WRITE,
	PHASE_READ,
	PHASE_CONVERGE,
	PHASE_RESTORE,
	PHASE_SITES,
	PHASE_ADDRESSES,
	PHASE_REJOIN,
	PHASE_CRASH_LOOP,
	PHASE_DIVERGENCE,
	PHASE_FOUNDERS,
	PHASE_DONE,
};

struct run {
	struct world world;
	enum phase phase;
	uint64_t since_us, until_us;
	struct check_placement *placement; /* from PHASE_PLACE on */
	void *scenario;                    /* of PHASE_SITES */
};

static void
enter(struct run *run, enum phase phase, uint64_t most_us)
{
	run->phase = phase;
	run->since_us = run->world.now_us;
	run->until_us = run->world.now_us + most_us;
}

static void
tell_members(struct world *world, char *text, size_t size)
{
	size_t used = 0;

	text[0] = '\0';
	for (unsigned i = 0; i < world->options.members && used < size; i++) {
		const struct host *host = world->hosts[i];
		const struct member *member = host->member;

		used += (size_t)snprintf(
			text + used, size - used, " m%u %s%s%s", i + 1, host->is_up ? "up" : "down",
			host->is_wiped ? " wiped" : "", host->is_quarantined ? " quarantined" : "");
		if (member && used < size)
			used += (size_t)snprintf(
				text + used, size - used,
				" role=%d ballot=%lu.%lu chosen=%lu applied=%lu length=%lu",
				member->view.role, (unsigned long)member->view.ballot.round,
				(unsigned long)member->view.ballot.member,
				(unsigned long)member->view.chosen,
				(unsigned long)member->view.applied,
				(unsigned long)member->view.length);
	}
}

static void
stuck(struct run *run, const char *what)
{
	char text[1024];

	tell_members(&run->world, text, sizeof text);
	world_fail(&run->world, "progress", "%s within the bound;%s", what, text);
}

static void
check_writes(struct world *world)
{
	const struct history *history = world->history;

	for (size_t i = history->count - WORKLOAD_LAST_WRITES; i < history->count; i++) {
		const struct record *record = history->records[i];

		if (record->outcome != OUTCOME_DONE || record->error != SYNOD_OK)
			world_fail(world, "progress", "a write at the end, with everything up: %s",
			           error_name(record->error));
	}
}

/* Check the placement of the clients if the seed does that, and then go on to the last writes. */
static void
await_placement(struct run *run)
{
	struct world *world = &run->world;
	const char *problem = NULL;

	if (world->options.placement && run->placement == NULL) {
		run->placement = check_placement_begin(world);
		enter(run, PHASE_PLACE, PLACEMENT_WITHIN_US);
	}
	if (run->placement != NULL)
		problem = check_placement_problem(run->placement);
	if (problem == NULL) {
		workload_ask_write(world);
		enter(run, PHASE_WRITE, PROGRESS_US);
	} else if (world->now_us > run->until_us) {
		world_fail(world, "placement", "the placement does not converge: %s", problem);
	}
}

/* The final comparison reads every row, so the scrub first gets time to find recent corruption. */
static bool
awaits_scrub(const struct run *run)
{
	const struct world *world = &run->world;

	if (world->statistics.databases_damaged + world->statistics.pages_rotten == 0 ||
	    world->now_us >= run->since_us + SCRUB_US)
		return false;
	for (unsigned i = 0; i < world->options.members; i++)
		if (world->hosts[i]->is_up && sim_disk_has_corrupt_page(world->hosts[i]->disk))
			return true;
	return false;
}

/* What is to be done next; false when the seed is through. */
static bool
advance(struct run *run)
{
	struct world *world = &run->world;
	bool is_late = world->now_us > run->until_us;
	const char *why = NULL;

	if (world->hosts[0]->needs_recovery ||
	    (is_late && run->phase != PHASE_FAULTS && check_recovery_takes_over(world->hosts[0])))
		return false;
	if (is_late && world->options.beyond > 0 && run->phase != PHASE_FAULTS) {
		world->statistics.quorums_lost++;
		return false;
	}
	switch (run->phase) {
	case PHASE_FAULTS:
		if (!is_late && !workload_is_done(world->workload))
			return true;
		workload_stop(world->workload);
		living_stop(world->living);
		zookeeper_stop(world->zookeeper);
		faults_end(world);
		enter(run, PHASE_DRAIN, DRAIN_US);
		return true;
	case PHASE_DRAIN:
		if (workload_is_done(world->workload) && living_is_idle(world->living) &&
		    zookeeper_is_done(world->zookeeper) && rejoin_unsettled(world) == NULL &&
		    world->now_us >= run->since_us + SETTLE_US(world)) {
			await_placement(run);
		} else if (is_late) {
			stuck(run, rejoin_unsettled(world) != NULL ? rejoin_unsettled(world)
			                                           : "not every call has ended");
		}
		return true;
	case PHASE_PLACE: await_placement(run); return true;
	case PHASE_WRITE:
		if (workload_is_answered(world)) {
			check_writes(world);
			workload_ask_reads(world);
			enter(run, PHASE_READ, PROGRESS_US);
		} else if (is_late) {
			stuck(run, "no write was answered");
		}
		return true;
	case PHASE_READ:
		if (workload_is_answered(world))
			enter(run, PHASE_CONVERGE, CONVERGE_US);
		else if (is_late)
			stuck(run, "no read was answered");
		return true;
	case PHASE_CONVERGE:
		if (put_back_is_pending(world->put_back, run->since_us) || awaits_scrub(run))
			return true;
		if (world->backup != NULL && !world->backup->is_complete)
			why = "no backup could be taken";
		else if (!check_upgrade_is_done(world))
			why = "the feature level did not rise after the hold was released";
		else if (living_has_settled(world->living, &why) && check_state_is_equal(world))
			return false;
		if (is_late)
			stuck(run, why ? why : "the members did not converge");
		return true;
	case PHASE_RESTORE:
		if (check_restore_is_done(world->restore))
			return false;
		if (is_late)
			stuck(run, "the restored ensemble did not serve and converge");
		return true;
	case PHASE_SITES:
		if (is_late)
			stuck(run, "the scenario of several sites did not end");
		if (world->options.wide == WIDE_LARGE_VALUES)
			return !check_receiving_advance(world, &run->scenario);
		if (world->options.wide == WIDE_PARTIAL_FAULTS)
			return !check_partial_advance(world, &run->scenario);
		if (world->options.wide == WIDE_SLOW_MEMBERS)
			return !check_fitness_advance(world, &run->scenario);
		return world->options.wide == WIDE_LEADER_SITE
		               ? !check_leader_site_advance(world, &run->scenario)
		               : !check_window_advance(world, &run->scenario);
	case PHASE_ADDRESSES: return !check_addresses_advance(world->addresses);
	case PHASE_CRASH_LOOP: return !check_crash_loop_advance(world->crash_loop);
	case PHASE_DIVERGENCE: return !check_divergence_advance(world->divergence);
	case PHASE_REJOIN: return !rejoin_advance_finale(world);
	case PHASE_FOUNDERS: founders_check(world); return !is_late;
	default: return false;
	}
}

/* ---- the world's beginning and end ---- */

static void
start_event(struct world *world, void *argument, uint64_t number)
{
	(void)world;
	(void)number;
	host_start(argument);
}

static void
begin_faults(struct world *world, void *argument, uint64_t number)
{
	(void)argument;
	(void)number;
	faults_begin(world);
	changes_begin(world);
	moves_begin(world);
	sites_begin(world);
	check_upgrade_begin(world);
}

static void
populate(struct world *world)
{
	world->network = network_new(world);
	world->oracle = oracle_new(world);
	world->history = history_new();
	world->workload = workload_new(world);
	world->host_count = HOSTS_LIMIT;
	world->living = living_new(world);
	world->put_back = put_back_new(world);
	world->backup = backup_fetch_new(world);
	world->rejoin = rejoin_new(world);
	for (unsigned i = 0; i < HOSTS_LIMIT; i++) {
		world->hosts[i] = host_new(world, i, i < MEMBERS_LIMIT);
		if (changes_is_newcomer(world->hosts[i]))
			world->hosts[i]->is_quarantined = true; /* until there is a place for it */
		else if (world_uses(world, i))
			world_schedule(world, random_below(&world->process_random, 100000),
			               start_event, world->hosts[i], 0);
	}
	world->zookeeper = zookeeper_new(world);
	world->drills = drills_new(world);
	world_schedule(world, random_below(&world->fault_random, 2 * SECOND_US), begin_faults, NULL,
	               0);
}

static void
empty(struct world *world)
{
	zookeeper_free(world->zookeeper);
	for (unsigned i = 0; i < HOSTS_LIMIT; i++)
		host_free(world->hosts[i]);
	backup_fetch_free(world->backup);
	check_restore_free(world->restore);
	free(world->addresses);
	free(world->crash_loop);
	free(world->divergence);
	living_free(world->living);
	put_back_free(world->put_back);
	rejoin_free(world->rejoin);
	free(world->drills);
	history_free(world->history);
	workload_free(world->workload);
	oracle_free(world->oracle);
	network_free(world->network);
	world_fini(world);
}

static void
go(struct run *run)
{
	struct world *world = &run->world;

	if (sigsetjmp(world->escape, 0) != 0) {
		if (world->crash_loop == NULL || !check_crash_loop_on_escape(world->crash_loop))
			host_on_escape(world);
	}
	while (world_step(world))
		if ((world->statistics.events & 15) == 0 && !advance(run))
			break;
}

static void
restore_backup(struct run *run)
{
	struct world *world = &run->world;

	world->restore = check_restore_new(world);
	world->is_over = false;
	for (unsigned round = 0; round < RESTORE_ROUNDS && !world->has_failed; round++) {
		check_restore_begin(world->restore);
		enter(run, PHASE_RESTORE, CONVERGE_US);
		go(run);
	}
	world->is_over = true;
}

static void
run_sites(struct run *run)
{
	run->world.is_over = false;
	enter(run, PHASE_SITES, SITES_US);
	go(run);
	run->world.is_over = true;
	free(run->scenario);
}

/* The scenario has its own time limits. */
static void
change_addresses(struct run *run)
{
	run->world.addresses = check_addresses_begin(&run->world);
	if (run->world.addresses == NULL)
		return;
	run->world.is_over = false;
	enter(run, PHASE_ADDRESSES, 0);
	go(run);
	run->world.is_over = true;
}

static void
end_with_crash_loops(struct run *run)
{
	run->world.crash_loop = check_crash_loop_begin(&run->world);
	if (run->world.crash_loop == NULL)
		return;
	run->world.is_over = false;
	enter(run, PHASE_CRASH_LOOP, 0);
	go(run);
	run->world.is_over = true;
}

static void
end_with_divergence(struct run *run)
{
	run->world.divergence = check_divergence_begin(&run->world);
	if (run->world.divergence == NULL)
		return;
	run->world.is_over = false;
	enter(run, PHASE_DIVERGENCE, 0);
	go(run);
	run->world.is_over = true;
}

static void
end_with_rejoins(struct run *run)
{
	run->world.is_over = false;
	enter(run, PHASE_REJOIN, CONVERGE_US);
	go(run);
	run->world.is_over = true;
}

static void
end_with_empty_founders(struct run *run)
{
	struct world *world = &run->world;

	if (world->rejoin != NULL || world->restore != NULL || world->addresses != NULL ||
	    world->crash_loop != NULL || world->divergence != NULL || sites_has_scenario(world))
		return;
	world->is_over = false;
	enter(run, PHASE_FOUNDERS, FOUNDERS_WATCH_US);
	if (founders_lose_disks(world))
		go(run);
	world->is_over = true;
}

/* The checks of the whole run, and the scenarios that follow it. */
static void
finish(struct run *run)
{
	struct world *world = &run->world;

	if (!world->has_failed)
		oracle_at_end(world->oracle);
	if (!world->has_failed)
		put_back_at_end(world->put_back);
	if (!world->has_failed && !world->has_forgotten)
		check_history(world);
	if (!world->has_failed && world->options.ordered_reads)
		check_ordered(world);
	if (!world->has_failed && world->options.living > 0)
		living_check(world->living);
	if (!world->has_failed && !world->has_forgotten && world->seed % 16 == 0)
		check_search(world);
	if (!world->has_failed && world->backup != NULL && !world->living->chronicle->has_gap)
		restore_backup(run);
	if (!world->has_failed && sites_has_scenario(world))
		run_sites(run);
	if (!world->has_failed && world->restore == NULL)
		change_addresses(run);
	if (!world->has_failed && world->rejoin != NULL)
		end_with_rejoins(run);
	if (!world->has_failed && world->restore == NULL)
		end_with_crash_loops(run);
	if (!world->has_failed && world->restore == NULL)
		end_with_divergence(run);
	if (!world->has_failed)
		end_with_empty_founders(run);
}

static void
tell(struct world *world)
{
	printf("\nseed %lu: broken promise: %s\n  %s\n", (unsigned long)world->seed, world->checker,
	       world->failure);
	for (unsigned i = 0; i < world->options.members; i++) {
		unsigned count = world->line_counts[i];
		unsigned kept = count < HISTORY_LINES ? count : HISTORY_LINES;

		printf("--- last of m%u:\n", i + 1);
		for (unsigned k = count - kept; k < count; k++)
			world_print_line(world->hosts[i], &world->lines[i][k % HISTORY_LINES]);
	}
	printf("options: ");
	options_print(&world->options, stdout);
	printf("\nseed %lu: %s: %s\n", (unsigned long)world->seed, world->checker, world->failure);
	fflush(stdout);
}

void
run_seed(uint64_t seed, const struct options *options, bool is_tracing, bool report,
         struct run_result *result)
{
	struct run *run;
	struct world *world;

	catch_signals();
	sim_vfs_init();
	disk_real_failed(""); /* it remembers the last world's */
	memory_begin();
	run = check_calloc(1, sizeof *run);
	world = &run->world;
	world_init(world, seed, options);
	world->is_tracing = is_tracing;
	running = world;
	sim_vfs_use(world);
	populate(world);
	enter(run, PHASE_FAULTS, options->duration_ms * 1000);
	go(run);
	world->is_over = true;
	if (!world->has_failed && world->hosts[0]->needs_recovery)
		check_recovery_run(world->hosts[0]);
	else
		finish(run);
	if (world->has_failed && report)
		tell(world);
	memset(result, 0, sizeof *result);
	result->has_failed = world->has_failed;
	memcpy(result->checker, world->checker, sizeof result->checker);
	memcpy(result->failure, world->failure, sizeof result->failure);
	result->trace_hash = world->trace_hash;
	result->virtual_us = world->now_us;
	result->statistics = world->statistics;
	empty(world);
	running = NULL;
	free(run->placement);
	free(run);
	memory_end();
}
