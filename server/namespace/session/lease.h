/* The commands that grant and revoke leases. */
#ifndef SERVER_NAMESPACE_LEASE_H
#define SERVER_NAMESPACE_LEASE_H

#include "server/namespace/namespace.h"

struct answer;

int lease_command_grant(struct namespace *namespace, const struct command *command,
                        struct answer *answer, struct applied *applied);
int lease_command_revoke(struct namespace *namespace, const struct command *command,
                         struct answer *answer, struct applied *applied);

#endif
