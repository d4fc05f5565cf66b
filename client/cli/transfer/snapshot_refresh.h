/* Brings a listed subtree up to date, at the cost of its changes. */
#ifndef CLIENT_CLI_SNAPSHOT_REFRESH_H
#define CLIENT_CLI_SNAPSHOT_REFRESH_H

#include "client/cli/transfer/snapshot.h"

/*
 * Read again the nodes that have changed since snapshot_list() filled the sorted SNAPSHOT, with
 * data, down to DEPTH.  Returns false if the subtree must be listed again: after an error, a
 * deletion, a new node above DEPTH, or many changes.
 */
bool snapshot_refresh(struct cli *cli, struct snapshot *snapshot, unsigned depth);

#endif
