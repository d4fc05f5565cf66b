/* Encodes deferred rows, and indexes them by key and by owner. */
#include "server/namespace/deferred/entry.h"

#include <stdlib.h>
#include <string.h>

#include "shared/base/check.h"
#include "shared/protocol/pack.h"

/* The allocator's header and rounding, and a share of the hash map's buckets. */
#define ENTRY_OVERHEAD 28

/* The numbers of struct node_row that are packed.  The others are zero in a deferred row. */
#define EACH_NUMBER(action)                                                                        \
	action(stat.created) action(stat.modified) action(stat.children_modified)                  \
		action(stat.version) action(stat.children_version) action(stat.access_version)     \
			action(stat.created_ms) action(stat.modified_ms) action(stat.sequence)     \
				action(stat.ttl_ms) action(stat.token) action(stat.mode)           \
					action(child_bytes)

void
deferred_entry_key_append(struct buffer *out, struct slice parent, struct slice name)
{
	buffer_append(out, parent.bytes, parent.size);
	buffer_append(out, "", 1);
	buffer_append(out, name.bytes, name.size);
	CHECK(!out->failed);
}

void
deferred_entry_owner_append(struct buffer *out, uint64_t owner)
{
	uint8_t bytes[ENTRY_OWNER_SIZE];

	for (unsigned i = 0; i < ENTRY_OWNER_SIZE; i++)
		bytes[i] = (uint8_t)(owner >> 8 * (ENTRY_OWNER_SIZE - 1 - i));
	buffer_append(out, bytes, sizeof bytes);
}

static uint64_t
owner_of(const struct deferred_entry *entry)
{
	uint64_t owner = 0;

	for (unsigned i = 0; i < ENTRY_OWNER_SIZE; i++)
		owner = owner << 8 | entry->bytes[i];
	return owner;
}

struct slice
deferred_entry_key(const struct deferred_entry *entry)
{
	return (struct slice){entry->bytes + ENTRY_OWNER_SIZE, entry->key_size};
}

size_t
deferred_entry_encode(struct buffer *out, const struct node_row *row)
{
	uint64_t words[ROW_ZXID_COUNT];
	struct slice zxids = node_row_zxids(&row->stat, words);
	struct node_row stored = *row;

	stored.stat.access_version = node_row_access_version(&row->stat);
	deferred_entry_owner_append(out, row->stat.owner);
	deferred_entry_key_append(out, row->parent, row->name);
#define PACK(field) pack_u64(out, stored.field);
	EACH_NUMBER(PACK)
#undef PACK
	pack_u64(out, row->stat.kind);
	pack_binary(out, row->data);
	if (zxids.size > 0)
		pack_binary(out, zxids);
	CHECK(!out->failed);
	return row->parent.size + 1 + row->name.size;
}

struct deferred_entry *
deferred_entry_new(struct slice bytes, size_t key_size, bool has_row)
{
	struct deferred_entry *entry;

	if (key_size > UINT16_MAX || bytes.size < ENTRY_OWNER_SIZE + key_size)
		return NULL;
	entry = check_malloc(sizeof *entry + bytes.size);
	*entry = (struct deferred_entry){
		.size = (uint32_t)bytes.size, .key_size = (uint16_t)key_size, .has_row = has_row};
	memcpy(entry->bytes, bytes.bytes, bytes.size);
	return entry;
}

bool
deferred_entry_overwrite(struct deferred_entry *entry, struct slice bytes)
{
	if (bytes.size != entry->size || memcmp(bytes.bytes, entry->bytes, ENTRY_OWNER_SIZE) != 0)
		return false;
	memcpy(entry->bytes, bytes.bytes, bytes.size);
	return true;
}

bool
deferred_entry_decode(const struct deferred_entry *entry, struct node_row *row)
{
	struct slice key = deferred_entry_key(entry);
	const uint8_t *separator = memchr(key.bytes, 0, key.size);
	const uint8_t *columns = key.bytes + key.size;
	struct cursor cursor;

	if (separator == NULL)
		return false;
	*row = (struct node_row){
		.parent = {key.bytes, (size_t)(separator - key.bytes)},
		.name = {separator + 1, (size_t)(columns - separator - 1)},
		.stat.owner = owner_of(entry),
	};
	cursor_init(&cursor, (struct slice){columns, entry->size - ENTRY_OWNER_SIZE - key.size});
#define UNPACK(field) row->field = cursor_u64(&cursor);
	EACH_NUMBER(UNPACK)
#undef UNPACK
	row->stat.kind = (uint8_t)cursor_u64(&cursor);
	row->data = cursor_binary(&cursor);
	row->stat.has_data = row->data.bytes != NULL;
	row->stat.data_size = row->data.size;
	if (cursor.at != cursor.end)
		node_row_take_zxids(&row->stat, cursor_binary(&cursor));
	return !cursor.failed;
}

/* ---- the set ---- */

static struct slice
key_of_item(const void *item)
{
	return deferred_entry_key(item);
}

static struct slice
owner_and_key_of_item(const void *item)
{
	const struct deferred_entry *entry = item;

	return (struct slice){entry->bytes, ENTRY_OWNER_SIZE + (size_t)entry->key_size};
}

void
entry_set_init(struct entry_set *set)
{
	*set = (struct entry_set){.in_order.key_of = key_of_item,
	                          .by_owner.key_of = owner_and_key_of_item};
}

void
entry_set_fini(struct entry_set *set)
{
	HASH_MAP_EACH (link, &set->by_key)
		free(HASH_ITEM(link, struct deferred_entry, by_key));
	hash_map_fini(&set->by_key);
	sorted_set_fini(&set->in_order);
	sorted_set_fini(&set->by_owner);
	set->entry_bytes = 0;
	set->changes++;
}

struct deferred_entry *
entry_set_find(const struct entry_set *set, struct slice key)
{
	HASH_MAP_EACH_MATCH (link, &set->by_key, hash_bytes(key)) {
		struct deferred_entry *entry = HASH_ITEM(link, struct deferred_entry, by_key);

		if (slice_equal(deferred_entry_key(entry), key))
			return entry;
	}
	return NULL;
}

void
entry_set_add(struct entry_set *set, struct deferred_entry *entry)
{
	hash_map_insert(&set->by_key, &entry->by_key, hash_bytes(deferred_entry_key(entry)));
	sorted_set_insert(&set->in_order, entry);
	if (owner_of(entry) != 0)
		sorted_set_insert(&set->by_owner, entry);
	set->entry_bytes += sizeof *entry + entry->size + ENTRY_OVERHEAD;
	set->changes++;
}

void
entry_set_remove(struct entry_set *set, struct deferred_entry *entry)
{
	hash_map_remove(&set->by_key, &entry->by_key);
	sorted_set_remove(&set->in_order, entry);
	if (owner_of(entry) != 0)
		sorted_set_remove(&set->by_owner, entry);
	set->entry_bytes -= sizeof *entry + entry->size + ENTRY_OVERHEAD;
	set->changes++;
}

size_t
entry_set_bytes(const struct entry_set *set)
{
	return set->entry_bytes + sorted_set_bytes(&set->in_order) +
	       sorted_set_bytes(&set->by_owner);
}
