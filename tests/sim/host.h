/*
 * A host: one process of the world, a member or a client, over the life of all
 * its incarnations, with its clock, its disk and its place in the network.
 *
 * Nothing of a process runs by itself.  What arrives for it only wakes it; its
 * actors run in events of their own, each after a delay that the seed decides, so
 * every order between the actors of one process and of all others is possible.
 *
 * A crash runs no code of the process: what it had in memory is abandoned, its
 * open files and connections are closed by the world.
 */
#ifndef TESTS_SIM_HOST_H
#define TESTS_SIM_HOST_H

#include "shared/base/clock.h"
#include "tests/sim/world.h"
#include "tests/support/network_memory.h"

struct member;
struct member_options;
struct synod;
struct sim_disk;
struct client;

enum escape_kind {
	ESCAPE_POWER = 1, /* the power went in the middle of a disk operation */
	ESCAPE_FATAL,     /* the member stopped itself */
	ESCAPE_ABORT,     /* CHECK, or worse */
};

/* Threads of a member, each of which may stand still on its own. */
enum host_thread {
	THREAD_STRAND, /* whichever has the member's own loop */
	THREAD_RECORDER,
	THREAD_EXECUTOR,
	THREAD_COPIER,
	THREAD_KEEPER,
	THREAD_FETCHER,
	THREAD_COUNT,
};

/* Files of a member that are moved away: see check_missing_files.h. */
struct moved_files {
	uint64_t incarnation;
	uint64_t began_us;
	uint64_t ticks; /* of the journal writer at that time */
	bool is_noticed;
	uint64_t durable_token; /* once it is noticed */
};

struct host {
	struct place place; /* first */
	struct clock clock;
	struct world *world;
	unsigned index;
	bool is_member;
	char name[16];
	char directory[32];
	struct random random;

	bool is_up;
	bool is_powered; /* the system answers a dial, if only to refuse it */
	uint64_t incarnation;
	uint64_t paused_until_us;
	uint64_t stalled_until_us[THREAD_COUNT];
	uint64_t late_until_us, late_most_us; /* timers that are set until then ring late */
	bool is_stopping;                     /* in good order */
	uint64_t stopped_us;                  /* and then stays down for so long */

	uint64_t local_base_us;  /* its clock showed this ... */
	uint64_t local_since_us; /* ... at this time of the world */
	int64_t wall_offset_ms;

	uint64_t base;        /* of a member's journal */
	unsigned voter_count; /* of its epoch */
	bool is_strand_due, is_recorder_due, is_segments_due, is_executor_due, is_keeper_due,
		is_verifier_due, is_fetcher_due;
	bool is_copier_due;
	bool is_copying; /* the log of its database, just now */
	uint64_t slow_disk_until_us, slow_disk_us;
	uint64_t fixed_sync_us; /* added to each sync of the journal and the promise files */
	uint64_t link_delay_us; /* of its links to other members, in each direction */
	bool is_syncing;
	uint64_t slow_executor_until_us, slow_executor_us;

	struct member *member;
	struct sim_disk *disk;
	struct moved_files moved;
	bool was_started;
	bool is_wiped;            /* must be kept out by the others */
	bool is_rotten;           /* something on its disk has changed: it may refuse to start */
	bool is_quarantined;      /* it did; or it has no place in the ensemble */
	bool may_forget;          /* it may have lost what it promised, and cannot know */
	bool must_restore;        /* its next start is from a backup */
	bool has_joined;          /* an ensemble that was there */
	uint8_t joining_disk[16]; /* the id that it has told when it asked to join */
	bool has_database_fault;  /* its database is damaged before the next start */
	bool lacks_data;          /* ... was, and perhaps only others have what it needs */
	bool has_begun_anew;      /* ... was, and has been noticed */
	bool has_disk_fault;      /* an error was injected: it may stop */
	bool has_moved_files;     /* see check_missing_files.h */
	bool needs_recovery;      /* see check_recovery.h */
	char why[1200];           /* why it stopped last */

	struct synod *handle;
	struct client *client;
};

struct host *host_new(struct world *world, unsigned index, bool is_member);
void host_free(struct host *host);

void host_fill_options(struct host *host, struct member_options *options);
void host_start(struct host *host);
/* The process vanishes; with POWER the whole machine does. */
void host_crash(struct host *host, bool is_power);
/* The process does nothing.  Its clock goes on, as CLOCK_BOOTTIME does while a machine sleeps. */
void host_pause(struct host *host, uint64_t us);
/* One thread stands still, and the others go on. */
void host_stall(struct host *host, enum host_thread thread, uint64_t us);
/* For US the machine has so much to do that timers ring up to MOST_US late. */
void host_load(struct host *host, uint64_t us, uint64_t most_us);
uint64_t host_late_us(struct host *host); /* drawn for a timer that is set now */
/* Neither lasts any longer. */
void host_relieve(struct host *host);
/* As after SIGTERM: the member hands over and closes, and starts again when it has been down for
 * US.
 */
void host_stop(struct host *host, uint64_t us);
/* The copier of its database's log writes: others may run in between, as they would in threads. */
void host_interleave(struct host *host);
/* Something was posted to it. */
void host_wake(struct host *host);
/* After a siglongjmp() to world->escape. */
void host_on_escape(struct world *world);
_Noreturn void host_escape(struct host *host, enum escape_kind kind);

uint64_t host_now_us(struct host *host); /* by its own clock */
void host_set_rate(struct host *host, int64_t rate_ppm);
bool host_is_paused(struct host *host);
/* Another one that is up has in its database whatever this one's journal lacks. */
bool host_may_lose_database(const struct host *host);
/* Its database was damaged: perhaps only others have what it needs. */
void host_lacks_data(struct host *host);
/* While it is, look again after this long: a pause may end earlier than was meant. */
uint64_t host_deferral_us(struct host *host);

#endif
