/* A member whose files are missing says so, keeps running, and makes nothing durable. */
#include "tests/sim/check/check_missing_files.h"

#include "server/member/state.h"
#include "tests/sim/disk.h"

#define NOTICE_TICKS 3 /* of the journal writer, which other faults may delay */
#define POLL_US      100000
#define MOVED_US     (6 * SECOND_US)

static bool
is_still_moved(const struct world *world, const struct host *host)
{
	return !world->is_quiet && host->has_moved_files &&
	       host->incarnation == host->moved.incarnation;
}

static void
move_back(struct host *host)
{
	world_trace(host->world, host, "its files are moved back");
	sim_disk_move(host->disk, NULL);
	host->has_moved_files = false;
	/* A journal that has failed meanwhile stops the member now. */
	host->has_disk_fault = true;
}

/* The token counts the promises and entries that the member has reported as durable. */
static void
check_member(struct world *world, struct host *host)
{
	const struct member *member = host->member;

	if (!host->moved.is_noticed) {
		host->moved.is_noticed = true;
		host->moved.durable_token = member->disk.durable_token;
		world->statistics.moves_checked++;
	}
	if (member->watchdog.state != READINESS_MISSING_FILES)
		world_fail(world, "missing", "%s does not report its missing files", host->name);
	if (member->disk.durable_token != host->moved.durable_token)
		world_fail(world, "missing", "%s counts writes to missing files as durable",
		           host->name);
}

static void
poll_member(struct world *world, void *argument, uint64_t began_us)
{
	struct host *host = argument;

	if (began_us != host->moved.began_us || !is_still_moved(world, host))
		return;
	if (world->now_us >= began_us + MOVED_US) {
		move_back(host);
		return;
	}
	if (recorder_ticks(host->member->recorder) >= host->moved.ticks + NOTICE_TICKS)
		check_member(world, host);
	world_schedule(world, POLL_US, poll_member, host, began_us);
}

void
check_missing_files_begin(struct host *host)
{
	const char *const parts[] = {host->directory, host->directory, "/promise.b", ".seg",
	                             "/namespace.db"};
	struct world *world = host->world;
	const char *part = parts[random_below(&world->fault_random, sizeof parts / sizeof *parts)];

	if (!host->is_up || host->has_moved_files ||
	    executor_namespace(host->member->executor) == NULL)
		return;
	world->statistics.files_moved++;
	world_trace(world, host, "%s is moved away", part);
	sim_disk_move(host->disk, part);
	host->has_moved_files = true;
	host->moved = (struct moved_files){
		.incarnation = host->incarnation,
		.began_us = world->now_us,
		.ticks = recorder_ticks(host->member->recorder),
	};
	poll_member(world, host, world->now_us);
}

void
check_missing_files_on_fatal(struct host *host)
{
	if (!host->has_moved_files)
		return;
	if (!host->world->is_quiet && !host->has_disk_fault && !host->is_rotten)
		world_fail(host->world, "missing", "%s stops while its files are missing: %s",
		           host->name, host->why);
	host->has_disk_fault |= host->world->is_quiet;
}
