/* The check of `synod doctor` for services and Prometheus servers that lack their role. */
#ifndef CLIENT_CLI_ROLE_CHECK_H
#define CLIENT_CLI_ROLE_CHECK_H

#include "client/cli/cli.h"
#include "client/cli/cluster/diagnosis.h"

/* Append the findings; none if access control is disabled.  The ensemble must have a quorum. */
void role_check_run(struct cli *cli, struct diagnosis *diagnosis);

#endif
