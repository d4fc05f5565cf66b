/* Finds the changed nodes in the history, and reads them.  See snapshot_refresh.h. */
#include "client/cli/transfer/snapshot_refresh.h"

#include <stdlib.h>
#include <string.h>

#include "client/cli/util/memory.h"
#include "client/internal/multicall.h"

#define CHANGES_MAX 1000

struct refresh {
	struct cli *cli;
	const char *paths[CHANGES_MAX];
	struct snapshot fresh;
};

static int
start_get(void *context, size_t index, const struct synod_call *call, struct synod_result **refusal)
{
	const struct refresh *refresh = context;

	return synod_get(refresh->cli->synod, refresh->paths[index],
	                 &(struct synod_read_options){.call = *call}, refusal);
}

static bool
finish_get(void *context, size_t index, int error, struct synod_result *result)
{
	struct refresh *refresh = context;

	if (error == SYNOD_OK)
		snapshot_add(&refresh->fresh, must_copy(refresh->paths[index]), &result->node);
	synod_result_free(result);
	return error == SYNOD_OK;
}

static unsigned
depth_of(const char *path)
{
	unsigned depth = 0;

	for (; *path != '\0'; path++)
		depth += path[0] == '/' && path[1] != '\0';
	return depth;
}

static bool
has_listed_parent(const struct snapshot *snapshot, const char *path)
{
	int size = (int)(strrchr(path, '/') - path);
	char *name = must_format("%.*s", size > 0 ? size : 1, path);
	const struct snapshot_node *parent = snapshot_find(snapshot, name);

	free(name);
	return parent != NULL && parent->is_listed;
}

/* Move the nodes of FRESH into SNAPSHOT, and leave the replaced ones in their place. */
static void
merge(struct snapshot *snapshot, struct snapshot *fresh)
{
	struct snapshot known = *snapshot;

	snapshot_sort(fresh);
	for (size_t i = 0; i < fresh->count; i++) {
		struct snapshot_node *node = &fresh->nodes[i], old = {0};
		const struct snapshot_node *found;
		size_t index = snapshot->count;

		if (i + 1 < fresh->count && strcmp(node[0].path, node[1].path) == 0)
			continue;
		MUST_RESERVE(snapshot->nodes, snapshot->capacity, snapshot->count + 1);
		known.nodes = snapshot->nodes;
		found = snapshot_find(&known, node->path);
		if (found != NULL) {
			index = (size_t)(found - known.nodes);
			old = *found;
		}
		snapshot->count += found == NULL;
		node->is_listed = old.is_listed;
		snapshot->nodes[index] = *node;
		*node = old;
	}
	snapshot_sort(snapshot);
}

bool
snapshot_refresh(struct cli *cli, struct snapshot *snapshot, unsigned depth)
{
	const struct synod_read_options options = {
		.recursive = true, .from = snapshot->first_revision + 1, .limit = CHANGES_MAX};
	struct refresh refresh = {.cli = cli};
	struct multicall gets = {.start = start_get, .finish = finish_get, .context = &refresh};
	struct synod_result *log = NULL;
	bool is_done = snapshot->count > 0 && snapshot->nodes[0].is_listed &&
	               synod_log(cli->synod, snapshot->nodes[0].path, &options, &log) == SYNOD_OK &&
	               !log->more && log->message == NULL;

	for (size_t i = 0; is_done && i < log->change_count; i++) {
		const struct synod_change *change = &log->changes[i];

		is_done = change->kind == SYNOD_MODIFIED ||
		          depth_of(change->path) >= depth_of(snapshot->nodes[0].path) + depth;
		if (has_listed_parent(snapshot, change->path))
			refresh.paths[gets.count++] = change->path;
	}
	if (is_done)
		multicall_run(cli->synod, &gets);
	is_done = is_done && refresh.fresh.count == gets.count;
	if (is_done) {
		merge(snapshot, &refresh.fresh);
		snapshot->first_revision = log->revision;
	}
	snapshot_fini(&refresh.fresh);
	synod_result_free(log);
	return is_done;
}
