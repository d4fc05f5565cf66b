/* What other commands need to know about the subtrees that keep versions. */
#ifndef CLIENT_CLI_SCOPES_H
#define CLIENT_CLI_SCOPES_H

#include "client/cli/cli.h"
#include "client/cli/cluster/diagnosis.h"

/* Return the scope of a result of synod_version_scopes() that decides about PATH, or NULL. */
const struct synod_version_scope *scopes_nearest(const struct synod_past *past, const char *path);

/* Name each excluded subtree at or below PATH, with the CONSEQUENCE for it. */
void scopes_warn_excluded(const struct cli *cli, const char *path, const char *consequence);

/* Add the findings of `synod doctor`: the size and reach of each history. */
void scopes_diagnose(struct cli *cli, struct diagnosis *diagnosis);

/* Return 0, or an exit code after a message if deleting the subtree at PATH is known to exceed the
 * size of a scope. */
int scopes_check_deletion(struct cli *cli, const char *path);

#endif
