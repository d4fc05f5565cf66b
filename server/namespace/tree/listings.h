/*
 * Snapshots of listings that span several pages.
 *
 * The first page of such a listing opens a snapshot of the parent's children at the current
 * revision.  Nothing is copied then.  When a write is about to change or delete one of those
 * children, the snapshot keeps its previous version (copy on write).  Later pages skip the children
 * that were created since and use the saved versions, so they show the first page's revision
 * however much is written in between.
 *
 * Snapshots are local to a member and are not part of the replicated state, so only a standalone
 * read may use them, never a LIST inside a transaction.  A snapshot ends with the last page, after
 * LISTING_IDLE_MS without a page, or at one of the limits below.  A page without its snapshot gets
 * CONFLICT if the children have changed, and the client library starts the listing again.
 */
#ifndef SERVER_NAMESPACE_TREE_LISTINGS_H
#define SERVER_NAMESPACE_TREE_LISTINGS_H

#include "shared/protocol/protocol.h"

#define LISTINGS_MAX       1024         /* beyond this the least recently used one ends */
#define LISTINGS_BYTES_MAX (256u << 20) /* of saved versions; beyond this the largest one ends */
#define LISTING_IDLE_MS    60000

/* A child as it was at the snapshot's revision. */
struct saved_child {
	struct slice name;
	struct slice data;
	struct node_stat stat;
	size_t order; /* of saving: if a child is saved twice, the first version counts */
};

struct listing_snapshot {
	struct listing_snapshot *next;
	struct slice path;
	uint64_t revision;
	bool with_data;
	struct node_stat parent;
	unsigned readers;
	uint64_t expires_ms; /* 0: no write has followed the last page yet */
	struct saved_child **saved;
	size_t count;
	size_t capacity;
	size_t size_bytes;
	bool is_sorted;
};

struct listings {
	struct listing_snapshot *first; /* most recently used first */
	size_t count;
	size_t size_bytes;
};

/* Open a snapshot of the children of PATH at REVISION, the current one, or share an equal one. */
void listings_open(struct listings *listings, struct slice path, uint64_t revision, bool with_data,
                   const struct node_stat *parent);

/* Return the snapshot, with its saved children sorted by name, or NULL.  Counts as a use. */
struct listing_snapshot *listings_find(struct listings *listings, struct slice path,
                                       uint64_t revision, bool with_data);

/* A reader has received its last page. */
void listings_release(struct listings *listings, struct listing_snapshot *snapshot);

/* Save the node at PATH, which is about to change, in the snapshots that contain it.  NOW_MS is the
 * ensemble's uptime. */
void listings_on_change(struct listings *listings, struct slice path, const struct node_stat *stat,
                        struct slice data, uint64_t now_ms);

void listings_fini(struct listings *listings);

/* Return the index of the first saved child whose name is greater than AFTER. */
size_t listing_seek(const struct listing_snapshot *snapshot, struct slice after);

#endif
