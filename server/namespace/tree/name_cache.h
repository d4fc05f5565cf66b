/*
 * The names of the children of a few large nodes, encoded as the items of a LIST result.
 *
 * Clients of ZooKeeper's protocol list a node again after each notification, and all of them at
 * once. An entry is valid while its parent has the same creation revision and the same revision of
 * the last change to its set of children, so writes need not know about the cache.  It is local to
 * a member, so only a standalone read may use it.
 */
#ifndef SERVER_NAMESPACE_TREE_NAME_CACHE_H
#define SERVER_NAMESPACE_TREE_NAME_CACHE_H

#include "shared/protocol/protocol.h"

#define NAME_CACHE_ENTRIES   4  /* each has at most one page */
#define NAME_CACHE_COUNT_MIN 64 /* shorter listings are cheap, and would evict the long ones */

struct cached_names {
	struct buffer path;
	uint64_t created, children_modified;
	struct buffer items;
	uint64_t used; /* name_cache.uses at the last use */
};

struct name_cache {
	struct cached_names entries[NAME_CACHE_ENTRIES];
	uint64_t uses;
};

/* Return the items for all children of PARENT, the node at PATH, or NULL. */
const struct buffer *name_cache_find(struct name_cache *cache, struct slice path,
                                     const struct node_stat *parent);

/* Copy ITEMS, which must be those for all children of PARENT. */
void name_cache_add(struct name_cache *cache, struct slice path, const struct node_stat *parent,
                    struct slice items);

void name_cache_fini(struct name_cache *cache);

#endif
