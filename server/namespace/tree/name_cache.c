/* Keeps the most recently used listings of names. */
#include "server/namespace/tree/name_cache.h"

#include "shared/base/check.h"

static bool
is_at(const struct cached_names *entry, struct slice path)
{
	return entry->used != 0 && slice_equal(buffer_slice(&entry->path), path);
}

/* Return the entry for PATH, or else the least recently used one. */
static struct cached_names *
entry_for(struct name_cache *cache, struct slice path)
{
	struct cached_names *oldest = &cache->entries[0];

	for (unsigned i = 0; i < NAME_CACHE_ENTRIES; i++) {
		struct cached_names *entry = &cache->entries[i];

		if (is_at(entry, path))
			return entry;
		if (entry->used < oldest->used)
			oldest = entry;
	}
	return oldest;
}

const struct buffer *
name_cache_find(struct name_cache *cache, struct slice path, const struct node_stat *parent)
{
	struct cached_names *entry = entry_for(cache, path);

	if (!is_at(entry, path) || entry->created != parent->created ||
	    entry->children_modified != parent->children_modified)
		return NULL;
	entry->used = ++cache->uses;
	return &entry->items;
}

void
name_cache_add(struct name_cache *cache, struct slice path, const struct node_stat *parent,
               struct slice items)
{
	struct cached_names *entry = entry_for(cache, path);

	if (parent->children < NAME_CACHE_COUNT_MIN)
		return;
	buffer_clear(&entry->path);
	buffer_append(&entry->path, path.bytes, path.size);
	buffer_clear(&entry->items);
	buffer_append(&entry->items, items.bytes, items.size);
	CHECK(!entry->path.failed);
	CHECK(!entry->items.failed);
	entry->created = parent->created;
	entry->children_modified = parent->children_modified;
	entry->used = ++cache->uses;
}

void
name_cache_fini(struct name_cache *cache)
{
	for (unsigned i = 0; i < NAME_CACHE_ENTRIES; i++) {
		buffer_fini(&cache->entries[i].path);
		buffer_fini(&cache->entries[i].items);
	}
}
