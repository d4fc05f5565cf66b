/* What the commands of discovery say when something is not there. */
#ifndef CLIENT_CLI_SERVICES_H
#define CLIENT_CLI_SERVICES_H

#include "client/cli/cli.h"

/*
 * There is no instance of SERVICE, or, with ID, not that one: say which of the two is missing and
 * what was perhaps meant.  The handle is open.  Returns the exit code.
 */
int fail_missing(struct cli *cli, const char *service, const char *id);

/* Check the NAME that a subcommand of `synod service` was given.  Returns 0 or EXIT_USAGE. */
int service_check_name(struct cli *cli);

/* Check the HOST of a subcommand of `synod host`, and connect.  Returns 0 or an exit code. */
int host_prepare(struct cli *cli);

/* Confirm that VERB was done to SERVICE, or to its instance unless ID is NULL.  Returns 0. */
int service_confirm(const struct cli *cli, const char *verb, const char *service, const char *id);

#endif
