/*
 * Draws items in random order, each with a chance proportional to its weight among those that are
 * left.  A draw takes logarithmic time, so the first few items of many are cheap.
 */
#ifndef SERVER_GATEWAY_DNS_SHUFFLE_H
#define SERVER_GATEWAY_DNS_SHUFFLE_H

#include <stddef.h>
#include <stdint.h>

struct shuffle {
	size_t count;
	uint64_t *weights;
	uint64_t *sums; /* a Fenwick tree of the weights that are left, from index 1 */
	uint64_t total;
	size_t *drawn; /* in order */
	size_t drawn_count;
};

void shuffle_init(struct shuffle *shuffle, size_t capacity);
void shuffle_fini(struct shuffle *shuffle);

/* Append an item before the first draw.  WEIGHT must be positive. */
void shuffle_append(struct shuffle *shuffle, uint64_t weight);

/* Return the index of the next item, of which one must be left.  RANDOM is uniform. */
size_t shuffle_draw(struct shuffle *shuffle, uint64_t random);

/* Put the drawn items back. */
void shuffle_reset(struct shuffle *shuffle);

#endif
