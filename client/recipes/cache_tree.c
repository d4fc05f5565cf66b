/* The nodes of a cache in a treap, and the snapshots that read it. */
#include "client/recipes/cache_tree.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "shared/base/treap.h"
#include "shared/protocol/path.h"

struct item {
	struct synod_cache_node node; /* first */
	atomic_uint references;
	char bytes[]; /* the path and the data, each followed by a zero byte */
};

/* ---- order ---- */

static int
at_path(const void *path, const void *item)
{
	return path_compare(path, ((const struct item *)item)->node.path);
}

static int
by_path(const void *a, const void *b)
{
	return at_path(((const struct item *)a)->node.path, b);
}

/* ---- memory ---- */

static struct item *
item_new(const struct synod_cache_node *node)
{
	size_t path_size = strlen(node->path) + 1;
	struct item *item = malloc(sizeof *item + path_size + node->size + 1);
	const char *slash;

	if (item == NULL)
		return NULL;
	item->node = *node;
	atomic_init(&item->references, 1);
	item->node.path = memcpy(item->bytes, node->path, path_size);
	slash = strrchr(item->bytes, '/');
	item->node.name = slash != NULL ? slash + 1 : item->bytes;
	if (node->data != NULL)
		item->node.data = memcpy(item->bytes + path_size, node->data, node->size);
	item->bytes[path_size + node->size] = '\0';
	return item;
}

static void
item_retain(const void *item)
{
	atomic_fetch_add(&((struct item *)item)->references, 1);
}

static void
item_release(const void *item)
{
	struct item *owned = (struct item *)item;

	if (atomic_fetch_sub(&owned->references, 1) == 1)
		free(owned);
}

static const struct treap_type tree_type = {by_path, item_retain, item_release};

struct cache_tree
cache_tree_copy(const struct cache_tree *tree)
{
	treap_retain(tree->root);
	return *tree;
}

void
cache_tree_clear(struct cache_tree *tree)
{
	treap_release(&tree_type, tree->root);
	*tree = (struct cache_tree){0};
}

/* ---- updates ---- */

static uint64_t
cost_of(const struct synod_cache_node *node)
{
	return strlen(node->path) + node->size + CACHE_NODE_OVERHEAD;
}

/* Take the node at PATH out of the totals, and return it, or NULL. */
static const struct synod_cache_node *
subtract(struct cache_tree *tree, const char *path)
{
	const struct synod_cache_node *node = cache_tree_find(tree, path);

	if (node != NULL) {
		tree->count--;
		tree->bytes -= cost_of(node);
	}
	return node;
}

bool
cache_tree_put(struct cache_tree *tree, const struct synod_cache_node *node)
{
	struct item *item = item_new(node);

	if (item == NULL)
		return false;
	subtract(tree, node->path);
	tree->count++;
	tree->bytes += cost_of(node);
	return treap_put(&tree_type, &tree->root, item);
}

bool
cache_tree_remove(struct cache_tree *tree, const char *path)
{
	const struct synod_cache_node *node = subtract(tree, path);

	return node == NULL || treap_remove(&tree_type, &tree->root, node);
}

/* ---- searches ---- */

const struct synod_cache_node *
cache_tree_find(const struct cache_tree *tree, const char *path)
{
	/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): it does not follow the reference counts */
	return treap_find(tree->root, at_path, path);
}

struct position {
	const char *path;
	struct slice skipped;
};

static int
at_position(const void *key, const void *item)
{
	const struct position *position = key;
	const struct synod_cache_node *node = item;
	int order = path_compare(position->path, node->path);

	if (order < 0 && position->skipped.size > 0 &&
	    path_is_within(slice_of(node->path), position->skipped))
		return 0;
	return order;
}

/* Return the first node after PATH that is not within SKIPPED, which is empty, PATH or one of its
 * ancestors. */
static const struct synod_cache_node *
seek(const struct cache_tree *tree, const char *path, struct slice skipped)
{
	return treap_find_after(tree->root, at_position, &(struct position){path, skipped});
}

const struct synod_cache_node *
cache_tree_next(const struct cache_tree *tree, const struct synod_cache_node *previous)
{
	return seek(tree, previous != NULL ? previous->path : "", (struct slice){NULL, 0});
}

/* ---- snapshots ---- */

uint64_t
synod_snapshot_revision(const struct synod_snapshot *snapshot)
{
	return snapshot != NULL ? snapshot->revision : 0;
}

const struct synod_cache_node *
synod_snapshot_get(const struct synod_snapshot *snapshot, const char *path)
{
	return snapshot != NULL && path != NULL ? cache_tree_find(&snapshot->tree, path) : NULL;
}

const struct synod_cache_node *
synod_snapshot_next(const struct synod_snapshot *snapshot, const struct synod_cache_node *previous)
{
	return snapshot != NULL ? cache_tree_next(&snapshot->tree, previous) : NULL;
}

const struct synod_cache_node *
synod_snapshot_next_child(const struct synod_snapshot *snapshot, const char *path,
                          const struct synod_cache_node *previous)
{
	const struct synod_cache_node *node;
	struct slice parent;

	if (snapshot == NULL || path == NULL || path[0] != '/')
		return NULL;
	parent = slice_of(path);
	node = previous != NULL ? seek(&snapshot->tree, previous->path, slice_of(previous->path))
	                        : seek(&snapshot->tree, path, (struct slice){NULL, 0});
	/* Access rules can hide a child and still show nodes below it. */
	while (node != NULL && path_is_within(slice_of(node->path), parent)) {
		struct slice above = path_parent(slice_of(node->path));

		if (above.size == parent.size)
			return node;
		node = seek(&snapshot->tree, node->path, above);
	}
	return NULL;
}

void
synod_snapshot_free(struct synod_snapshot *snapshot)
{
	if (snapshot == NULL)
		return;
	cache_tree_clear(&snapshot->tree);
	free(snapshot);
}
