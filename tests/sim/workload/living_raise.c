/* Clients raise the revision, so that every checker also sees revisions that differ from slots. */
#include "server/namespace/revision.h"
#include "shared/base/error.h"
#include "tests/sim/workload/living.h"

static void
on_raised(struct ask *ask, const struct synod_result *result)
{
	struct world *world = ask->client->living->world;

	if (result->error != SYNOD_OK)
		return;
	world->statistics.raises++;
	if (result->revision <= ask->number)
		world_fail(world, "raise", "a raise above %lu has revision %lu",
		           (unsigned long)ask->number, (unsigned long)result->revision);
}

void
raise_act(struct living_client *client)
{
	/* The largest step passes the first slot of a restore, which comes from the clock. */
	static const uint64_t steps[] = {0, 3, 1000, UINT64_C(1) << 32, UINT64_C(1) << 49};
	struct ask *ask = ask_new(client, on_raised);
	struct synod_call call = ask_call(ask);

	ask->number = client->seen_revision +
	              steps[random_below(&client->random, sizeof steps / sizeof *steps)];
	if (ask->number > REVISION_RESTORED_OFFSET)
		ask->number = REVISION_RESTORED_OFFSET;
	ask_made(ask, synod_revision_raise(client->host->handle, ask->number, &call, NULL));
}
