/* Hosts: clocks, timers, running the actors, crashing and starting processes. */
#include "tests/sim/host.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/log.h"
#include "server/member/snapshots.h"
#include "server/member/state.h"
#include "server/paxos/core.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "tests/sim/changes.h"
#include "tests/sim/check/check_addresses.h"
#include "tests/sim/check/check_divergence.h"
#include "tests/sim/check/check_missing_files.h"
#include "tests/sim/check/check_recovery.h"
#include "tests/sim/check/check_restore.h"
#include "tests/sim/check/check_upgrade.h"
#include "tests/sim/disk.h"
#include "tests/sim/moves.h"
#include "tests/sim/network.h"
#include "tests/sim/oracle.h"
#include "tests/sim/rejoin.h"
#include "tests/sim/sites.h"
#include "tests/sim/workload/living.h"
#include "tests/sim/workload/workload.h"
#include "tests/sim/workload/zookeeper.h"

#define DEFERRAL_US    20000
#define VERIFIED_US    100000 /* a password, at most */
#define RESTART_MIN_US 20000
#define STOP_MAX_US    (10 * SECOND_US) /* then it is killed */

/* ---- clock ---- */

uint64_t
host_now_us(struct host *host)
{
	uint64_t passed_us = host->world->now_us - host->local_since_us;
	int64_t drift_us = (int64_t)passed_us * host->place.rate_ppm / 1000000;

	return (uint64_t)((int64_t)(host->local_base_us + passed_us) + drift_us);
}

void
host_set_rate(struct host *host, int64_t rate_ppm)
{
	host->local_base_us = host_now_us(host);
	host->local_since_us = host->world->now_us;
	host->place.rate_ppm = rate_ppm;
}

static struct host *
host_of_clock(struct clock *clock)
{
	return (struct host *)((char *)clock - offsetof(struct host, clock));
}

static uint64_t
now_us(struct clock *clock)
{
	return host_now_us(host_of_clock(clock));
}

static uint64_t
wall_ms(struct clock *clock)
{
	struct host *host = host_of_clock(clock);

	return (uint64_t)(INT64_C(1700000000000) + host->wall_offset_ms +
	                  (int64_t)(host_now_us(host) / 1000));
}

static void
draw(struct clock *clock, void *bytes, size_t size)
{
	struct host *host = host_of_clock(clock);
	uint8_t *to = bytes;

	for (size_t i = 0; i < size; i++)
		to[i] = (uint8_t)(random_next(&host->random) >> 32);
}

static const struct clock_ops clock_ops = {now_us, wall_ms, draw, now_us};

/* ---- running ---- */

bool
host_is_paused(struct host *host)
{
	return host->paused_until_us > host->world->now_us;
}

/* Until UNTIL_US, unless that ends earlier than was meant. */
static uint64_t
deferral_us(const struct host *host, uint64_t until_us)
{
	uint64_t left_us = until_us - host->world->now_us;

	return left_us < DEFERRAL_US ? left_us : DEFERRAL_US;
}

uint64_t
host_deferral_us(struct host *host)
{
	return deferral_us(host, host->paused_until_us);
}

static void finish_stop(struct host *host);
static void run_recorder(struct world *world, void *argument, uint64_t incarnation);
static void run_segments(struct world *world, void *argument, uint64_t incarnation);
static void run_executor(struct world *world, void *argument, uint64_t incarnation);
static void run_copier(struct world *world, void *argument, uint64_t incarnation);
static void run_keeper(struct world *world, void *argument, uint64_t incarnation);
static void run_verifier(struct world *world, void *argument, uint64_t incarnation);
static void run_fetcher(struct world *world, void *argument, uint64_t incarnation);

static uint64_t
latency_us(struct host *host, uint64_t most_us, uint64_t until_us, uint64_t slow_us)
{
	struct world *world = host->world;
	uint64_t latency = random_below(&world->process_random, most_us + 1);

	if (world->now_us < until_us)
		latency += random_below(&world->process_random, slow_us + 1);
	return latency;
}

static void
wake_recorder(struct host *host)
{
	if (host->is_recorder_due)
		return;
	host->is_recorder_due = true;
	world_schedule(host->world,
	               latency_us(host, host->world->options.sync_us, host->slow_disk_until_us,
	                          host->slow_disk_us),
	               run_recorder, host, host->incarnation);
}

static void
wake_executor(struct host *host)
{
	if (host->is_executor_due)
		return;
	host->is_executor_due = true;
	world_schedule(host->world,
	               latency_us(host, host->world->options.apply_us, host->slow_executor_until_us,
	                          host->slow_executor_us),
	               run_executor, host, host->incarnation);
}

/* It waits for the disk that the others use. */
static void
wake_copier(struct host *host)
{
	if (host->is_copier_due || !executor_is_copying(host->member->executor))
		return;
	host->is_copier_due = true;
	world_schedule(host->world,
	               latency_us(host, host->world->options.sync_us, host->slow_disk_until_us,
	                          host->slow_disk_us),
	               run_copier, host, host->incarnation);
}

/* Passwords take their time. */
static void
wake_verifier(struct host *host)
{
	if (host->is_verifier_due || !verifier_is_busy(host->member->verifier))
		return;
	host->is_verifier_due = true;
	world_schedule(host->world, random_below(&host->world->process_random, VERIFIED_US),
	               run_verifier, host, host->incarnation);
}

/* It writes now and then, so it is not woken for nothing. */
static void
wake_keeper(struct host *host)
{
	if (host->is_keeper_due || !keeper_is_busy(host->member->keeper))
		return;
	host->is_keeper_due = true;
	world_schedule(host->world,
	               latency_us(host, host->world->options.sync_us, host->slow_disk_until_us,
	                          host->slow_disk_us),
	               run_keeper, host, host->incarnation);
}

/* It waits for its disk at every turn. */
static void
wake_fetcher(struct host *host)
{
	if (host->is_fetcher_due || !snapshots_is_busy(host->member))
		return;
	host->is_fetcher_due = true;
	world_schedule(host->world,
	               latency_us(host, host->world->options.sync_us, host->slow_disk_until_us,
	                          host->slow_disk_us),
	               run_fetcher, host, host->incarnation);
}

/* False: not now, or never again. */
static bool
may_run(struct world *world, struct host *host, enum host_thread thread, uint64_t incarnation,
        event_function *again)
{
	uint64_t until_us = host->stalled_until_us[thread];

	if (!host->is_up || host->incarnation != incarnation)
		return false;
	if (until_us < host->paused_until_us)
		until_us = host->paused_until_us;
	if (until_us > world->now_us) {
		world_schedule(world, deferral_us(host, until_us), again, host, incarnation);
		return false;
	}
	world->running = host;
	return true;
}

/* Damage is found late: until then a member has applied everything, and still lacks it. */
static void
look_at_data(struct host *host)
{
	if (host->member->applied == 0)
		host->has_begun_anew = true;
	if (host->has_begun_anew && host->member->applied >= host->base)
		host->lacks_data = false;
}

static void
run_strand(struct world *world, void *argument, uint64_t incarnation)
{
	struct host *host = argument;

	if (!may_run(world, host, THREAD_STRAND, incarnation, run_strand))
		return;
	host->is_strand_due = false;
	if (!host->is_member) {
		if (living_is(host))
			living_run(host);
		else
			workload_run(host);
		world->running = NULL;
		return;
	}
	actor_run(host->member->actor);
	world->running = NULL;
	host->voter_count = host->member->paxos->configuration.voter_count;
	if (host->member->view.base > host->base) {
		host->base = host->member->view.base;
		world->statistics.trims++;
	}
	look_at_data(host);
	oracle_on_run(world->oracle, host);
	if (host->is_stopping && member_is_closed(host->member)) {
		finish_stop(host);
		return;
	}
	wake_recorder(host);
	wake_executor(host);
	wake_keeper(host);
	wake_verifier(host);
	wake_fetcher(host);
}

/* Return how long the pending writes take with `fixed_sync_us`.  A promise has two files. */
static uint64_t
fixed_write_us(const struct host *host)
{
	const struct member *member = host->member;

	if (host->fixed_sync_us == 0 || member->disk.durable_token == member->disk.posted_token)
		return 0;
	if (ballot_equal(paxos_durable(member->paxos)->promised, member->view.ballot))
		return host->fixed_sync_us;
	return 2 * host->fixed_sync_us;
}

static void
run_recorder(struct world *world, void *argument, uint64_t incarnation)
{
	struct host *host = argument;

	if (!may_run(world, host, THREAD_RECORDER, incarnation, run_recorder))
		return;
	host->is_syncing = !host->is_syncing && fixed_write_us(host) > 0;
	if (host->is_syncing) {
		world_schedule(world, fixed_write_us(host), run_recorder, host, incarnation);
		world->running = NULL;
		return;
	}
	host->is_recorder_due = false;
	if (recorder_run(host->member->recorder))
		host_wake(host);
	if (!host->is_segments_due) {
		host->is_segments_due = true;
		world_schedule(world, 3 * (uint64_t)world->options.sync_us, run_segments, host,
		               host->incarnation);
	}
	world->running = NULL;
}

/* Room for what is recorded later, and files that are not needed any more. */
static void
run_segments(struct world *world, void *argument, uint64_t incarnation)
{
	struct host *host = argument;

	if (!may_run(world, host, THREAD_RECORDER, incarnation, run_segments))
		return;
	host->is_segments_due = false;
	recorder_prepare(host->member->recorder);
	world->running = NULL;
}

static void
run_executor(struct world *world, void *argument, uint64_t incarnation)
{
	struct host *host = argument;

	if (!may_run(world, host, THREAD_EXECUTOR, incarnation, run_executor))
		return;
	host->is_executor_due = false;
	if (executor_run(host->member->executor)) {
		host_wake(host);
		oracle_on_executor_run(world->oracle, host);
	}
	wake_copier(host);
	world->running = NULL;
}

static void
run_copier(struct world *world, void *argument, uint64_t incarnation)
{
	struct host *host = argument;

	if (!may_run(world, host, THREAD_COPIER, incarnation, run_copier))
		return;
	host->is_copier_due = false;
	host->is_copying = true;
	if (executor_copy(host->member->executor)) {
		world->statistics.log_copies++;
		wake_executor(host);
	}
	host->is_copying = false;
	world->running = NULL;
}

void
host_interleave(struct host *host)
{
	struct world *world = host->world;

	if (!host->is_copying || host->is_stopping ||
	    random_below(&world->process_random, 4) != 0 ||
	    host->stalled_until_us[THREAD_EXECUTOR] > world->now_us)
		return;
	host->is_copying = false;
	if (executor_run(host->member->executor)) {
		world->statistics.log_interleaved++;
		host_wake(host);
		oracle_on_executor_run(world->oracle, host);
	}
	host->is_copying = true;
}

static void
run_keeper(struct world *world, void *argument, uint64_t incarnation)
{
	struct host *host = argument;

	if (!may_run(world, host, THREAD_KEEPER, incarnation, run_keeper))
		return;
	host->is_keeper_due = false;
	keeper_run(host->member->keeper);
	world->running = NULL;
}

static void
run_verifier(struct world *world, void *argument, uint64_t incarnation)
{
	struct host *host = argument;

	if (!may_run(world, host, THREAD_KEEPER, incarnation, run_verifier))
		return;
	host->is_verifier_due = false;
	if (verifier_run(host->member->verifier))
		host_wake(host);
	world->running = NULL;
}

static void
run_fetcher(struct world *world, void *argument, uint64_t incarnation)
{
	struct host *host = argument;

	if (!may_run(world, host, THREAD_FETCHER, incarnation, run_fetcher))
		return;
	host->is_fetcher_due = false;
	if (snapshots_run(host->member))
		host_wake(host);
	world->running = NULL;
}

/* Where there is always too much to do, everything waits for a processor. */
static uint64_t
laden_us(struct host *host)
{
	struct world *world = host->world;

	if (world->options.laden_ms == 0 || world->is_quiet || !host->is_member)
		return 0;
	return random_below(&world->process_random, world->options.laden_ms * 500 + 1);
}

void
host_wake(struct host *host)
{
	struct world *world = host->world;

	if (host->is_strand_due || !host->is_up)
		return;
	host->is_strand_due = true;
	world_schedule(world, random_below(&world->process_random, 30) + laden_us(host), run_strand,
	               host, host->incarnation);
}

void
host_pause(struct host *host, uint64_t us)
{
	host->paused_until_us = host->world->now_us + us;
}

void
host_stall(struct host *host, enum host_thread thread, uint64_t us)
{
	host->stalled_until_us[thread] = host->world->now_us + us;
}

void
host_load(struct host *host, uint64_t us, uint64_t most_us)
{
	host->late_until_us = host->world->now_us + us;
	host->late_most_us = most_us;
}

uint64_t
host_late_us(struct host *host)
{
	struct world *world = host->world;
	uint64_t most_us = world->now_us < host->late_until_us ? host->late_most_us : 0;

	if (host->is_member && !world->is_quiet && most_us < world->options.laden_ms * 1000)
		most_us = world->options.laden_ms * 1000;
	if (most_us == 0)
		return 0;
	world->statistics.late_timers++;
	return random_below(&world->process_random, most_us + 1);
}

void
host_relieve(struct host *host)
{
	memset(host->stalled_until_us, 0, sizeof host->stalled_until_us);
	host->late_until_us = host->fixed_sync_us = host->link_delay_us = 0;
}

/* ---- crashing ---- */

_Noreturn void
host_escape(struct host *host, enum escape_kind kind)
{
	CHECK(host->world->running == host);

	host->world->escape_kind = kind;
	siglongjmp(host->world->escape, 1);
}

/* What may be put back one day. */
static void
keep_image(struct host *host)
{
	struct world *world = host->world;

	if (!host->is_member || (world->options.f_database == 0 && world->options.f_restore == 0))
		return;
	if (random_below(&world->fault_random, 4) == 0)
		sim_disk_keep(host->disk);
}

void
host_crash(struct host *host, bool is_power)
{
	struct world *world = host->world;

	if (host->is_up) {
		network_crash(host, is_power);
		host->is_up = false;
	}
	if (host->disk)
		sim_disk_crash(host->disk, is_power);
	keep_image(host);
	host->is_powered = !is_power;
	host->incarnation++;
	host->member = NULL; /* abandoned: nothing of it may run any more */
	host->handle = NULL;
	host->is_strand_due = host->is_recorder_due = host->is_segments_due = false;
	host->is_executor_due = host->is_keeper_due = host->is_fetcher_due = false;
	host->is_verifier_due = false;
	host->is_copier_due = host->is_copying = false;
	host->is_stopping = host->has_moved_files = false;
	host->paused_until_us = 0;
	memset(host->stalled_until_us, 0, sizeof host->stalled_until_us);
	if (living_is(host))
		living_on_crash(host);
	else if (!host->is_member)
		workload_on_crash(host);
	world->running = NULL;
}

static void
start_event(struct world *world, void *argument, uint64_t incarnation)
{
	struct host *host = argument;

	(void)world;
	if (!host->is_up && host->incarnation == incarnation && !host->is_quarantined)
		host_start(host);
}

static void
restart_in(struct host *host, uint64_t us)
{
	world_schedule(host->world, us, start_event, host, host->incarnation);
}

/* ---- stopping ---- */

static void
kill_if_stopping(struct world *world, void *argument, uint64_t incarnation)
{
	struct host *host = argument;

	if (!host->is_up || host->incarnation != incarnation)
		return;
	world->statistics.stops_killed++;
	world_trace(world, host, "killed: it does not stop");
	host_crash(host, false);
	restart_in(host, host->stopped_us);
}

void
host_stop(struct host *host, uint64_t us)
{
	if (!host->is_up || host->is_stopping || !host->member)
		return;
	host->world->statistics.stops++;
	world_trace(host->world, host, "is told to stop");
	host->is_stopping = true;
	host->stopped_us = us;
	member_begin_stop(host->member);
	host_wake(host);
	world_schedule(host->world, STOP_MAX_US, kill_if_stopping, host, host->incarnation);
}

/* The network is closed: what remains of member_stop(), and the end of the process. */
static void
finish_stop(struct host *host)
{
	struct world *world = host->world;

	world->running = host;
	member_stop(host->member);
	member_free(host->member);
	world->running = NULL;
	world->statistics.stops_finished++;
	world_trace(world, host, "has stopped");
	if (!sim_disk_is_closed(host->disk))
		world_fail(world, "stop", "%s has stopped and left files open", host->name);
	host_crash(host, false);
	restart_in(host, host->stopped_us);
}

/* ---- stopping by itself ---- */

static void
on_fatal(struct host *host)
{
	struct world *world = host->world;

	world->statistics.fatals++;
	log_write(LOG_LEVEL_ERROR, "stopped: %s", host->why);
	if ((world->rejoin != NULL && rejoin_on_fatal(host)) || check_recovery_takes_over(host))
		return;
	check_missing_files_on_fatal(host);
	if (changes_has_removed(host)) {
		world->statistics.removed++;
		host->is_quarantined = true;
		host_crash(host, false);
		return;
	}
	if (world->divergence != NULL)
		check_divergence_on_fatal(world->divergence, host);
	else if (!host->has_disk_fault && !host->is_rotten)
		world_fail(world, "fatal", "%s stopped itself without a fault: %s", host->name,
		           host->why);
	else if (world->options.copy_on_write && world->options.f_io_error == 0 && !host->is_rotten)
		world_fail(world, "fatal", "%s stopped because its disk was full: %s", host->name,
		           host->why);
	host_crash(host, false);
	host->has_disk_fault = false;
	sim_disk_heal(host->disk);
	restart_in(host, RESTART_MIN_US + random_below(&world->process_random, SECOND_US));
}

void
host_on_escape(struct world *world)
{
	struct host *host = world->running;

	switch (world->escape_kind) {
	case ESCAPE_POWER:
		world->statistics.power_in_disk++;
		if (!host->member)
			world->statistics.start_crashed++;
		world_trace(world, host, "power lost in a disk operation");
		host_crash(host, true);
		restart_in(host,
		           RESTART_MIN_US + random_below(&world->process_random,
		                                         world->options.outage_ms * 2000 + 1));
		break;
	case ESCAPE_FATAL: on_fatal(host); break;
	default:
		world_fail(world, "check", "%s hit a CHECK or crashed", host ? host->name : "?");
		break;
	}
	world->running = NULL;
}

static void
fatal(void *context, int error, const char *why)
{
	struct host *host = context;

	snprintf(host->why, sizeof host->why, "%s (%s)", why, error_text(error));
	host_escape(host, ESCAPE_FATAL);
}

static void
stop_event(struct world *world, void *argument, uint64_t incarnation)
{
	struct host *host = argument;

	(void)world;
	if (host->incarnation == incarnation)
		host_stop(host, RESTART_MIN_US);
}

static void
request_restart(void *context)
{
	struct host *host = context;

	world_schedule(host->world, 0, stop_event, host, host->incarnation);
}

/* ---- starting ---- */

static void
fill_zookeeper_options(const struct host *host, struct member_zookeeper_options *options)
{
	static char addresses[MEMBERS_LIMIT][32];

	snprintf(addresses[host->index], sizeof addresses[0], "10.0.0.%u:" ZOOKEEPER_PORT,
	         host->index + 1);
	options->address = addresses[host->index];
	options->timeout_min_ms = SESSION_TIMEOUT_MIN_MS;
}

/* No outcome may depend on these settings.  Every third member keeps those of the seed. */
static void
vary_local_settings(const struct host *host, struct namespace_options *options)
{
	switch ((host->index + host->world->options.varied) % 3) {
	case 1:
		options->cache_nodes = options->cache_nodes < 1024 ? 1024 : 1;
		options->change_count_max *= 2;
		options->write_buffer_bytes *= 4;
		break;
	case 2:
		options->cache_bytes = 2048;
		options->change_count_max += options->change_count_max / 2;
		options->write_buffer_bytes = options->write_buffer_bytes > 0 ? 0 : 3000;
		options->defer_nodes = options->write_buffer_bytes > 0 ? 1 : 0;
		break;
	default: break;
	}
}

void
host_fill_options(struct host *host, struct member_options *options)
{
	const struct options *drawn = &host->world->options;
	static char clients[MEMBERS_LIMIT][32];

	memset(options, 0, sizeof *options);
	options->disk = sim_disk_table(host->disk);
	options->transport = &host->place.transport;
	options->clock = &host->clock;
	options->vfs = sim_vfs_name(host);
	options->manual = true;
	options->fatal = fatal;
	options->restart = request_restart;
	options->restore = host->must_restore ? RESTORE_BACKUP_PATH : NULL;
	options->context = host;
	options->name = host->name;
	options->data = host->directory;
	options->site = sites_label(host->world, host->index);
	options->software = "sim";
	options->peer_count = changes_founders(host->world);
	for (unsigned i = 0; i < options->peer_count; i++) {
		snprintf(options->peers[i].name, sizeof options->peers[i].name, "m%u", i + 1);
		snprintf(options->peers[i].address, sizeof options->peers[i].address,
		         "10.0.0.%u:%u", i + 1, PEER_PORT);
	}
	snprintf(clients[host->index], sizeof clients[0], "10.0.0.%u:%u", host->index + 1,
	         CLIENT_PORT);
	options->clients = clients[host->index];
	if (host->world->zookeeper != NULL)
		fill_zookeeper_options(host, &options->zookeeper);
	if (changes_is_newcomer(host)) {
		options->peer_count = 0;
		options->join = changes_join;
		options->join_context = host;
	}
	if (host->world->addresses != NULL)
		check_addresses_configure(host->world->addresses, host, options);
	options->heartbeat_ms = (unsigned)drawn->heartbeat_ms;
	options->election_timeout_min_ms = (unsigned)drawn->election_ms;
	options->election_timeout_max_ms = (unsigned)drawn->election_ms * 2;
	options->segment_bytes = drawn->segment_bytes;
	options->journal_keep = drawn->journal_keep;
	options->space_reserve = 128 << 10;
	options->defer_ms = (unsigned)drawn->defer_ms;
	options->window_entries = (unsigned)drawn->window;
	options->cache_entries = (unsigned)drawn->cache;
	options->in_flight_max = drawn->in_flight_bits ? 1u << drawn->in_flight_bits : 0;
	options->watch_output_max = drawn->watch_output;
	options->keepalives_max = (unsigned)drawn->keepalives_max;
	options->late_renewals = drawn->expiry_grace_ms != 0 ? 1 : 0;
	options->expiry_grace_ms = (unsigned)drawn->expiry_grace_ms;
	options->placement_slack = 1;
	options->program_id = drawn->crash_retry_ms != 0;
	options->crash_retry_ms = (unsigned)drawn->crash_retry_ms;
	options->super_digest = CHANGES_SUPER_DIGEST;
	options->levels_behind = check_upgrade_levels_behind(host->world);
	if (drawn->client_sites)
		options->site = moves_site_of(host);
	options->snapshot_lag = drawn->snapshot_lag;
	options->scrub_interval_ms = drawn->scrub_ms;
	options->log_pages = drawn->log_pages;
	options->namespace.cache_nodes = (unsigned)drawn->cache_nodes;
	options->namespace.change_count_max = drawn->history_changes;
	options->namespace.chunk_bytes = drawn->chunk_bytes;
	options->namespace.hold_ms = drawn->hold_ms;
	if (drawn->hold_ms > 0) {
		options->namespace.hold_bytes = NAMESPACE_HISTORY_BYTES;
		options->namespace.hold_turnover_ms = NAMESPACE_HISTORY_AGE_MS;
	}
	options->namespace.cut_nodes = drawn->cut_nodes;
	options->namespace.purge_nodes = drawn->purge_nodes;
	options->namespace.count_nodes = drawn->count_nodes;
	options->namespace.write_buffer_bytes = drawn->write_buffer_bytes;
	options->namespace.defer_nodes = drawn->write_buffer_bytes ? 1 : 0;
	options->namespace.page_bytes = drawn->page_bytes;
	options->namespace.row_bytes = drawn->row_bytes ? drawn->row_bytes + host->index % 2 : 0;
	if (drawn->varied > 0)
		vary_local_settings(host, &options->namespace);
}

/* As far as it is known. */
static unsigned
voters_left(const struct host *host)
{
	const struct world *world = host->world;
	unsigned count = host->voter_count;

	for (unsigned i = 0; i < changes_founders(world) && count > 0; i++)
		count -= world->hosts[i]->is_wiped || world->hosts[i]->is_quarantined;
	return count;
}

bool
host_may_lose_database(const struct host *host)
{
	const struct world *world = host->world;

	/* Without it the other voters must be able to decide what both have begun. */
	if (voters_left(host) < 3 && (host->base > 0 || world->options.journal_keep > 0))
		return false;
	/* A nearly full disk trims the journal too.  check_recovery.c handles a single member. */
	if (voters_left(host) < 3 && world->options.f_full > 0 && world->options.members > 1)
		return false;
	/* Until the damage is noticed the journal may begin later still. */
	if (world->options.journal_keep > 0 && world->damaged_count > 0 &&
	    world->options.beyond == 0)
		return false;
	for (unsigned i = 0; i < world->options.members; i++) {
		const struct host *other = world->hosts[i];

		if (other != host && other->is_up && other->member != NULL &&
		    other->member->applied >= host->base)
			return true;
	}
	return host->base == 0;
}

void
host_lacks_data(struct host *host)
{
	host->lacks_data = host->base > 0 || host->world->options.journal_keep > 0;
	host->has_begun_anew = false;
}

static void
damage_database(struct host *host)
{
	struct world *world = host->world;

	host->has_database_fault = false;
	if (!host_may_lose_database(host) ||
	    !sim_disk_rot_database(host->disk, &world->fault_random))
		return;
	host_lacks_data(host);
	world->statistics.databases_damaged++;
	world_trace(world, host, "its database is damaged");
}

static void
on_refused_start(struct host *host, int error, const char *why)
{
	struct world *world = host->world;

	if (world->rejoin != NULL && rejoin_on_refused_start(host))
		return;
	world->statistics.start_refused++;
	world_trace(world, host, "does not start: %s: %s", error_text(error), why);
	snprintf(host->why, sizeof host->why, "%s", why);
	if (error == SYNOD_CORRUPT && check_recovery_takes_over(host))
		return;
	if (changes_is_newcomer(host) && !host->has_joined) {
		host_crash(host, false);
		sim_disk_heal(host->disk);
		restart_in(host, SECOND_US);
		return;
	}
	if (host->is_rotten) {
		world->statistics.rots_quarantined++;
		host->is_quarantined = true;
		host_crash(host, false);
		return;
	}
	if (!host->has_disk_fault)
		world_fail(world, "start", "%s does not start, though its disk is whole: %s: %s",
		           host->name, error_text(error), why);
	host_crash(host, false);
	host->has_disk_fault = false;
	sim_disk_heal(host->disk);
	restart_in(host, SECOND_US);
}

static void
start_member(struct host *host)
{
	struct world *world = host->world;
	struct member_options options;
	char why[MEMBER_WHY_SIZE] = "";
	int error;

	if (host->has_database_fault)
		damage_database(host);
	host_fill_options(host, &options);
	if (world->rejoin != NULL)
		rejoin_fill_options(host, &options);
	world->statistics.starts++;
	if (host->was_started)
		world->statistics.recoveries++;
	host->was_started = true;
	world->running = host;
	error = member_new(&options, &host->member, why);
	world->running = NULL;
	if (error) {
		on_refused_start(host, error, why);
		return;
	}
	world_trace(world, host,
	            "started: promised=%lu.%lu accepted=%lu.%lu length=%lu applied=%lu",
	            (unsigned long)host->member->view.ballot.round,
	            (unsigned long)host->member->view.ballot.member,
	            (unsigned long)host->member->view.accepted.round,
	            (unsigned long)host->member->view.accepted.member,
	            (unsigned long)host->member->view.length, (unsigned long)host->member->applied);
	if (changes_is_newcomer(host) && !host->has_joined)
		world->statistics.joined++;
	host->has_joined = true;
	host->must_restore = false;
	oracle_on_start(world->oracle, host);
}

void
host_start(struct host *host)
{
	host->incarnation++;
	host->is_up = true;
	host->is_powered = true;
	host->is_strand_due = host->is_recorder_due = host->is_segments_due = false;
	host->is_executor_due = host->is_keeper_due = host->is_fetcher_due = false;
	host->is_verifier_due = false;
	host->is_copier_due = host->is_copying = false;
	/* The monotonic clock begins anew with every boot. */
	host->local_base_us = SECOND_US + random_below(&host->world->process_random, SECOND_US);
	host->local_since_us = host->world->now_us;
	if (host->is_member)
		start_member(host);
	else if (living_is(host))
		living_start(host);
	else
		workload_start(host);
	host_wake(host);
	if (host->is_member && host->is_up) {
		wake_recorder(host);
		wake_executor(host);
	}
}

struct host *
host_new(struct world *world, unsigned index, bool is_member)
{
	struct host *host = check_calloc(1, sizeof *host);

	place_init(&host->place, world, &network_rules);
	host->clock.ops = &clock_ops;
	host->world = world;
	host->index = index;
	host->is_member = is_member;
	host->random = random_for(world->seed, 1000 + index);
	if (is_member)
		snprintf(host->name, sizeof host->name, "m%u", index + 1);
	else if (living_is(host))
		snprintf(host->name, sizeof host->name, "l%u",
		         index - MEMBERS_LIMIT - CLIENTS_LIMIT + 1);
	else
		snprintf(host->name, sizeof host->name, "c%u", index - MEMBERS_LIMIT + 1);
	snprintf(host->directory, sizeof host->directory, "/%s", host->name);
	if (is_member)
		host->disk = sim_disk_new(host, random_next(&world->disk_random));
	return host;
}

void
host_free(struct host *host)
{
	if (!host)
		return;
	if (host->is_up)
		host_crash(host, false);
	if (host->disk)
		sim_disk_free(host->disk);
	free(host);
}
