/* The nodes that a session or a lease owns. */
#ifndef SERVER_NAMESPACE_OWNED_H
#define SERVER_NAMESPACE_OWNED_H

#include "server/namespace/namespace.h"

struct session;

/* Count the locks that OWNER contends for, except those that cuts hide. */
int owned_contenders(struct namespace *namespace, const struct session *owner, uint64_t *count);
/*
 * Bind and return STATEMENT_OWNED for the nodes of OWNER after the path AFTER, or from the start,
 * ordered by parent and name, without large values.  The cache must have been written back.
 */
sqlite3_stmt *owned_select(struct namespace *namespace, uint64_t owner, struct slice after);
/* Advance to its next row.  *IS_HIDDEN says whether a cut hides it. */
int owned_step(struct namespace *namespace, bool *has_row, bool *is_hidden);

#endif
