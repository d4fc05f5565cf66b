/* What the commands that show all members share. */
#ifndef CLIENT_CLI_STATUS_H
#define CLIENT_CLI_STATUS_H

#include "client/cli/cli.h"
#include "client/json/verdict.h"

/* Ask every member, those too that were not given.  0 and STATUS, to be freed, or an exit code. */
int status_ask(struct cli *cli, struct synod_status **status, struct verdict *verdict);

#endif
