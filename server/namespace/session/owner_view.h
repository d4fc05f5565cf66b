/*
 * What a user may learn about a session or lease.
 *
 *   the same user, or an administrator    everything
 *   any other user that has logged in     the owner's user and age, from a node that it can read
 *   an anonymous client                   the age
 *
 * An administrator is one of the node's path, or of "/" for a list of sessions.  Without access
 * control every client is an administrator.
 */
#ifndef SERVER_NAMESPACE_SESSION_OWNER_VIEW_H
#define SERVER_NAMESPACE_SESSION_OWNER_VIEW_H

#include "server/namespace/namespace.h"

/* Append the `owner` (shared/protocol/protocol.h) of ID, which exists, as USER may see it. */
void namespace_show_owner(struct namespace *namespace, struct buffer *out, uint64_t id,
                          struct slice user, bool is_admin);

/* Return true if the result of OPERATION includes the owner of a node with STAT. */
bool owner_view_is_wanted(struct namespace *namespace, const struct operation *operation,
                          const struct node_stat *stat);

/* Append the owner of the node at PATH as namespace->user may see it. */
void owner_view_show(struct namespace *namespace, struct buffer *out, struct slice path,
                     const struct node_stat *stat);

#endif
