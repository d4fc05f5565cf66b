/*
 * Consul has no folders: what leads to a key is there as long as the key is.
 *
 * Here it is a node, made with the first key below it.  After a key was deleted, those above it
 * that hold nothing go too, one after the other, from the bottom up.
 */
#include <stdlib.h>
#include <string.h>

#include "server/gateway/consul/consul.h"
#include "shared/base/check.h"

struct tidying {
	struct door *door;
	uint64_t revision; /* what is read is as new as this */
	char path[PLACE_SIZE];
};

static void go_up(struct tidying *tidying);

static void
on_deleted(void *context, const struct synod_result *result)
{
	struct tidying *tidying = context;

	tidying->revision = result->revision;
	if (result->error == SYNOD_OK)
		go_up(tidying);
	else
		free(tidying);
}

/* Most have other children, which this member knows by itself. */
static void
on_stat(void *context, const struct synod_result *result)
{
	const struct synod_condition conditions[] = {
		{.kind = SYNOD_IF_CHILDREN, .number = 0},
		{.kind = SYNOD_IF_DATA, .data = NULL},
	};
	struct tidying *tidying = context;
	struct synod_write_options options = {
		.call = {.done = on_deleted, .context = tidying},
		.conditions = conditions,
		.condition_count = 2,
	};
	const struct synod_stat *stat = &result->node.stat;

	if (result->error != SYNOD_OK || stat->children > 0 || stat->has_data ||
	    stat->kind != SYNOD_PERSISTENT ||
	    synod_delete(tidying->door->gate.synod, tidying->path, &options, NULL) != SYNOD_OK)
		free(tidying);
}

static void
go_up(struct tidying *tidying)
{
	struct synod_read_options options = {
		.call = {.done = on_stat, .context = tidying},
		.consistency = SYNOD_AT_LEAST,
		.at_least = tidying->revision,
	};
	char *slash = strrchr(tidying->path, '/');

	*slash = '\0';
	if (tidying->path[0] == '\0' || strcmp(tidying->path, KEYS_PLACE) == 0 ||
	    synod_stat(tidying->door->gate.synod, tidying->path, &options, NULL) != SYNOD_OK)
		free(tidying);
}

void
consul_tidy(struct door *door, const char *path, uint64_t revision)
{
	struct tidying *tidying = check_calloc(1, sizeof *tidying);

	tidying->door = door;
	tidying->revision = revision;
	strcpy(tidying->path, path);
	go_up(tidying);
}
