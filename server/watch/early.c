/* Watches that were ended before they began. */
#include <stdlib.h>

#include "server/watch/table.h"
#include "shared/base/array.h"
#include "shared/base/check.h"

void
early_note(struct subscriber *subscriber, uint64_t number, uint64_t order)
{
	struct early_ends *early = &subscriber->early;

	if (early->capacity < WATCHES_ENDING_MAX)
		ARRAY_RESERVE(early->ends, early->capacity, early->noted + 1);
	early->ends[early->noted++ % early->capacity] = (struct early_end){number, order};
}

bool
early_take(struct subscriber *subscriber, uint64_t number, uint64_t order)
{
	struct early_ends *early = &subscriber->early;

	for (uint64_t i = 0; i < early->noted && i < early->capacity; i++) {
		if (early->ends[i].number == number && early->ends[i].order > order) {
			early->ends[i].number = 0;
			return true;
		}
	}
	return false;
}

void
early_clear(struct subscriber *subscriber)
{
	free(subscriber->early.ends);
	subscriber->early = (struct early_ends){0};
}
