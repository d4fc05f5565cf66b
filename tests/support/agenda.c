/* The heap of events. */
#include "tests/support/agenda.h"

#include <stdlib.h>

#include "shared/base/check.h"

void
agenda_fini(struct agenda *agenda)
{
	free(agenda->heap);
}

static bool
is_before(const struct happening *a, const struct happening *b)
{
	return a->at_us != b->at_us ? a->at_us < b->at_us : a->sequence < b->sequence;
}

void
world_schedule(struct world *world, uint64_t delay_us, event_function *happen, void *argument,
               uint64_t number)
{
	struct agenda *agenda = agenda_of(world);
	struct happening event = {agenda->now_us + delay_us, agenda->sequence++, happen, argument,
	                          number};
	size_t at = agenda->heap_count++;

	if (at == agenda->heap_capacity) {
		agenda->heap_capacity = agenda->heap_capacity ? 2 * agenda->heap_capacity : 1024;
		agenda->heap = check_realloc(agenda->heap, agenda->heap_capacity * sizeof event);
	}
	while (at > 0 && is_before(&event, &agenda->heap[(at - 1) / 2])) {
		agenda->heap[at] = agenda->heap[(at - 1) / 2];
		at = (at - 1) / 2;
	}
	agenda->heap[at] = event;
}

bool
agenda_take(struct agenda *agenda, struct happening *event)
{
	struct happening last;
	size_t at = 0;

	if (agenda->heap_count == 0)
		return false;
	*event = agenda->heap[0];
	CHECK(event->at_us >= agenda->now_us);
	agenda->now_us = event->at_us;
	last = agenda->heap[--agenda->heap_count];
	for (;;) {
		size_t child = 2 * at + 1;

		if (child >= agenda->heap_count)
			break;
		if (child + 1 < agenda->heap_count &&
		    is_before(&agenda->heap[child + 1], &agenda->heap[child]))
			child++;
		if (!is_before(&agenda->heap[child], &last))
			break;
		agenda->heap[at] = agenda->heap[child];
		at = child;
	}
	agenda->heap[at] = last;
	return true;
}
