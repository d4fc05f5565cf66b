/* The hash map: at most one entry per bucket on average, doubled when it is full. */
#include "shared/base/hash_map.h"

#include <ctype.h>
#include <stdlib.h>
#include <xxhash.h>

#include "shared/base/check.h"

#define FIRST_BUCKET_MAX 4 /* entries that a map holds before it allocates */
#define BUCKETS_MIN      16

uint64_t
hash_bytes(struct slice bytes)
{
	return XXH3_64bits(bytes.bytes, bytes.size);
}

void
hash_map_fini(struct hash_map *map)
{
	free(map->buckets);
	*map = (struct hash_map){0};
}

static struct hash_entry **
bucket_of(struct hash_map *map, uint64_t hash)
{
	return map->buckets != NULL ? &map->buckets[hash & map->mask] : &map->first_bucket;
}

static void
link_entry(struct hash_map *map, struct hash_entry *entry)
{
	struct hash_entry **bucket = bucket_of(map, entry->hash);

	entry->next = *bucket;
	*bucket = entry;
}

static void
grow(struct hash_map *map)
{
	size_t bucket_count = map->buckets != NULL ? 2 * (map->mask + 1) : BUCKETS_MIN;
	struct hash_map grown = {.mask = bucket_count - 1, .count = map->count};

	grown.buckets = calloc(bucket_count, sizeof *grown.buckets);
	if (grown.buckets == NULL)
		return;
	HASH_MAP_EACH (entry, map)
		link_entry(&grown, entry);
	free(map->buckets);
	*map = grown;
}

void
hash_map_insert(struct hash_map *map, struct hash_entry *entry, uint64_t hash)
{
	if (map->count > map->mask && map->count >= FIRST_BUCKET_MAX)
		grow(map);
	entry->hash = hash;
	link_entry(map, entry);
	map->count++;
}

void
hash_map_remove(struct hash_map *map, struct hash_entry *entry)
{
	struct hash_entry **link = bucket_of(map, entry->hash);

	while (*link != entry) {
		CHECK(*link != NULL);
		link = &(*link)->next;
	}
	*link = entry->next;
	map->count--;
}

struct hash_entry *
hash_map_next(const struct hash_map *map, const struct hash_entry *entry)
{
	if (entry != NULL && entry->next != NULL)
		return entry->next;
	if (map->buckets == NULL)
		return entry == NULL ? map->first_bucket : NULL;
	if (map->count == 0)
		return NULL;
	for (size_t i = entry != NULL ? (entry->hash & map->mask) + 1 : 0; i <= map->mask; i++)
		if (map->buckets[i] != NULL)
			return map->buckets[i];
	return NULL;
}

uint64_t
hash_without_case(const char *name)
{
	uint64_t hash = 0;

	for (; *name != '\0'; name++)
		hash = hash * 31 + (unsigned)tolower((unsigned char)*name);
	return hash_integer(hash);
}
