/* The changes that lead from one tree of a cache to another. */
#ifndef CLIENT_RECIPES_CACHE_DIFFERENCE_H
#define CLIENT_RECIPES_CACHE_DIFFERENCE_H

#include "client/recipes/cache_tree.h"

/* Zero at first.  The changes point into both trees; the caller frees `changes`. */
struct cache_difference {
	struct synod_cache_change *changes;
	size_t count;
	size_t capacity;
};

/* Compare the paths in TOUCHED, or all paths if it is NULL.  False when memory ran out. */
bool cache_difference_find(struct cache_difference *difference, const struct cache_tree *before,
                           const struct cache_tree *after, const struct cache_tree *touched);

#endif
