/* Nodes in memory, and the LRU cache that holds them. */
#ifndef SERVER_NAMESPACE_TREE_CACHE_H
#define SERVER_NAMESPACE_TREE_CACHE_H

#include <sys/queue.h>

#include "server/namespace/namespace.h"
#include "shared/base/hash_map.h"

struct node {
	struct hash_entry by_path;
	struct node *newer, *older; /* the LRU list */
	struct state_hash hash;     /* its term of the state hash; zero if absent */
	struct state_hash data_hash;
	struct node_stat stat;
	/* The children that were created while it was in the cache, and are still there. */
	LIST_HEAD(, node) new_children;
	uint64_t new_child_count;
	LIST_ENTRY(node) sibling;
	struct node *parent; /* NULL unless it is in that list */
	uint8_t *data;
	size_t data_capacity;
	uint64_t pin;         /* it is pinned while this equals that of the cache */
	uint64_t era;         /* the newest cut above it at its creation: cut.c */
	uint64_t child_bytes; /* data size of its children; kept only below a quota */
	uint64_t large;       /* id of the data in schema_large.sql; 0: inline */
	bool exists;          /* false: deleted, and kept until its row is deleted too */
	bool has_row;         /* in the table, or deferred */
	bool has_indexed_row; /* which no deferred row may override */
	bool is_dirty;
	bool has_new_data; /* not yet written to its row */
	uint16_t path_size;
	char path[];
};

struct node_cache {
	struct hash_map nodes;
	size_t count_max;
	size_t bytes;
	size_t bytes_max;
	struct node *newest, *oldest;
	struct node **dirty; /* in the order of their first change */
	size_t dirty_count;
	size_t dirty_capacity;
	size_t dirty_bytes;     /* of their data */
	uint64_t dirty_parents; /* a Bloom filter of their parents' paths */
	uint64_t pin;
	size_t pinned_count, pinned_bytes;
	uint64_t lookups, hits;
};

void cache_init(struct node_cache *cache, size_t count_max, size_t bytes_max);
void cache_fini(struct node_cache *cache);
struct node *cache_find(struct node_cache *cache, struct slice path); /* and mark it as used */
struct node *cache_add(struct node_cache *cache, struct slice path);  /* absent, clean */
void cache_remove(struct node_cache *cache, struct node *node);       /* not dirty: CHECKed */
void cache_mark_dirty(struct node_cache *cache, struct node *node);
/* Return false only if no child of PARENT is dirty. */
bool cache_may_have_dirty_child(const struct node_cache *cache, struct slice parent);
/* Remove the first COUNT nodes from `dirty`, after they have been written. */
void cache_forget_dirty(struct node_cache *cache, size_t count);
void cache_set_data(struct node_cache *cache, struct node *node, struct slice data);
void cache_discard(struct node_cache *cache);                         /* everything, dirty or not */
void cache_remove_below(struct node_cache *cache, struct slice path); /* none is dirty */
bool cache_is_full(const struct node_cache *cache);
/* A pinned node is not evicted, and does not count against the limits. */
void cache_pin(struct node_cache *cache, struct node *node);
void cache_unpin_all(struct node_cache *cache);
/* Return the node to evict from a full cache. */
struct node *cache_victim(struct node_cache *cache);

/*
 * The children of a lock or of a new node are usually all in the cache.  The database is then not
 * needed to list them, or to find that a name is free.
 */
void cache_link_child(struct node *parent, struct node *child); /* which has just been created */
void cache_unlink_child(struct node *child);                    /* which no longer exists */
/* Return the node at PATH if it is in the cache, and `new_children` has all of its children. */
const struct node *cache_find_complete(const struct node_cache *cache, struct slice path);

size_t node_bytes(const struct node *node); /* as charged to the cache */
struct slice node_path(const struct node *node);
struct slice node_data(const struct node *node);

#endif
