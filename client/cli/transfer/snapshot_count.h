/*
 * Checks that listings have found every node of a subtree.
 *
 * A listing leaves out the nodes that the user may not read, so it cannot lead to a readable node
 * below one of them.  COUNT includes such nodes.
 */
#ifndef CLIENT_CLI_SNAPSHOT_COUNT_H
#define CLIENT_CLI_SNAPSHOT_COUNT_H

#include "client/cli/transfer/snapshot.h"

/* SNAPSHOT is sorted, and of one revision.  Set its is_incomplete.  Return SYNOD_RETRY if the
 * history no longer has that revision, or the error of a request. */
int snapshot_check_count(struct cli *cli, struct snapshot *snapshot);

#endif
