/* The segmented array of a pool.  An update moves at most one entry for each segment. */
#include "client/discovery/balance/pool.h"

#include <stdlib.h>

#include "shared/base/array.h"

void
pool_fini(struct pool *pool)
{
	free(pool->entries);
	free(pool->candidates);
	ring_fini(&pool->rings[0]);
	ring_fini(&pool->rings[1]);
}

uint32_t
pool_segment_of(const struct entry *entry, bool is_weighted)
{
	uint32_t segment = entry->suspect_epoch != 0 ? POOL_CLASSES : 0;

	for (unsigned weight = entry->weight; is_weighted && weight > 1; weight /= 2)
		segment++;
	return segment;
}

bool
pool_reserve(struct pool *pool)
{
	size_t needed = pool_count(pool, true) + 1;

	return ARRAY_TRY_RESERVE(pool->entries, pool->entry_capacity, needed) &&
	       ARRAY_TRY_RESERVE(pool->candidates, pool->candidate_capacity, needed);
}

static void
put_at(struct pool *pool, struct candidate *candidate, uint32_t position)
{
	pool->entries[position] = candidate->entry;
	pool->candidates[position] = candidate;
	candidate->position = position;
}

static void
add_weight(struct pool *pool, uint32_t segment, int64_t weight)
{
	pool->weights[segment] += (uint64_t)weight;
	pool->totals[true] += (uint64_t)weight;
	if (segment < POOL_CLASSES)
		pool->totals[false] += (uint64_t)weight;
}

void
pool_insert(struct pool *pool, struct candidate *candidate)
{
	/* The first entry of each later segment becomes its last. */
	for (uint32_t segment = POOL_SEGMENTS - 1; segment > candidate->segment; segment--) {
		uint32_t begin = pool->ends[segment - 1], end = pool->ends[segment]++;

		if (begin != end)
			put_at(pool, pool->candidates[begin], end);
	}
	put_at(pool, candidate, pool->ends[candidate->segment]++);
	add_weight(pool, candidate->segment, candidate->entry.weight);
}

void
pool_remove(struct pool *pool, const struct candidate *candidate)
{
	uint32_t hole = candidate->position;

	/* The last entry of this and each later segment fills the hole. */
	for (uint32_t segment = candidate->segment; segment < POOL_SEGMENTS; segment++) {
		uint32_t last = --pool->ends[segment];

		if (last != hole)
			put_at(pool, pool->candidates[last], hole);
		hole = last;
	}
	add_weight(pool, candidate->segment, -(int64_t)candidate->entry.weight);
}

void
pool_update(struct pool *pool, const struct candidate *candidate)
{
	struct entry *entry = &pool->entries[candidate->position];

	add_weight(pool, candidate->segment, (int64_t)candidate->entry.weight - entry->weight);
	*entry = candidate->entry;
}

const struct entry *
pool_draw(const struct pool *pool, uint64_t offset, struct chance *chance)
{
	uint32_t segment = 0, begin, count, weight_limit;

	while (offset >= pool->weights[segment])
		offset -= pool->weights[segment++];
	begin = segment > 0 ? pool->ends[segment - 1] : 0;
	count = pool->ends[segment] - begin;
	weight_limit = 2U << segment % POOL_CLASSES;
	for (;;) {
		uint64_t random = chance_next(chance);
		const struct entry *entry =
			&pool->entries[begin + scale((uint32_t)(random >> 32), count)];

		if (scale((uint32_t)random, weight_limit) < entry->weight)
			return entry;
	}
}
