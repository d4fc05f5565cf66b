/* Stateful clients that keep tree caches, change the cached subtrees, and wait for their writes. */
#include <stdio.h>
#include <stdlib.h>

#include "client/recipes/cache.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "tests/sim/workload/living.h"

#define TREE                LIVING_ROOT "/tree"
#define OPERATIONS_MAX      4
#define DATA_SIZE           2048

#define DRAW(random, array) ((array)[random_below(random, sizeof(array) / sizeof *(array))])

static const char *const cached_paths[] = {
	TREE,        TREE, TREE "/a", LIVING_ROOT "/d0", LIVING_ROOT "/d1", LIVING_ROOT "/lock",
	LIVING_ROOT, "/",
};

/* "a-b" sorts between "a" and "a/b" as a string, but not in a tree. */
static const char *const written_paths[] = {
	TREE "/a",   TREE "/a/b",   TREE "/a/b/c", TREE "/a/c",
	TREE "/a-b", TREE "/a-b/c", TREE "/b",     TREE "/b/a",
};

/* ---- opening and closing ---- */

static void
on_change(void *context, struct synod_cache *cache, const struct synod_cache_update *update)
{
	struct cache_user *user = context;

	(void)cache;
	world_trace(user->client->living->world, user->client->host,
	            "cache %lu: %zu changes at revision %lu%s", (unsigned long)user->serial,
	            update->change_count, (unsigned long)update->revision,
	            update->is_initial ? ", initial" : "");
	check_cache_update(user, update);
}

static void
on_status(void *context, struct synod_cache *cache, const struct synod_cache_status *status)
{
	struct cache_user *user = context;

	(void)cache;
	world_trace(user->client->living->world, user->client->host,
	            "cache %lu: loaded=%d stale=%d %s", (unsigned long)user->serial,
	            status->is_loaded, status->is_stale, error_name(status->error));
	check_cache_status(user, status);
}

static void
open_cache(struct living_client *client, struct cache_user *user)
{
	struct world *world = client->living->world;
	struct random *random = &client->random;
	struct synod_cache_options options = {
		.on_change = on_change, .on_status = on_status, .context = user};
	int error;

	user->client = client;
	user->serial = ++client->living->serial;
	user->path = DRAW(random, cached_paths);
	if (random_below(random, 8) == 0)
		options.bytes_max = user->bytes_max = random_between(random, 500, 5000);
	options.allow_stale = random_below(random, 4) == 0;
	error = synod_cache_open(client->host->handle, user->path, &options, &user->cache);
	if (error != SYNOD_OK) {
		world_fail(world, "client", "the library refused a cache: %s", error_name(error));
		return;
	}
	/* No simulated subtree is large enough to need a walk. */
	user->cache->feed.must_walk = random_below(random, 3) == 0;
	user->began_with_walk = user->cache->feed.must_walk;
	world->statistics.caches++;
	world->statistics.cache_walks += user->cache->feed.must_walk;
	world_trace(world, client->host, "cache %lu of %s: bytes_max=%lu allow_stale=%lu walk=%d",
	            (unsigned long)user->serial, user->path, (unsigned long)options.bytes_max,
	            (unsigned long)options.allow_stale, user->cache->feed.must_walk);
}

static void
forget(struct cache_user *user)
{
	replay_fini(&user->model);
	synod_snapshot_free(user->reported);
	*user = (struct cache_user){0};
}

static void
close_cache(struct cache_user *user)
{
	synod_cache_close(user->cache);
	forget(user);
}

void
cache_on_closed(struct living_client *client)
{
	for (unsigned i = 0; i < CACHES_MAX; i++) {
		if (client->caches[i].waits > 0)
			world_fail(client->living->world, "cache",
			           "a wait of %s outlived its handle", client->host->name);
		close_cache(&client->caches[i]);
	}
}

void
cache_on_crash(struct living_client *client)
{
	for (unsigned i = 0; i < CACHES_MAX; i++)
		forget(&client->caches[i]);
}

/* ---- writing and waiting ---- */

struct wait {
	struct cache_user *user;
	uint64_t serial; /* of the user, whose slot may have been reused */
	uint64_t revision;
};

static void
on_waited(void *context, const struct synod_result *result)
{
	struct wait *wait = context;

	if (wait->user->serial == wait->serial) {
		wait->user->waits--;
		check_cache_wait(wait->user, wait->revision, result);
	}
	free(wait);
}

static void
start_wait(struct cache_user *user, uint64_t revision)
{
	struct wait *wait = check_calloc(1, sizeof *wait);
	const struct synod_call call = {.done = on_waited, .context = wait};

	*wait = (struct wait){user, user->serial, revision};
	CHECK(synod_cache_wait(user->cache, revision, &call) == SYNOD_OK);
	user->waits++;
}

/* The newest acknowledged write may be another client's, which this one's member still lacks. */
static void
on_written(struct ask *ask, const struct synod_result *result)
{
	struct living_client *client = ask->client;
	struct cache_user *user = &client->caches[ask->number];

	if (result->error != SYNOD_OK || user->cache == NULL)
		return;
	start_wait(user, result->revision);
	start_wait(user, client->living->acknowledged_revision);
}

static void
write_transaction(struct living_client *client, unsigned slot)
{
	static const struct synod_write_options persistent = {.make_parents = true};
	static const struct synod_write_options ephemeral = {.make_parents = true,
	                                                     .kind = SYNOD_EPHEMERAL};
	static const struct synod_write_options recursive = {.recursive = true};
	struct random *random = &client->random;
	struct ask *ask = ask_new(client, on_written);
	const struct synod_write_options options = {.call = ask_call(ask)};
	struct synod_operation operations[OPERATIONS_MAX];
	const struct synod_transaction transaction = {
		.then_operations = operations,
		.then_count = random_between(random, 1, OPERATIONS_MAX),
	};
	char text[CHRONICLE_TEXT], data[DATA_SIZE];
	size_t size;

	snprintf(text, sizeof text, "%lu ", (unsigned long)ask->serial);
	size = living_data(client, text, data, sizeof data);
	for (size_t i = 0; i < transaction.then_count; i++) {
		uint64_t drawn = random_below(random, 8);
		struct synod_operation *operation = &operations[i];

		*operation = (struct synod_operation){.path = DRAW(random, written_paths)};
		operation->op = drawn < 2 ? SYNOD_OP_DELETE : SYNOD_OP_PUT;
		operation->write = drawn < 2 ? &recursive : drawn == 2 ? &ephemeral : &persistent;
		if (drawn != 3 && operation->op == SYNOD_OP_PUT) {
			operation->data = data;
			operation->size = size;
		}
	}
	ask->number = slot;
	ask_made(ask, synod_txn(client->host->handle, &transaction, &options, NULL));
}

void
cache_act(struct living_client *client)
{
	unsigned slot = (unsigned)random_below(&client->random, CACHES_MAX);
	struct cache_user *user = &client->caches[slot];
	uint64_t drawn = random_below(&client->random, 16);

	if (user->cache == NULL)
		open_cache(client, user);
	else if (drawn < 2)
		close_cache(user);
	else if (drawn < 4)
		check_cache_snapshot(user, 0);
	else if (drawn < 7 || guest_name(client->host) != NULL)
		start_wait(user, client->living->acknowledged_revision);
	else
		write_transaction(client, slot);
}
