/* Held history is never lost, unless a disk was damaged. */
#include "tests/sim/check/check_holding.h"

#include "server/member/state.h"
#include "server/namespace/history/held.h"
#include "tests/sim/oracle.h"

static bool
has_damage(const struct statistics *seen)
{
	return seen->rots + seen->lost_files + seen->misdirected + seen->databases_damaged +
	               seen->put_backs + seen->restores + seen->pages_rotten + seen->io_errors >
	       0;
}

/* A snapshot restarts the journal before it is known whether the old database will be replaced. */
static void
check_losses(struct world *world)
{
	const struct statistics *seen = &world->statistics;

	if (has_damage(seen))
		return;
	if (seen->histories_not_adopted > 0)
		world_fail(world, "holding", "a reopened database lacks part of its history");
	else if (seen->histories_cut > 0 && seen->snapshots_whole == 0)
		world_fail(world, "holding", "a restart has lost part of the history");
}

void
check_holding_on_run(struct host *host, const struct namespace *namespace)
{
	const struct held_chunk *oldest = held_find(namespace, 0, 0);
	uint64_t settled = executor_checkpointed(host->member->executor);

	check_losses(host->world);
	if (oldest == NULL)
		return;
	host->world->statistics.holding_runs++;
	if (settled >= oldest->head.first_slot)
		world_fail(host->world, "holding",
		           "%s may trim its journal up to slot %lu, but its history needs slot %lu",
		           host->name, (unsigned long)settled,
		           (unsigned long)oldest->head.first_slot);
}

uint64_t
check_holding_common_from(const struct world *world, struct host *const *hosts, unsigned count)
{
	uint64_t from = 0;
	bool has_one_limit = world->options.varied == 0 || world->options.history_changes == 0;

	if (has_one_limit &&
	    world->statistics.histories_cut + world->statistics.histories_not_adopted == 0)
		return 0;
	for (unsigned i = 0; i < count; i++) {
		uint64_t own =
			namespace_history_from(executor_namespace(hosts[i]->member->executor));

		if (own > from)
			from = own;
	}
	return from;
}
