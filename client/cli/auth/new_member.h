/* Advice on the files that a joining member needs. */
#ifndef CLIENT_CLI_NEW_MEMBER_H
#define CLIENT_CLI_NEW_MEMBER_H

#include "client/cli/cli.h"

/* Say how to issue the directory NAME, unless the working directory has one that suits a new member
 * with this peer ADDRESS.  CLI must be connected. */
void new_member_advise(const struct cli *cli, const char *name, const char *address);

#endif
