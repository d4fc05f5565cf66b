/* The checks of `synod user` and `synod role` that other commands share. */
#ifndef CLIENT_CLI_PEOPLE_H
#define CLIENT_CLI_PEOPLE_H

#include "client/cli/auth/rights.h"

/* Each returns 0, or an exit code after a message. */

/* Check the name of a user or a role. */
int people_check_name(const char *name);

/* Add to the transaction of RIGHTS that USER has ROLE. */
int people_plan_role(struct cli *cli, struct rights *rights, const char *role, const char *user);

#endif
