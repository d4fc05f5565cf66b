/* Applying membership changes. */
#ifndef SERVER_NAMESPACE_MEMBERSHIP_CONFIGURE_H
#define SERVER_NAMESPACE_MEMBERSHIP_CONFIGURE_H

#include "server/namespace/namespace.h"

struct answer;

/* Adopt a RECORD_CONFIGURATION that was just written or loaded. */
int configuration_take(struct namespace *namespace, const struct command *record);
/* Record the initial membership, which the leader proposes. */
int configuration_found(struct namespace *namespace, const struct command *command,
                        struct answer *answer);
/* Switch to the membership NEXT after a STOP.  Returns SYNOD_OK, or a fault. */
int configuration_follow(struct namespace *namespace, struct slice next);
/* Apply MEMBER_ADD, MEMBER_CHANGE, JOIN or REJOIN. */
int configuration_run(struct namespace *namespace, const struct command *command,
                      struct answer *answer);

#endif
