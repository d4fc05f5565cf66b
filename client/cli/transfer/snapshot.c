/*
 * Reads a subtree at one revision.
 *
 * A watch begins with the present state, which is of one revision however many
 * nodes change meanwhile; but only up to 128 MiB.  What is larger is listed node by
 * node, and what changed before the last one was read is read again, see snapshot_settle.h.
 */
#include "client/cli/transfer/snapshot.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/transfer/snapshot_count.h"
#include "client/cli/transfer/snapshot_directory.h"
#include "client/cli/transfer/snapshot_listing.h"
#include "client/cli/transfer/snapshot_settle.h"
#include "client/cli/util/memory.h"
#include "shared/base/array.h"
#include "shared/protocol/path.h"

#define TRIES_MAX 10

static void
snapshot_clear(struct snapshot *snapshot)
{
	for (size_t i = 0; i < snapshot->count; i++) {
		free(snapshot->nodes[i].path);
		free(snapshot->nodes[i].data);
		free(snapshot->nodes[i].acl);
	}
	snapshot->count = 0;
}

void
snapshot_fini(struct snapshot *snapshot)
{
	snapshot_clear(snapshot);
	free(snapshot->nodes);
}

void
snapshot_add(struct snapshot *snapshot, char *path, const struct synod_node *node)
{
	struct snapshot_node *copy;

	ARRAY_RESERVE(snapshot->nodes, snapshot->capacity, snapshot->count + 1);
	copy = &snapshot->nodes[snapshot->count++];
	*copy = (struct snapshot_node){.path = path, .stat = node->stat, .size = node->size};
	if (node->data) {
		copy->data = must_calloc(node->size + 1, 1);
		memcpy(copy->data, node->data, node->size);
	}
}

void
snapshot_remove(struct snapshot *snapshot, const char *path)
{
	for (size_t i = 0; i < snapshot->count; i++) {
		if (strcmp(snapshot->nodes[i].path, path) != 0)
			continue;
		free(snapshot->nodes[i].path);
		free(snapshot->nodes[i].data);
		snapshot->nodes[i] = snapshot->nodes[--snapshot->count];
		return;
	}
}

static int
compare_paths(const void *a, const void *b)
{
	return path_compare(((const struct snapshot_node *)a)->path,
	                    ((const struct snapshot_node *)b)->path);
}

void
snapshot_sort(struct snapshot *snapshot)
{
	if (snapshot->count > 0)
		qsort(snapshot->nodes, snapshot->count, sizeof *snapshot->nodes, compare_paths);
}

const struct snapshot_node *
snapshot_find(const struct snapshot *snapshot, const char *path)
{
	return bsearch(&(struct snapshot_node){.path = (char *)path}, snapshot->nodes,
	               snapshot->count, sizeof *snapshot->nodes, compare_paths);
}

const char *
snapshot_name(const struct snapshot_node *node)
{
	return strrchr(node->path, '/') + 1;
}

size_t
snapshot_end(const struct snapshot *snapshot, size_t index)
{
	const char *path = snapshot->nodes[index].path;
	size_t size = strcmp(path, "/") == 0 ? 0 : strlen(path);
	size_t end = index + 1;

	while (end < snapshot->count && strncmp(snapshot->nodes[end].path, path, size) == 0 &&
	       snapshot->nodes[end].path[size] == '/')
		end++;
	return end;
}

/* ---- the state with which a watch begins ---- */

bool
snapshot_add_state(struct snapshot *snapshot, const struct synod_event *event)
{
	if (event->revision != snapshot->revision)
		snapshot_clear(snapshot);
	snapshot->revision = event->revision;
	for (size_t i = 0; i < event->node_count; i++)
		snapshot_add(snapshot, must_copy(event->nodes[i].path), &event->nodes[i]);
	return !event->more;
}

/* Take in the events of WATCH until its state is complete. */
static int
gather_state(struct snapshot *snapshot, struct synod_watch *watch, unsigned timeout_ms)
{
	const struct synod_event *event;
	int error;

	while ((error = synod_watch_next(watch, timeout_ms, &event)) == SYNOD_OK) {
		if (event->kind == SYNOD_EVENT_END)
			return event->error;
		if (event->kind == SYNOD_EVENT_STATE && snapshot_add_state(snapshot, event))
			return SYNOD_OK;
	}
	return error;
}

int
snapshot_read_state(struct cli *cli, const char *path, struct synod_watch_options options,
                    struct snapshot *snapshot)
{
	struct synod_watch *watch;
	int error;

	options.scope = SYNOD_WATCH_SUBTREE;
	options.initial = true;
	snapshot_clear(snapshot);
	snapshot->revision = 0;
	error = synod_watch_open(cli->synod, path, &options, &watch);
	if (error)
		return error;
	error = gather_state(snapshot, watch, cli_timeout_ms(cli));
	synod_watch_close(watch);
	return error;
}

/* The member that is asked may be behind the one that answered first: then once more. */
static int
take_state(struct cli *cli, const char *path, uint64_t least, struct snapshot *snapshot)
{
	const struct synod_watch_options options = {.with_data = true};
	int error;

	do
		error = snapshot_read_state(cli, path, options, snapshot);
	while (error == SYNOD_OK && snapshot->revision < least);
	return error;
}

/* ---- node by node ---- */

/* What has gone since its parent was listed is a change, and found as one. */
static bool
is_gone(void *context, const struct snapshot_node *parent, uint64_t depth,
        const struct synod_result *result)
{
	(void)context;
	(void)parent;
	(void)depth;
	return result->error == SYNOD_NOT_FOUND;
}

static int
settle(struct cli *cli, const char *path, uint64_t first, struct snapshot *snapshot)
{
	int error = snapshot_settle(cli, path, first, snapshot);

	return error == SYNOD_RETRY ? snapshot_settle_directory(cli, path, first, snapshot) : error;
}

static int
take_listings(struct cli *cli, const char *path, const struct synod_read_options *read,
              struct snapshot *snapshot)
{
	struct snapshot_listing listing = {
		.read = *read, .depth_max = UINT64_MAX, .on_error = is_gone};
	int tries = 0;
	int error;

	listing.read.with_data = true;
	do {
		struct synod_result *top = NULL;
		uint64_t first = 0;

		snapshot_clear(snapshot);
		error = synod_get(cli->synod, path, read, &top);
		if (!error) {
			first = top->revision;
			snapshot->revision = first;
			snapshot_add(snapshot, must_copy(path), &top->node);
			error = snapshot_list(cli, &listing, snapshot);
		}
		if (!error)
			error = settle(cli, path, first, snapshot);
		snapshot_sort(snapshot);
		if (!error)
			error = snapshot_check_count(cli, snapshot);
		synod_result_free(top);
	} while (error == SYNOD_RETRY && ++tries < TRIES_MAX);
	snapshot->is_mixed = error == SYNOD_RETRY;
	return snapshot->is_mixed ? SYNOD_OK : error;
}

int
snapshot_take(struct cli *cli, const char *path, const struct synod_read_options *read,
              struct snapshot *snapshot)
{
	struct synod_result *result = NULL;
	int error = synod_stat(cli->synod, path, read, &result);
	int code;

	*snapshot = (struct snapshot){0};
	if (!error)
		error = take_state(cli, path, result->revision, snapshot);
	if (error == SYNOD_TOO_LARGE)
		error = take_listings(cli, path, read, snapshot);
	if (!error && snapshot->count == 0) /* it was deleted after the stat */
		error = SYNOD_NOT_FOUND;
	code = error ? cli_fail(cli, path, error, result) : 0;
	if (code == 0 && snapshot->is_incomplete)
		code = cli_refuse(
			path, SYNOD_TOO_LARGE,
			"the subtree is too large to read at once, and cannot be listed "
			"because it has readable nodes below unreadable ones",
			"read smaller subtrees, or use credentials that may read all of it");
	synod_result_free(result);
	snapshot_sort(snapshot);
	return code;
}

int
snapshot_say_mixed(const char *path)
{
	return cli_refuse(path, SYNOD_RETRY,
	                  "the subtree kept changing: the output mixes several revisions",
	                  "try again, or read smaller subtrees");
}
