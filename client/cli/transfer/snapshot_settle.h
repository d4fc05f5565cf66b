/*
 * Brings a subtree that was read node by node, while others wrote, to one revision.
 *
 * The history says which nodes changed meanwhile.  Those are read again, all in one
 * transaction, and so on until none but them has changed since: what everybody writes
 * all the time is read twice, whatever the size of the rest.
 */
#ifndef CLIENT_CLI_SNAPSHOT_SETTLE_H
#define CLIENT_CLI_SNAPSHOT_SETTLE_H

#include "client/cli/transfer/snapshot.h"

/*
 * SNAPSHOT holds what is at PATH and below, each node as it was at some revision from
 * FIRST to snapshot->revision.  SYNOD_OK: all are as of snapshot->revision now.
 * SYNOD_RETRY: too much changed, or too fast; read it all again.  Or why the
 * ensemble could not be asked.
 */
int snapshot_settle(struct cli *cli, const char *path, uint64_t first, struct snapshot *snapshot);

#endif
