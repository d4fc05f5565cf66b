/* The hold on the feature level: see check_upgrade.h. */
#include "tests/sim/check/check_upgrade.h"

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
	for (unsigned i = 0; i < world->options.members; i++)
		if (world->hosts[i]->member != NULL)
			world->hosts[i]->member->options.levels_behind = 0;
}

/* A member that is lost for good keeps the level down without any hold.  A newcomer is quarantined
 * only until it is invited. */
bool
check_upgrade_is_done(const struct world *world)
{
	for (unsigned i = 0; i < world->options.members; i++) {
		const struct host *host = world->hosts[i];

		if (host->member != NULL && host->member->level == LEVEL_NEWEST)
			return true;
		if (world->is_quiet && !changes_is_newcomer(host) &&
		    (host->is_wiped || host->is_quarantined))
			return true;
	}
	return !world->options.upgrade;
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
	const char *path = upgrade_hold_path(world->options.upgrade_from);
	struct host *client = world->hosts[MEMBERS_LIMIT];

	if (check_upgrade_is_done(world))
		return;
	if (world->is_quiet)
		enter(world, UPGRADE_RELEASED);
	if (client->is_up && client->handle != NULL && world->upgrade_step != UPGRADE_HELD) {
		world_trace(world, client, "%s the hold", world->is_quiet ? "releases" : "places");
		if (world->is_quiet)
			synod_delete(client->handle, path, &delete, NULL);
		else
			synod_put(client->handle, path, "", 0, &put, NULL);
		host_wake(client);
	}
	world_schedule(world, WRITE_EVERY_US, write_next, argument, number);
}

void
check_upgrade_begin(struct world *world)
{
	CHECK(world->options.upgrade_from < LEVEL_NEWEST);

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
	    host->member->identity.level > world->options.upgrade_from)
		world_fail(world, "upgrade", "%s has written feature level %u during a hold",
		           host->name, host->member->identity.level);
}

void
check_upgrade_on_executor_run(struct host *host)
{
	const struct namespace *namespace = executor_namespace(host->member->executor);
	struct world *world = host->world;

	if (check_upgrade_levels_behind(world) == 0 || namespace == NULL ||
	    namespace_level(namespace) != world->options.upgrade_from ||
	    !settings_is_level_held(namespace))
		return;
	world_trace(world, host, "has applied the hold: all members are upgraded");
	world->statistics.level_holds++;
	enter(world, UPGRADE_HELD);
}
