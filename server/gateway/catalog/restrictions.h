/*
 * The directories of the catalog whose ACL does not let everyone read them: /services, which has
 * the name "", and services.  The set is a persistent tree (treap.h); NULL is the empty set.
 *
 * The callers of a gateway have no identity for node ACLs, so only world:anyone applies to them.
 */
#ifndef SERVER_GATEWAY_CATALOG_RESTRICTIONS_H
#define SERVER_GATEWAY_CATALOG_RESTRICTIONS_H

#include <stdbool.h>

struct treap;

/* Add the directory NAME to *SET, or remove it.  Return true if that changed the set. */
bool restrictions_update(struct treap **set, const char *name, bool is_restricted);

/* Return true if SET has /services or SERVICE, which may be NULL. */
bool restrictions_cover(const struct treap *set, const char *service);

void restrictions_release(struct treap *set);

#endif
