/* The AVL tree (G. Adelson-Velsky and E. Landis, 1962).  Recursion is as deep as the tree. */
#include "client/discovery/balance/ordered.h"

#include "shared/base/check.h"

static int
height_of(const struct ordered_node *node)
{
	return node != NULL ? node->height : 0;
}

static void
summarize(struct ordered_node *node)
{
	const struct ordered_node *left = node->children[0], *right = node->children[1];

	node->height =
		1 + (height_of(left) > height_of(right) ? height_of(left) : height_of(right));
	for (enum ordered_measure measure = ORDERED_COUNT; measure <= ORDERED_WEIGHT; measure++)
		node->total.of[measure] = ordered_total(left, measure) + node->own.of[measure] +
		                          ordered_total(right, measure);
}

/* The child on SIDE takes the place of *LINK. */
static void
rotate(struct ordered_node **link, int side)
{
	struct ordered_node *node = *link, *child = node->children[side];

	CHECK(child != NULL);
	node->children[side] = child->children[!side];
	child->children[!side] = node;
	summarize(node);
	summarize(child);
	*link = child;
}

static void
rebalance(struct ordered_node **link)
{
	struct ordered_node *node = *link;
	int excess = height_of(node->children[1]) - height_of(node->children[0]);
	int side = excess > 0;
	struct ordered_node *child = node->children[side];

	if (child == NULL || (excess >= -1 && excess <= 1)) {
		summarize(node);
		return;
	}
	if (height_of(child->children[!side]) > height_of(child->children[side]))
		rotate(&node->children[side], !side);
	rotate(link, side);
}

void
ordered_insert(struct ordered_node **root, struct ordered_node *node, ordered_compare *compare)
{
	if (*root == NULL) {
		node->children[0] = node->children[1] = NULL;
		*root = node;
	} else {
		ordered_insert(&(*root)->children[compare(node, *root) > 0], node, compare);
	}
	rebalance(root);
}

static struct ordered_node *
take_first(struct ordered_node **root)
{
	struct ordered_node *first = *root;

	if (first->children[0] == NULL) {
		*root = first->children[1];
		return first;
	}
	first = take_first(&first->children[0]);
	rebalance(root);
	return first;
}

void
ordered_remove(struct ordered_node **root, struct ordered_node *node, ordered_compare *compare)
{
	CHECK(*root != NULL);
	if (*root != node) {
		ordered_remove(&(*root)->children[compare(node, *root) > 0], node, compare);
	} else if (node->children[1] != NULL) {
		struct ordered_node *next = take_first(&node->children[1]);

		next->children[0] = node->children[0];
		next->children[1] = node->children[1];
		*root = next;
	} else {
		*root = node->children[0];
		return;
	}
	rebalance(root);
}

void
ordered_each(struct ordered_node *root, void (*visit)(void *context, struct ordered_node *node),
             void *context)
{
	while (root != NULL) {
		struct ordered_node *right = root->children[1];

		ordered_each(root->children[0], visit, context);
		visit(context, root);
		root = right;
	}
}

struct ordered_sums
ordered_prefix(const struct ordered_node *root,
               bool (*is_before)(const struct ordered_node *node, uint64_t limit), uint64_t limit)
{
	struct ordered_sums sums = {{0}};

	while (root != NULL) {
		bool is_included = is_before(root, limit);

		for (enum ordered_measure measure = ORDERED_COUNT;
		     is_included && measure <= ORDERED_WEIGHT; measure++)
			sums.of[measure] +=
				ordered_total(root->children[0], measure) + root->own.of[measure];
		root = root->children[is_included];
	}
	return sums;
}
