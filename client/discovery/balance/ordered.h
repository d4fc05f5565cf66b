/*
 * An intrusive ordered set (an AVL tree) with prefix sums.
 *
 * Each node has two amounts, a count and a weight, which must not change while it is in a set.  A
 * set is a pointer to its root; NULL is the empty set.  Operations take logarithmic time and do not
 * allocate.
 */
#ifndef CLIENT_DISCOVERY_ORDERED_H
#define CLIENT_DISCOVERY_ORDERED_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum ordered_measure {
	ORDERED_COUNT,
	ORDERED_WEIGHT,
};

struct ordered_sums {
	uint64_t of[2]; /* by enum ordered_measure */
};

struct ordered_node {
	struct ordered_node *children[2];
	struct ordered_sums own;   /* set by the caller */
	struct ordered_sums total; /* of the subtree */
	int height;
};

/* The item of type TYPE whose field MEMBER is NODE, which is not NULL. */
#define ORDERED_ITEM(node, type, member) ((type *)((char *)(node)-offsetof(type, member)))

/* Return less than, equal to or greater than zero if A is before, at or after B. */
typedef int ordered_compare(const struct ordered_node *a, const struct ordered_node *b);

/* Add NODE, which must differ from all others. */
void ordered_insert(struct ordered_node **root, struct ordered_node *node,
                    ordered_compare *compare);

/* Remove NODE, which must be in the set. */
void ordered_remove(struct ordered_node **root, struct ordered_node *node,
                    ordered_compare *compare);

/* Call VISIT for each node in order.  It may free the node if the set is not used afterwards. */
void ordered_each(struct ordered_node *root,
                  void (*visit)(void *context, struct ordered_node *node), void *context);

/* Return the sums of the nodes that satisfy IS_BEFORE, which must be a prefix of the set. */
struct ordered_sums
ordered_prefix(const struct ordered_node *root,
               bool (*is_before)(const struct ordered_node *node, uint64_t limit), uint64_t limit);

static inline uint64_t
ordered_total(const struct ordered_node *root, enum ordered_measure measure)
{
	return root != NULL ? root->total.of[measure] : 0;
}

/* With the amounts of MEASURE laid end to end, return the node that covers *OFFSET, and make
 * *OFFSET relative to that node.  *OFFSET must be less than the total. */
static inline const struct ordered_node *
ordered_select(const struct ordered_node *root, enum ordered_measure measure, uint64_t *offset)
{
	for (;;) {
		uint64_t before = ordered_total(root->children[0], measure);

		if (*offset < before) {
			root = root->children[0];
			continue;
		}
		*offset -= before;
		if (*offset < root->own.of[measure])
			return root;
		*offset -= root->own.of[measure];
		root = root->children[1];
	}
}

#endif
