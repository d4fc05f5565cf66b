/*
 * Deferred rows: the write buffer for scattered writes.
 *
 * SQLite's cost is per page, and random writes to a large namespace each change another page of the
 * table `node`.  While that is so, a changed row is not written to its place.  It is appended to a
 * log in the same transaction (log.h) and kept in a sorted set in memory (entry.h).  When the set
 * is full, each commit sweeps a part of it into `node`, in key order, so several rows share a page.
 *
 * The nodes are the rows of `node`, overridden by the set.  A lookup tries the set first, and range
 * queries merge the two (view.h).  Only a row that is in no index but `node_owner` is deferred, and
 * only if the row that it overrides is in none either, so queries on the other indexes need no
 * merge.  Deletions are never deferred.
 *
 * Each member decides for itself what it defers: no response and no state hash depends on it.
 */
#ifndef SERVER_NAMESPACE_DEFERRED_DEFERRED_H
#define SERVER_NAMESPACE_DEFERRED_DEFERRED_H

#include "server/namespace/deferred/log.h"

struct deferred {
	struct entry_set set;
	struct deferred_log log;
	unsigned commits_left; /* rows are deferred for this many more commits */
	bool lacks_space;      /* on the disk, at the last commit */
	bool is_merging;       /* range queries include the set */
	struct buffer swept;   /* the key at which the next sweep begins */
	struct buffer scratch;
	uint64_t total; /* rows deferred since the namespace was opened */

	/* Since the last commit: */
	unsigned offered_rows; /* that could have been deferred */
	unsigned added_rows;
	unsigned swept_rows;
	size_t added_bytes;
	bool has_swept;

	/* During an SQLite savepoint nothing is added, and removed entries are kept. */
	bool has_savepoint;
	size_t open_size; /* of the log at the savepoint */
	struct deferred_entry **removed;
	size_t removed_count;
	size_t removed_capacity;
};

void deferred_init(struct deferred *deferred);
void deferred_fini(struct namespace *namespace);
int deferred_load(struct namespace *namespace);

/* Find the deferred row of a node.  ROW is valid until the set changes. */
bool deferred_find(struct namespace *namespace, struct slice parent, struct slice name,
                   struct node_row *row);

/* Return true if ROW may be deferred, or be overridden by a deferred row. */
bool deferred_is_eligible(const struct node_row *row);
/* Count an eligible row that is about to be stored, and return true if it is to be deferred. */
bool deferred_offer(struct namespace *namespace);
/* IS_STORED: the node has a row already, deferred or not. */
int deferred_add(struct namespace *namespace, const struct node_row *row, bool is_stored);
/* Drop the deferred row of a node, if it has one, and then set *HAS_ROW to whether `node` has a row
 * for it.  The caller writes or deletes that row. */
int deferred_drop(struct namespace *namespace, struct slice parent, struct slice name,
                  bool *has_row);
/* Move the deferred row of a node, if it has one, into `node`. */
int deferred_flush(struct namespace *namespace, struct slice parent, struct slice name);
int deferred_flush_entry(struct namespace *namespace, struct deferred_entry *entry);

/* Call these with the SQL statements of the same names. */
void deferred_savepoint(struct deferred *deferred);
void deferred_roll_back(struct deferred *deferred);
void deferred_release(struct deferred *deferred);

#endif
