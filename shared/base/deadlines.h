/*
 * A binary heap of deadlines, the earliest first.
 *
 * Each item embeds a struct deadline.  The owner of a heap chooses its clock and unit of time.
 * A zeroed heap is empty, and a zeroed deadline is in no heap.
 */
#ifndef SHARED_BASE_DEADLINES_H
#define SHARED_BASE_DEADLINES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define DEADLINE_NEVER UINT64_MAX

/* The structure of type TYPE whose field MEMBER is at POINTER. */
#define CONTAINER_OF(pointer, type, member) ((type *)((char *)(pointer)-offsetof(type, member)))

struct deadline {
	uint64_t due;
	size_t position; /* from 1; 0: not in a heap */
};

/* The time is copied here, so that a comparison does not load the item from memory. */
struct deadline_entry {
	uint64_t due;
	struct deadline *deadline;
};

struct deadlines {
	struct deadline_entry *heap; /* heap[0] is unused */
	size_t count;
	size_t capacity;
};

void deadlines_fini(struct deadlines *deadlines);

/* Make space for COUNT deadlines.  Returns false if memory ran out. */
bool deadlines_reserve(struct deadlines *deadlines, size_t count);

/* Add or move DEADLINE; DEADLINE_NEVER removes it.  Aborts if the heap cannot grow, so the client
 * library must reserve the space first. */
void deadlines_set(struct deadlines *deadlines, struct deadline *deadline, uint64_t due);

/* Remove DEADLINE if it is in the heap. */
void deadlines_remove(struct deadlines *deadlines, struct deadline *deadline);

/* Return when the earliest deadline is due, or DEADLINE_NEVER. */
uint64_t deadlines_next(const struct deadlines *deadlines);

/* Return the earliest deadline, or NULL. */
static inline struct deadline *
deadlines_first(const struct deadlines *deadlines)
{
	return deadlines->count > 0 ? deadlines->heap[1].deadline : NULL;
}

/* Remove and return the earliest deadline if it is due at NOW, or else return NULL. */
struct deadline *deadlines_take(struct deadlines *deadlines, uint64_t now);

#endif
