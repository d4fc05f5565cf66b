/*
 * A persistent ordered set: a treap whose nodes are shared between versions.
 *
 * A tree is a pointer to its root; NULL is the empty tree.  Retaining it makes a snapshot in
 * constant time.  An update copies the shared nodes on its path and changes the others in place, so
 * snapshots never change, and any thread may read or release one without a lock.
 *
 * An update returns false when memory runs out.  The tree then has the same items as before.
 */
#ifndef SHARED_BASE_TREAP_H
#define SHARED_BASE_TREAP_H

#include <stdbool.h>
#include <stddef.h>

struct treap;

/* Return less than, equal to or greater than zero if KEY is before, at or after ITEM. */
typedef int treap_compare(const void *key, const void *item);

struct treap_type {
	treap_compare *compare; /* of two items */
	/* Each node holds a reference to its item.  Both are NULL if the tree only borrows them. */
	void (*retain)(const void *item);
	void (*release)(const void *item);
};

struct treap *treap_retain(struct treap *tree);
void treap_release(const struct treap_type *type, struct treap *tree);

/* Add ITEM, or replace its equal.  The tree takes over the caller's reference to it, also on
 * failure. */
bool treap_put(const struct treap_type *type, struct treap **tree, const void *item);

/* Sort ITEMS, which must be distinct, and store a new tree of them.  Sorted items need one
 * comparison each.  The tree takes over the references, also on failure. */
bool treap_build(const struct treap_type *type, struct treap **tree, const void **items,
                 size_t count);

/* Remove the equal of ITEM, which must be there. */
bool treap_remove(const struct treap_type *type, struct treap **tree, const void *item);

/* Return an item at KEY, or NULL. */
const void *treap_find(const struct treap *tree, treap_compare *compare, const void *key);

/* Return the first item that KEY is before, or NULL. */
const void *treap_find_after(const struct treap *tree, treap_compare *compare, const void *key);

/* Visit the items at KEY in order, or all items if COMPARE is NULL.  COMPARE may be coarser than
 * the tree's order.  Return false as soon as VISIT does. */
bool treap_each(const struct treap *tree, treap_compare *compare, const void *key,
                bool (*visit)(void *context, const void *item), void *context);

#endif
