/*
 * The end of a session or lease, and of the nodes that it owns.
 *
 * The owner ends at once.  Its nodes go in the same revision, as far as one slice of the budget
 * reaches (meter.h).  If some remain, the owner is kept for them alone, and COLLECTs delete the
 * rest. A lock stays held until its turn, so it never has a second holder.
 */
#ifndef SERVER_NAMESPACE_SESSION_ENDING_H
#define SERVER_NAMESPACE_SESSION_ENDING_H

#include "server/namespace/namespace.h"

struct session;

/*
 * End OWNER, delete its nodes with CAUSE, and set *COUNT to the number of those in this revision.
 * Contenders leave their locks, which locks_settle() then grants.  If the owner expired, service
 * instances become suspect instead, and are counted too.
 */
int ending_begin(struct namespace *namespace, struct session *owner, enum change_cause cause,
                 uint64_t *count);
/* Delete the next slice of the nodes whose owners have ended. */
int ending_continue(struct namespace *namespace);

#endif
