/* Counts the references to entries, and updates their trees. */
#include "server/gateway/catalog/item.h"

#include "shared/base/check.h"

void
catalog_item_retain(const void *item)
{
	atomic_fetch_add(&((struct catalog_item *)item)->references, 1);
}

void
catalog_item_release(const void *item)
{
	struct catalog_item *owned = (struct catalog_item *)item;

	if (atomic_fetch_sub(&owned->references, 1) == 1)
		owned->free(owned);
}

void
catalog_tree_put(const struct treap_type *type, struct treap **tree, const void *item)
{
	if (!treap_put(type, tree, item))
		check_failed("out of memory", __FILE__, __LINE__, __func__);
}

void
catalog_tree_remove(const struct treap_type *type, struct treap **tree, const void *item)
{
	if (!treap_remove(type, tree, item))
		check_failed("out of memory", __FILE__, __LINE__, __func__);
}
