/*
 * Removed users, for logins whose secret is not in the namespace.
 *
 * `synod user remove` leaves the revocation of the name's certificates behind.  A name with one
 * counts as removed while it has no record, no role and no rule.
 */
#ifndef SERVER_NAMESPACE_ACCESS_REMOVED_USER_H
#define SERVER_NAMESPACE_ACCESS_REMOVED_USER_H

#include "server/namespace/namespace.h"

/* Set *WHY to a static text if USER is removed, or else to NULL.  Returns SYNOD_OK, or a fault. */
int removed_user_check(struct namespace *namespace, struct slice user, const char **why);

#endif
