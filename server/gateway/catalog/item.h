/* The reference counts of the entries of the catalog index, and the trees that hold them. */
#ifndef SERVER_GATEWAY_CATALOG_ITEM_H
#define SERVER_GATEWAY_CATALOG_ITEM_H

#include <stdatomic.h>

#include "shared/base/treap.h"

/* The first member of every entry. */
struct catalog_item {
	atomic_uint references;
	void (*free)(struct catalog_item *item);
};

/* ITEM points to a struct catalog_item. */
void catalog_item_retain(const void *item);
void catalog_item_release(const void *item);

/* The struct treap_type of a tree that holds references to its items. */
#define CATALOG_OWNING_TREE(compare)                                                               \
	{                                                                                          \
		compare, catalog_item_retain, catalog_item_release                                 \
	}

/* Like treap_put() and treap_remove(), but abort when memory runs out. */
void catalog_tree_put(const struct treap_type *type, struct treap **tree, const void *item);
void catalog_tree_remove(const struct treap_type *type, struct treap **tree, const void *item);

#endif
