/* A row of the table `node`, and writing it. */
#ifndef SERVER_NAMESPACE_TREE_ROW_H
#define SERVER_NAMESPACE_TREE_ROW_H

#include "server/namespace/namespace.h"

struct node_row {
	struct slice parent, name;
	struct node_stat stat;
	struct slice data; /* written as absent if LARGE is set */
	uint64_t era, child_bytes, large;
};

/* The columns NODE_FIELDS, then era, child_bytes, large and acl. */
#define ROW_NUMBER_COUNT 20
#define ROW_ZXID_COUNT   3

void node_row_numbers(const struct node_row *row, uint64_t numbers[ROW_NUMBER_COUNT]);

/*
 * The column `zxids` holds stat.imported as three little-endian numbers, or is NULL.  The zxids
 * enter the state hash as a checksum in the upper 24 bits of the column `access_version`.
 */
uint64_t node_row_access_version(const struct node_stat *stat);
/* Return the column `zxids`, which points into WORDS. */
struct slice node_row_zxids(const struct node_stat *stat, uint64_t words[ROW_ZXID_COUNT]);
/* Complete STAT, which has the other columns of a row, with ZXIDS. */
void node_row_take_zxids(struct node_stat *stat, struct slice zxids);

/* Insert ROW or, with HAS_ROW, update the row with its key. */
int node_row_write(struct namespace *namespace, const struct node_row *row, bool has_row);
/* Delete the row with this key, whether it is in the table or deferred. */
int node_row_delete(struct namespace *namespace, struct slice parent, struct slice name);

#endif
