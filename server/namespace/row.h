/* A row of the table `node`, and writing it. */
#ifndef SERVER_NAMESPACE_ROW_H
#define SERVER_NAMESPACE_ROW_H

#include "server/namespace/namespace.h"

struct node_row {
	struct slice parent, name;
	struct node_stat stat;
	struct slice data; /* written as absent if LARGE is set */
	uint64_t era, child_bytes, large;
};

/* The columns NODE_FIELDS, then era, child_bytes, large and acl. */
#define ROW_NUMBER_COUNT 20

void node_row_numbers(const struct node_row *row, uint64_t numbers[ROW_NUMBER_COUNT]);

/* Insert ROW or, with HAS_ROW, update the row with its key. */
int node_row_write(struct namespace *namespace, const struct node_row *row, bool has_row);
/* Delete the row with this key, whether it is in the table or deferred. */
int node_row_delete(struct namespace *namespace, struct slice parent, struct slice name);

#endif
