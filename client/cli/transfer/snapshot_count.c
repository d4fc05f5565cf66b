/* Compares a snapshot, and the changes since its revision, with COUNT.  See snapshot_count.h. */
#include "client/cli/transfer/snapshot_count.h"

#include <stdlib.h>
#include <string.h>

#include "client/cli/util/memory.h"
#include "shared/protocol/path.h"

/* COUNT leaves out the top, and for the root also /synod. */
static bool
is_counted(const char *top, const char *path)
{
	return strcmp(path, top) != 0 &&
	       (strcmp(top, "/") != 0 || !path_is_reserved(slice_of(path)));
}

/* Return how many nodes the deletion of PATH removes, and mark them in IS_GONE.  A recursive delete
 * may appear in the history as a single change. */
static int64_t
count_deleted(const struct snapshot *snapshot, const char *path, bool *is_gone)
{
	const struct snapshot_node *node = snapshot_find(snapshot, path);
	size_t index = node != NULL ? (size_t)(node - snapshot->nodes) : 0;
	int64_t count = 0;

	if (node == NULL || is_gone[index])
		return 1;
	for (size_t end = snapshot_end(snapshot, index); index < end; index++) {
		count += !is_gone[index];
		is_gone[index] = true;
	}
	return count;
}

/* Return the number of descendants that SNAPSHOT has after the changes in LOG up to REVISION. */
static int64_t
count_at(const struct snapshot *snapshot, const struct synod_result *log, uint64_t revision)
{
	const char *top = snapshot->nodes[0].path;
	bool *is_gone = must_calloc(snapshot->count, sizeof *is_gone);
	int64_t count = 0;

	for (size_t i = 0; i < snapshot->count; i++)
		count += is_counted(top, snapshot->nodes[i].path);
	for (size_t i = 0; log != NULL && i < log->change_count; i++) {
		const struct synod_change *change = &log->changes[i];

		if (change->revision > revision || !is_counted(top, change->path))
			continue;
		if (change->kind == SYNOD_CREATED)
			count++;
		else if (change->kind == SYNOD_DELETED)
			count -= count_deleted(snapshot, change->path, is_gone);
	}
	free(is_gone);
	return count;
}

int
snapshot_check_count(struct cli *cli, struct snapshot *snapshot)
{
	struct synod_read_options options = {.consistency = SYNOD_AT_LEAST,
	                                     .at_least = snapshot->revision};
	struct synod_result *count = NULL, *log = NULL;
	int error;

	if (snapshot->count == 0)
		return SYNOD_NOT_FOUND;
	error = synod_count(cli->synod, snapshot->nodes[0].path, &options, &count);
	if (error == SYNOD_OK && count->revision > snapshot->revision) {
		options.at_least = count->revision;
		options.recursive = true;
		options.from = snapshot->revision + 1;
		error = synod_log(cli->synod, snapshot->nodes[0].path, &options, &log);
	}
	snapshot->is_incomplete = error == SYNOD_OK && count_at(snapshot, log, count->revision) <
	                                                       (int64_t)count->descendants;
	synod_result_free(count);
	synod_result_free(log);
	return error == SYNOD_COMPACTED ? SYNOD_RETRY : error;
}
