/* Subtree tombstones ("cuts"): deleted subtrees whose rows are hidden until they are purged. */
#ifndef SERVER_NAMESPACE_TREE_CUT_H
#define SERVER_NAMESPACE_TREE_CUT_H

#include "server/namespace/namespace.h"

struct node;

struct cut {
	uint64_t id;
	uint64_t revision;
	uint64_t left;      /* rows not yet purged */
	uint64_t ordinal;   /* of the change for the next row */
	uint64_t chunk;     /* history chunk for the next changes; 0: already trimmed */
	uint64_t uptime_ms; /* at its creation */
	char *path;         /* the top of the deleted subtree */
	size_t path_size;
};

/* A cursor over the rows of a cut: the last row visited. */
struct cut_place {
	uint64_t cut;     /* its id; 0: the cursor is unused */
	uint64_t ordinal; /* of the next row's change */
	bool is_among_children;
	struct buffer parent, name; /* as in the row */
};

struct cut_table {
	struct cut *cuts; /* ascending by id */
	size_t count, capacity;
	struct cut_place read, purged;
};

void cuts_fini(struct cut_table *cuts);
int cuts_load(struct namespace *namespace);
/* Add the hashes of all cuts. */
void cuts_hash(const struct namespace *namespace, struct state_hash *sum);

/* Return the id of the newest cut at or above PARENT, or 0.  New children get it as their era. */
uint64_t cuts_horizon(const struct namespace *namespace, struct slice parent);
/* Return true if a cut hides the rows with this parent and era. */
bool cuts_hide(const struct namespace *namespace, struct slice parent, uint64_t era);
/* Return the revision of the cut that hides them, or 0. */
uint64_t cuts_deletion(const struct namespace *namespace, struct slice parent, uint64_t era);
/*
 * Return whether the parents from AT on are below a cut.  The result holds up to *NEXT, which is at
 * most END.
 */
bool cuts_part(const struct namespace *namespace, struct slice at, struct slice end,
               struct buffer *next);
/* Rename a hidden row at PATH, if there is one, so that a node can be created there. */
int cuts_make_way(struct namespace *namespace, struct slice path);

/* Return the number of descendants from which a subtree is deleted with a cut. */
uint64_t cuts_least(const struct namespace *namespace);
/* Return as how many of these ITEM counts. */
uint64_t cuts_weight(const struct namespace *namespace, const struct state_item *item);
/*
 * Count the descendants of NODE and, below a quota, the size of their data.  The cache must have
 * been written back.
 */
int cut_count(struct namespace *namespace, const struct node *node, uint64_t *count,
              uint64_t *bytes);
/* Hide the COUNT nodes below PATH, which hold BYTES.  The caller deletes the node at PATH. */
int cut_off(struct namespace *namespace, struct slice path, uint64_t count, uint64_t bytes);

/*
 * Call EACH for the rows of CUT after PLACE (parent, name, NODE_COLUMNS) with the ordinals of their
 * changes, and advance PLACE.  If EACH returns false, stop before that row.
 */
typedef bool row_function(void *context, const struct cut *cut, sqlite3_stmt *row,
                          uint64_t ordinal);
int cut_each_row(struct namespace *namespace, const struct cut *cut, struct cut_place *place,
                 row_function *each, void *context);
void place_begin(struct cut_place *place, const struct cut *cut);
/* Build the change for ROW.  PATH is the buffer that holds its path. */
void cut_change_of_row(const struct cut *cut, sqlite3_stmt *row, uint64_t ordinal,
                       struct buffer *path, struct change *change);
/* Call EACH for the changes of CUT that are not yet in the history, from ORDINAL on. */
int cut_each_change(struct namespace *namespace, const struct cut *cut, uint64_t ordinal,
                    bool (*each)(void *context, const struct change *change), void *context,
                    bool *go_on);

/* Call these before and after every change to a cut's fields, then cut_write(). */
void cut_begin_change(struct namespace *namespace, const struct cut *cut);
void cut_end_change(struct namespace *namespace, const struct cut *cut);
int cut_write(struct namespace *namespace, const struct cut *cut);
/* Remove the oldest cut after its last row was purged. */
int cuts_shift(struct namespace *namespace);

/* Delete the next batch of rows of the oldest cut (purge.c). */
int cuts_purge(struct namespace *namespace);

#endif
