/*
 * `synod restore` copies a subtree from a backup into the running ensemble.
 *
 * Nodes are handled in batches, parents first.  Each is compared with the ensemble's node, and
 * written on the condition that this has not changed since.  The command keeps no other state, so
 * running it again continues an interrupted restore.
 */
#ifndef CLIENT_CLI_RESTORE_H
#define CLIENT_CLI_RESTORE_H

#include "client/cli/cli.h"
#include "client/cli/node/node_state.h"
#include "client/cli/util/pipeline.h"
#include "shared/protocol/check_nodes.h"

#define RESTORE_BATCH_NODES 256
#define RESTORE_BATCH_BYTES (8u << 20)

enum restore_action {
	RESTORE_CREATE,
	RESTORE_UPDATE, /* add a missing value, or raise the sequence counter */
	RESTORE_REPLACE,
	RESTORE_KEEP, /* the node differs, and stays */
	RESTORE_SKIP,
	RESTORE_FAIL,
	RESTORE_UNCHANGED,
	RESTORE_ACTIONS,
};

enum restore_difference {
	DIFFERS_IN_VALUE = 1 << 0,
	DIFFERS_IN_ACL = 1 << 1,
	DIFFERS_IN_FLAGS = 1 << 2,
	DIFFERS_IN_KIND = 1 << 3,
	DIFFERS_IN_CHECKS = 1 << 4, /* possibly: clients cannot read definitions */
};

/* All pointers but `restore` and `reason` are owned. */
struct restore_entry {
	struct restore *restore;
	char *path;
	bool is_ancestor; /* of the subtree; it is never replaced */
	struct node_state saved;
	struct check_node_change *checks;
	size_t check_count;
	char *check_host; /* the host that loopback targets stood for, or NULL */

	struct node_state current;
	enum restore_action action;
	unsigned differences;
	bool raises_counter;
	const char *reason; /* why it is skipped or kept, or NULL */
	bool is_done;
	int error;
	char *message;
};

struct restore {
	struct cli *cli;
	struct backup_reader *reader;
	bool is_dry_run;
	bool overwrites;
	uint64_t revision; /* of the backup */
	bool raises_revision;
	uint64_t counter_gap;
	void *deferred; /* implicit parents that no restored node needs yet; a tsearch() tree */
	struct pipeline pipeline;
	struct restore_entry batch[RESTORE_BATCH_NODES];
	size_t batch_count;
	size_t batch_bytes;
	uint64_t counts[RESTORE_ACTIONS];
	uint64_t skipped_instances;
	int stop_code; /* the exit code of an error that ends the restore */
};

/* ---- restore_batch.c ---- */

/* Choose restore->counter_gap for an ensemble that is at REVISION. */
void restore_set_counter_gap(struct restore *restore, uint64_t revision);
/* Compare, write, report and free the entries of the batch. */
void restore_flush(struct restore *restore);

/* ---- restore_checks.c ---- */

/* Return true if DATA is the record that ENTRY has saved, apart from the results of its checks. */
bool restore_has_record(const struct restore_entry *entry, struct slice data);
/* If ENTRY is an instance, drop its outdated check results and load its definitions.  Returns false
 * if the backup cannot be read. */
bool restore_load_checks(struct restore_entry *entry);

/* ---- restore_report.c ---- */

void restore_report_entry(const struct restore_entry *entry);
/* Print the summary, and return the exit code. */
int restore_report(const struct restore *restore);

#endif
