/*
 * The world: virtual time, and everything that happens in it in one order.
 *
 * Every choice comes from a stream of random numbers derived from the seed, so the
 * same seed is the same world.  A hash over every event and every choice worth
 * naming stands for the trace: two runs of one seed must end with the same hash.
 */
#ifndef TESTS_SIM_WORLD_H
#define TESTS_SIM_WORLD_H

#include <setjmp.h>

#include "server/namespace/level.h"
#include "tests/sim/options.h"
#include "tests/support/agenda.h"
#include "tests/support/random.h"

#define MEMBERS_LIMIT 7
#define IDS_LIMIT     32 /* a member that rejoins gets a new id */
#define CLIENTS_LIMIT 17 /* the last one asks at the end */
#define LIVING_LIMIT  6
#define HOSTS_LIMIT   (MEMBERS_LIMIT + CLIENTS_LIMIT + LIVING_LIMIT)
#define SECOND_US     UINT64_C(1000000)

struct host;

struct statistics {
#define STATISTIC(name, text) uint64_t name;
#include "tests/sim/statistics.def"
#undef STATISTIC
	uint64_t upgrades_from[LEVEL_NEWEST]; /* by the level that was held and then raised */
};

#define FAILURE_SIZE  2048
#define HISTORY_LINES 40
#define LINE_SIZE     168

struct world {
	union {
		struct agenda agenda; /* first */
		uint64_t now_us;      /* the agenda's own */
	};
	uint64_t seed;
	struct options options;
	uint64_t trace_hash;
	bool is_tracing;
	bool is_quiet; /* faults are over */
	bool is_calm;  /* no new ones for now: put_back.c */
	bool is_over;
	bool is_setting_site; /* the write of sites_prefer() has no response yet */

	struct random network_random;
	struct random disk_random;
	struct random process_random;
	struct random fault_random;
	struct random workload_random;
	struct random change_random;

	struct host *hosts[HOSTS_LIMIT]; /* members, clients, living clients */
	unsigned host_count;
	struct network *network;
	struct oracle *oracle;
	struct history *history;
	struct workload *workload;
	struct living *living;
	struct zookeeper *zookeeper; /* NULL: the seed has no ZooKeeper clients */
	struct put_back *put_back;
	struct rejoin *rejoin;               /* NULL: the seed has no rejoining */
	struct drills *drills;               /* NULL: the seed has none */
	struct backup_fetch *backup;         /* NULL: the seed takes none */
	struct check_restore *restore;       /* not NULL once the first ensemble is gone */
	struct check_addresses *addresses;   /* not NULL once the peer addresses change */
	struct check_crash_loop *crash_loop; /* not NULL once commands crash members */
	struct check_divergence *divergence; /* not NULL once a state is to be corrupted */
	uint64_t upgrade_us;                 /* no member is upgraded before */
	unsigned upgrade_step;               /* enum upgrade_step */
	unsigned other_faults;               /* injected so far, hung disks apart */
	unsigned damaged_count;              /* disks that have lost what was synced */
	unsigned wiped_count;                /* of these, all of it */
	bool has_forgotten;                  /* some of them so that nobody can know */

	/* Where to go when the process that runs is to vanish. */
	sigjmp_buf escape;
	struct host *running;
	int escape_kind;

	bool has_failed;
	char checker[32];
	char failure[FAILURE_SIZE];
	/* The last transitions of each member. */
	struct line {
		uint64_t at_us;
		char text[LINE_SIZE];
	} lines[MEMBERS_LIMIT][HISTORY_LINES];
	unsigned line_counts[MEMBERS_LIMIT];
	struct statistics statistics;
};

void world_init(struct world *world, uint64_t seed, const struct options *options);
void world_fini(struct world *world);

/* One event; false when nothing is left or a promise is broken. */
bool world_step(struct world *world);

/* A promise is broken: the first one counts. */
void world_fail(struct world *world, const char *checker, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* Does the seed use the host of this index (but the one that asks at the end)? */
bool world_uses(const struct world *world, unsigned index);
/* Clocks are off by more than anybody is told to count with. */
bool world_has_wild_clocks(const struct world *world);

/* Mix a fact into the hash of the trace. */
void world_note(struct world *world, uint64_t fact);
/* A line of the trace about HOST (NULL: about the world), kept among its last ones. */
void world_trace(struct world *world, const struct host *host, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
void world_print_line(const struct host *host, const struct line *line);

#endif
