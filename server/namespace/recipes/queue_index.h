/*
 * Finds the first free item of a queue without reading past the items in progress.
 *
 * An item that was claimed once keeps its place at the front.  After any later claim, it is behind
 * the items that were put before that claim.  Items that were never claimed are in the order of
 * their names.  shared/protocol/recipe_nodes.h has the stored form.
 *
 * The index of a queue is a cache of its children up to some name: the nodes of all items that have
 * been claimed, and the next few new items.  Every change of a node updates it, whatever made the
 * change.  Its results depend only on the nodes, so a member may drop it at any time, and for that
 * reason loading it is not charged to the meter.
 */
#ifndef SERVER_NAMESPACE_RECIPES_QUEUE_INDEX_H
#define SERVER_NAMESPACE_RECIPES_QUEUE_INDEX_H

#include "server/namespace/namespace.h"
#include "shared/base/hash_map.h"
#include "shared/protocol/recipe_nodes.h"

struct node;

struct queue_front {
	bool has_item;
	bool has_data, has_count; /* with only ITEM_COUNT, its ITEM_NEW may have vanished */
	struct buffer number;
	/* Without an item: some number has both ITEM_DATA and ITEM_NEW, as after a restore. */
	bool has_twins;
};

/* Find the first unclaimed item at PATH that the user may read.  This invalidates node pointers. */
int queue_index_find(struct namespace *namespace, struct slice path, struct queue_front *front);

struct queue_count {
	size_t count;
	uint64_t first; /* a hash that identifies one of the first items */
};

/* Count up to LIMIT unclaimed items at PATH that USER may read and watch; with NULL, any items. */
int queue_index_count(struct namespace *namespace, struct slice path, const struct slice *user,
                      size_t limit, struct queue_count *result);

/* The node CHANGED has been created, written or deleted. */
void queue_index_on_change(struct hash_map *queues, const struct node *changed);

/* Drop the indexes at and below PATH, whose nodes change without queue_index_on_change(). */
void queue_index_forget(struct hash_map *queues, struct slice path);

#endif
