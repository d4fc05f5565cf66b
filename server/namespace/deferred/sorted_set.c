/* A set of items in the order of their keys. */
#include "server/namespace/deferred/sorted_set.h"

#include <stdlib.h>
#include <string.h>

#include "shared/base/array.h"
#include "shared/base/check.h"

#define BLOCK_ITEMS 128

#define BOUND_BYTES 51

/*
 * A search is dominated by cache misses, so the array of blocks has the start of each block's last
 * key, and most comparisons touch no item.
 */
struct sorted_block {
	void **items;
	uint32_t count;
	uint8_t bound_size;
	uint8_t bound[BOUND_BYTES];
};

void
sorted_set_fini(struct sorted_set *set)
{
	for (size_t i = 0; i < set->block_count; i++)
		free(set->blocks[i].items);
	free(set->blocks);
	*set = (struct sorted_set){.key_of = set->key_of};
}

size_t
sorted_set_bytes(const struct sorted_set *set)
{
	return set->block_count * (sizeof(struct sorted_block) + BLOCK_ITEMS * sizeof(void *));
}

static void
set_bound(const struct sorted_set *set, struct sorted_block *block)
{
	struct slice key = set->key_of(block->items[block->count - 1]);

	block->bound_size = (uint8_t)(key.size < BOUND_BYTES ? key.size : BOUND_BYTES);
	memcpy(block->bound, key.bytes, block->bound_size);
}

static bool
ends_below(const struct sorted_set *set, const struct sorted_block *block, struct slice key)
{
	struct slice start = {key.bytes, key.size < BOUND_BYTES ? key.size : BOUND_BYTES};
	int order = slice_compare((struct slice){block->bound, block->bound_size}, start);

	if (order == 0)
		order = slice_compare(set->key_of(block->items[block->count - 1]), key);
	return order < 0;
}

/* The first block whose last key is not below KEY. */
static size_t
find_block(const struct sorted_set *set, struct slice key)
{
	size_t low = 0, high = set->block_count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (ends_below(set, &set->blocks[middle], key))
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

/* The key is usually near the start of its item. */
static void
prefetch(const char *item)
{
	__builtin_prefetch(item + 24);
	__builtin_prefetch(item + 80);
}

struct sorted_position
sorted_set_seek(const struct sorted_set *set, struct slice key)
{
	size_t number = find_block(set, key);

	if (number == set->block_count)
		return (struct sorted_position){number, 0};
	const struct sorted_block *block = &set->blocks[number];
	size_t low = 0, high = block->count - 1;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		prefetch(block->items[low + (middle - low) / 2]);
		prefetch(block->items[middle + (high - middle + 1) / 2]);
		if (slice_compare(set->key_of(block->items[middle]), key) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return (struct sorted_position){number, low};
}

void *
sorted_set_at(const struct sorted_set *set, struct sorted_position position)
{
	return position.block < set->block_count ? set->blocks[position.block].items[position.index]
	                                         : NULL;
}

struct sorted_position
sorted_set_next(const struct sorted_set *set, struct sorted_position position)
{
	CHECK(position.block < set->block_count);

	if (position.index + 1 < set->blocks[position.block].count)
		return (struct sorted_position){position.block, position.index + 1};
	return (struct sorted_position){position.block + 1, 0};
}

struct sorted_position
sorted_set_previous(const struct sorted_set *set, struct sorted_position position)
{
	if (position.index > 0)
		return (struct sorted_position){position.block, position.index - 1};
	if (position.block == 0)
		return (struct sorted_position){set->block_count, 0};
	return (struct sorted_position){position.block - 1,
	                                set->blocks[position.block - 1].count - 1};
}

static void
add_block(struct sorted_set *set, size_t number)
{
	ARRAY_RESERVE(set->blocks, set->block_capacity, set->block_count + 1);
	memmove(set->blocks + number + 1, set->blocks + number,
	        (set->block_count++ - number) * sizeof *set->blocks);
	set->blocks[number] =
		(struct sorted_block){.items = check_malloc(BLOCK_ITEMS * sizeof(void *))};
}

/* Split the full block of POSITION, and return where POSITION is then. */
static struct sorted_position
split(struct sorted_set *set, struct sorted_position position)
{
	add_block(set, position.block + 1);
	struct sorted_block *lower = &set->blocks[position.block], *upper = lower + 1;

	lower->count = upper->count = BLOCK_ITEMS / 2;
	memcpy(upper->items, lower->items + lower->count, upper->count * sizeof(void *));
	set_bound(set, lower);
	set_bound(set, upper);
	if (position.index < lower->count)
		return position;
	return (struct sorted_position){position.block + 1, position.index - lower->count};
}

void
sorted_set_insert(struct sorted_set *set, void *item)
{
	struct sorted_position position = sorted_set_seek(set, set->key_of(item));
	struct sorted_block *block;

	if (set->block_count == 0) {
		add_block(set, 0);
	} else if (position.block == set->block_count) {
		position.block--;
		position.index = set->blocks[position.block].count;
	}
	if (set->blocks[position.block].count == BLOCK_ITEMS)
		position = split(set, position);
	block = &set->blocks[position.block];
	memmove(block->items + position.index + 1, block->items + position.index,
	        (block->count++ - position.index) * sizeof(void *));
	block->items[position.index] = item;
	if (position.index == block->count - 1)
		set_bound(set, block);
}

void
sorted_set_remove(struct sorted_set *set, const void *item)
{
	struct sorted_position position = sorted_set_seek(set, set->key_of(item));
	struct sorted_block *block;

	CHECK(sorted_set_at(set, position) == item);

	block = &set->blocks[position.block];
	memmove(block->items + position.index, block->items + position.index + 1,
	        (--block->count - position.index) * sizeof(void *));
	if (block->count == 0) {
		free(block->items);
		memmove(block, block + 1, (--set->block_count - position.block) * sizeof *block);
	} else if (position.index == block->count) {
		set_bound(set, block);
	}
}
