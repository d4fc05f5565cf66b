/*
 * A client with watches leaves a member that is cut off from the others: nothing would ever
 * be told there, though the member goes on answering.
 */
#include <stdio.h>
#include <stdlib.h>

#include "client/api/handle.h"
#include "server/member/state.h"
#include "server/paxos/core.h"
#include "server/paxos/pace.h"
#include "shared/base/check.h"
#include "tests/sim/host.h"
#include "tests/sim/oracle.h"

/* A member knows after UPLINK_AWAY_MS that it is out of touch, and says so when it is pinged next.
 * Messages that were on their way take up to a second. */
#define LEFT_AFTER_US ((UPLINK_AWAY_MS + UPLINK_LISTEN_MS) * UINT64_C(1000) + 1500000)
#define SAMPLE_US     2000000 /* longer than timers are late */
#define LOOK_EVERY_US 100000
#define CUT_OFF_US    8000000 /* at least */

struct check_deaf {
	struct world *world;
	/* By client: the connection on which it listened to the member when that was cut off. */
	struct audience {
		struct host *client;
		unsigned member;
		uint64_t cut_off_us; /* the last time */
		uint64_t up_since_us;
		uint64_t patience_us; /* of the member, at most: until then it says nothing */
	} audience[HOSTS_LIMIT];
	uint64_t sampled_us;
	uint64_t unasked_us[HOSTS_LIMIT]; /* by client: its heard_us if a PING was overdue then */
};

struct check_deaf *
check_deaf_new(struct world *world)
{
	struct check_deaf *check = check_calloc(1, sizeof *check);

	check->world = world;
	return check;
}

void
check_deaf_free(struct check_deaf *check)
{
	free(check);
}

const struct uplink *
oracle_uplink_to(const struct host *client, unsigned member)
{
	const struct uplink *uplink;
	unsigned number;

	if (!client->is_up || client->handle == NULL)
		return NULL;
	uplink = &client->handle->session->uplink;
	if (uplink->state != UPLINK_UP ||
	    sscanf(endpoints_at(uplink->endpoints, uplink->index), "10.0.0.%u:", &number) != 1)
		return NULL;
	return number == member + 1 ? uplink : NULL;
}

/* The uplink of a client that waits for events from MEMBER; or NULL. */
static const struct uplink *
listening_to(const struct host *client, unsigned member)
{
	const struct uplink *uplink = oracle_uplink_to(client, member);

	return uplink != NULL && uplink->is_listening ? uplink : NULL;
}

static bool
is_being_asked(const struct audience *audience, const struct uplink *uplink)
{
	return uplink->pinged_us != 0 || ((!uplink->gets_away_notice || uplink->away_ms != 0) &&
	                                  uplink->next_ping_us <= host_now_us(audience->client));
}

/* Who has the only vote is cut off from nobody that it needs. */
static bool
is_quorum_alone(const struct host *host)
{
	const struct paxos_configuration *configuration;

	if (!host->is_up || host->member == NULL)
		return false;
	configuration = &host->member->paxos->configuration;
	return configuration->voter_count == 1 &&
	       configuration->voters[0] == host->member->identity.self;
}

/* When the client must have left: where everything is late a member does not doubt for longer. */
static uint64_t
left_by_us(struct audience *audience, const struct host *member)
{
	uint64_t left_after_us = LEFT_AFTER_US;
	uint64_t patience_us = 0;

	if (member->is_up && member->member != NULL)
		patience_us = pace_timeout_max_ms(member->member->paxos) * 1000;
	if (patience_us > audience->patience_us)
		audience->patience_us = patience_us;
	if (audience->patience_us > UPLINK_AWAY_MS * UINT64_C(1000))
		left_after_us += audience->patience_us - UPLINK_AWAY_MS * UINT64_C(1000);
	return audience->cut_off_us + left_after_us;
}

static void
look(struct world *world, void *argument, uint64_t cut_off_us)
{
	struct audience *audience = argument;
	const struct uplink *uplink = listening_to(audience->client, audience->member);
	uint64_t left_by = left_by_us(audience, world->hosts[audience->member]);

	if (world->is_quiet || audience->cut_off_us != cut_off_us || uplink == NULL ||
	    uplink->up_since_us != audience->up_since_us ||
	    audience->client->paused_until_us > cut_off_us ||
	    world->now_us >= cut_off_us + CUT_OFF_US ||
	    is_quorum_alone(world->hosts[audience->member]))
		return;
	/* It began to listen again a moment ago, or the answer is lost: that ends the connection.
	 */
	if (world->now_us < left_by ||
	    (is_being_asked(audience, uplink) &&
	     world->now_us < left_by + uplink->silence_ms * UINT64_C(2000))) {
		world_schedule(world, LOOK_EVERY_US, look, audience, cut_off_us);
		return;
	}
	world_fail(world, "deaf", "%s waits for events at m%u, which was cut off %.1f s ago",
	           audience->client->name, audience->member + 1,
	           (double)(world->now_us - cut_off_us) / 1e6);
}

void
check_deaf_on_cut_off(struct check_deaf *check, const struct host *member)
{
	struct world *world = check->world;

	if (world_has_wild_clocks(world))
		return;
	for (unsigned i = MEMBERS_LIMIT; i < world->host_count; i++) {
		const struct uplink *uplink = listening_to(world->hosts[i], member->index);

		/* Who found all members alike a moment ago stays longer with each. */
		if (uplink == NULL || uplink->away_count > 0 || host_is_paused(world->hosts[i]))
			continue;
		check->audience[i] = (struct audience){world->hosts[i], member->index,
		                                       world->now_us, uplink->up_since_us, 0};
		left_by_us(&check->audience[i], member);
		world_schedule(world, LEFT_AFTER_US, look, &check->audience[i], world->now_us);
		world->statistics.listeners_cut_off++;
	}
}

/* Return when CLIENT last heard its member if it should have pinged it by now; otherwise 0. */
static uint64_t
unasked_since_us(struct host *client)
{
	const struct uplink *uplink;

	if (!client->is_up || client->handle == NULL)
		return 0;
	uplink = &client->handle->session->uplink;
	if (uplink->state != UPLINK_UP || !uplink->is_listening || uplink->pinged_us != 0 ||
	    uplink->waiting_since_us != 0 ||
	    host_now_us(client) < uplink->heard_us + UPLINK_QUIET_MS * UINT64_C(1000))
		return 0;
	return uplink->heard_us;
}

/* A member whose machine has failed sends no notice, so only a PING reveals it. */
void
check_deaf_on_run(struct check_deaf *check)
{
	struct world *world = check->world;

	if (world->now_us < check->sampled_us + SAMPLE_US)
		return;
	for (unsigned i = MEMBERS_LIMIT; i < world->host_count; i++) {
		struct host *client = world->hosts[i];
		uint64_t since_us = unasked_since_us(client);

		if (since_us != 0 && since_us == check->unasked_us[i] &&
		    client->paused_until_us < check->sampled_us)
			world_fail(world, "deaf", "%s has not pinged its member, quiet for %.1f s",
			           client->name, (double)(host_now_us(client) - since_us) / 1e6);
		check->unasked_us[i] = since_us;
	}
	check->sampled_us = world->now_us;
}
