/*
 * A set of items in the order of their keys, which are distinct byte strings.
 *
 * The set is an array of blocks, each a short sorted array of pointers, so it costs about 12 bytes
 * per item.  The items belong to the caller.
 */
#ifndef SERVER_NAMESPACE_DEFERRED_SORTED_SET_H
#define SERVER_NAMESPACE_DEFERRED_SORTED_SET_H

#include <stddef.h>

#include "shared/base/buffer.h"

struct sorted_block;

/* Empty when all but KEY_OF is zero. */
struct sorted_set {
	struct slice (*key_of)(const void *item);
	struct sorted_block *blocks; /* none is empty */
	size_t block_count;
	size_t block_capacity;
};

/* Valid until the set changes. */
struct sorted_position {
	size_t block;
	size_t index;
};

void sorted_set_fini(struct sorted_set *set);
void sorted_set_insert(struct sorted_set *set, void *item);
void sorted_set_remove(struct sorted_set *set, const void *item);
size_t sorted_set_bytes(const struct sorted_set *set);

/* The position of the first item whose key is not below KEY, or the end. */
struct sorted_position sorted_set_seek(const struct sorted_set *set, struct slice key);
/* The item at POSITION; NULL at the end. */
void *sorted_set_at(const struct sorted_set *set, struct sorted_position position);
struct sorted_position sorted_set_next(const struct sorted_set *set,
                                       struct sorted_position position);
/* The end precedes the first item. */
struct sorted_position sorted_set_previous(const struct sorted_set *set,
                                           struct sorted_position position);

#endif
