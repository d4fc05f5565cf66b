/* The part of `synod doctor` that reports drains, and services that use silent instances. */
#ifndef CLIENT_CLI_SERVICE_CHECK_H
#define CLIENT_CLI_SERVICE_CHECK_H

#include "client/cli/cli.h"
#include "client/cli/cluster/diagnosis.h"

/* Add notes about the records that the user may read.  None of them is a failure of the ensemble.
 */
void service_check_run(struct cli *cli, struct diagnosis *diagnosis);

#endif
