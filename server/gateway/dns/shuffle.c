/* Weighted sampling without replacement.  sums[i] covers the lowest_bit(i) items before index i. */
#include "server/gateway/dns/shuffle.h"

#include <stdlib.h>

#include "shared/base/check.h"

static size_t
lowest_bit(size_t number)
{
	return number & -number;
}

void
shuffle_init(struct shuffle *shuffle, size_t capacity)
{
	*shuffle = (struct shuffle){
		.weights = check_calloc(capacity + 1, sizeof *shuffle->weights),
		.sums = check_calloc(capacity + 1, sizeof *shuffle->sums),
		.drawn = check_calloc(capacity + 1, sizeof *shuffle->drawn),
	};
}

void
shuffle_fini(struct shuffle *shuffle)
{
	free(shuffle->weights);
	free(shuffle->sums);
	free(shuffle->drawn);
}

void
shuffle_append(struct shuffle *shuffle, uint64_t weight)
{
	size_t at = ++shuffle->count;

	shuffle->weights[at - 1] = shuffle->sums[at] = weight;
	for (size_t step = 1; step < lowest_bit(at); step *= 2)
		shuffle->sums[at] += shuffle->sums[at - step];
	shuffle->total += weight;
}

/* CHANGE wraps around to subtract. */
static void
adjust(struct shuffle *shuffle, size_t index, uint64_t change)
{
	for (size_t at = index + 1; at <= shuffle->count; at += lowest_bit(at))
		shuffle->sums[at] += change;
	shuffle->total += change;
}

size_t
shuffle_draw(struct shuffle *shuffle, uint64_t random)
{
	size_t index = 0, step = 1;
	uint64_t rest;

	CHECK(shuffle->total > 0);
	rest = random % shuffle->total;
	while (2 * step <= shuffle->count)
		step *= 2;
	for (; step > 0; step /= 2) {
		if (index + step <= shuffle->count && shuffle->sums[index + step] <= rest) {
			index += step;
			rest -= shuffle->sums[index];
		}
	}
	adjust(shuffle, index, -shuffle->weights[index]);
	shuffle->drawn[shuffle->drawn_count++] = index;
	return index;
}

void
shuffle_reset(struct shuffle *shuffle)
{
	while (shuffle->drawn_count > 0) {
		size_t index = shuffle->drawn[--shuffle->drawn_count];

		adjust(shuffle, index, shuffle->weights[index]);
	}
}
