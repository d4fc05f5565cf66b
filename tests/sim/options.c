/* What a seed decides: swarm testing (Groce et al., ISSTA'12), each seed with faults of its own. */
#include "tests/sim/options.h"

#include <stdlib.h>
#include <string.h>

#include "server/namespace/level.h"
#include "shared/base/check.h"
#include "tests/sim/drills.h"
#include "tests/sim/rejoin.h"
#include "tests/sim/sites.h"
#include "tests/sim/workload/living.h"
#include "tests/sim/workload/zookeeper.h"
#include "tests/sim/world.h"
#include "tests/support/random.h"

const struct option_info option_infos[OPTION_COUNT] = {
#define OPTION(name, least, text) {#name, least, text},
#include "tests/sim/options.def"
#undef OPTION
};

static uint64_t
one_of(struct random *random, const uint64_t *values, unsigned count)
{
	return values[random_below(random, count)];
}

#define ONE_OF(...)                                                                                \
	one_of(random, (const uint64_t[]){__VA_ARGS__},                                            \
	       sizeof((const uint64_t[]){__VA_ARGS__}) / sizeof(uint64_t))

static void
draw_sizes(struct options *options, struct random *random)
{
	uint64_t spread_us;

	options->members = ONE_OF(1, 2, 3, 3, 3, 3, 3, 4, 5, 5, 7);
	options->clients = ONE_OF(1, 2, 3, 4, 4, 6, 8, 16);
	options->readers = random_below(random, 2) * (options->clients / 2);
	options->operations = random_between(random, 10, options->clients > 6 ? 40 : 120);
	options->nodes = ONE_OF(1, 1, 2, 3, 5, 8);
	options->pipeline = ONE_OF(1, 1, 1, 2, 4, 16);
	options->duration_ms = random_between(random, 3000, 20000);
	/* Mostly so that the operations last as long as the faults. */
	spread_us = 2000 * options->duration_ms / options->operations;
	options->think_us = ONE_OF(0, 10000, 100000, spread_us, spread_us, spread_us);
	options->call_timeout_ms = ONE_OF(1000, 2000, 4000, 10000);
	options->session_timeout_ms = ONE_OF(1000, 2000, 4000, 10000);
	options->heartbeat_ms = ONE_OF(20, 50, 50, 100);
	options->election_ms = options->heartbeat_ms * ONE_OF(4, 5, 8);
	options->segment_bytes = ONE_OF(8192, 16384, 65536, 262144);
	options->window = ONE_OF(1, 2, 8, 1024);
	options->cache = ONE_OF(2, 8, 64, 1024);
	options->in_flight_bits = ONE_OF(4, 6, 8);
	options->cache_nodes = ONE_OF(1, 4, 1024);
	options->cache_pages = ONE_OF(0, 0, 1, 10);
}

static void
draw_network(struct options *options, struct random *random)
{
	options->delay_us = ONE_OF(20, 100, 500, 2000, 10000);
	options->jitter_us = ONE_OF(0, 100, 1000, 20000);
	options->spike = ONE_OF(0, 0, 0, 1000, 10000);
	options->drop = ONE_OF(0, 0, 1000, 20000, 200000);
	options->duplicate = ONE_OF(0, 0, 1000, 50000);
	options->reorder = ONE_OF(0, 0, 1000, 50000);
	options->replay = ONE_OF(0, 0, 1000, 20000);
	options->corrupt = ONE_OF(0, 0, 0, 100, 2000);
	options->split = ONE_OF(0, 0, 1000, 100000);
	options->sync_us = ONE_OF(50, 200, 2000, 15000);
	options->apply_us = ONE_OF(20, 50, 1000, 10000);
}

static void
draw_faults(struct options *options, struct random *random)
{
	options->fault_every_ms = ONE_OF(100, 300, 1000, 3000);
	options->outage_ms = ONE_OF(50, 200, 600, 1500, 4000);
	options->sees_space = random_below(random, 2);
	for (unsigned i = 0; i < OPTION_COUNT; i++)
		if (strncmp(option_infos[i].name, "f_", 2) == 0 &&
		    options_at(options, i) < &options->f_late && random_below(random, 3) == 0)
			*options_at(options, i) = random_between(random, 1, 8);
	/* What cannot be undone is rare. */
	if (random_below(random, 4) != 0)
		options->f_wipe = 0;
	if (random_below(random, 4) != 0)
		options->f_rot = 0;
	if (random_below(random, 2) != 0)
		options->f_lose = 0;
	if (random_below(random, 2) != 0)
		options->f_misdirect = 0;
	options->f_restore = 0;
	if (random_below(random, 20) == 0) /* now and then a world without faults */
		options->fault_every_ms = 3600000;
}

uint64_t *
options_at(struct options *options, unsigned i)
{
	return (uint64_t *)options + i;
}

bool
options_set(struct options *options, const char *setting)
{
	const char *equal = strchr(setting, '=');

	for (unsigned i = 0; equal && i < OPTION_COUNT; i++) {
		size_t size = strlen(option_infos[i].name);

		if (size == (size_t)(equal - setting) &&
		    memcmp(setting, option_infos[i].name, size) == 0) {
			*options_at(options, i) = strtoull(equal + 1, NULL, 10);
			return true;
		}
	}
	return false;
}

/*
 * Corners that independent draws reach too rarely: a fault that comes again and again, with the
 * load that meets it.  A theme replaces some of what was drawn.
 */
static const char *const themes[][12] = {
	/* Who was deposed does not know it yet, and is asked. */
	{"members=5", "clients=8", "readers=4", "pipeline=1", "think_us=20000", "f_isolate=80",
         "outage_ms=1500", "fault_every_ms=1000"},
	{"members=3", "clients=8", "readers=4", "think_us=20000", "f_pause=80", "outage_ms=600",
         "fault_every_ms=1000"},
	/* Rivals: elections without end, and what they said comes late and twice. */
	{"members=5", "heartbeat_ms=20", "election_ms=80", "delay_us=2000", "jitter_us=20000",
         "duplicate=100000", "replay=50000", "f_isolate=40", "f_kill=40", "outage_ms=200",
         "fault_every_ms=300"},
	/* Power goes while slow disks still write. */
	{"sync_us=15000", "f_power=40", "f_power_in_disk=40", "f_slow_disk=20", "f_isolate=20",
         "outage_ms=200", "fault_every_ms=300"},
	/* Clients stop and go while what is proposed takes long: sessions end, and come too late.
         */
	{"clients=16", "readers=0", "operations=120", "session_timeout_ms=1000", "sync_us=15000",
         "corrupt=2000", "f_client_pause=40", "f_client_crash=40", "f_slow_disk=40",
         "outage_ms=600", "fault_every_ms=100"},
};

/* Every third seed has one. */
static void
draw_theme(struct options *options, struct random *random)
{
	unsigned theme = (unsigned)random_below(random, 3 * (sizeof themes / sizeof *themes));

	if (theme >= sizeof themes / sizeof *themes)
		return;
	for (unsigned i = 0; i < sizeof themes[0] / sizeof *themes[0] && themes[theme][i]; i++)
		CHECK(options_set(options, themes[theme][i]));
}

/* Those who hold things are in half of the seeds; what they do is drawn like faults. */
static void
draw_living(struct options *options, struct random *random)
{
	if (random_below(random, 2) == 0)
		return;
	options->living = random_between(random, 2, 6);
	options->living_think_ms = ONE_OF(10, 50, 200, 800);
	options->living_timeout_ms = ONE_OF(1000, 1000, 2000, 4000);
	options->lock_delay_ms = ONE_OF(0, 500, 3000);
	options->clock_ppm = ONE_OF(30000, 50000, 50000, 50000, 300000);
	options->l_node = random_between(random, 1, 8);
	options->l_lease = random_below(random, 2) * random_between(random, 1, 6);
	options->l_end = random_below(random, 3) == 0;
	options->l_watch = random_below(random, 4) ? random_between(random, 1, 8) : 0;
	options->l_lock = random_below(random, 4) ? random_between(random, 1, 12) : 0;
	options->l_register = random_below(random, 2) * random_between(random, 1, 6);
	options->l_elect = random_below(random, 2) * random_between(random, 1, 6);
	options->l_read = random_between(random, 1, 8);
	options->l_close = random_below(random, 2);
	/* What a window refuses of a batch of expiries is proposed again a second later. */
	if (options->window < 8)
		options->window = 8;
	if (random_below(random, 4) == 0) {
		options->history_changes = ONE_OF(20, 100);
		options->padding = ONE_OF(2000, 6000);
	}
	if (options->l_lease > 0)
		options->l_claim = random_between(random, 0, 6);
}

/* In a sixth of those some may do only what rules let them, and the others change the rules. */
static void
draw_guests(struct options *options, struct random *random)
{
	if (options->living < 3 || random_below(random, 6) != 0)
		return;
	options->guests = random_between(random, 1, options->living - 2);
	options->l_rule = random_between(random, 1, 8);
}

/* In half of those guests log in. */
static void
draw_logins(struct options *options, struct random *random)
{
	if (options->guests > 0 && random_below(random, 2))
		options->l_secret = random_between(random, 2, 10);
}

/* In a third of those there are quotas. */
static void
draw_quotas(struct options *options, struct random *random)
{
	if (options->living == 0 || random_below(random, 3) != 0)
		return;
	options->l_quota = random_between(random, 2, 12);
	options->count_nodes = ONE_OF(1, 3, 20, 2000);
}

/* A third of those keep versions. */
static void
draw_versions(struct options *options, struct random *random)
{
	if (options->living == 0 || random_below(random, 3) != 0)
		return;
	options->l_versions = random_between(random, 5, 40);
}

/* A fifth of those work on a queue. */
static void
draw_queue(struct options *options, struct random *random)
{
	if (options->living > 0 && random_below(random, 5) == 0)
		options->l_queue = random_between(random, 10, 60);
	options->l_turns = options->l_queue / 3;
}

/* Half of those offer services.  In a third of these seeds many of them are gone at once, and for
 * longer than their sessions live: then the brake has to decide. */
static void
draw_services(struct options *options, struct random *random)
{
	if (options->living == 0 || random_below(random, 2) == 0)
		return;
	options->services = random_between(random, 1, 3);
	options->brake_percent = ONE_OF(1, 20, 40, 0, 0, 50, 100);
	options->l_instance = random_between(random, 0, 6);
	options->l_service = random_between(random, 2, 16);
	options->l_resolve = random_below(random, 4) ? random_between(random, 2, 10) : 0;
	if (random_below(random, 3) != 0)
		return;
	options->services = 1;
	options->l_service = 16;
	options->living_timeout_ms = ONE_OF(1000, 2000);
	options->clients = 2;
	options->readers = 0;
	options->operations = 40;
	options->think_us = 2000 * options->duration_ms / options->operations;
	options->f_client_crash = 20;
	options->f_client_pause = 20;
	options->fault_every_ms = ONE_OF(300, 1000);
	options->outage_ms = 4000;
}

/* In half of those with services, the clients also share one instance. */
static void
draw_sharing(struct options *options, struct random *random)
{
	if (options->services > 0 && random_below(random, 2) == 0)
		options->l_share = random_between(random, 4, 24);
}

/* In a third of those with living clients little that is unsent makes a client slow. */
static void
draw_slowness(struct options *options, struct random *random)
{
	if (options->living == 0 || random_below(random, 3) != 0)
		return;
	options->watch_output = ONE_OF(1000, 4000, 16000);
	options->padding = ONE_OF(300, 2000, 6000);
	if (options->f_client_pause < 6)
		options->f_client_pause = 6;
}

/* Who has lost its database does not lead, nor can somebody who lacks more of the log than a member
 * keeps in memory: with a trimmed journal nobody would be left. */
static void
leave_a_leader(struct options *options)
{
	if (options->journal_keep > 0 && options->f_database + options->f_page > 0 &&
	    options->cache < 64)
		options->cache = 64;
}

/* What they ask for must fit through the window, or what is left when the faults end takes longer
 * than any promise allows.  One thing done is several writes. */
static void
fit_demand(struct options *options)
{
	uint64_t round_us = 2 * options->delay_us + options->jitter_us + 2 * options->sync_us +
	                    options->apply_us;
	uint64_t least_ms = 8 * options->living * round_us / options->window / 1000;

	if (options->living_think_ms < least_ms)
		options->living_think_ms = least_ms;
}

#define LIVING_ACTS 1500 /* of all of them, about */

/* Who never rests shows no more than whoever does now and then, and takes as long as ten seeds. */
static void
fit_bursts(struct options *options)
{
	uint64_t mean_ms = options->duration_ms * options->living / LIVING_ACTS;

	if (2 * mean_ms > options->living_think_ms)
		options->living_rest_ms = LIVING_BURST * (2 * mean_ms - options->living_think_ms);
}

/* In every eighth seed, which must be long enough for it and in order for some of the time. */
static void
draw_put_back(struct options *options, struct random *random)
{
	if (options->members < 3 || random_below(random, 8) != 0)
		return;
	options->put_back = 1;
	options->duration_ms = random_between(random, 20000, 40000);
	options->think_us = 2000 * options->duration_ms / options->operations;
	options->outage_ms = ONE_OF(50, 200, 600);
	options->fault_every_ms = ONE_OF(300, 1000);
}

/* In every sixteenth seed members are cut off for long, and clients who wait for events have the
 * time to notice. */
static void
draw_cut_off(struct options *options, struct random *random)
{
	if (options->members < 3 || options->put_back || random_below(random, 16) != 0)
		return;
	options->f_cut_off = 60;
	options->duration_ms = random_between(random, 30000, 50000);
	options->clients = 2;
	options->readers = 0;
	options->operations = 40;
	options->think_us = 2000 * options->duration_ms / options->operations;
	options->outage_ms = ONE_OF(50, 200, 600);
	options->fault_every_ms = 8000;
	if (options->living == 0) {
		options->living = 4;
		options->living_timeout_ms = 4000;
		options->l_node = 4;
	}
	/* Who asks for anything is refused, and leaves for that. */
	options->living_think_ms = 10000;
	options->l_watch = 8;
}

/* In every third seed little is so far behind that a member fetches the database of another, and
 * databases are damaged often. */
static void
draw_snapshots(struct options *options, struct random *random)
{
	if (options->members < 2 || random_below(random, 3) != 0)
		return;
	options->snapshot_lag = ONE_OF(3, 20, 100);
	options->f_database += 20;
}

/* In half of the seeds the journal is trimmed as soon as it may be.  Who is alone has nobody to get
 * a damaged database from. */
static void
draw_trimming(struct options *options, struct random *random)
{
	if (random_below(random, 2) == 0 ||
	    (options->members == 1 && options->f_database + options->f_page > 0))
		return;
	options->journal_keep = ONE_OF(1, 1, 20000);
	if (options->segment_bytes > 16384)
		options->segment_bytes = 8192;
}

/* In half of these somebody joins, beside the others or for one that loses its disk for good.  Then
 * nobody stops voting and no database is lost, so that a majority is left, and a whole database. */
static void
draw_newcomer(struct options *options, struct random *random)
{
	if (options->members == MEMBERS_LIMIT || random_below(random, 2) != 0)
		return;
	options->newcomer = options->members >= 3 ? 1 + random_below(random, 2) : 1;
	if (options->newcomer == 2)
		options->change_every_ms = options->f_database = 0;
	else
		options->leaves = random_below(random, 2);
	options->members++;
}

/* In every fourth seed members stop voting and vote again.  What disks lose is counted against a
 * minority of the members, which may be all who vote: here they lose nothing. */
static void
draw_changes(struct options *options, struct random *random)
{
	if (options->members < 2 || options->put_back || random_below(random, 4) != 0)
		return;
	options->change_every_ms = ONE_OF(100, 500, 2000);
	options->f_wipe = options->f_rot = options->f_lose = options->f_misdirect = 0;
	draw_newcomer(options, random);
}

/* Members look at their pages, and often in every third seed, where they rot, and journals in half
 * of those.  Where pages rot, each is read again before the end, which is for whole databases. */
static void
draw_rot(struct options *options, struct random *random)
{
	options->scrub_ms = options->f_page > 0 ? 1000 : 4000;
	if (random_below(random, 3) != 0)
		return;
	options->scrub_ms = ONE_OF(300, 1000);
	options->f_page = ONE_OF(5, 20);
	options->f_rot += ONE_OF(0, 8);
}

/* Logs begin anew often in most seeds. */
static void
draw_log(struct options *options, struct random *random)
{
	options->log_pages = ONE_OF(0, 16, 64, 256);
}

/* Each in every third seed; now and then there is little else. */
static void
draw_load(struct options *options, struct random *random)
{
	options->f_late = random_below(random, 3) ? 0 : ONE_OF(2, 8, 40);
	options->f_stall = random_below(random, 3) ? 0 : ONE_OF(2, 8, 40);
	if (options->members < 3 || options->put_back || options->change_every_ms > 0 ||
	    random_below(random, 16) != 0)
		return;
	/* Machines that are overloaded, and well otherwise: who leads can go on with it. */
	options->laden_ms = options->election_ms * ONE_OF(2, 3, 4); /* time-outs grow eightfold */
	options->fault_every_ms = 3600000;
	options->duration_ms = random_between(random, 30000, 40000);
	options->think_us = 2000 * options->duration_ms / options->operations;
	options->spike = 0;
	options->corrupt = 0;
}

/* Subtrees are small here. */
static void
draw_slices(struct options *options, struct random *random)
{
	if (random_below(random, 4) == 0)
		return;
	options->cut_nodes = ONE_OF(1, 1, 3);
	options->purge_nodes = ONE_OF(1, 1, 2, 5);
}

/* Half of the seeds with a short history hold it.  Their checks allow for a history that is cut.
 */
static void
draw_holding(struct options *options, struct random *random)
{
	if (options->history_changes == 0 || random_below(random, 2) != 0)
		return;
	options->hold_ms = ONE_OF(300, 3000, 30000);
	options->chunk_bytes = ONE_OF(1, 500, 3000);
	options->history_changes = 100;
}

/* Most data are a few digits. */
static void
draw_rows(struct options *options, struct random *random)
{
	options->row_bytes = ONE_OF(0, 1, 2, 100);
	/* Rows with large values are not deferred.  The index of the buffer takes 1 or 2 KB. */
	if (options->row_bytes == 0 || options->row_bytes == 100)
		options->write_buffer_bytes = ONE_OF(0, 1500, 3000, 100000);
}

/* In half of the seeds with living clients, listings have pages of one or a few children, and some
 * creates have idempotency keys. */
static void
draw_listings(struct options *options, struct random *random)
{
	if (options->living == 0 || random_below(random, 2) != 0)
		return;
	options->page_bytes = ONE_OF(1, 1, 200);
	options->l_list = random_between(random, 1, 6);
	options->l_once = random_below(random, 3);
}

/* Half of the seeds with stateful clients have read-only transactions, a third check nodes, and a
 * third Consul keys. */
static void
draw_reads_and_checks(struct options *options, struct random *random)
{
	if (options->living == 0)
		return;
	if (random_below(random, 2) == 0)
		options->l_read_txn = random_between(random, 1, 6);
	if (random_below(random, 3) == 0)
		options->l_checks = random_between(random, 2, 8);
	if (random_below(random, 3) == 0) {
		options->l_kv = random_between(random, 8, 24);
		options->l_lease += options->l_kv / 3; /* sessions are leases */
	}
	if (random_below(random, 3) == 0)
		options->l_raise = 1;
}

/* A quarter of the seeds with stateful clients have tree caches, and a quarter have candidates. */
static void
draw_recipes(struct options *options, struct random *random)
{
	if (options->living == 0)
		return;
	if (random_below(random, 4) == 0)
		options->l_cache = random_between(random, 6, 20);
	if (random_below(random, 4) != 0)
		return;
	options->l_candidate = random_between(random, 4, 16);
	/* In a third of these, leaders are often paused for longer than their sessions last. */
	if (random_below(random, 3) != 0 || options->put_back || options->f_cut_off > 0 ||
	    options->laden_ms > 0)
		return;
	options->living_timeout_ms = 1000;
	options->f_client_pause = 200;
	options->fault_every_ms = 500;
	options->outage_ms = 1500;
}

/* In about every twentieth seed disks hang, for longer than it takes to notice; in half of those
 * nothing else goes wrong, so that the time to notice can be checked. */
static void
draw_hangs(struct options *options, struct random *random)
{
	if (options->members < 3 || options->put_back || options->change_every_ms > 0 ||
	    options->newcomer > 0 || options->laden_ms > 0 || random_below(random, 12) != 0)
		return;
	if (random_below(random, 2) == 0)
		for (unsigned i = 0; i < OPTION_COUNT; i++)
			if (strncmp(option_infos[i].name, "f_", 2) == 0)
				*options_at(options, i) = 0;
	options->f_hang = 60;
	options->duration_ms = random_between(random, 25000, 40000);
	options->think_us = 2000 * options->duration_ms / options->operations;
	options->fault_every_ms = 6000;
	options->f_move = random_below(random, 2) * 60;
}

/* Limits that a few clients can reach. */
static void
draw_keepalives(struct options *options, struct random *random)
{
	if (random_below(random, 3) == 0)
		options->expiry_grace_ms = ONE_OF(500, 2000, 8000);
	if (random_below(random, 8) == 0)
		options->keepalives_max = ONE_OF(2, 4);
}

/* In a quarter of the seeds with living clients, and in all with access control, a backup is taken.
 * Sessions and leases contend for the same locks, so that a restore has locks to grant. */
static void
draw_backup(struct options *options, struct random *random)
{
	if (options->living == 0 || (options->guests == 0 && random_below(random, 4) != 0))
		return;
	options->backup_at_ms = random_between(random, 1000, options->duration_ms);
	if (random_below(random, 2) == 0)
		options->l_lease = options->l_claim = options->l_lock = 6;
}

/* Most seeds write rarely, so only a long interval defers much. */
static void
draw_deferral(struct options *options, struct random *random)
{
	options->defer_ms = ONE_OF(0, 0, 2, 30, 100);
}

/* A third of the seeds without stateful clients have ZooKeeper clients, and half of these also have
 * ordered reads through the library. */
static void
draw_zookeeper(struct options *options, struct random *random)
{
	if (options->living > 0 || random_below(random, 3) != 0)
		return;
	options->zookeeper = random_between(random, 2, 4);
	options->ordered_reads = random_below(random, 2);
}

/* In every fourth seed, live members are taken for dead. */
static void
draw_rejections(struct options *options, uint64_t seed)
{
	struct random random = random_for(seed, 'J');

	if (random_below(&random, 4) == 0)
		options->f_reject = random_between(&random, 1, 16);
}

static void
draw_hosts(struct options *options, uint64_t seed)
{
	struct random random = random_for(seed, 'N');

	if (options->living > 0 && random_below(&random, 6) == 0)
		options->l_hosts = random_between(&random, 8, 24);
}

/* Clients make planned moves in every seed, as members suggest.  In a third they also move at
 * random, and in a quarter they have sites.  Some seeds without stateful clients check the result.
 */
static void
draw_moves(struct options *options, struct random *random)
{
	uint64_t round_trip_ms = 2 * (options->delay_us + options->jitter_us) / 1000;

	if (options->members < 2 || options->drills > 0)
		return;
	if (random_below(random, 3) == 0)
		options->move_every_ms = ONE_OF(20, 100, 500);
	options->client_sites = random_below(random, 4) == 0;
	options->placement = options->living == 0 && !options->put_back && options->newcomer == 0 &&
	                     options->laden_ms == 0 && random_below(random, 5) == 0;
	/* A follower's last confirmation of the leader can be three round trips old.  With shorter
	 * timeouts it is rarely healthy for long enough to be sent clients. */
	if (options->placement && options->election_ms < 2 * round_trip_ms)
		options->election_ms = 2 * round_trip_ms;
}

/* About a quarter of the seeds have a preferred site.  Some end with a scenario of several sites,
 * whose bounds need all members, short delays and limits that a stream of writes does not reach. */
static void
draw_sites(struct options *options, struct random *random)
{
	if (options->members < 2 || options->drills != 0 || options->client_sites ||
	    options->placement || random_below(random, 2) != 0)
		return;
	options->sites = random_between(random, 2, options->members);
	if (options->members < 3 || options->living > 0 || options->put_back ||
	    options->change_every_ms > 0 || options->newcomer > 0 || options->laden_ms > 0 ||
	    options->f_hang > 0 || random_below(random, 4) == 0)
		return;
	options->wide = ONE_OF(WIDE_LONG_LINKS, WIDE_THIN_LINKS, WIDE_LEADER_SITE,
	                       WIDE_PARTIAL_FAULTS, WIDE_LARGE_VALUES);
	options->sites = options->members - random_below(random, 2);
	options->heartbeat_ms = options->wide == WIDE_LEADER_SITE ? 50 : 100;
	options->election_ms = 5 * options->heartbeat_ms;
	options->call_timeout_ms = options->session_timeout_ms = 10000;
	options->window = options->cache = 1024;
	options->in_flight_bits = 10;
	options->segment_bytes = options->wide == WIDE_LEADER_SITE ? 16384 : 262144;
	options->delay_us = ONE_OF(20, 100, 500);
	options->jitter_us = ONE_OF(0, 100, 1000);
	options->sync_us = ONE_OF(50, 200, 2000);
	options->apply_us = ONE_OF(20, 50, 1000);
	options->snapshot_lag = 0;
	options->f_wipe = options->f_rot = options->f_lose = options->f_misdirect = 0;
	if (random_below(random, 8) != 0)
		return;
	options->wide = WIDE_SLOW_MEMBERS;
	options->sites = ONE_OF(1, 2);
	options->heartbeat_ms = 50;
	options->election_ms = 250;
}

static void
draw_renumbering(struct options *options, uint64_t seed)
{
	struct random random = random_for(seed, 4001);

	options->renumber = options->members > 1 && options->living == 0 &&
	                    options->wide == WIDE_NONE && options->drills == 0 &&
	                    !options->put_back && random_below(&random, 4) == 0;
}

static void
draw_crash_loop(struct options *options)
{
	if (options->living == 0 && options->zookeeper == 0 && options->wide == WIDE_NONE &&
	    options->drills == 0 && !options->put_back && !options->renumber && !options->rejoin &&
	    options->newcomer == 0)
		options->crash_retry_ms = 20000;
}

static void
draw_upgrade(struct options *options, uint64_t seed)
{
	struct random random = random_for(seed, 4000);
	unsigned oldest = LEVEL_FLOOR - 1;

	options->upgrade =
		options->drills == 0 && !options->put_back && random_below(&random, 10) == 0;
	if (!options->upgrade)
		return;
	options->upgrade_from = oldest + random_below(&random, LEVEL_NEWEST - oldest);
	if (options->upgrade_from < LEVEL_FLOOR)
		options->upgrade_ms = random_below(&random, options->duration_ms + 1);
}

void
options_draw(struct options *options, uint64_t seed)
{
	struct random keepalive_random = random_for(seed, '%');
	struct random site_random = random_for(seed, 'W');
	struct random zookeeper_random = random_for(seed, 'Z');
	struct random move_random = random_for(seed, 'M');
	struct random listing_random = random_for(seed, 'L');
	struct random check_random = random_for(seed, 'C');
	struct random recipe_random = random_for(seed, 'T');
	struct random deferral_random = random_for(seed, 'D');
	struct random hang_random = random_for(seed, 'H');
	struct random backup_random = random_for(seed, 'A');
	struct random row_random = random_for(seed, 'w');
	struct random change_random = random_for(seed, 'm');
	struct random slice_random = random_for(seed, 'x');
	struct random load_random = random_for(seed, 'i');
	struct random rot_random = random_for(seed, 'g');
	struct random snapshot_random = random_for(seed, 'n');
	struct random trimming_random = random_for(seed, 'j');
	struct random cut_off_random = random_for(seed, 'c');
	struct random put_back_random = random_for(seed, 'k');
	struct random slow_random = random_for(seed, 'u');
	struct random service_random = random_for(seed, 's');
	struct random living_random = random_for(seed, 'l');
	struct random guest_random = random_for(seed, 'v');
	struct random login_random = random_for(seed, 'p');
	struct random quota_random = random_for(seed, 'z');
	struct random versions_random = random_for(seed, 'V');
	struct random log_random = random_for(seed, 'q');
	struct random random = random_for(seed, 'o');
	struct random theme_random = random_for(seed, 't');

	memset(options, 0, sizeof *options);
	draw_sizes(options, &random);
	draw_network(options, &random);
	draw_faults(options, &random);
	draw_theme(options, &theme_random);
	draw_living(options, &living_random);
	draw_guests(options, &guest_random);
	draw_logins(options, &login_random);
	draw_quotas(options, &quota_random);
	draw_versions(options, &versions_random);
	draw_queue(options, &versions_random);
	draw_services(options, &service_random);
	draw_sharing(options, &service_random);
	draw_slowness(options, &slow_random);
	draw_put_back(options, &put_back_random);
	draw_cut_off(options, &cut_off_random);
	draw_snapshots(options, &snapshot_random);
	draw_rot(options, &rot_random);
	draw_trimming(options, &trimming_random);
	draw_changes(options, &change_random);
	draw_log(options, &log_random);
	draw_slices(options, &slice_random);
	draw_rows(options, &row_random);
	draw_holding(options, &row_random);
	options->varied = random_below(&row_random, 4);
	draw_load(options, &load_random);
	draw_listings(options, &listing_random);
	draw_reads_and_checks(options, &check_random);
	draw_recipes(options, &recipe_random);
	draw_rejections(options, seed);
	draw_hosts(options, seed);
	draw_deferral(options, &deferral_random);
	draw_hangs(options, &hang_random);
	draw_backup(options, &backup_random);
	draw_zookeeper(options, &zookeeper_random);
	draw_keepalives(options, &keepalive_random);
	drills_draw(options, seed);
	draw_moves(options, &move_random);
	draw_sites(options, &site_random);
	draw_renumbering(options, seed);
	draw_upgrade(options, seed);
	rejoin_draw(options, seed);
	zk_elections_draw(options, seed);
	draw_crash_loop(options);
	options->diverge = options->crash_retry_ms != 0; /* both need a plain ensemble */
	leave_a_leader(options);
	fit_demand(options);
	fit_bursts(options);
}

void
options_draw_beyond(struct options *options, uint64_t seed)
{
	struct random stream = random_for(seed, 'b'), *random = &stream;

	options->beyond = ONE_OF(1, 2);
	options->living = options->guests = options->upgrade = 0;
	options->zookeeper = options->ordered_reads = options->crash_retry_ms = options->diverge =
		0;
	options->laden_ms = 0; /* there nothing else may go wrong */
	options->services = 0;
	options->history_changes = options->chunk_bytes = options->hold_ms = 0;
	options->watch_output = 0;
	options->clock_ppm = 0;
	if (options->members < 3)
		options->members = 3;
	options->fault_every_ms = ONE_OF(100, 300, 1000);
	options->f_wipe = random_below(random, 3);
	options->f_rot = random_below(random, 8);
	options->f_lose = random_below(random, 3);
	options->f_misdirect = random_below(random, 8);
	options->f_hang = options->f_move = 0;
	options->drills = 0;
	options->placement = 0;
	options->put_back = 0;
	options->rejoin = options->rejoin_added = 0;
	options->change_every_ms = options->newcomer = options->leaves = 0;
	options->f_restore = options->beyond == 2 ? random_below(random, 8) : 0;
}

void
options_print(const struct options *options, FILE *out)
{
	struct options copy = *options;

	for (unsigned i = 0; i < OPTION_COUNT; i++)
		if (*options_at(&copy, i) != 0)
			fprintf(out, "%s=%lu ", option_infos[i].name,
			        (unsigned long)*options_at(&copy, i));
}
