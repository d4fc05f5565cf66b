/* The hold on the feature level: see check_upgrade.h. */
#include "tests/sim/check/check_upgrade.h"

#include <sys/param.h>

#include "client/synod.h"
#include "server/member/state.h"
#include "server/namespace/settings.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/upgrade_hold.h"
#include "tests/sim/changes.h"

#define WRITE_EVERY_US SECOND_US

unsigned
check_upgrade_first_level(const struct world *world)
{
	return world->options.upgrade ? (unsigned)world->options.upgrade_from : LEVEL_NEWEST;
}

unsigned
check_upgrade_levels_behind(const struct world *world)
{
	if (world->upgrade_step != UPGRADE_NOT_BEGUN)
		return 0;
	return LEVEL_NEWEST - check_upgrade_first_level(world);
}

static void
enter(struct world *world, enum upgrade_step step)
{
	world->upgrade_step = step;
	world->other_faults++; /* a member that finds itself below the floor closes connections */
	for (unsigned i = 0; i < world->options.members; i++)
		if (world->hosts[i]->member != NULL)
			world->hosts[i]->member->options.levels_behind = 0;
}

static bool
has_reached(const struct world *world, unsigned level)
{
	for (unsigned i = 0; i < world->options.members; i++)
		if (world->hosts[i]->member != NULL && world->hosts[i]->member->level >= level)
			return true;
	return false;
}

/* A member that is lost for good keeps the level down without any hold.  A newcomer is quarantined
 * only until it is invited. */
bool
check_upgrade_is_done(const struct world *world)
{
	for (unsigned i = 0; i < world->options.members; i++) {
		const struct host *host = world->hosts[i];

		if (world->is_quiet && !changes_is_newcomer(host) &&
		    (host->is_wiped || host->is_quarantined))
			return true;
	}
	return !world->options.upgrade || has_reached(world, LEVEL_NEWEST);
}

static void
ignore_result(void *context, const struct synod_result *result)
{
	(void)context;
	(void)result;
}

/* A write may be lost with its client, so it is repeated until the members show its effect. */
static void
write_next(struct world *world, void *argument, uint64_t number)
{
	const struct synod_write_options put = {.call.done = ignore_result, .make_parents = true};
	const struct synod_write_options delete = {.call.done = ignore_result};
	struct host *client = world->hosts[MEMBERS_LIMIT];

	if (check_upgrade_is_done(world))
		return;
	if (world->is_quiet &&
	    (world->upgrade_step != UPGRADE_HELD || has_reached(world, LEVEL_FLOOR)))
		enter(world, UPGRADE_RELEASED);
	if (client->is_up && client->handle != NULL && world->upgrade_step != UPGRADE_HELD) {
		world_trace(world, client, "%s the hold", world->is_quiet ? "releases" : "places");
		if (world->is_quiet)
			synod_delete(client->handle, UPGRADE_HOLD_PATH, &delete, NULL);
		else
			synod_put(client->handle, UPGRADE_HOLD_PATH, "", 0, &put, NULL);
		host_wake(client);
	}
	world_schedule(world, WRITE_EVERY_US, write_next, argument, number);
}

void
check_upgrade_begin(struct world *world)
{
	CHECK(world->options.upgrade_from < LEVEL_NEWEST);

	world->upgrade_us = world->now_us + world->options.upgrade_ms * 1000;
	if (world->options.upgrade)
		write_next(world, NULL, 0);
}

void
check_upgrade_on_run(struct host *host)
{
	struct world *world = host->world;

	if (world->statistics.level_holds > 0 && host->member->level == LEVEL_NEWEST)
		world->statistics.upgrades_from[world->options.upgrade_from] = 1;
	if (world->upgrade_step == UPGRADE_HELD &&
	    host->member->identity.level > MAX(world->options.upgrade_from, LEVEL_FLOOR))
		world_fail(world, "upgrade", "%s has written feature level %u during a hold",
		           host->name, host->member->identity.level);
	if (host->member->level < MIN(check_upgrade_first_level(world), LEVEL_FLOOR) &&
	    host->member->ticks.housekeeping_ms != 0 &&
	    host->member->watchdog.state == READINESS_OK)
		world_fail(world, "upgrade", "%s is ready at feature level %u", host->name,
		           host->member->level);
}

void
check_upgrade_on_executor_run(struct host *host)
{
	const struct namespace *namespace = executor_namespace(host->member->executor);
	struct world *world = host->world;

	if (check_upgrade_levels_behind(world) == 0 || namespace == NULL ||
	    namespace_level(namespace) != world->options.upgrade_from ||
	    !settings_is_level_held(namespace) || world->now_us < world->upgrade_us)
		return;
	world_trace(world, host, "has applied the hold: all members are upgraded");
	world->statistics.level_holds++;
	enter(world, UPGRADE_HELD);
}
