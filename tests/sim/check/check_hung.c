/* A member whose disk hangs reports that it is blocked, and its clients leave it. */
#include <stdio.h>

#include "client/api/handle.h"
#include "server/member/state.h"
#include "tests/sim/oracle.h"

/* The time to detect the hang, and for the news to reach a client. */
#define SHED_WITHIN_US (WATCHDOG_LIMIT_MS * UINT64_C(1000) + 4 * SECOND_US)

/* Has CLIENT been connected to MEMBER since before the hang began? */
static bool
has_stayed(struct host *client, const struct host *member)
{
	const struct uplink *uplink = oracle_uplink_to(client, member->index);

	return uplink != NULL && uplink->up_since_us + SHED_WITHIN_US < host_now_us(client);
}

static void
look(struct world *world, void *argument, uint64_t incarnation)
{
	const struct host *member = argument;

	/* Other faults can delay the detection, or hide it from clients. */
	if (world->is_quiet || world->other_faults > 0 || member->incarnation != incarnation)
		return;
	world->statistics.hangs_checked++;
	if (watchdog_blocked_ms(member->member) == 0)
		world_fail(world, "hung", "%s does not report that its disk hangs", member->name);
	for (unsigned i = MEMBERS_LIMIT; i < world->host_count; i++)
		if (has_stayed(world->hosts[i], member))
			world_fail(world, "hung", "%s stays with %s, whose disk hangs",
			           world->hosts[i]->name, member->name);
}

void
check_hung_on_hang(struct host *member)
{
	world_schedule(member->world, SHED_WITHIN_US, look, member, member->incarnation);
}
