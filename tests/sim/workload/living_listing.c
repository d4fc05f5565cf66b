/* A listing shows exactly the children that existed at its revision, however many pages it has. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "shared/base/check.h"
#include "shared/base/error.h"
#include "tests/sim/workload/living.h"

/* The result of one listing. */
struct listed {
	const struct host *host;
	unsigned directory;
	uint64_t revision;
	uint64_t digest; /* the sum over the children */
};

static uint64_t
child_digest(const char *name, uint64_t created, uint64_t version, uint64_t data_hash)
{
	return random_mix(chronicle_hash(name, strlen(name)) ^
	                  random_mix(created ^ random_mix(version ^ random_mix(data_hash))));
}

static void
on_listed(struct ask *ask, const struct synod_result *result)
{
	struct living *living = ask->client->living;
	struct listed listed = {ask->client->host, (unsigned)ask->number, result->revision, 0};

	if (result->error != SYNOD_OK)
		return;
	for (size_t i = 0; i < result->child_count; i++) {
		const struct synod_node *child = &result->children[i];

		listed.digest += child_digest(child->path, child->stat.created, child->stat.version,
		                              chronicle_hash(child->data, child->size));
	}
	LIVING_GROW(living->listed, living->listed_count, living->listed_capacity);
	living->listed[living->listed_count++] = listed;
}

void
listing_act(struct living_client *client)
{
	struct ask *ask = ask_new(client, on_listed);
	struct synod_read_options options = {
		.call = ask_call(ask), .with_stat = true, .with_data = true};
	char path[LIVING_PATH];

	ask->number = random_below(&client->random, 3);
	snprintf(path, sizeof path, LIVING_ROOT "/d%u", (unsigned)ask->number);
	ask_made(ask, synod_list(client->host->handle, path, &options, NULL));
}

static int
compare_revisions(const void *a, const void *b)
{
	const struct listed *left = a, *right = b;

	return (left->revision > right->revision) - (left->revision < right->revision);
}

static uint64_t
expected_digest(const struct replay_state *state, unsigned directory)
{
	char prefix[LIVING_PATH];
	size_t size = (size_t)snprintf(prefix, sizeof prefix, LIVING_ROOT "/d%u/", directory);
	uint64_t digest = 0;

	for (size_t i = 0; i < state->count; i++) {
		const struct replayed *node = &state->nodes[i];

		if (node->exists && strncmp(node->path, prefix, size) == 0 &&
		    strchr(node->path + size, '/') == NULL)
			digest += child_digest(node->path + size, node->created, node->version,
			                       node->data_hash);
	}
	return digest;
}

void
check_listings(struct living *living)
{
	const struct chronicle *chronicle = living->chronicle;
	struct replay_state state = {0};
	size_t next = 0;

	if (living->listed_count > 0)
		qsort(living->listed, living->listed_count, sizeof *living->listed,
		      compare_revisions);
	for (size_t i = 0; i < living->listed_count; i++) {
		const struct listed *listed = &living->listed[i];

		while (next < chronicle->count &&
		       chronicle->changes[next].revision <= listed->revision)
			replay_change(&state, &chronicle->changes[next++]);
		living->world->statistics.listings_checked++;
		if (listed->digest != expected_digest(&state, listed->directory))
			world_fail(living->world, "listing",
			           "%s received a listing of d%u that differs from revision %lu",
			           listed->host->name, listed->directory,
			           (unsigned long)listed->revision);
	}
	replay_fini(&state);
}
