/*
 * Loading a subtree that is too large for the initial state of a watch.
 *
 * The watch starts first, without a state, and its changes go into the draft as usual.  Meanwhile
 * the walk lists the subtree in pages, each at a later revision.  A listed node that no event has
 * touched has not changed since the watch began, so it is current and is added.  For every other
 * path the events have the last word.  After the last page, the draft is therefore the state of the
 * newest revision seen, however busy the subtree is.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/recipes/cache.h"
#include "shared/protocol/path.h"

#define READS_MAX 8

/* The length of a page is chosen from the size of the previous one. */
#define PAGE_BYTES     (2u << 20)
#define PAGE_NODES_MIN 8
#define PAGE_NODES_MAX 256

/* A request for the top node if LIMIT is 0, or else for a page of the children of PATH. */
struct page {
	struct synod_cache *cache;
	uint64_t attempt;
	uint64_t limit;
	char *after; /* NULL: the first page */
	char path[];
};

static void on_page(void *context, const struct synod_result *result);

/* Like the other functions here, return false if the attempt has failed. */
static bool
request_page(struct synod_cache *cache, const char *path, const char *after, uint64_t limit)
{
	size_t path_size = strlen(path) + 1, after_size = after != NULL ? strlen(after) + 1 : 0;
	struct page *page = malloc(sizeof *page + path_size + after_size);
	struct synod_read_options options = {.call = {.done = on_page, .context = page}};
	int error = SYNOD_NO_MEMORY;

	if (page != NULL) {
		*page = (struct page){cache, cache->feed.attempt, limit, NULL};
		memcpy(page->path, path, path_size);
		if (after != NULL)
			page->after = memcpy(page->path + path_size, after, after_size);
		options.with_stat = options.with_data = limit > 0;
		options.after = after;
		options.limit = limit;
		error = (limit > 0 ? synod_list : synod_get)(cache->synod, path, &options, NULL);
	}
	if (error != SYNOD_OK) {
		free(page);
		cache_feed_fail(cache, error, NULL);
		return false;
	}
	monitor_refer(&cache->monitor);
	cache->feed.reads++;
	return true;
}

static bool
request_unlisted(struct synod_cache *cache)
{
	struct cache_feed *feed = &cache->feed;
	const struct synod_cache_node *next;

	while (feed->reads < READS_MAX && (next = cache_tree_next(&feed->unlisted, NULL)) != NULL) {
		if (!request_page(cache, next->path, NULL, PAGE_NODES_MIN))
			return false;
		if (!cache_tree_remove(&feed->unlisted, next->path)) {
			cache_feed_fail(cache, SYNOD_NO_MEMORY, NULL);
			return false;
		}
	}
	return true;
}

/* An event that modifies a node does not say when it was created. */
static bool
supply_created(struct cache_tree *draft, const char *path, uint64_t created)
{
	const struct synod_cache_node *known = cache_tree_find(draft, path);
	struct synod_cache_node node;

	if (known == NULL || known->created != 0)
		return true;
	node = *known;
	node.created = created;
	return cache_tree_put(draft, &node);
}

static bool
read_node(struct synod_cache *cache, const char *path, const struct synod_node *node)
{
	struct cache_feed *feed = &cache->feed;
	bool is_touched = cache_tree_find(&feed->touched, path) != NULL;

	if ((node->stat.children > 0 &&
	     !cache_tree_put(&feed->unlisted, &(struct synod_cache_node){.path = path})) ||
	    (is_touched && !supply_created(&feed->draft, path, node->stat.created))) {
		cache_feed_fail(cache, SYNOD_NO_MEMORY, NULL);
		return false;
	}
	return is_touched || cache_feed_load(cache, path, node);
}

static uint64_t
next_limit(size_t count, uint64_t bytes)
{
	uint64_t limit = count * (uint64_t)PAGE_BYTES / (bytes + 1);

	return limit < PAGE_NODES_MIN   ? PAGE_NODES_MIN
	       : limit > PAGE_NODES_MAX ? PAGE_NODES_MAX
	                                : limit;
}

static bool
read_children(const struct page *page, const struct synod_result *result)
{
	const char *parent = strcmp(page->path, "/") != 0 ? page->path : "";
	char path[PATH_SIZE_MAX + 1];
	uint64_t bytes = 0;

	for (size_t i = 0; i < result->child_count; i++) {
		const struct synod_node *child = &result->children[i];

		snprintf(path, sizeof path, "%s/%s", parent, child->path);
		if (!read_node(page->cache, path, child))
			return false;
		bytes += child->size;
	}
	return !result->more || result->child_count == 0 ||
	       request_page(page->cache, page->path, result->children[result->child_count - 1].path,
	                    next_limit(result->child_count, bytes));
}

static bool
read_page(const struct page *page, const struct synod_result *result)
{
	struct synod_cache *cache = page->cache;

	if (result->error == SYNOD_OK)
		return page->limit > 0 ? read_children(page, result)
		                       : read_node(cache, page->path, &result->node);
	/* The count will show whether an unreadable node hides readable ones. */
	if (result->error == SYNOD_NOT_FOUND ||
	    (result->error == SYNOD_DENIED && strcmp(page->path, cache->path) != 0))
		return true;
	/* The children kept changing between the member's responses.  One child needs only one. */
	if (result->error == SYNOD_CONFLICT && page->limit > 1)
		return request_page(cache, page->path, page->after, 1);
	cache_feed_fail(cache, result->error, result->message);
	return false;
}

static void
on_page(void *context, const struct synod_result *result)
{
	struct page *page = context;
	struct synod_cache *cache = page->cache;

	if (!cache_is_closed(cache) && page->attempt == cache->feed.attempt) {
		cache->feed.reads--;
		if (read_page(page, result) && request_unlisted(cache) &&
		    (cache->feed.reads > 0 || cache_count_start(cache)))
			cache_feed_advance(cache, result->revision);
	}
	free(page);
	cache_unrefer(cache);
}

/* The handle sends no read until a watch without a state has begun. */
void
cache_walk_start(struct synod_cache *cache)
{
	request_page(cache, cache->path, NULL, 0);
}
