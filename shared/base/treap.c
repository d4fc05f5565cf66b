/* A treap (Seidel and Aragon, "Randomized search trees", 1996) with path copying. */
#include "shared/base/treap.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "shared/base/check.h"
#include "shared/base/hash_map.h"

struct treap {
	struct treap *children[2]; /* smaller, greater */
	const void *item;
	atomic_uint references;
	uint32_t priority; /* no child has a greater one */
};

static void
release_item(const struct treap_type *type, const void *item)
{
	if (type->release != NULL)
		type->release(item);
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
	release_item(type, tree->item);
	free(tree);
}

static struct treap *
node_new(const void *item, uint32_t priority)
{
	struct treap *node = malloc(sizeof *node);

	if (node != NULL)
		*node = (struct treap){.item = item, .references = 1, .priority = priority};
	return node;
}

/* Make the node at *LINK private to this version.  The node that holds LINK must be so already.
 * Returns NULL if memory ran out. */
static struct treap *
unshare(const struct treap_type *type, struct treap **link)
{
	struct treap *shared = *link, *copy;

	if (atomic_load(&shared->references) == 1)
		return shared;
	copy = node_new(shared->item, shared->priority);
	if (copy == NULL)
		return NULL;
	copy->children[0] = treap_retain(shared->children[0]);
	copy->children[1] = treap_retain(shared->children[1]);
	if (type->retain != NULL)
		type->retain(shared->item);
	treap_release(type, shared);
	*link = copy;
	return copy;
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

static bool
insert(const struct treap_type *type, struct treap **tree, const void *item)
{
	struct treap *node;
	int order;

	if (*tree == NULL) {
		*tree = node_new(item, next_priority(item));
		return *tree != NULL;
	}
	node = unshare(type, tree);
	if (node == NULL)
		return false;
	order = type->compare(item, node->item);
	if (order == 0) {
		release_item(type, node->item);
		node->item = item;
		return true;
	}
	if (!insert(type, &node->children[order > 0], item))
		return false;
	if (node->children[order > 0]->priority > node->priority)
		rotate(tree, order > 0);
	return true;
}

bool
treap_put(const struct treap_type *type, struct treap **tree, const void *item)
{
	if (insert(type, tree, item))
		return true;
	release_item(type, item);
	return false;
}

/* Return how many ITEMS are before LIMIT; the first is.  Comparisons miss the cache, so a long run
 * is crossed in growing steps. */
static size_t
run_length(treap_compare *compare, const void *const *items, size_t count, const void *limit)
{
	size_t low = 1, high = count;

	while (low < high) {
		size_t step = low / 3 < (high - low) / 2 ? low / 3 : (high - low) / 2;

		if (compare(items[low + step], limit) < 0)
			low += step + 1;
		else
			high = low + step;
	}
	return low;
}

/* Merge the HALF items of SPARE with those of ITEMS from that index on. */
static void
merge(treap_compare *compare, const void **items, const void **spare, size_t half, size_t count)
{
	const void **heads[2] = {spare, items + half};
	size_t rest[2] = {half, count - half};

	for (unsigned side = compare(*heads[1], *heads[0]) < 0; rest[0] > 0; side = !side) {
		size_t run = rest[!side] > 0
		                     ? run_length(compare, heads[side], rest[side], *heads[!side])
		                     : rest[side];

		for (rest[side] -= run; run > 0; run--)
			*items++ = *heads[side]++;
	}
}

/* A merge sort that skips halves that are in order.  SPARE has room for half of the items. */
static void
sort(treap_compare *compare, const void **items, size_t count, const void **spare)
{
	size_t half = count / 2;

	if (count < 2)
		return;
	sort(compare, items, half, spare);
	sort(compare, items + half, count - half, spare);
	if (compare(items[half - 1], items[half]) < 0)
		return;
	memcpy((void *)spare, (const void *)items, half * sizeof *items);
	merge(compare, items, spare, half, count);
}

/* Add NODE after all items of TREE, which is private. */
static void
append(struct treap **tree, struct treap *node)
{
	while (*tree != NULL && (*tree)->priority >= node->priority)
		tree = &(*tree)->children[1];
	node->children[0] = *tree;
	*tree = node;
}

bool
treap_build(const struct treap_type *type, struct treap **tree, const void **items, size_t count)
{
	const void **spare = (const void **)malloc((count / 2 + 1) * sizeof *items);
	struct treap *node;
	size_t done = 0;

	*tree = NULL;
	if (spare != NULL) {
		sort(type->compare, items, count, spare);
		free((void *)spare);
		for (; done < count &&
		       (node = node_new(items[done], next_priority(items[done]))) != NULL;
		     done++)
			append(tree, node);
	}
	if (done == count)
		return true;
	while (done < count)
		release_item(type, items[done++]);
	treap_release(type, *tree);
	*tree = NULL;
	return false;
}

/* Rotate the private node at *LINK down until one child can take its place. */
static bool
remove_node(const struct treap_type *type, struct treap **link)
{
	struct treap *node = *link;

	while (node->children[0] != NULL && node->children[1] != NULL) {
		unsigned side = node->children[1]->priority > node->children[0]->priority;

		if (unshare(type, &node->children[side]) == NULL)
			return false;
		rotate(link, side);
		link = &(*link)->children[!side];
	}
	*link = treap_retain(node->children[node->children[0] == NULL]);
	treap_release(type, node);
	return true;
}

bool
treap_remove(const struct treap_type *type, struct treap **tree, const void *item)
{
	for (;;) {
		struct treap *node;
		int order;

		CHECK(*tree != NULL);
		node = unshare(type, tree);
		if (node == NULL)
			return false;
		order = type->compare(item, node->item);
		if (order == 0)
			break;
		tree = &node->children[order > 0];
	}
	return remove_node(type, tree);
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

const void *
treap_find_after(const struct treap *tree, treap_compare *compare, const void *key)
{
	const void *found = NULL;

	while (tree != NULL) {
		bool is_after = compare(key, tree->item) < 0;

		if (is_after)
			found = tree->item;
		tree = tree->children[!is_after];
	}
	return found;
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
