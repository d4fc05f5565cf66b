/* A treap (Seidel and Aragon, "Randomized search trees", 1996) with path copying. */
#include "server/gateway/catalog/treap.h"

#include <stdlib.h>

#include "server/gateway/catalog/entry.h"
#include "shared/base/check.h"
#include "shared/base/hash_map.h"

struct treap {
	struct treap *children[2]; /* smaller, greater */
	const void *item;
	atomic_uint references;
	uint32_t priority; /* no child has a greater one */
};

void
catalog_item_retain(const struct catalog_item *item)
{
	atomic_fetch_add(&((struct catalog_item *)item)->references, 1);
}

void
catalog_item_release(const struct catalog_item *item)
{
	struct catalog_item *owned = (struct catalog_item *)item;

	if (atomic_fetch_sub(&owned->references, 1) == 1)
		owned->free(owned);
}

struct treap *
treap_retain(struct treap *tree)
{
	if (tree != NULL)
		atomic_fetch_add(&tree->references, 1);
	return tree;
}

void
treap_release(const struct treap_type *type, struct treap *tree)
{
	if (tree == NULL || atomic_fetch_sub(&tree->references, 1) > 1)
		return;
	treap_release(type, tree->children[0]);
	treap_release(type, tree->children[1]);
	if (type->owns_items)
		catalog_item_release(tree->item);
	free(tree);
}

static struct treap *
node_new(const void *item, uint32_t priority)
{
	struct treap *node = check_malloc(sizeof *node);

	*node = (struct treap){.item = item, .references = 1, .priority = priority};
	return node;
}

/* Make the node at *LINK private to this version.  The node that holds LINK must be so already. */
static struct treap *
unshare(const struct treap_type *type, struct treap **link)
{
	struct treap *shared = *link;

	if (atomic_load(&shared->references) == 1)
		return shared;
	*link = node_new(shared->item, shared->priority);
	(*link)->children[0] = treap_retain(shared->children[0]);
	(*link)->children[1] = treap_retain(shared->children[1]);
	if (type->owns_items)
		catalog_item_retain(shared->item);
	treap_release(type, shared);
	return *link;
}

/* Lift the child on SIDE above the node at *LINK.  Both are private. */
static void
rotate(struct treap **link, unsigned side)
{
	struct treap *node = *link, *child = node->children[side];

	node->children[side] = child->children[!side];
	child->children[!side] = node;
	*link = child;
}

/* Priorities do not depend on the keys, so clients cannot choose names that unbalance a tree. */
static uint32_t
next_priority(const void *item)
{
	static _Thread_local uint64_t count;

	return (uint32_t)hash_integer(hash_integer(++count) ^ (uintptr_t)item);
}

void
treap_put(const struct treap_type *type, struct treap **tree, const void *item)
{
	struct treap *node;
	int order;

	if (*tree == NULL) {
		*tree = node_new(item, next_priority(item));
		return;
	}
	node = unshare(type, tree);
	order = type->compare(item, node->item);
	if (order == 0) {
		if (type->owns_items)
			catalog_item_release(node->item);
		node->item = item;
		return;
	}
	treap_put(type, &node->children[order > 0], item);
	if (node->children[order > 0]->priority > node->priority)
		rotate(tree, order > 0);
}

/* Rotate the private node at *LINK down until one child can take its place. */
static void
remove_node(const struct treap_type *type, struct treap **link)
{
	struct treap *node = *link;

	while (node->children[0] != NULL && node->children[1] != NULL) {
		unsigned side = node->children[1]->priority > node->children[0]->priority;

		unshare(type, &node->children[side]);
		rotate(link, side);
		link = &(*link)->children[!side];
	}
	*link = treap_retain(node->children[node->children[0] == NULL]);
	treap_release(type, node);
}

void
treap_remove(const struct treap_type *type, struct treap **tree, const void *item)
{
	for (;;) {
		struct treap *node;
		int order;

		CHECK(*tree != NULL);
		node = unshare(type, tree);
		order = type->compare(item, node->item);
		if (order == 0)
			break;
		tree = &node->children[order > 0];
	}
	remove_node(type, tree);
}

const void *
treap_find(const struct treap *tree, treap_compare *compare, const void *key)
{
	while (tree != NULL) {
		int order = compare(key, tree->item);

		if (order == 0)
			return tree->item;
		tree = tree->children[order > 0];
	}
	return NULL;
}

struct range {
	treap_compare *compare;
	const void *key;
	bool (*visit)(void *context, const void *item);
	void *context;
};

/* IS_INSIDE says for each side whether an item beyond TREE on that side is in the range.  If both
 * are, so is all of TREE, and nothing needs to be compared. */
static bool
visit_range(const struct treap *tree, const struct range *range, bool is_low_inside,
            bool is_high_inside)
{
	while (tree != NULL) {
		int order = is_low_inside && is_high_inside
		                    ? 0
		                    : range->compare(range->key, tree->item);

		if (order == 0) {
			if (!visit_range(tree->children[0], range, is_low_inside, true) ||
			    !range->visit(range->context, tree->item))
				return false;
			is_low_inside = true;
		}
		tree = tree->children[order >= 0];
	}
	return true;
}

bool
treap_each(const struct treap *tree, treap_compare *compare, const void *key,
           bool (*visit)(void *context, const void *item), void *context)
{
	const struct range range = {compare, key, visit, context};

	return visit_range(tree, &range, compare == NULL, compare == NULL);
}
