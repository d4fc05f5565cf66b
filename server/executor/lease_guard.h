/*
 * Decides which user may renew which lease, and end which session of a SASL client.
 *
 * With access control enabled a lease is renewed by its owner, by an administrator of "/", or by a
 * user with the write permission on /synod/leases/OWNER.  For that permission only rules at
 * /synod/leases and below count, so that write on "/" does not imply it.
 *
 * Keepalives never pass through the executor, which may be busy or without a database.  The guard
 * is therefore a copy of the owners and the rules: the executor updates it, and any thread may
 * query it.
 */
#ifndef SERVER_EXECUTOR_LEASE_GUARD_H
#define SERVER_EXECUTOR_LEASE_GUARD_H

#include "server/namespace/namespace.h"
#include "shared/protocol/access.h"

/* The client's name in the record of a ZooKeeper session that a member with SASL has opened or
 * resumed. */
#define SASL_CLIENT_NAME "ZooKeeper client (SASL port)"

struct lease_guard;

struct lease_guard *lease_guard_new(void);
void lease_guard_free(struct lease_guard *guard); /* accepts NULL */

/* The namespace was replaced: the next update reads all of it. */
void lease_guard_invalidate(struct lease_guard *guard);
/* Follow NAMESPACE after a command that began OPENED and ended ENDED (sessions, leases, or 0). */
void lease_guard_update(struct lease_guard *guard, struct namespace *namespace, uint64_t opened,
                        uint64_t ended);

/* May USER (empty: anonymous) renew LEASE?  True for an id that is not that of a lease, which
 * cannot be renewed anyway.  If false, OWNER receives the owner's name as rules spell it. */
bool lease_guard_permits(struct lease_guard *guard, struct slice user, uint64_t lease,
                         char owner[ACCESS_NAME_MAX + 1]);

/* Return true if the namespace would let the session REQUESTER end TARGET only because both have
 * one owner, and TARGET has that name.  A SASL login follows the opening of its session, so the
 * owner, such as zookeeper_user, is not the user who has logged in. */
bool lease_guard_protects(struct lease_guard *guard, uint64_t requester, uint64_t target);

#endif
