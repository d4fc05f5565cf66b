/* A binary min-heap of timers, in which each timer knows its position. */
#include "server/gateway/health/timer_heap.h"

#include <stdlib.h>

#include "shared/base/array.h"

static void
place(struct timer_heap *heap, struct heap_timer *timer, size_t position)
{
	heap->timers[position] = timer;
	timer->position = position;
}

/* Move TIMER from the vacant position AT to where it belongs. */
static void
sift(struct timer_heap *heap, struct heap_timer *timer, size_t at)
{
	for (; at > 1 && heap->timers[at / 2]->due_ms > timer->due_ms; at /= 2)
		place(heap, heap->timers[at / 2], at);
	for (size_t child = 2 * at; child <= heap->count; at = child, child *= 2) {
		if (child < heap->count &&
		    heap->timers[child + 1]->due_ms < heap->timers[child]->due_ms)
			child++;
		if (heap->timers[child]->due_ms >= timer->due_ms)
			break;
		place(heap, heap->timers[child], at);
	}
	place(heap, timer, at);
}

static void
cancel(struct timer_heap *heap, struct heap_timer *timer)
{
	struct heap_timer *last;

	if (timer->position == 0)
		return;
	last = heap->timers[heap->count--];
	if (last != timer)
		sift(heap, last, timer->position);
	timer->position = 0;
}

void
timer_heap_fini(struct timer_heap *heap)
{
	free(heap->timers);
	*heap = (struct timer_heap){0};
}

void
timer_heap_set(struct timer_heap *heap, struct heap_timer *timer, uint64_t due_ms)
{
	if (due_ms == TIMER_NEVER) {
		cancel(heap, timer);
		return;
	}
	timer->due_ms = due_ms;
	if (timer->position == 0) {
		ARRAY_RESERVE(heap->timers, heap->capacity, heap->count + 2);
		timer->position = ++heap->count;
	}
	sift(heap, timer, timer->position);
}

uint64_t
timer_heap_next_ms(const struct timer_heap *heap)
{
	return heap->count > 0 ? heap->timers[1]->due_ms : TIMER_NEVER;
}

struct heap_timer *
timer_heap_take(struct timer_heap *heap, uint64_t now_ms)
{
	struct heap_timer *timer;

	if (heap->count == 0 || heap->timers[1]->due_ms > now_ms)
		return NULL;
	timer = heap->timers[1];
	cancel(heap, timer);
	return timer;
}
