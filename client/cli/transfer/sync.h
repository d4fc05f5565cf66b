/*
 * `synod import --sync` makes a subtree equal to a directory, in one transaction.
 *
 * Nodes do not record which program wrote them.  So the transaction also writes the list of the
 * paths that the sync manages, to the node FILES_SYNC_NAME below the top:
 *
 *     synod import --sync, format 1, read at revision 1042
 *     db
 *     db/host
 *     db/password<TAB>1
 *
 * A number means that the node's ACL is from its file, and is its access_version.  The top is
 * always listed, and has a line, with an empty path, only for that number.
 *
 * Only listed nodes are deleted.  A node was edited if it was modified after the revision in the
 * first line, other than together with the list.  That revision precedes the list's own, because
 * the transaction has no conditions on the nodes that it leaves alone.
 */
#ifndef CLIENT_CLI_SYNC_H
#define CLIENT_CLI_SYNC_H

#include "client/cli/transfer/import.h"
#include "client/cli/transfer/snapshot.h"

enum sync_action {
	SYNC_NONE,
	SYNC_CREATE,
	SYNC_UPDATE,
	SYNC_DELETE,
	SYNC_KEEP, /* the node has no file, and stays */
	SYNC_ACTIONS,
};

struct sync_line {
	char *path; /* the whole one */
	bool has_acl;
	uint64_t access_version;
};

/* A path that has a file, a node or a line in the list. */
struct sync_item {
	const char *path;
	const struct import_entry *file; /* or NULL */
	struct snapshot_node *node;      /* or NULL */
	struct sync_item *parent;        /* NULL for the top, or if the parent is no item */
	const struct sync_line *line;    /* or NULL */
	bool is_held;                    /* by a Consul session */

	/* Set by sync_decide(). */
	enum sync_action action;
	bool sets_data, sets_acl;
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
	struct snapshot snapshot; /* empty if the top is missing */

	const struct snapshot_node *list; /* or NULL */
	uint64_t list_read_at;
	struct sync_line *listed; /* the first is the top's */
	size_t listed_count;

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
/* Make the subtree at TOP equal to the COUNT FILES, and return the exit code.  DOT_NAMES were
 * skipped. */
int sync_run(struct cli *cli, const char *top, const struct import_entry *files, size_t count,
             uint64_t dot_names);

/* ---- sync_plan.c ---- */

/* Parse the list in the snapshot, and build the items.  Returns 0, or an exit code after a
 * message. */
int sync_match(struct sync *sync, const struct import_entry *files, size_t count);
void sync_decide(struct sync *sync);
bool sync_writes(const struct sync_item *item);
/* Return the data of the new list, to be freed. */
char *sync_format_list(const struct sync *sync);
void sync_fini(struct sync *sync);

/* ---- sync_report.c ---- */

/* Return 0, or an exit code after a message if the plan must not be applied. */
int sync_report_obstacles(const struct sync *sync);
/* Print the plan.  REVISION is the one that the ensemble has reached. */
void sync_report(const struct sync *sync, uint64_t revision, uint64_t dot_names);

#endif
