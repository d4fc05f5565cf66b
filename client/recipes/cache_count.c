/*
 * Checking that a walk has found every node.
 *
 * A listing leaves out the nodes that the user may not read, so a walk cannot find a readable node
 * below one of them.  COUNT includes such nodes.  If it exceeds what the draft had at the same
 * revision, the attempt fails.
 */
#include <stdlib.h>
#include <string.h>

#include "client/recipes/cache.h"
#include "shared/protocol/path.h"

#define INCOMPLETE                                                                                 \
	"the subtree is too large for a watch to load, and cannot be listed because it has "       \
	"readable nodes below unreadable ones: split it, or move its large values elsewhere"

struct count {
	struct synod_cache *cache;
	uint64_t attempt;
};

/* A change of the draft's size while the count is in flight.  Events can overtake its result. */
struct growth {
	uint64_t revision;
	int64_t nodes;
};

/* COUNT leaves out the top, and for the root also /synod. */
static bool
is_counted(const struct synod_cache *cache, const char *path)
{
	return strcmp(path, cache->path) != 0 &&
	       (strcmp(cache->path, "/") != 0 || !path_is_reserved(slice_of(path)));
}

bool
cache_count_note(struct synod_cache *cache, const struct synod_change *change, int nodes)
{
	const struct growth growth = {change->revision, nodes};
	struct cache_feed *feed = &cache->feed;

	if (feed->is_counting && nodes != 0 && is_counted(cache, change->path))
		buffer_append(&feed->growths, &growth, sizeof growth);
	return !feed->growths.failed;
}

/* Return whether the draft had at least DESCENDANTS at REVISION. */
static bool
is_complete(const struct synod_cache *cache, uint64_t descendants, uint64_t revision)
{
	const struct cache_feed *feed = &cache->feed;
	const struct synod_cache_node *node = NULL;
	int64_t found = 0;

	while ((node = cache_tree_next(&feed->draft, node)) != NULL) {
		if (!is_counted(cache, node->path))
			continue;
		/* The walk has missed it, and an event has modified it. */
		if (node->created == 0 && cache_tree_find(&feed->touched, node->path) != NULL)
			return false;
		found++;
	}
	for (size_t at = 0; at < feed->growths.size; at += sizeof(struct growth)) {
		struct growth growth;

		memcpy(&growth, feed->growths.bytes + at, sizeof growth);
		if (growth.revision > revision)
			found -= growth.nodes;
	}
	return (uint64_t)found >= descendants;
}

static void
read_count(struct synod_cache *cache, const struct synod_result *result)
{
	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND) {
		cache_feed_fail(cache, result->error, result->message);
		return;
	}
	if (result->error == SYNOD_OK &&
	    !is_complete(cache, result->descendants, result->revision)) {
		cache_feed_fail(cache, SYNOD_TOO_LARGE, INCOMPLETE);
		return;
	}
	cache->feed.reads--;
	cache->feed.is_counting = false;
	cache->feed.read_revision = result->revision;
	buffer_fini(&cache->feed.growths);
	cache_feed_advance(cache, result->revision);
}

static void
on_count(void *context, const struct synod_result *result)
{
	struct count *count = context;
	struct synod_cache *cache = count->cache;

	if (!cache_is_closed(cache) && count->attempt == cache->feed.attempt)
		read_count(cache, result);
	free(count);
	cache_unrefer(cache);
}

bool
cache_count_start(struct synod_cache *cache)
{
	struct count *count = malloc(sizeof *count);
	const struct synod_read_options options = {.call = {.done = on_count, .context = count}};
	int error = SYNOD_NO_MEMORY;

	if (count != NULL) {
		*count = (struct count){cache, cache->feed.attempt};
		error = synod_count(cache->synod, cache->path, &options, NULL);
	}
	if (error != SYNOD_OK) {
		free(count);
		cache_feed_fail(cache, error, NULL);
		return false;
	}
	monitor_refer(&cache->monitor);
	cache->feed.reads++;
	cache->feed.is_counting = true;
	return true;
}
