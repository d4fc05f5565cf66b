/*
 * Changes of rules by a user who administers a path, but not "/".
 *
 * Such a user may read and write only the nodes of the rules at and below that path, so rights.h,
 * which reads all of /synod/access, is of no use.  These changes cannot remove an administrator of
 * "/", and need none of its checks.
 */
#ifndef CLIENT_CLI_DELEGATED_H
#define CLIENT_CLI_DELEGATED_H

#include "client/cli/cli.h"

/* Find out whether access control is on and the user does not administer "/".  Returns 0, or an
 * exit code after a message. */
int delegated_ask(struct cli *cli, bool *is_delegated);

/* Set or remove the rule for SUBJECT at PATH.  Return 0, or an exit code after a message. */
int delegated_grant(struct cli *cli, const char *subject, unsigned rights, const char *path);
int delegated_revoke(struct cli *cli, const char *subject, const char *path);

#endif
