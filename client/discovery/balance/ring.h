/*
 * The ring of consistent hashing with several probes: which of many a key belongs to.
 *
 * Each item is one point, at its own key.  A key is hashed to RING_PROBES places; of
 * the items that follow these clockwise the nearest has it (B. Appleton and M. O'Reilly,
 * "Multi-probe consistent hashing", 2015).  With 21 probes the largest share is about
 * 1.05 of the mean, for which a ring of one probe needs hundreds of points per item.
 * Distances are divided by the weights: exact while no weight is much above the mean,
 * because an item owns no more than its own gap and what the probes find in it.
 *
 * The points are sorted in an array with gaps.  Each is at the slot that its key is proportional
 * to (its home), or directly after its predecessor.  A gap repeats the next point, so a probe
 * usually finds its successor in the first slot that it reads.  For evenly spread keys an update
 * takes amortized constant time.  Results do not depend on the order of the updates.
 */
#ifndef CLIENT_DISCOVERY_RING_H
#define CLIENT_DISCOVERY_RING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define RING_PROBES 21

/* It belongs to the caller, and may be in several rings. */
struct ring_item {
	uint64_t key;   /* evenly spread, such as a hash */
	const char *id; /* unique; orders items with the same key */
	uint32_t weight;
};

struct ring_point;

/* A zeroed ring is empty. */
struct ring {
	struct ring_point *points;
	size_t size;       /* of POINTS: the homes, and room for points displaced beyond them */
	size_t home_count; /* less than 2^32 */
	size_t count;
};

/* Free the memory and leave the ring empty. */
void ring_fini(struct ring *ring);

/* Add ITEM.  Returns false, and changes nothing, when memory runs out. */
bool ring_insert(struct ring *ring, struct ring_item *item);

/* Remove ITEM, or take note of its new weight.  It must be in the ring. */
void ring_remove(struct ring *ring, const struct ring_item *item);
void ring_reweigh(struct ring *ring, const struct ring_item *item);

typedef bool ring_test(void *context, const struct ring_item *item);

/* Several rings, searched as if their items were in one. */
struct ring_search {
	const struct ring *const *rings; /* none is empty */
	size_t ring_count;
	ring_test *is_included; /* other items are treated as absent; NULL: all are included */
	ring_test *has_room;
	void *context;
};

/*
 * Return the item with room to which the key of the hash LOW, HIGH belongs: the nearest of the
 * probes, else the next one clockwise.  Returns NULL if none has room.
 */
const struct ring_item *ring_find(const struct ring_search *search, uint64_t low, uint64_t high);

#endif
