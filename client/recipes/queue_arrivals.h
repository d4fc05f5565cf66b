/*
 * Tells from the events of a queue's watch whether an item has become free since the queue was
 * empty, without I/O.  It may report an item that is gone, but it overlooks none.
 */
#ifndef CLIENT_RECIPES_QUEUE_ARRIVALS_H
#define CLIENT_RECIPES_QUEUE_ARRIVALS_H

#include "client/synod.h"

#define ARRIVALS_MAX 128

struct arrival {
	uint64_t number_hash;
	uint64_t revision; /* of its latest change */
	unsigned nodes;    /* a bit for each enum item_node that was seen to appear */
	bool is_released;  /* its claim has ended, and its data has not been deleted */
};

/* A zeroed structure has none. */
struct arrivals {
	struct arrival items[ARRIVALS_MAX];
	size_t count;
	uint64_t gaps;       /* how often a change was not recorded */
	uint64_t gaps_known; /* how many of these an empty queue has made irrelevant */
	bool doubts_changes; /* QUEUE_RETRY_ON_CHANGE */
};

/* Record an event of the watch on the children of QUEUE. */
void arrivals_on_event(struct arrivals *arrivals, const char *queue,
                       const struct synod_event *event);

/* The queue had no free item at REVISION.  GAPS is arrivals->gaps from when it was asked. */
void arrivals_on_empty(struct arrivals *arrivals, uint64_t revision, uint64_t gaps,
                       bool doubts_changes);

/* Return how many items are worth a request. */
size_t arrivals_count_free(const struct arrivals *arrivals);

#endif
