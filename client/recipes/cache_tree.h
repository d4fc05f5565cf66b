/*
 * The content of a tree cache: a persistent set of nodes in depth-first order.
 *
 * A copy of a tree shares its memory and takes constant time.  An update copies only the shared
 * nodes on its search path, so other copies never change, and any thread may read or clear its
 * own copy without a lock.  A zeroed tree is empty.
 */
#ifndef CLIENT_RECIPES_CACHE_TREE_H
#define CLIENT_RECIPES_CACHE_TREE_H

#include "client/synod.h"

/* What a node costs besides its path and data. */
#define CACHE_NODE_OVERHEAD 130

struct cache_tree {
	struct treap *root;
	uint64_t count;
	uint64_t bytes;
};

struct synod_snapshot {
	struct cache_tree tree;
	uint64_t revision;
	uint64_t read_revision; /* see struct cache_feed */
};

struct cache_tree cache_tree_copy(const struct cache_tree *tree);
void cache_tree_clear(struct cache_tree *tree);

/* Store a copy of NODE, whose `name` is ignored, in place of any node with its path.  Both return
 * false when memory ran out; the tree can then only be cleared. */
bool cache_tree_put(struct cache_tree *tree, const struct synod_cache_node *node);
bool cache_tree_remove(struct cache_tree *tree, const char *path);

const struct synod_cache_node *cache_tree_find(const struct cache_tree *tree, const char *path);

/* Return the first node after PREVIOUS, which need not be in TREE; NULL means the beginning. */
const struct synod_cache_node *cache_tree_next(const struct cache_tree *tree,
                                               const struct synod_cache_node *previous);

#endif
