/* Explains a refusal by a library call that returns no result, and so no message. */
#ifndef CLIENT_CLI_DENIED_H
#define CLIENT_CLI_DENIED_H

#include "client/cli/cli.h"
#include "shared/protocol/access.h"

/* Like cli_fail().  For SYNOD_DENIED, ask the ensemble which of RIGHTS (enum access_right) the user
 * lacks at PATH, and report those. */
int denied_fail(const struct cli *cli, const char *subject, int error, unsigned rights,
                const char *path);

#endif
