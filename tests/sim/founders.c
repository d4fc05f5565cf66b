/* Founders with empty disks: see server/member/startup/bootstrap.h. */
#include "tests/sim/founders.h"

#include "server/member/state.h"
#include "tests/sim/changes.h"
#include "tests/sim/disk.h"
#include "tests/sim/host.h"

static bool
has_later_member(const struct world *world)
{
	const struct host *last = world->hosts[world->options.members - 1];

	if (!changes_is_newcomer(last) || !last->is_up || last->member == NULL)
		return false;
	for (unsigned i = 0; i < changes_founders(world); i++)
		if (!links_is_up(last->member->links, i + 1))
			return false;
	return true;
}

bool
founders_lose_disks(struct world *world)
{
	unsigned count = changes_founders(world);
	unsigned survivor = has_later_member(world) ? count : (unsigned)(world->seed % count);

	if (world->options.beyond > 0 || world->damaged_count > 0 || (survivor == 0 && count == 1))
		return false;
	world->statistics.founders_emptied++;
	for (unsigned i = 0; i < world->options.members; i++) {
		struct host *host = world->hosts[i];

		if (changes_is_newcomer(host) && survivor == count)
			continue;
		/* Its links are reset.  A member that has not noticed the loss would not dial. */
		host_crash(host, false);
		host->is_quarantined = i >= count || i == survivor;
		if (host->is_quarantined)
			continue;
		world_trace(world, host, "returns with an empty disk");
		sim_disk_wipe(host->disk);
		sim_disk_heal(host->disk);
		/* It may stop itself, and the oracle follows it no longer. */
		host->is_wiped = host->is_rotten = host->may_forget = true;
		host->has_database_fault = false;
		host_start(host);
	}
	return true;
}

void
founders_check(struct world *world)
{
	for (unsigned i = 0; i < changes_founders(world); i++) {
		const struct host *host = world->hosts[i];

		if (host->is_up && host->member != NULL &&
		    !ballot_is_none(host->member->view.ballot))
			world_fail(world, "founders",
			           "%s founds a second ensemble on its empty disk", host->name);
	}
}
