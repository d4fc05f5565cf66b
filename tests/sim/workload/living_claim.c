/* Living clients that take locks for a lease, as those do that have no session of their own. */
#include <stdio.h>
#include <stdlib.h>

#include "shared/base/check.h"
#include "tests/sim/workload/living.h"

static struct claim *
claim_of(struct ask *ask)
{
	return ask->client->living->claims[ask->number];
}

/* It is told who holds now: the lease, with that token. */
static void
on_claimed(struct ask *ask, const struct synod_result *result)
{
	struct living_client *client = ask->client;
	struct claim *claim = claim_of(ask);

	if (result->error != SYNOD_OK || result->token == 0)
		return;
	client->living->world->statistics.claims_granted++;
	claim->token = result->token;
	snprintf(claim->contender, sizeof claim->contender, "%s", result->node.path);
	client->stale[client->next_stale++ % STALE_MAX] = (struct stale){claim->lock, claim->token};
}

static struct ask *
claim_new(struct living_client *client, unsigned lock, uint64_t lease)
{
	struct living *living = client->living;
	struct claim *claim = check_calloc(1, sizeof *claim);
	struct ask *ask = ask_new(client, on_claimed);

	*claim = (struct claim){.lock = lock, .lease = lease};
	LIVING_GROW(living->claims, living->claim_count, living->claim_capacity);
	ask->number = living->claim_count;
	living->claims[living->claim_count++] = claim;
	living->world->statistics.claims_asked++;
	return ask;
}

static void
claim_lock(struct living_client *client, unsigned lock, uint64_t lease)
{
	const struct lock_kind *kind = &lock_kinds[lock];
	struct ask *ask = claim_new(client, lock, lease);
	struct synod_contend_options options = {
		.call = ask_call(ask),
		.value = "X lease",
		.size = 7,
		.try_only = random_below(&client->random, 4) == 0,
		.limit = kind->limit,
		.delay_ms = kind->has_delay ? (unsigned)client->living->world->options.lock_delay_ms
	                                    : 0,
		.lease = lease,
	};

	ask_made(ask, synod_contend(client->host->handle, kind->path, &options, NULL));
}

/* Whoever knows the lease takes, asks again, and gives back. */
void
claim_act(struct living_client *client)
{
	unsigned lock = (unsigned)random_below(&client->random, ELECTION);
	uint64_t lease = owner_any_lease(client);
	struct synod_call call;
	struct ask *ask;

	if (lease == 0)
		return;
	if (random_below(&client->random, 3) != 0) {
		claim_lock(client, lock, lease);
		return;
	}
	ask = ask_new(client, NULL);
	call = ask_call(ask);
	ask_made(ask, synod_lease_withdraw(client->host->handle, lock_kinds[lock].path, lease, 0,
	                                   &call, NULL));
}

void
claims_free(struct living *living)
{
	for (size_t i = 0; i < living->claim_count; i++)
		free(living->claims[i]);
	free(living->claims);
}
