/* The nodes that a session or a lease owns. */
#ifndef SERVER_NAMESPACE_OWNED_H
#define SERVER_NAMESPACE_OWNED_H

#include "server/namespace/namespace.h"

struct session;

/*
 * Delete every node that OWNER owns, with CAUSE, in this revision, and set *COUNT.  Contenders
 * leave their locks, which locks_settle() then grants.  If the owner expired, service instances
 * become suspect instead, and are counted too.
 */
int owned_delete(struct namespace *namespace, const struct session *owner, enum change_cause cause,
                 uint64_t *count);
/* Count the locks that OWNER contends for, except those that cuts hide. */
int owned_contenders(struct namespace *namespace, const struct session *owner, uint64_t *count);
/*
 * Bind and return STATEMENT_OWNED for the nodes of OWNER after the path AFTER, or from the start,
 * ordered by parent and name.  The cache must have been written back.
 */
sqlite3_stmt *owned_select(struct namespace *namespace, uint64_t owner, struct slice after);

#endif
