/*
 * An intrusive hash map with separate chaining.
 *
 * Each item embeds a struct hash_entry.  The map stores hashes, not keys: a lookup visits the items
 * with a given hash, and the caller compares their keys.  hash_integer() never collides, so items
 * with an integer key need no comparison.
 *
 *     HASH_MAP_EACH_MATCH (entry, &cache->nodes, hash_bytes(path)) {
 *             struct node *node = HASH_ITEM(entry, struct node, by_path);
 *
 *             if (slice_equal(node_path(node), path))
 *                     return node;
 *     }
 *
 * A zeroed map is empty.  Insertion cannot fail: without memory for more buckets, the chains get
 * longer.  The order of iteration depends on the map's history, so replicated state must not depend
 * on it.
 */
#ifndef SHARED_BASE_HASH_MAP_H
#define SHARED_BASE_HASH_MAP_H

#include <stddef.h>
#include <stdint.h>

#include "shared/base/buffer.h"

struct hash_entry {
	struct hash_entry *next;
	uint64_t hash;
};

struct hash_map {
	struct hash_entry **buckets; /* NULL until the map outgrows `first_bucket` */
	struct hash_entry *first_bucket;
	size_t mask; /* the number of buckets, less one */
	size_t count;
};

/* The item of type TYPE whose field MEMBER is ENTRY; NULL if ENTRY is NULL. */
#define HASH_ITEM(entry, type, member) ((type *)hash_item((entry), offsetof(type, member)))

/* Visit the entries with HASH.  Leave the loop after changing the map. */
#define HASH_MAP_EACH_MATCH(entry, map, hash)                                                      \
	for (struct hash_entry *entry = hash_map_find((map), (hash)); entry != NULL;               \
	     entry = hash_map_find_next(entry))

/* Visit every entry.  The body may remove and free the current item, but must not insert. */
#define HASH_MAP_EACH(entry, map)                                                                  \
	for (struct hash_entry *entry = hash_map_next((map), NULL), *entry##_next = NULL;          \
	     entry != NULL && (entry##_next = hash_map_next((map), entry), 1);                     \
	     entry = entry##_next)

/* Free the buckets and leave the map empty.  The items belong to the caller. */
void hash_map_fini(struct hash_map *map);

/* Add ENTRY, which must not be in a map.  Several entries may have the same hash. */
void hash_map_insert(struct hash_map *map, struct hash_entry *entry, uint64_t hash);

/* Remove ENTRY, which must be in MAP. */
void hash_map_remove(struct hash_map *map, struct hash_entry *entry);

/* The entry after ENTRY in iteration order, or the first if ENTRY is NULL; NULL at the end. */
struct hash_entry *hash_map_next(const struct hash_map *map, const struct hash_entry *entry);

uint64_t hash_bytes(struct slice bytes);

/* Names that strcasecmp() finds equal have the same hash. */
uint64_t hash_without_case(const char *name);

/* Mix the bits of KEY.  Each step is invertible, so different keys give different hashes. */
static inline uint64_t
hash_integer(uint64_t key)
{
	key = (key ^ key >> 32) * UINT64_C(0x9e3779b97f4a7c15);
	key = (key ^ key >> 29) * UINT64_C(0x9e3779b97f4a7c15);
	return key ^ key >> 32;
}

static inline void *
hash_item(const struct hash_entry *entry, size_t offset)
{
	return entry != NULL ? (char *)entry - offset : NULL;
}

static inline struct hash_entry *
hash_chain_find(struct hash_entry *entry, uint64_t hash)
{
	while (entry != NULL && entry->hash != hash)
		entry = entry->next;
	return entry;
}

/* An entry with HASH, or NULL. */
static inline struct hash_entry *
hash_map_find(const struct hash_map *map, uint64_t hash)
{
	return hash_chain_find(
		map->buckets != NULL ? map->buckets[hash & map->mask] : map->first_bucket, hash);
}

/* The next entry with the same hash as ENTRY, or NULL. */
static inline struct hash_entry *
hash_map_find_next(const struct hash_entry *entry)
{
	return hash_chain_find(entry->next, entry->hash);
}

#endif
