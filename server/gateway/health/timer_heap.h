/* Timers in a binary heap.  Each item embeds a struct heap_timer.  Zeroed structures are valid. */
#ifndef SERVER_GATEWAY_HEALTH_TIMER_HEAP_H
#define SERVER_GATEWAY_HEALTH_TIMER_HEAP_H

#include <stddef.h>
#include <stdint.h>

#define TIMER_NEVER UINT64_MAX

/* The structure of type TYPE whose field MEMBER is at POINTER. */
#define CONTAINER_OF(pointer, type, member) ((type *)((char *)(pointer)-offsetof(type, member)))

struct heap_timer {
	uint64_t due_ms;
	size_t position; /* in the heap, from 1; 0: the timer is not set */
};

struct timer_heap {
	struct heap_timer **timers;
	size_t count, capacity;
};

void timer_heap_fini(struct timer_heap *heap);

/* Set or move TIMER.  TIMER_NEVER cancels it. */
void timer_heap_set(struct timer_heap *heap, struct heap_timer *timer, uint64_t due_ms);

/* Return when the first timer is due, or TIMER_NEVER. */
uint64_t timer_heap_next_ms(const struct timer_heap *heap);

/* Remove and return the first timer if it is due at NOW_MS, or else return NULL. */
struct heap_timer *timer_heap_take(struct timer_heap *heap, uint64_t now_ms);

#endif
