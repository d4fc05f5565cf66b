/*
 * Node ACLs for numbered watches.
 *
 * A watch sees what its connection could list and read (server/namespace/acl/view.h), with the
 * identities that the connection has at delivery.  It ends with DENIED if the watched node itself
 * may not be read.  When a SET_ACL or a new identity may have changed what it sees, it gets the
 * present state instead of further changes.
 */
#ifndef SERVER_WATCH_NODE_ACLS_H
#define SERVER_WATCH_NODE_ACLS_H

#include "server/namespace/acl/view.h"
#include "server/watch/table.h"

#define WATCH_ACL_DENIAL "the ACL of the watched node does not give this client the read permission"

/* What a watch does with a change that its access rules allow. */
enum watch_verdict {
	VERDICT_SKIP,
	VERDICT_WITHOUT_DATA,
	VERDICT_SEND,
	VERDICT_SEND_STATE,
};

enum watch_verdict watch_acl_verdict(const struct namespace *namespace, struct watch *watch,
                                     const struct change *change);

/* Return what WATCH may see of the present node at PATH. */
enum acl_view watch_acl_view(const struct namespace *namespace, struct watch *watch,
                             struct slice path);

/* Return true if the ACL of the watched node allows WATCH. */
bool watch_acl_permits(const struct namespace *namespace, const struct watch *watch);

/* Note whether the user of WATCH bypasses ACLs.  Returns true if that changes what it sees. */
bool watch_acl_note_bypass(const struct namespace *namespace, struct watch *watch);

/* If SUBSCRIBER has gained an identity, send the state to its watches that were denied something.
 */
void subscriber_check_identities(struct watches *watches, struct subscriber *subscriber);

#endif
