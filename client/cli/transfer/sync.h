/*
 * `synod import --sync` makes a subtree equal to a directory, in one transaction.
 *
 * Nodes do not record which program wrote them.  So the transaction also writes the list of the
 * paths that the sync manages: see sync_list.h.
 *
 * Only listed nodes are deleted.  A node was edited if it was modified after the revision in the
 * list's head, other than together with the list.  That revision precedes the list's own, because
 * the transaction has no conditions on the nodes that it leaves alone.
 */
#ifndef CLIENT_CLI_SYNC_H
#define CLIENT_CLI_SYNC_H

#include "client/cli/transfer/snapshot.h"
#include "client/cli/transfer/sync_list.h"
#include "client/cli/transfer/sync_source.h"

enum sync_action {
	SYNC_NONE,
	SYNC_CREATE,
	SYNC_UPDATE,
	SYNC_DELETE,
	SYNC_KEEP, /* the node has no file, and stays */
	SYNC_ACTIONS,
};

/* A path that has a file, a node or a line in the list. */
struct sync_item {
	const char *path;
	const struct import_entry *file; /* or NULL */
	struct snapshot_node *node;      /* or NULL */
	struct sync_item *parent;        /* NULL for the top, or if the parent is no item */
	const struct sync_line *line;    /* or NULL */
	bool is_held;                    /* by a Consul session */
	const char *doubt; /* why a missing file does not mean that the node should go; or NULL */

	/* Set by sync_decide(). */
	enum sync_action action;
	bool sets_data, sets_acl, sets_flags, removes_acl;
	uint64_t deleted_children;
	const char *reason; /* why the node is kept, or what is in the action's way; or NULL */
	bool is_edited;     /* the action needs --overwrite */
	bool is_protected;  /* the action is not possible */
};

/* One attempt, from one revision of the subtree. */
struct sync {
	struct cli *cli;
	const char *top;
	const char *list_path;
	const struct sync_source *source;
	struct snapshot snapshot; /* empty if the top is missing */

	const struct snapshot_node *list; /* or NULL */
	struct sync_list listed;

	struct sync_item *items; /* each before what is below it */
	size_t count;

	/* Set by sync_decide(). */
	size_t counts[SYNC_ACTIONS];
	size_t protected_count;
	size_t removed; /* listed nodes that are deleted, or lose their data */
	bool is_list_outdated;
};

/* ---- sync.c ---- */

/* Return 0, or an exit code after a message if no directory can be synchronized to TOP. */
int sync_check_top(const struct cli *cli, const char *top);
/* Make the subtree at TOP equal to SOURCE, and return the exit code. */
int sync_run(struct cli *cli, const char *top, const struct sync_source *source);

/* ---- sync_plan.c ---- */

/* Parse the list in the snapshot, and build the items.  Returns 0, or an exit code after a
 * message. */
int sync_match(struct sync *sync);
void sync_decide(struct sync *sync);
/* Return true if the item's file or line has flags, so that those of its node must be read. */
bool sync_manages_flags(const struct sync_item *item);
bool sync_writes(const struct sync_item *item);
/* Return the data of the new list, to be freed. */
char *sync_format_list(const struct sync *sync);
void sync_fini(struct sync *sync);

/* ---- sync_report.c ---- */

/* Return 0, or an exit code after a message if the plan must not be applied. */
int sync_report_obstacles(const struct sync *sync);
/* Say that the list, or the transaction, would be too large, and return the exit code. */
int sync_refuse_long_list(const char *top);
int sync_refuse_changes(const char *top, bool has_too_many_deletions);
/* Print the plan.  REVISION is the one that the ensemble has reached. */
void sync_report(const struct sync *sync, uint64_t revision);

#endif
