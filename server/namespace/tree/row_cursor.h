/*
 * Finds many nodes in one pass over their rows, without the cache.
 *
 * Any order of lookups is correct.  In the order of the rows, by parent and then by name, a lookup
 * costs a comparison, and a step if the node exists.  The meter charges each node that is found,
 * and less than for node_find().
 */
#ifndef SERVER_NAMESPACE_TREE_ROW_CURSOR_H
#define SERVER_NAMESPACE_TREE_ROW_CURSOR_H

#include "server/namespace/namespace.h"

/* Some fields of a node. */
struct node_brief {
	bool exists;
	struct slice data; /* valid until the next lookup */
	uint64_t owner, children, sequence;
};

struct row_key {
	struct slice parent, name;
};

/* Set `namespace`, whose nodes must have been written back, and zero the rest. */
struct row_cursor {
	struct namespace *namespace;
	bool is_open, has_row;
	struct row_key row;
	struct row_key gap; /* there is no row from this key up to `row` */
	struct buffer gap_bytes, start_bytes;
};

/* A single lookup with node_find(), which a write may use too. */
int node_find_brief(struct namespace *namespace, struct row_key key, struct node_brief *brief);

int row_cursor_find(struct row_cursor *cursor, struct row_key key, struct node_brief *node);
void row_cursor_fini(struct row_cursor *cursor);

#endif
