/* Grows arrays by doubling. */
#include "shared/base/array.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#define CAPACITY_MIN 4

bool
array_grow(void *items, size_t item_size, void *capacity, size_t capacity_size, size_t needed)
{
	bool is_narrow = capacity_size == sizeof(uint32_t);
	uint64_t limit = PTRDIFF_MAX / item_size, wide = 0;
	uint32_t narrow = 0;
	void *memory;

	CHECK(is_narrow || capacity_size == sizeof(uint64_t));

	if (is_narrow && limit > UINT32_MAX)
		limit = UINT32_MAX;
	if (needed > limit)
		return false;
	memcpy(is_narrow ? (void *)&narrow : (void *)&wide, capacity, capacity_size);
	wide = 2 * (wide + narrow);
	if (wide < CAPACITY_MIN)
		wide = CAPACITY_MIN;
	if (wide < needed)
		wide = needed;
	if (wide > limit)
		wide = limit;
	narrow = (uint32_t)wide;

	memcpy(&memory, items, sizeof memory);
	void *grown = realloc(memory, (size_t)wide * item_size);

	if (grown == NULL)
		return false;
	memcpy(items, &grown, sizeof grown);
	memcpy(capacity, is_narrow ? (void *)&narrow : (void *)&wide, capacity_size);
	return true;
}
