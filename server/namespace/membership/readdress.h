/*
 * The command RECORD_ADDRESSES gives several members new peer addresses in one step, so that they
 * can also exchange them.  Its disk_id field holds
 *
 *   [version of the configuration, [[member id, address, true if it is a former one]...]]
 *
 * The third field is omitted if it is false.
 * It has no effect on any other version, so it never undoes a change that its proposer did not see.
 */
#ifndef SERVER_NAMESPACE_MEMBERSHIP_READDRESS_H
#define SERVER_NAMESPACE_MEMBERSHIP_READDRESS_H

#include "server/namespace/membership/configuration.h"
#include "server/namespace/namespace.h"

struct answer;

/* Return a member whose address conflicts with that of MEMBER, or NULL.  A member may share its
 * address with the one that it replaces. */
const struct configured *readdress_conflict(const struct configuration *configuration,
                                            const struct configured *member);

/* Append the members whose address or mark differs in NEXT to OUT, and return their number.  Both
 * have the same members. */
unsigned readdress_encode(struct buffer *out, const struct configuration *present,
                          const struct configuration *next);

/* Apply COMMAND.  Returns SYNOD_OK, or a fault. */
int readdress_apply(struct namespace *namespace, const struct command *command,
                    struct answer *answer);

#endif
