/* Restarts founders that wait for a member that will never accept them. */
#include "tests/sim/founders.h"

#include "server/member/state.h"
#include "shared/base/error.h"
#include "tests/sim/changes.h"
#include "tests/sim/host.h"

static bool
is_blocked(const struct host *host)
{
	const struct world *world = host->world;

	if (host->member == NULL || host->is_stopping || !bootstrap_is_founding(host->member))
		return false;
	for (unsigned i = 0; i < changes_founders(world); i++)
		if (world->hosts[i]->is_quarantined &&
		    host->member->bootstrap.peers[i + 1].refusal != SYNOD_OK)
			return true;
	return false;
}

/* A member that knows of an election unblocks the others. */
static bool
needs_operator(const struct world *world)
{
	unsigned able_count = 0;

	for (unsigned i = 0; i < changes_founders(world); i++) {
		const struct host *host = world->hosts[i];

		if (host->member != NULL && !bootstrap_is_founding(host->member))
			return false;
		able_count += !host->is_quarantined && !host->is_wiped && !is_blocked(host);
	}
	return able_count <= changes_founders(world) / 2;
}

bool
founders_restart_blocked(struct world *world)
{
	bool has_restarted = false;

	/* Beyond the fault budget, the ensemble need not make progress. */
	if (world->options.beyond > 0 || !needs_operator(world))
		return false;
	for (unsigned i = 0; i < changes_founders(world); i++) {
		if (!is_blocked(world->hosts[i]))
			continue;
		world->statistics.founders_restarted++;
		host_stop(world->hosts[i], 0);
		has_restarted = true;
	}
	return has_restarted;
}
