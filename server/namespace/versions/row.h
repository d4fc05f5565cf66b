/* The rows of the table `version`. */
#ifndef SERVER_NAMESPACE_VERSIONS_ROW_H
#define SERVER_NAMESPACE_VERSIONS_ROW_H

#include "server/namespace/sql/statement.h"

/* In their order within a revision: a tombstone can delete a node that is then created again. */
enum version_kind {
	VERSION_CUT,
	VERSION_DELETED,
	VERSION_WRITTEN,
	VERSION_CREATED,
	VERSION_GAP, /* the scans of one path skip it */
};

struct version_author {
	uint64_t time_ms;
	struct slice user; /* empty: no client has asked for the change */
	struct slice client, address;
};

/* The state of a versioned node.  An absent one has only `modified`, the revision of its deletion.
 */
struct version_state {
	uint64_t created, modified, version, modified_ms;
	bool has_data, has_acl;
	struct slice data;
};

static inline struct version_state
version_state_of(const struct node_stat *stat, struct slice data)
{
	return (struct version_state){.created = stat->created,
	                              .modified = stat->modified,
	                              .version = stat->version,
	                              .modified_ms = stat->modified_ms,
	                              .has_data = stat->has_data,
	                              .has_acl = stat->acl != 0,
	                              .data = data};
}

struct version_row {
	uint64_t id, revision, size;
	enum version_kind kind;
	struct slice path;
	bool is_restricted, is_forgotten;
	struct version_author author;
	struct version_state replaced;
	struct state_hash data_hash;
	struct buffer storage; /* of the slices, if the row was read */
};

/* Return the id of the row for the tombstone CUT. */
static inline uint64_t
version_id_of_cut(uint64_t cut)
{
	return cut | UINT64_C(1) << 63;
}

/* Store ROW, whose size and hash are computed here, and charge its scope. */
[[nodiscard]] int version_row_insert(struct namespace *namespace, struct version_row *row);
/* Delete ROW, which is as it was read. */
[[nodiscard]] int version_row_delete(struct namespace *namespace, const struct version_row *row);
/* Read the first row with an id from FIRST to LAST.  Without one, row->id is 0.  ROW is zeroed or
 * was read before, and the caller frees row->storage. */
[[nodiscard]] int version_row_find(struct namespace *namespace, uint64_t first, uint64_t last,
                                   bool with_data, struct version_row *row);
/* The same for the row ID, which an index has named. */
[[nodiscard]] int version_row_read(struct namespace *namespace, uint64_t id, bool with_data,
                                   struct version_row *row);
/* The same for the gap of PATH, if it is later than REVISION.  Otherwise row->id is 0. */
[[nodiscard]] int version_row_find_gap(struct namespace *namespace, struct slice path,
                                       uint64_t revision, struct version_row *row);
[[nodiscard]] int version_row_is_restricted(struct namespace *namespace, struct slice path,
                                            bool *is_restricted);
[[nodiscard]] int version_rows_load(struct namespace *namespace);
[[nodiscard]] int version_rows_hash(struct namespace *namespace, struct state_hash *sum);

/* ---- scans in the order of revisions ---- */

struct version_position {
	uint64_t revision, place;
};

/* The place after all rows of a revision. */
constexpr uint64_t VERSION_PLACE_END = INT64_MAX;

struct version_scan {
	/* Set by the caller: */
	struct slice node; /* the path whose rows are wanted; absent: all rows */
	bool is_backward;
	struct version_position
		at; /* the scan begins behind it, and then it is the current row's */
	/* The current row: */
	uint64_t id, size; /* id 0: the scan has ended */
	enum version_kind kind;
	struct buffer path; /* only without NODE; free it */
};

/* Advance SCAN to its next row.  No statement stays open, so rows may change between calls. */
[[nodiscard]] int version_scan_next(struct namespace *namespace, struct version_scan *scan);
/* The same, but faster: the query stays open until version_scan_pause() or the end. */
[[nodiscard]] int version_scan_step(struct namespace *namespace, struct version_scan *scan);
void version_scan_pause(struct namespace *namespace, const struct version_scan *scan);

#endif
