/* The scopes of stored versions.  The nearest one at or above a path decides. */
#ifndef SERVER_NAMESPACE_VERSIONS_SCOPES_H
#define SERVER_NAMESPACE_VERSIONS_SCOPES_H

#include "server/namespace/versions/versions.h"

/* The id of a row is the number of its scope, and below that a serial number of so many bits. */
constexpr unsigned SCOPE_SERIAL_BITS = 48;

/* Return the scope that keeps the versions of PATH, or null. */
struct version_scope *scope_covering(const struct namespace *namespace, struct slice path);
/* Return the scope that is charged for the row ID, or null. */
struct version_scope *scope_of_row(const struct namespace *namespace, uint64_t id);
/* Return true if a scope keeps versions at or below PATH.  *FLOOR is the highest of their floors.
 */
bool scopes_overlap(const struct namespace *namespace, struct slice path, uint64_t *floor);

/* Call these before and after every change to a scope's fields. */
void scope_begin_change(struct namespace *namespace, const struct version_scope *scope);
void scope_end_change(struct namespace *namespace, struct version_scope *scope);
/* Remove the scopes that neither keep, hold nor exclude anything. */
[[nodiscard]] int scopes_remove_unused(struct namespace *namespace);

/* Return true if a node with STAT has versions when it is in a scope. */
bool scope_admits(const struct namespace *namespace, const struct node_stat *stat);
/* Return true for a node that has no versions, although it belongs to no session or lease. */
bool scope_omits(const struct node_stat *stat);

#endif
