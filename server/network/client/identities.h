/*
 * The identities of a connection for node ACLs, in the format of shared/protocol/acl.h.
 *
 * A connection only gains identities, and each gain makes a new immutable version.  All versions
 * live as long as the object, so a request keeps a plain slice of the version at its arrival.  One
 * actor adds; any thread may read.
 */
#ifndef SERVER_NETWORK_CLIENT_IDENTITIES_H
#define SERVER_NETWORK_CLIENT_IDENTITIES_H

#include "shared/protocol/acl.h"

struct identities;

/* Return an empty set with one reference. */
struct identities *identities_new(void);
/* These three accept NULL, which is an empty set. */
struct identities *identities_retain(struct identities *identities);
void identities_release(struct identities *identities);
struct slice identities_current(const struct identities *identities);

/* Add IDENTITY unless it is there.  Returns false if that would exceed the limits. */
bool identities_add(struct identities *identities, const struct acl_identity *identity);

#endif
