/*
 * Brings a subtree to one revision when all writes go to the children of one node, as in a queue.
 *
 * Such a writer changes new paths all the time, so snapshot_settle() never catches up with it.  But
 * a member serves a whole listing from one revision.  If the history shows no other change up to
 * that revision, the rest of the subtree is valid there too.
 */
#ifndef CLIENT_CLI_SNAPSHOT_DIRECTORY_H
#define CLIENT_CLI_SNAPSHOT_DIRECTORY_H

#include "client/cli/transfer/snapshot.h"

/* Arguments and results are those of snapshot_settle(). */
int snapshot_settle_directory(struct cli *cli, const char *path, uint64_t first,
                              struct snapshot *snapshot);

#endif
