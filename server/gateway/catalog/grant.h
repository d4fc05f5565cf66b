/*
 * Grants: what one user may do below /services, according to the access rules of a view.
 *
 * The decisions are made by the namespace's own code (server/namespace/access).  A grant is
 * immutable, and any thread may use it.
 *
 * Node ACLs take reading and watching away from all but administrators: that of a record for the
 * record, and that of a service or of /services for everything below it.  Writes are left to the
 * member.
 */
#ifndef SERVER_GATEWAY_CATALOG_GRANT_H
#define SERVER_GATEWAY_CATALOG_GRANT_H

#include "server/gateway/catalog/view.h"
#include "shared/protocol/access.h"

struct catalog_grant;

/* Return the grant of USER ("": anonymous; ACCESS_ENSEMBLE: the member itself).  It is valid as
 * long as VIEW.  It is computed once for each user and state of the rules. */
const struct catalog_grant *catalog_grant_of(const struct catalog_view *view, const char *user);

/* Return true if the user has all of RIGHTS (enum access_right) at /services/SERVICE/NAME.  NAME,
 * or both, may be NULL for the paths above. */
bool catalog_permits(const struct catalog_grant *grant, unsigned rights, const char *service,
                     const char *name);

/* Return true if the ACL of /services hides every service from the user. */
bool catalog_acl_hides_all(const struct catalog_grant *grant);

/* Return true if an ACL hides INSTANCE from the user.  The next two functions include this. */
bool catalog_acl_hides(const struct catalog_grant *grant, const struct catalog_instance *instance);

/* Return true if the user has RIGHTS at INSTANCE itself. */
bool catalog_permits_record(const struct catalog_grant *grant, unsigned rights,
                            const struct catalog_instance *instance);

/* Return true if the user has RIGHTS at both INSTANCE and its service, as a listing requires. */
bool catalog_permits_instance(const struct catalog_grant *grant, unsigned rights,
                              const struct catalog_instance *instance);

/* Return true if the user has RIGHTS at /services or at any service, existing or not. */
bool catalog_permits_some(const struct catalog_grant *grant, unsigned rights);

/* Return true if the user has RIGHTS at SERVICE and at every instance that it could have,
 * apart from the instances' own ACLs. */
bool catalog_permits_all(const struct catalog_grant *grant, unsigned rights, const char *service);

/* Visit the services of VIEW at which the user has RIGHTS, in time proportional to their number and
 * that of the user's rules. */
void catalog_each_permitted_service(const struct catalog_view *view,
                                    const struct catalog_grant *grant, unsigned rights,
                                    catalog_service_visitor *visit, void *context);

/* Report the user's permissions at the root, and at each path of the whole tree where they differ
 * from those at its parent.  The paths are valid as long as the grant. */
void catalog_each_permission(const struct catalog_grant *grant,
                             void (*visit)(void *context, struct slice path, unsigned rights),
                             void *context);

/* Return the revision of the last change of the rules or roles.  It is the same on every member. */
uint64_t catalog_rules_revision(const struct catalog_view *view);

/* Return a value that differs between grants that decide differently. */
uint64_t catalog_grant_hash(const struct catalog_grant *grant);

/* Write the member's message for a refusal of RIGHTS at SERVICE (NULL: /services) to TEXT. */
void catalog_explain_denial(const struct catalog_grant *grant, unsigned rights, const char *service,
                            char *text, size_t size);

#endif
