/* Sends hints that the placement policy would not, so that moves meet every fault and workload. */
#include "tests/sim/moves.h"

#include "server/member/state.h"
#include "shared/base/check.h"
#include "shared/protocol/placement.h"

static void
suggest(struct host *host, struct random *random)
{
	const struct identity *identity = &host->member->identity;
	struct buffer frame = BUFFER_EMPTY;

	for (struct client *client = clients_first(host->member->clients); client != NULL;
	     client = client->next) {
		const struct move_hint hint = {
			identity->members[random_below(random, identity->member_count)].id,
			MOVE_TO_BALANCE};

		if (client->is_gone || client->is_zookeeper || !client->connection->is_up ||
		    random_below(random, 2) == 0)
			continue;
		buffer_clear(&frame);
		placement_write_hint(&frame, &hint);
		CHECK(!frame.failed);
		connection_write(client->connection, buffer_slice(&frame));
		connection_flush(client->connection);
	}
	buffer_fini(&frame);
}

static void
on_time(struct world *world, void *argument, uint64_t round)
{
	struct random random = random_for(world->seed, UINT64_C(1) << 32 | round);
	struct host *host = world->hosts[random_below(&random, world->options.members)];

	(void)argument;
	if (world->is_quiet)
		return;
	if (host->is_up && host->member != NULL && host->member->startup.is_done &&
	    !host_is_paused(host))
		suggest(host, &random);
	world_schedule(world, 1 + random_below(&random, world->options.move_every_ms * 2000),
	               on_time, NULL, round + 1);
}

void
moves_begin(struct world *world)
{
	if (world->options.move_every_ms > 0)
		world_schedule(world, 0, on_time, NULL, 0);
}

const char *
moves_site_of(const struct host *host)
{
	static const char *const sites[] = {"east", "west", ""};

	if (!host->world->options.client_sites)
		return "";
	return sites[host->index % (host->is_member ? 2 : 3)];
}
