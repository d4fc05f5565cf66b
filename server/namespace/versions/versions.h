/*
 * Stored versions: a replicated undo log for chosen subtrees, the *scopes*.
 *
 * Each command that changes a versioned node adds one row with its author, its time and the state
 * that it replaced.  That state was valid from the row's `modified` until its revision.  So a path
 * at revision R has the replaced state of its first row after R, or else the live node:
 *
 *   - If that state began after R, or was forgotten, the answer is "gone".
 *   - An absent node is also "gone" below the scope's *floor*, where its rows may be missing.
 *   - Otherwise the state is exact, whichever other rows have been removed.
 *
 * Rows are removed in two ways.  A scope that exceeds its size loses its oldest rows, which raises
 * its floor.  A path that exceeds its share loses its own older rows, but never its newest one.
 *
 * TTL nodes, containers and Consul flags have no versions.  So that a rollback can name them, a
 * path has at most one row of the kind VERSION_GAP.  Its revision is the last in which such a node
 * ended or the flags changed, and its `created` is the first in which one of them existed.
 *
 * A node that a tombstone hides gets its row when it is purged (tree/cut.c).  Until then, a row of
 * the kind VERSION_CUT holds the author, and old reads there answer RETRY.
 */
#ifndef SERVER_NAMESPACE_VERSIONS_H
#define SERVER_NAMESPACE_VERSIONS_H

#include "server/namespace/namespace.h"

struct cut;
struct node;

struct version_scope {
	struct buffer path;
	uint64_t number;
	uint64_t size_max; /* 0: it keeps nothing, and excludes its subtree from a scope above */
	uint64_t size, count;
	uint64_t serial;
	uint64_t floor, floor_ms;
	bool is_dirty;
};

struct versions {
	bool has_tables; /* a read-only database of an earlier release has none */
	bool is_default; /* the ensemble's record has ENSEMBLE_KEEPS_VERSIONS */
	bool needs_trimming;
	struct version_scope *scopes; /* sorted by path */
	size_t scope_count, scope_capacity;
	uint64_t restricted_count; /* of rows */
	struct buffer facts;       /* scratch */

	/* The command that is being applied: */
	struct version_note **notes;
	size_t note_count, note_capacity;
	bool has_replaced_acl; /* one that withheld READ */
	int fault;
};

[[nodiscard]] int versions_load(struct namespace *namespace);
[[nodiscard]] int versions_write_back(struct namespace *namespace);
/* Add the hashes of the scopes and the stored rows to SUM. */
[[nodiscard]] int versions_hash(struct namespace *namespace, struct state_hash *sum);
void versions_fini(struct versions *versions);

/* Return true if the ensemble is new and has reached the level for its default scope. */
bool versions_have_default(const struct namespace *namespace);
void versions_keep_default(struct namespace *namespace);

/* Call this before NODE is created, written or deleted. */
void versions_note(struct namespace *namespace, const struct node *node);
/* Call this before the tombstone ID hides what is below PATH. */
void versions_note_cut(struct namespace *namespace, struct slice path, uint64_t id);
/* Keep only the first COUNT notes of this command. */
void versions_drop_notes(struct versions *versions, size_t count);
/* Finish a command: turn its notes into rows, and trim the scopes by one slice. */
[[nodiscard]] int versions_settle(struct namespace *namespace);

/* Record the deletion of NODE by CUT, before its row is purged. */
[[nodiscard]] int versions_on_purge(struct namespace *namespace, const struct cut *cut,
                                    const struct state_item *node);
[[nodiscard]] int versions_end_cut(struct namespace *namespace, const struct cut *cut);

#endif
