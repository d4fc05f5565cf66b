/* The cache of nodes: found by path, dropped by age of last use, bounded by count and bytes. */
#include <stdlib.h>
#include <string.h>

#include "server/namespace/tree/cache.h"
#include "server/namespace/tree/hash.h"
#include "shared/base/array.h"
#include "shared/base/check.h"
#include "shared/protocol/path.h"

void
cache_init(struct node_cache *cache, size_t count_max, size_t bytes_max)
{
	*cache = (struct node_cache){.count_max = count_max, .bytes_max = bytes_max, .pin = 1};
}

static void
node_free(struct node *node)
{
	free(node->data);
	free(node);
}

void
cache_discard(struct node_cache *cache)
{
	struct node *node = cache->newest;

	while (node != NULL) {
		struct node *older = node->older;

		node_free(node);
		node = older;
	}
	hash_map_fini(&cache->nodes);
	cache->newest = NULL;
	cache->oldest = NULL;
	cache->bytes = 0;
	cache->dirty_count = 0;
	cache->dirty_bytes = 0;
	cache->dirty_parents = 0;
	cache_unpin_all(cache);
}

void
cache_fini(struct node_cache *cache)
{
	cache_discard(cache);
	free(cache->dirty);
}

bool
cache_is_full(const struct node_cache *cache)
{
	return cache->nodes.count - cache->pinned_count > cache->count_max ||
	       cache->bytes - cache->pinned_bytes > cache->bytes_max;
}

static void
unlink_by_use(struct node_cache *cache, struct node *node)
{
	if (node->newer != NULL)
		node->newer->older = node->older;
	else
		cache->newest = node->older;
	if (node->older != NULL)
		node->older->newer = node->newer;
	else
		cache->oldest = node->newer;
}

static void
link_newest(struct node_cache *cache, struct node *node)
{
	node->newer = NULL;
	node->older = cache->newest;
	if (cache->newest != NULL)
		cache->newest->newer = node;
	else
		cache->oldest = node;
	cache->newest = node;
}

static struct node *
look_up(const struct node_cache *cache, struct slice path)
{
	HASH_MAP_EACH_MATCH (entry, &cache->nodes, hash_bytes(path)) {
		struct node *node = HASH_ITEM(entry, struct node, by_path);

		if (node->path_size == path.size && memcmp(node->path, path.bytes, path.size) == 0)
			return node;
	}
	return NULL;
}

struct node *
cache_find(struct node_cache *cache, struct slice path)
{
	struct node *node = look_up(cache, path);

	cache->lookups++;
	if (node == NULL)
		return NULL;
	cache->hits++;
	if (node != cache->newest) {
		unlink_by_use(cache, node);
		link_newest(cache, node);
	}
	return node;
}

void
cache_link_child(struct node *parent, struct node *child)
{
	CHECK(child->parent == NULL);

	LIST_INSERT_HEAD(&parent->new_children, child, sibling);
	parent->new_child_count++;
	child->parent = parent;
}

void
cache_unlink_child(struct node *child)
{
	if (child->parent == NULL)
		return;
	LIST_REMOVE(child, sibling);
	child->parent->new_child_count--;
	child->parent = NULL;
}

const struct node *
cache_find_complete(const struct node_cache *cache, struct slice path)
{
	const struct node *node = look_up(cache, path);

	return node != NULL && node->new_child_count == node->stat.children ? node : NULL;
}

size_t
node_bytes(const struct node *node)
{
	return sizeof *node + node->path_size + node->data_capacity;
}

void
cache_pin(struct node_cache *cache, struct node *node)
{
	if (node->pin == cache->pin)
		return;
	node->pin = cache->pin;
	cache->pinned_count++;
	cache->pinned_bytes += node_bytes(node);
}

static void
unpin(struct node_cache *cache, struct node *node)
{
	if (node->pin != cache->pin)
		return;
	node->pin = 0;
	cache->pinned_count--;
	cache->pinned_bytes -= node_bytes(node);
}

void
cache_unpin_all(struct node_cache *cache)
{
	cache->pin++;
	cache->pinned_count = 0;
	cache->pinned_bytes = 0;
}

struct node *
cache_victim(struct node_cache *cache)
{
	CHECK(cache->nodes.count > cache->pinned_count);

	while (cache->oldest->pin == cache->pin) {
		struct node *node = cache->oldest;

		unlink_by_use(cache, node);
		link_newest(cache, node);
	}
	return cache->oldest;
}

struct node *
cache_add(struct node_cache *cache, struct slice path)
{
	struct node *node = check_malloc(sizeof *node + path.size);

	CHECK(path.size <= UINT16_MAX);

	*node = (struct node){.path_size = (uint16_t)path.size};
	memcpy(node->path, path.bytes, path.size);
	hash_map_insert(&cache->nodes, &node->by_path, hash_bytes(path));
	link_newest(cache, node);
	cache->bytes += node_bytes(node);
	return node;
}

void
cache_remove(struct node_cache *cache, struct node *node)
{
	CHECK(!node->is_dirty);

	unpin(cache, node);
	cache_unlink_child(node);
	while (!LIST_EMPTY(&node->new_children))
		cache_unlink_child(LIST_FIRST(&node->new_children));
	hash_map_remove(&cache->nodes, &node->by_path);
	unlink_by_use(cache, node);
	cache->bytes -= node_bytes(node);
	node_free(node);
}

void
cache_remove_below(struct node_cache *cache, struct slice path)
{
	struct node *older;

	for (struct node *node = cache->newest; node != NULL; node = older) {
		older = node->older;
		if (node->path_size > path.size && path_is_within(node_path(node), path))
			cache_remove(cache, node);
	}
}

static uint64_t
parent_bit(struct slice parent)
{
	return UINT64_C(1) << (hash_bytes(parent) % 64);
}

bool
cache_may_have_dirty_child(const struct node_cache *cache, struct slice parent)
{
	return (cache->dirty_parents & parent_bit(parent)) != 0;
}

void
cache_mark_dirty(struct node_cache *cache, struct node *node)
{
	if (node->is_dirty)
		return;
	ARRAY_RESERVE(cache->dirty, cache->dirty_capacity, cache->dirty_count + 1);
	cache->dirty[cache->dirty_count++] = node;
	cache->dirty_bytes += node->data_capacity;
	if (!path_is_root(node_path(node)))
		cache->dirty_parents |= parent_bit(path_parent(node_path(node)));
	node->is_dirty = true;
}

void
cache_forget_dirty(struct node_cache *cache, size_t count)
{
	CHECK(count <= cache->dirty_count);

	cache->dirty_count -= count;
	if (cache->dirty_count > 0)
		memmove(cache->dirty, cache->dirty + count,
		        cache->dirty_count * sizeof *cache->dirty);
	else
		cache->dirty_parents = 0;
}

/* Memory that is not much larger than the data is kept: hot nodes keep their size. */
static bool
fits(const struct node *node, size_t size)
{
	return size <= node->data_capacity && node->data_capacity <= size + size / 2 + 64;
}

void
cache_set_data(struct node_cache *cache, struct node *node, struct slice data)
{
	if (!fits(node, data.size)) {
		unpin(cache, node);
		free(node->data);
		node->data = data.size > 0 ? check_malloc(data.size) : NULL;
		cache->bytes += data.size;
		cache->bytes -= node->data_capacity;
		if (node->is_dirty)
			cache->dirty_bytes += data.size - node->data_capacity;
		node->data_capacity = data.size;
	}
	if (data.size > 0)
		memcpy(node->data, data.bytes, data.size);
	node->has_new_data = true;
	node->stat.has_data = data.bytes != NULL;
	node->stat.data_size = data.size;
	node->data_hash = hash_of(data);
}

struct slice
node_path(const struct node *node)
{
	return (struct slice){(const uint8_t *)node->path, node->path_size};
}

struct slice
node_data(const struct node *node)
{
	if (!node->stat.has_data)
		return (struct slice){NULL, 0};
	if (node->stat.data_size == 0)
		return slice_of("");
	return (struct slice){node->data, (size_t)node->stat.data_size};
}
