/*
 * The ring of consistent hashing, in a sorted array with gaps.
 *
 * Of consecutive slots with the same item, the last is the point and the others are its gap.  The
 * slots after the last point, of which there is at least one, hold END.
 */
#include "client/discovery/balance/ring.h"

#include <stdlib.h>
#include <string.h>

#define SPARE_SLOTS 4

struct ring_point {
	uint64_t at;
	const struct ring_item *item;
	float inverse_weight;
};

#define END ((struct ring_point){.at = UINT64_MAX})

void
ring_fini(struct ring *ring)
{
	free(ring->points);
	*ring = (struct ring){0};
}

static size_t
home_of(size_t home_count, uint64_t place)
{
	return (size_t)((place >> 32) * home_count >> 32);
}

static bool
is_gap(const struct ring_point *slot)
{
	return slot[0].item == slot[1].item;
}

/* ---- resizing ---- */

/* Lay RING out for HOME_COUNT homes in POINTS, unless that is NULL.  Returns the slots needed. */
static size_t
lay_out(const struct ring *ring, size_t home_count, struct ring_point *points)
{
	size_t used = 0;

	for (size_t i = 0; i + 1 < ring->size; i++) {
		size_t home = home_of(home_count, ring->points[i].at);

		if (is_gap(&ring->points[i]))
			continue;
		do {
			if (points != NULL)
				points[used] = ring->points[i];
		} while (used++ < home);
	}
	return used;
}

/* Make the ring a third full.  A fuller one displaces more points, which slows probes down. */
static bool
resize(struct ring *ring)
{
	size_t home_count = 3 * ring->count + SPARE_SLOTS;
	size_t used = lay_out(ring, home_count, NULL);
	size_t size = home_count + (used > home_count ? 2 * (used - home_count) : 0) + SPARE_SLOTS;
	struct ring_point *points = calloc(size, sizeof *points);

	if (points == NULL)
		return false;
	for (size_t i = lay_out(ring, home_count, points); i < size; i++)
		points[i] = END;
	free(ring->points);
	*ring = (struct ring){points, size, home_count, ring->count};
	return true;
}

/* ---- updates ---- */

static struct ring_point
point_of(const struct ring_item *item)
{
	return (struct ring_point){item->key, item, 1.0F / (float)item->weight};
}

static bool
precedes(const struct ring_point *point, const struct ring_item *item)
{
	if (point->at != item->key)
		return point->at < item->key;
	return point->item != NULL && strcmp(point->item->id, item->id) < 0;
}

/* Return the slot where ITEM is, or belongs. */
static size_t
slot_of(const struct ring *ring, const struct ring_item *item)
{
	size_t slot = home_of(ring->home_count, item->key);

	while (precedes(&ring->points[slot], item))
		slot++;
	return slot;
}

/* Write POINT to SLOT and to the slots before it that have the same item. */
static void
overwrite(struct ring *ring, size_t slot, struct ring_point point)
{
	const struct ring_item *old = ring->points[slot].item;

	do
		ring->points[slot] = point;
	while (slot > 0 && ring->points[--slot].item == old);
}

bool
ring_insert(struct ring *ring, struct ring_item *item)
{
	bool is_full =
		2 * ring->count >= ring->home_count || ring->points[ring->size - 2].item != NULL;
	size_t slot, gap;

	if (is_full && !resize(ring))
		return false;
	slot = gap = slot_of(ring, item);
	while (!is_gap(&ring->points[gap]))
		gap++;
	memmove(&ring->points[slot + 1], &ring->points[slot], (gap - slot) * sizeof *ring->points);
	overwrite(ring, slot, point_of(item));
	ring->count++;
	return true;
}

void
ring_remove(struct ring *ring, const struct ring_item *item)
{
	struct ring_point *points = ring->points;
	size_t gap = slot_of(ring, item);

	overwrite(ring, gap, points[gap + 1]);
	/* Displaced points move one slot towards their homes. */
	for (; points[gap].item != NULL && home_of(ring->home_count, points[gap].at) <= gap; gap++)
		points[gap + 1] = points[gap + 2];
	ring->count--;
	if (6 * ring->count + 2 * SPARE_SLOTS < ring->home_count)
		resize(ring); /* without memory, the gaps stay long */
}

void
ring_reweigh(struct ring *ring, const struct ring_item *item)
{
	overwrite(ring, slot_of(ring, item), point_of(item));
}

/* ---- lookups ---- */

/* Return the first point at or after PLACE, clockwise. */
static inline const struct ring_point *
successor(const struct ring *ring, uint64_t place)
{
	const struct ring_point *point = &ring->points[home_of(ring->home_count, place)];

	point += point->at < place; /* the usual step, without a branch */
	while (point->at < place)
		point++;
	return point->item != NULL ? point : ring->points;
}

static bool
qualifies(const struct ring_search *search, const struct ring_item *item, bool needs_room)
{
	return (search->is_included == NULL || search->is_included(search->context, item)) &&
	       (!needs_room || search->has_room(search->context, item));
}

/* Return the first point of RING at or after PLACE that qualifies, or NULL. */
static const struct ring_point *
walk(const struct ring_search *search, const struct ring *ring, uint64_t place, bool needs_room)
{
	const struct ring_point *point = successor(ring, place);

	for (size_t step = 0; step < ring->count; step++) {
		if (qualifies(search, point->item, needs_room))
			return point;
		while (is_gap(point))
			point++;
		point = point[1].item != NULL ? point + 1 : ring->points;
	}
	return NULL;
}

static bool
is_nearer(const struct ring_point *a, const struct ring_point *b, uint64_t place)
{
	return a->at != b->at ? a->at - place < b->at - place : precedes(a, b->item);
}

/* Like walk(), in all the rings. */
static const struct ring_point *
walk_all(const struct ring_search *search, uint64_t place, bool needs_room)
{
	bool takes_any = search->is_included == NULL && !needs_room;
	const struct ring_point *nearest = NULL;

	for (size_t i = 0; i < search->ring_count; i++) {
		const struct ring_point *point =
			takes_any ? successor(search->rings[i], place)
				  : walk(search, search->rings[i], place, needs_room);

		if (point != NULL && (nearest == NULL || is_nearer(point, nearest, place)))
			nearest = point;
	}
	return nearest;
}

struct probes {
	const struct ring_point *points[RING_PROBES];
	uint64_t ranks[RING_PROBES]; /* UINT64_MAX: the item has no room */
};

/* Order probes by their distance, and then by their index, which is the lower half of the result.
 * The bits of floats that are not negative are in the same order as their values. */
static uint64_t
rank_of(const struct ring_point *point, uint64_t place, unsigned index)
{
	float distance = (float)((point->at - place) >> 1) * point->inverse_weight;
	uint32_t bits;

	memcpy(&bits, &distance, sizeof bits);
	return (uint64_t)bits << 32 | index;
}

/* Returns false if the search includes no item. */
static bool
probe(const struct ring_search *search, uint64_t low, uint64_t high, struct probes *probes)
{
	bool is_one_ring = search->ring_count == 1 && search->is_included == NULL;
	uint64_t place = low;

	/* Double hashing; an odd step never comes back to the same place. */
	for (unsigned i = 0; i < RING_PROBES; i++, place += high | 1) {
		const struct ring_point *point = is_one_ring ? successor(search->rings[0], place)
		                                             : walk_all(search, place, false);

		if (point == NULL)
			return false;
		probes->points[i] = point;
		probes->ranks[i] = rank_of(point, place, i);
	}
	return true;
}

static uint32_t
nearest_probe(const struct probes *probes)
{
	uint64_t least = probes->ranks[0];

	for (unsigned i = 1; i < RING_PROBES; i++)
		least = probes->ranks[i] < least ? probes->ranks[i] : least;
	return (uint32_t)least;
}

const struct ring_item *
ring_find(const struct ring_search *search, uint64_t low, uint64_t high)
{
	const struct ring_point *next;
	struct probes probes;

	if (!probe(search, low, high, &probes))
		return NULL;
	for (unsigned i = 0; i < RING_PROBES; i++) {
		unsigned nearest = nearest_probe(&probes);

		if (search->has_room(search->context, probes.points[nearest]->item))
			return probes.points[nearest]->item;
		probes.ranks[nearest] = UINT64_MAX;
	}
	next = walk_all(search, low, true);
	return next != NULL ? next->item : NULL;
}
