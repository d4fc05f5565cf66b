/*
 * Growable arrays.
 *
 * An array is a pointer and an unsigned capacity of any width, both zero at first.  The caller
 * keeps the count and frees the pointer.  The capacity doubles, so appending takes amortized
 * constant time.  The macros evaluate their arguments more than once.
 *
 *     ARRAY_RESERVE(table->rows, table->capacity, table->count + 1);
 *     table->rows[table->count++] = row;
 */
#ifndef SHARED_BASE_ARRAY_H
#define SHARED_BASE_ARRAY_H

#include <stdbool.h>
#include <stddef.h>

#include "shared/base/check.h"

/* Make ITEMS hold at least NEEDED items.  On failure, yield false and leave the array as it was. */
#define ARRAY_TRY_RESERVE(items, capacity, needed)                                                 \
	((size_t)(needed) <= (size_t)(capacity) ||                                                 \
	 array_grow(&(items), sizeof *(items), &(capacity), sizeof(capacity), (needed)))

/* The same, but abort when memory runs out.  The client library must not use this. */
#define ARRAY_RESERVE(items, capacity, needed)                                                     \
	(ARRAY_TRY_RESERVE(items, capacity, needed)                                                \
	         ? (void)0                                                                         \
	         : check_failed("out of memory", __FILE__, __LINE__, __func__))

/* The slow path of the macros.  CAPACITY points to an unsigned integer of 4 or 8 bytes. */
bool array_grow(void *items, size_t item_size, void *capacity, size_t capacity_size, size_t needed);

#endif
