/* A binary heap of deadlines, the earliest first.  A zeroed heap is empty. */
#ifndef CLIENT_RECIPES_DEADLINES_H
#define CLIENT_RECIPES_DEADLINES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct deadline {
	uint64_t due_ms;
	size_t position; /* from 1; 0: not in a heap */
};

struct deadlines {
	struct deadline **heap; /* heap[0] is unused */
	size_t count;
	size_t capacity;
};

void deadlines_fini(struct deadlines *deadlines);

/* Make space for COUNT deadlines.  Returns false if memory ran out. */
bool deadlines_reserve(struct deadlines *deadlines, size_t count);

/* Add DEADLINE, for which space was reserved, or move it. */
void deadlines_set(struct deadlines *deadlines, struct deadline *deadline, uint64_t due_ms);

/* Remove DEADLINE if it is in the heap. */
void deadlines_remove(struct deadlines *deadlines, struct deadline *deadline);

/* Return the earliest deadline, or NULL. */
struct deadline *deadlines_first(const struct deadlines *deadlines);

#endif
