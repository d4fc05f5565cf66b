/* The progress of an upgrade, as `synod upgrade`, `synod status` and `synod doctor` report it. */
#ifndef CLIENT_CLI_UPGRADE_H
#define CLIENT_CLI_UPGRADE_H

#include "client/cli/cli.h"
#include "client/cli/cluster/diagnosis.h"

/* Print a line if the feature level is held or too old, or is below what a member supports. */
void upgrade_print_summary(const struct synod_status *status);

/* Append a note if the feature level is held, or the members are too old for this version. */
void upgrade_diagnose(struct diagnosis *diagnosis, const struct synod_status *status);
/* Add the users who will lose access when the level rises.  This needs a quorum. */
void upgrade_diagnose_access(struct cli *cli, struct diagnosis *diagnosis,
                             const struct synod_status *status);

/* Return what to do about a feature that the ensemble has refused, if it reports that its level is
 * held; otherwise NULL.  Blocks for up to a second. */
const char *upgrade_hint(const struct cli *cli);

#endif
