/* A binary heap of deadlines. */
#include "shared/base/deadlines.h"

#include <stdlib.h>

#include "shared/base/array.h"

void
deadlines_fini(struct deadlines *deadlines)
{
	free(deadlines->heap);
	*deadlines = (struct deadlines){0};
}

bool
deadlines_reserve(struct deadlines *deadlines, size_t count)
{
	return ARRAY_TRY_RESERVE(deadlines->heap, deadlines->capacity, count + 1);
}

static void
place(struct deadlines *deadlines, struct deadline_entry entry, size_t position)
{
	deadlines->heap[position] = entry;
	entry.deadline->position = position;
}

/* Put ENTRY into the gap at POSITION, and move it up or down until the heap is in order. */
static void
settle(struct deadlines *deadlines, struct deadline_entry entry, size_t position)
{
	struct deadline_entry *heap = deadlines->heap;

	for (; position > 1 && heap[position / 2].due > entry.due; position /= 2)
		place(deadlines, heap[position / 2], position);
	for (size_t child = 2 * position; child <= deadlines->count; child = 2 * position) {
		if (child < deadlines->count && heap[child + 1].due < heap[child].due)
			child++;
		if (heap[child].due >= entry.due)
			break;
		place(deadlines, heap[child], position);
		position = child;
	}
	place(deadlines, entry, position);
}

void
deadlines_set(struct deadlines *deadlines, struct deadline *deadline, uint64_t due)
{
	if (due == DEADLINE_NEVER) {
		deadlines_remove(deadlines, deadline);
		return;
	}
	if (deadline->position == 0) {
		ARRAY_RESERVE(deadlines->heap, deadlines->capacity, deadlines->count + 2);
		deadline->position = ++deadlines->count;
	}
	deadline->due = due;
	settle(deadlines, (struct deadline_entry){due, deadline}, deadline->position);
}

void
deadlines_remove(struct deadlines *deadlines, struct deadline *deadline)
{
	struct deadline_entry last;

	if (deadline->position == 0)
		return;
	last = deadlines->heap[deadlines->count--];
	if (last.deadline != deadline)
		settle(deadlines, last, deadline->position);
	deadline->position = 0;
}

uint64_t
deadlines_next(const struct deadlines *deadlines)
{
	return deadlines->count > 0 ? deadlines->heap[1].due : DEADLINE_NEVER;
}

struct deadline *
deadlines_take(struct deadlines *deadlines, uint64_t now)
{
	struct deadline *first = deadlines->count > 0 ? deadlines->heap[1].deadline : NULL;

	if (first == NULL || first->due > now)
		return NULL;
	deadlines_remove(deadlines, first);
	return first;
}
