/* Node ACLs in a snapshot: what they have withheld from it, and the lists themselves. */
#ifndef CLIENT_CLI_SNAPSHOT_ACL_H
#define CLIENT_CLI_SNAPSHOT_ACL_H

#include "client/cli/transfer/snapshot.h"

/* Report the nodes whose data or children are missing because of their ACL.  Nodes with an owner
 * count only WITH_OWNED.  Returns 0 if there are none, otherwise an exit code. */
int snapshot_report_withheld(const struct snapshot *snapshot, bool with_owned);

/* Read the ACL of each node that has its own ACL and no owner.  Returns 0, or an exit code after an
 * error message. */
int snapshot_read_acls(struct cli *cli, struct snapshot *snapshot);

#endif
