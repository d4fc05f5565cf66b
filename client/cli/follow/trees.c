/* Keeps a tree cache for each path, and reads them all at one revision. */
#include "client/cli/follow/trees.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "client/cli/follow/gaps.h"
#include "client/cli/util/files.h"
#include "client/cli/util/json.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/signals.h"
#include "client/recipes/cache.h"
#include "shared/protocol/path.h"

struct tree {
	struct trees *trees;
	const char *path;
	struct synod_cache *cache;
	struct synod_snapshot *kept; /* during a cut: the newest one up to its revision */
	uint64_t loads;              /* cache_count_loads() when the cut began */

	struct synod_snapshot *whole; /* the last one without a gap, or NULL */
	uint64_t whole_loads;
	int gap_error; /* of the last search for a gap */
	char *gap;     /* the path that it found, or NULL */
};

struct trees {
	struct source_options options;
	pthread_mutex_t mutex; /* guards the cut */
	bool is_cutting;
	uint64_t revision;
	size_t count;
	struct tree each[]; /* in the order of paths */
};

/* ---- cuts: the mutex is held ---- */

static void
end_cut(struct trees *trees)
{
	trees->is_cutting = false;
	for (size_t i = 0; i < trees->count; i++) {
		synod_snapshot_free(trees->each[i].kept);
		trees->each[i].kept = NULL;
	}
}

static void
on_reached(void *context, const struct synod_result *result)
{
	(void)context;
	(void)result;
	signals_wake();
}

/* Waiting makes the cache confirm a revision that has changed nothing in its subtree. */
static bool
catch_up(struct tree *tree, uint64_t revision)
{
	return synod_snapshot_revision(tree->kept) == revision ||
	       synod_cache_wait(tree->cache, revision, &(struct synod_call){.done = on_reached}) ==
	               SYNOD_OK;
}

static bool
begin_cut(struct trees *trees)
{
	trees->is_cutting = true;
	trees->revision = 0;
	for (size_t i = 0; i < trees->count; i++) {
		struct tree *tree = &trees->each[i];

		tree->loads = cache_count_loads(tree->cache);
		if (synod_cache_snapshot(tree->cache, &tree->kept) != SYNOD_OK)
			return false;
		trees->revision = MAX(trees->revision, synod_snapshot_revision(tree->kept));
	}
	for (size_t i = 0; i < trees->count; i++)
		if (!catch_up(&trees->each[i], trees->revision))
			return false;
	return true;
}

/*
 * Keep the cache's state unless it is newer than the cut, and set *HAS_REACHED.  Returns false if
 * the cut must be abandoned: a cache that was loaded again has skipped the revisions in between.
 */
static bool
advance(struct tree *tree, bool *has_reached)
{
	struct synod_snapshot *snapshot;
	uint64_t revision;

	if (synod_cache_snapshot(tree->cache, &snapshot) != SYNOD_OK)
		return false;
	revision = synod_snapshot_revision(snapshot);
	*has_reached = revision >= tree->trees->revision;
	if (revision <= tree->trees->revision) {
		synod_snapshot_free(tree->kept);
		tree->kept = snapshot;
	} else {
		synod_snapshot_free(snapshot);
	}
	return cache_count_loads(tree->cache) == tree->loads;
}

static bool
complete_cut(struct trees *trees)
{
	bool is_valid = trees->is_cutting || begin_cut(trees), is_complete = true;

	for (size_t i = 0; i < trees->count && is_valid; i++) {
		bool has_reached = false;

		is_valid = advance(&trees->each[i], &has_reached);
		is_complete &= has_reached;
	}
	if (!is_valid)
		end_cut(trees);
	return is_valid && is_complete;
}

/* ---- reading ---- */

static void
write_nodes(struct json_writer *json, const struct synod_snapshot *snapshot)
{
	for (const struct synod_cache_node *node = synod_snapshot_next(snapshot, NULL);
	     node != NULL; node = synod_snapshot_next(snapshot, node)) {
		if (strcmp(node->name, FILES_SYNC_NAME) == 0)
			continue;
		json_open(json, node->path, '{');
		json_data(json, "data", node->data, node->size);
		json_close(json, '}');
	}
}

/* Make SNAPSHOT the tree's whole one, or free it and return false. */
static bool
accept_if_whole(struct tree *tree, struct synod_snapshot *snapshot)
{
	free(tree->gap);
	tree->gap_error = gaps_find(tree->trees->options.cli->synod, snapshot, tree->whole,
	                            tree->loads != tree->whole_loads, &tree->gap);
	if (tree->gap_error != SYNOD_OK) {
		synod_snapshot_free(snapshot);
		return false;
	}
	synod_snapshot_free(tree->whole);
	tree->whole = snapshot;
	tree->whole_loads = tree->loads;
	return true;
}

bool
trees_write(struct trees *trees, struct json_writer *json, const char *key)
{
	struct synod_snapshot **snapshots;
	const char *top = NULL;
	bool is_whole = true;

	pthread_mutex_lock(&trees->mutex);
	if (!complete_cut(trees)) {
		pthread_mutex_unlock(&trees->mutex);
		return false;
	}
	snapshots = (struct synod_snapshot **)must_calloc(trees->count + 1, sizeof *snapshots);
	for (size_t i = 0; i < trees->count; i++) {
		snapshots[i] = trees->each[i].kept;
		trees->each[i].kept = NULL;
	}
	end_cut(trees);
	pthread_mutex_unlock(&trees->mutex);
	json_open(json, key, '{');
	for (size_t i = 0; i < trees->count; i++) {
		struct tree *tree = &trees->each[i];

		/* A path below another one adds no nodes, but a denial there is reported. */
		if (top != NULL && path_is_within(slice_of(tree->path), slice_of(top))) {
			synod_snapshot_free(snapshots[i]);
			continue;
		}
		top = tree->path;
		is_whole &= accept_if_whole(tree, snapshots[i]);
		if (is_whole)
			write_nodes(json, tree->whole);
	}
	json_close(json, '}');
	free((void *)snapshots);
	return is_whole;
}

void
trees_status(struct trees *trees, size_t index, struct source_status *status)
{
	const struct tree *tree = &trees->each[index];
	struct synod_cache_status cached;

	synod_cache_status(tree->cache, &cached);
	*status = (struct source_status){
		.name = tree->path,
		.is_loaded = cached.is_loaded,
		.is_stale = cached.is_stale,
		.stale_ms = cached.stale_ms,
		.error = cached.error,
	};
	memcpy(status->message, cached.message, sizeof cached.message);
	if (cached.error != SYNOD_OK || tree->gap_error == SYNOD_OK)
		return;
	status->error = tree->gap_error;
	status->has_gap = true;
	if (tree->gap != NULL)
		snprintf(status->message, sizeof status->message,
		         "the subtree is incomplete: a rule or ACL hides %.400s", tree->gap);
}

/* ---- opening ---- */

static void
on_change(void *context, struct synod_cache *cache, const struct synod_cache_update *update)
{
	struct tree *tree = context;
	struct trees *trees = tree->trees;
	bool has_reached;

	(void)cache;
	pthread_mutex_lock(&trees->mutex);
	if (trees->is_cutting && update->revision <= trees->revision &&
	    !advance(tree, &has_reached))
		end_cut(trees);
	pthread_mutex_unlock(&trees->mutex);
	trees->options.on_change(trees->options.context);
}

static void
on_status(void *context, struct synod_cache *cache, const struct synod_cache_status *status)
{
	(void)context;
	(void)cache;
	(void)status;
	signals_wake();
}

static int
by_path(const void *a, const void *b)
{
	return path_compare(((const struct tree *)a)->path, ((const struct tree *)b)->path);
}

int
trees_open(const struct source_options *options, char **paths, size_t count, struct trees **result)
{
	struct trees *trees = must_calloc(1, sizeof *trees + count * sizeof *trees->each);

	*result = trees;
	trees->options = *options;
	trees->count = count;
	pthread_mutex_init(&trees->mutex, NULL);
	for (size_t i = 0; i < count; i++)
		trees->each[i] = (struct tree){.trees = trees, .path = paths[i]};
	qsort(trees->each, count, sizeof *trees->each, by_path);
	for (struct tree *tree = trees->each; tree < trees->each + count; tree++) {
		const struct synod_cache_options wanted = {
			.on_change = on_change,
			.on_status = on_status,
			.context = tree,
			.allow_stale = options->allows_stale,
		};
		int error =
			synod_cache_open(options->cli->synod, tree->path, &wanted, &tree->cache);

		if (error != SYNOD_OK)
			return cli_fail(options->cli, tree->path, error, NULL);
	}
	return 0;
}

void
trees_close(struct trees *trees)
{
	for (size_t i = 0; i < trees->count; i++) {
		synod_cache_close(trees->each[i].cache);
		synod_snapshot_free(trees->each[i].whole);
		free(trees->each[i].gap);
	}
	end_cut(trees);
	pthread_mutex_destroy(&trees->mutex);
	free(trees);
}
