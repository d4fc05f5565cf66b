/* Watches that were ended before they began. */
#include <stdlib.h>

#include "server/watch/table.h"
#include "shared/base/check.h"

#define ROOM_MIN 8 /* a power of two, as WATCHES_ENDING_MAX is */

void
early_note(struct subscriber *subscriber, uint64_t number, uint64_t order)
{
	struct early_ends *early = &subscriber->early;

	if (early->noted == early->capacity && early->capacity < WATCHES_ENDING_MAX) {
		early->capacity = early->capacity > 0 ? early->capacity * 2 : ROOM_MIN;
		early->ends = check_realloc(early->ends, early->capacity * sizeof *early->ends);
	}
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
