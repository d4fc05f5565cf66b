/* Creates with one idempotency key return one node, whichever client sends them and when. */
#include <stdio.h>
#include <string.h>

#include "shared/base/error.h"
#include "tests/sim/workload/living.h"

static void
on_created(struct ask *ask, const struct synod_result *result)
{
	struct living *living = ask->client->living;
	char *first = living->once_paths[ask->number];

	if (result->error != SYNOD_OK)
		return;
	if (first[0] == '\0')
		snprintf(first, LIVING_PATH, "%s", result->node.path);
	else
		living->world->statistics.keys_repeated++;
	for (unsigned key = 0; key < ONCE_KEYS; key++)
		if ((strcmp(living->once_paths[key], result->node.path) == 0) !=
		    (key == ask->number))
			world_fail(living->world, "once", "key %u returned %s; key %u returned %s",
			           (unsigned)ask->number, result->node.path, key,
			           living->once_paths[key]);
}

void
once_act(struct living_client *client)
{
	struct ask *ask = ask_new(client, on_created);
	char key[8];
	struct synod_write_options options = {.call = ask_call(ask),
	                                      .sequential = true,
	                                      .make_parents = true,
	                                      .idempotency_key = key};

	ask->number = random_below(&client->random, ONCE_KEYS);
	snprintf(key, sizeof key, "k%u", (unsigned)ask->number);
	ask_made(ask,
	         synod_create(client->host->handle, LIVING_ROOT "/once/n", "x", 1, &options, NULL));
}
