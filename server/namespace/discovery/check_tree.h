/*
 * The tree of check nodes, /synod/checks/SERVICE/ID/NAME (shared/protocol/check_nodes.h).
 *
 * Lifetime.  node_delete() notes each deleted record, service and /services.  At the end of the
 * command, the matching subtree is deleted unless the deletion was undone.  A directory exists only
 * while its count is not 0.  These deletions have the cause REQUEST, because another cause would
 * tell a watcher that the lease of a marker has ended.
 *
 * Accounting.  Two counters use stat.token, which otherwise only contenders have.  They are as of
 * the last REGISTER, so a marker that has expired counts until the next one.
 *   - A directory counts the check nodes below it, for the limit of the ensemble.
 *   - A record has the size of its check nodes.  Quotas charge that like the record's own data.
 */
#ifndef SERVER_NAMESPACE_DISCOVERY_CHECK_TREE_H
#define SERVER_NAMESPACE_DISCOVERY_CHECK_TREE_H

#include "server/namespace/namespace.h"

struct node;

/* Append the path below CHECK_NODES_PATH that corresponds to PATH, which is within /services. */
void check_tree_path(struct buffer *out, struct slice path);

/* Set the size of the check nodes of the record NODE, and charge the difference to quotas. */
int check_tree_set_bytes(struct namespace *namespace, struct node *node, uint64_t bytes);

/* Read the number of check nodes below DIRECTORY, which may be missing. */
int check_tree_count(struct namespace *namespace, struct slice directory, uint64_t *count);
/* Set that number for DIRECTORY, update its ancestors, and delete those that are now empty. */
int check_tree_set_count(struct namespace *namespace, struct slice directory, uint64_t count);

/* Delete the node at PATH, which exists and has no children. */
int check_tree_delete(struct namespace *namespace, struct slice path);

void check_tree_note_deletion(struct namespace *namespace, const struct node *node);
/* Delete the check nodes of what the command has deleted.  Called at the end of each command. */
int check_tree_settle(struct namespace *namespace);

#endif
