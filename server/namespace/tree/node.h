/* Finds nodes through the cache.  server/namespace/write.h creates, writes and deletes them. */
#ifndef SERVER_NAMESPACE_TREE_NODE_H
#define SERVER_NAMESPACE_TREE_NODE_H

#include "server/namespace/namespace.h"
#include "server/namespace/tree/cache.h"

/*
 * Find the node at PATH, reading its row on a cache miss.  *NODE is NULL if the node does not
 * exist.  The pointer is valid until nodes_trim() or nodes_write_back().  The lookup is charged:
 * see meter.h.
 */
int node_find(struct namespace *namespace, struct slice path, struct node **node);
/* The same, but return a cache entry with `exists` false for a missing node, and charge nothing. */
int node_find_entry(struct namespace *namespace, struct slice path, struct node **node);
/* Find a node that is known to exist, and is not the root, with its parent. */
int node_find_with_parent(struct namespace *namespace, struct slice path, struct node **node,
                          struct node **parent);

/* The kind and lifetime that a write gives a node.  All zero means persistent. */
struct node_life {
	uint8_t kind;
	uint64_t owner;
	/* As in struct node_stat: */
	union {
		uint64_t ttl_ms;
		uint64_t delay_ms;
		uint64_t brake_mark;
	};
	union {
		uint64_t mode;
		uint64_t holders;
		uint64_t brake_percent;
	};
	uint64_t acl; /* of a new node; the caller has retained it: acl/table.h */
};

/* Charge BYTES more, modulo 2^64, to the quotas above NODE. */
int node_charge(struct namespace *namespace, const struct node *node, uint64_t bytes);
/* Call these before and after every change to a node's fields. */
void node_begin_change(struct namespace *namespace, struct node *node);
void node_end_change(struct namespace *namespace, struct node *node);

/* Offsets of some columns within NODE_COLUMNS. */
enum {
	NODE_VERSION = 3,
	NODE_OWNER = 8,
	NODE_KIND = 11,
	NODE_DATA = 16,
	NODE_ERA = 17,
	NODE_CHILD_BYTES = 18,
	NODE_ACL = 19,
	NODE_ZXIDS = 20,
	NODE_LARGE = 21, /* of STATEMENT_NODE_READ only */
};

/* Decode a row that has NODE_COLUMNS from column FIRST on.  DATA is valid until the next step. */
void node_of_row(sqlite3_stmt *statement, int first, struct node_stat *stat, struct slice *data);
/* The same, but only with the fields of namespace_each_summary(). */
void node_summary_of_row(sqlite3_stmt *statement, int first, struct node_stat *stat,
                         struct slice *data);
/* Append the path of a row whose first columns are the parent and the name. */
void path_of_row(struct buffer *out, sqlite3_stmt *statement);
struct state_hash node_hash_of(struct slice path, const struct node_stat *stat,
                               struct state_hash data_hash);

int nodes_write_back(struct namespace *namespace);
/* The same for a query that reads only the children of PARENT. */
int nodes_write_back_children(struct namespace *namespace, struct slice parent);
/* If the cache has all children of PARENT, and they are at most COUNT_MAX, return true and their
 * sorted names.  These are valid like node pointers. */
bool node_cached_names(const struct namespace *namespace, struct slice parent, struct slice *names,
                       size_t count_max, size_t *count);
/* Evict nodes until the cache is within its limits.  This invalidates all node pointers. */
int nodes_trim(struct namespace *namespace);
/* Drop the node at PATH from the cache, which must have been written back. */
void node_evict(struct namespace *namespace, struct slice path);
/* Have NODE written back after a change that the state hash does not cover. */
void node_mark_dirty(struct namespace *namespace, struct node *node);
/* Update NODE after one of its children was deleted. */
void node_lose_child(struct namespace *namespace, struct node *node);
/* Raise the sequence counter of NODE to SEQUENCE.  The counter never decreases. */
void node_count_from(struct namespace *namespace, struct node *node, uint64_t sequence);
/* Create the root and /synod in an empty database. */
void nodes_plant(struct namespace *namespace);

#endif
