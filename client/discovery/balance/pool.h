/*
 * A pool: the targets of one zone in an array, with constant time for updates and draws.
 *
 * The array is divided into segments.  Suspects come after all other targets, so a pick includes or
 * excludes them by the length that it uses.  For draws by weight each of the two parts has a
 * segment for every power of two of the weights.  A draw chooses a segment by its weight and then
 * samples in it with rejection, which accepts at least every second attempt (Y. Matias, J. Vitter
 * and W.-C. Ni, "Dynamic Generation of Discrete Random Variates", 1993).
 */
#ifndef CLIENT_DISCOVERY_POOL_H
#define CLIENT_DISCOVERY_POOL_H

#include "client/discovery/balance/balance.h"
#include "client/discovery/balance/ring.h"
#include "shared/base/hash_map.h"

#define POOL_CLASSES  16 /* weights have 16 bits */
#define POOL_SEGMENTS (2 * POOL_CLASSES)

/* A target, and beside it what picking reads: two fit into a line of the cache. */
struct entry {
	struct target *target;
	struct health *health;
	uint64_t warm_ms;       /* when its slow start is over */
	uint32_t suspect_epoch; /* as in struct slate_change */
	uint16_t weight;
	uint16_t tag; /* of the target's key */
};

struct zone;

/* A target in one slate.  Unlike the pool's copy of its entry, it does not move. */
struct candidate {
	struct ring_item item; /* first, so that an item can be cast to its candidate */
	struct entry entry;
	struct zone *zone; /* NULL: the own zone */
	struct hash_entry by_health;
	uint32_t position; /* in its pool */
	uint32_t segment;
};

/* A zeroed pool is empty. */
struct pool {
	struct entry *entries;
	uint32_t ends[POOL_SEGMENTS];
	uint64_t weights[POOL_SEGMENTS];
	uint64_t totals[2];            /* of the weights: without and with suspects */
	struct candidate **candidates; /* of each entry */
	size_t entry_capacity;
	size_t candidate_capacity;
	struct ring rings[2]; /* of the other targets, and of the suspects; kept by the slate */
};

void pool_fini(struct pool *pool);

static inline size_t
pool_count(const struct pool *pool, bool with_suspects)
{
	return pool->ends[with_suspects ? POOL_SEGMENTS - 1 : POOL_CLASSES - 1];
}

/* Return the segment for ENTRY.  pool_draw() works only in pools with IS_WEIGHTED. */
uint32_t pool_segment_of(const struct entry *entry, bool is_weighted);

/* Make room for one more.  Returns false when memory runs out. */
bool pool_reserve(struct pool *pool);

/* Add CANDIDATE, whose entry and segment are set, after pool_reserve(). */
void pool_insert(struct pool *pool, struct candidate *candidate);
void pool_remove(struct pool *pool, const struct candidate *candidate);

/* Take note of a new entry of CANDIDATE in the same segment.  It keeps its position. */
void pool_update(struct pool *pool, const struct candidate *candidate);

/* Draw in proportion to the weights.  OFFSET is a random number below one of the totals. */
const struct entry *pool_draw(const struct pool *pool, uint64_t offset, struct chance *chance);

#endif
