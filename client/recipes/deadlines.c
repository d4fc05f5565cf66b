/* A binary heap of deadlines. */
#include "client/recipes/deadlines.h"

#include <stdlib.h>

#include "shared/base/array.h"

void
deadlines_fini(struct deadlines *deadlines)
{
	free((void *)deadlines->heap);
}

bool
deadlines_reserve(struct deadlines *deadlines, size_t count)
{
	/* NOLINTNEXTLINE(bugprone-sizeof-expression): the items are pointers */
	return ARRAY_TRY_RESERVE(deadlines->heap, deadlines->capacity, count + 1);
}

static void
place(struct deadlines *deadlines, struct deadline *deadline, size_t position)
{
	deadlines->heap[position] = deadline;
	deadline->position = position;
}

/* Put DEADLINE into the gap at POSITION, and move it up or down until the heap is in order. */
static void
settle(struct deadlines *deadlines, struct deadline *deadline, size_t position)
{
	struct deadline **heap = deadlines->heap;

	for (; position > 1 && heap[position / 2]->due_ms > deadline->due_ms; position /= 2)
		place(deadlines, heap[position / 2], position);
	for (size_t child = 2 * position; child <= deadlines->count; child = 2 * position) {
		if (child < deadlines->count && heap[child + 1]->due_ms < heap[child]->due_ms)
			child++;
		if (heap[child]->due_ms >= deadline->due_ms)
			break;
		place(deadlines, heap[child], position);
		position = child;
	}
	place(deadlines, deadline, position);
}

void
deadlines_set(struct deadlines *deadlines, struct deadline *deadline, uint64_t due_ms)
{
	deadline->due_ms = due_ms;
	settle(deadlines, deadline,
	       deadline->position != 0 ? deadline->position : ++deadlines->count);
}

void
deadlines_remove(struct deadlines *deadlines, struct deadline *deadline)
{
	struct deadline *last;

	if (deadline->position == 0)
		return;
	last = deadlines->heap[deadlines->count--];
	if (last != deadline)
		settle(deadlines, last, deadline->position);
	deadline->position = 0;
}

struct deadline *
deadlines_first(const struct deadlines *deadlines)
{
	return deadlines->count > 0 ? deadlines->heap[1] : NULL;
}
