/*
 * What node ACLs let a client see of the present state and of the history.
 *
 * A client that scans or watches the subtree at TOP sees what it could find by listing and reading:
 * a path needs READ on every node from TOP down to its parent, and the data needs READ on the node
 * itself.  A change in the history needs these permissions in every ACL that those nodes have had
 * since, so neither a deletion nor a later SET_ACL reveals anything.  Access rules are separate.
 * READ on a node includes READ on its subjects (subject.h).
 *
 * These functions neither evict cached nodes nor share a statement with a scan, so they may be
 * called from the callbacks of namespace_each_*().  They take constant time while no ACL withholds
 * READ from world:anyone.  If the database fails they deny, and namespace_acl_fault() reports it.
 */
#ifndef SERVER_NAMESPACE_ACL_VIEW_H
#define SERVER_NAMESPACE_ACL_VIEW_H

#include "server/namespace/namespace.h"
#include "shared/protocol/acl.h"

enum acl_view {
	ACL_VIEW_NOTHING, /* not even the path */
	ACL_VIEW_STAT,    /* all but the data */
	ACL_VIEW_ALL,
};

/* The value of SINCE for the present state. */
#define ACL_PRESENT UINT64_MAX

/* Return true for super, for ACCESS_ENSEMBLE, and for administrators of / under access control. */
bool namespace_acl_is_bypassed(const struct namespace *namespace, const struct requester *caller);

/*
 * Return true if CALLER has READ in all ACLs that the node at PATH has had from revision SINCE on.
 * That is the node which existed at SINCE; a missing node has the open ACL.
 */
bool namespace_acl_may_read(const struct namespace *namespace, const struct requester *caller,
                            struct slice path, uint64_t since);

/* Return what CALLER may see of PATH, which is TOP or below it, as it was at revision SINCE. */
enum acl_view namespace_acl_view(const struct namespace *namespace, const struct requester *caller,
                                 struct slice top, struct slice path, uint64_t since);

/* Return true if an ACL has ever hidden a node, ACLs bind CALLER, and access control is off.  A
 * write that leads to all data, such as adding a member, then needs a member's access key. */
bool namespace_acl_needs_key(const struct namespace *namespace, const struct requester *caller);

/* The same for a backup, but only while this member's state or history has such a node. */
bool namespace_acl_backup_needs_key(const struct namespace *namespace,
                                    const struct requester *caller);

/* Return true if an ACL of the present state or of the history withholds READ from world:anyone. */
bool namespace_acl_hides(const struct namespace *namespace);

/* Return the number of distinct ACLs that nodes have, besides the open one. */
uint64_t namespace_acl_count(const struct namespace *namespace);
/* Return the number of those nodes, including deleted ones that have not been purged yet. */
uint64_t namespace_acl_nodes(const struct namespace *namespace);

/* Return and clear the fault that has made a function above deny, or return SYNOD_OK. */
int namespace_acl_fault(const struct namespace *namespace);

#endif
