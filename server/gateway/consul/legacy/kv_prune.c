/*
 * Removes parent nodes that a deleted key leaves empty.
 *
 * Consul has no directories, but here a key's parents are nodes, created with the first key below
 * them.  After a delete, each parent without data or children is removed, from the bottom up.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/consul/legacy/kv.h"
#include "shared/base/check.h"

struct prune {
	struct user_context *user;
	uint64_t revision; /* reads must see at least this revision */
	char path[CONSUL_PATH_SIZE];
};

static void prune_parent(struct prune *prune);

static void
on_deleted(void *context, const struct synod_result *result)
{
	struct prune *prune = context;

	prune->revision = result->revision;
	if (result->error == SYNOD_OK)
		prune_parent(prune);
	else
		free(prune);
}

/* Most parents have other children, which a local read shows without a write. */
static void
on_stat(void *context, const struct synod_result *result)
{
	const struct synod_condition conditions[] = {
		{.kind = SYNOD_IF_CHILDREN, .number = 0},
		{.kind = SYNOD_IF_DATA, .data = NULL},
	};
	struct prune *prune = context;
	struct synod_write_options options = {
		.call = {.done = on_deleted, .context = prune},
		.conditions = conditions,
		.condition_count = 2,
	};
	const struct synod_stat *stat = &result->node.stat;

	if (result->error != SYNOD_OK || stat->children > 0 || stat->has_data ||
	    stat->kind != SYNOD_PERSISTENT ||
	    synod_delete(prune->user->client.synod, prune->path, &options, NULL) != SYNOD_OK)
		free(prune);
}

static void
prune_parent(struct prune *prune)
{
	struct synod_read_options options = {
		.call = {.done = on_stat, .context = prune},
		.consistency = SYNOD_AT_LEAST,
		.at_least = prune->revision,
	};
	char *slash = strrchr(prune->path, '/');

	*slash = '\0';
	if (prune->path[0] == '\0' || strcmp(prune->path, KV_METADATA_PATH) == 0 ||
	    synod_stat(prune->user->client.synod, prune->path, &options, NULL) != SYNOD_OK)
		free(prune);
}

void
kv_prune_parents(struct user_context *user, const char *path, uint64_t revision)
{
	struct prune *prune = check_calloc(1, sizeof *prune);

	prune->user = user;
	prune->revision = revision;
	snprintf(prune->path, sizeof prune->path, "%s", path);
	prune_parent(prune);
}
