/*
 * When nodes that the server created are collected, from feature level 3 on.
 *
 * Locks, services and the parents that ACQUIRE creates are *automatic*: they are collected when
 * they have neither children nor *content*, which is data or an ACL.  Earlier clients know no other
 * kinds, so such a parent is a persistent node with the mode NODE_IMPLICIT.
 *
 * ACQUIRE also turns a persistent node into a lock.  That node, and every lock with content, is
 * persistent again as soon as it has no contenders and no delay.
 *
 * From level 4 on, an unused lock blocks nothing while it waits to be collected.  A new child turns
 * it into an implicit parent, and a lock above it deletes it.
 */
#ifndef SERVER_NAMESPACE_LIFETIME_H
#define SERVER_NAMESPACE_LIFETIME_H

#include "server/namespace/namespace.h"

#define NODE_IMPLICIT 1 /* in stat.mode of a persistent node */

struct node;

static inline bool
lifetime_has_content(const struct node_stat *stat)
{
	return stat->has_data || stat->acl != 0;
}

bool lifetime_is_automatic(const struct namespace *namespace, const struct node_stat *stat);
/* Return true if a node with STAT is deleted in time, or with its owner, whatever its content. */
bool lifetime_is_limited(const struct node_stat *stat);
/* Return true if a missing parent of a new lock at PATH is created as an implicit node. */
bool lifetime_has_implicit_parents(const struct namespace *namespace, struct slice path);

bool lifetime_can_become_lock(const struct namespace *namespace, const struct node *node);
/* Return true for a lock without contenders and without a running delay, from feature level 4 on.
 */
bool lifetime_is_unused_lock(const struct namespace *namespace, const struct node_stat *stat);
/* Return true if nothing but children keeps the node with STAT from being collected. */
bool lifetime_is_disposable(const struct namespace *namespace, const struct node_stat *stat);
/* These change STAT, so call them between node_begin_change() and node_end_change(). */
void lifetime_begin_lock(struct node_stat *stat);
void lifetime_end_lock(struct node_stat *stat);
void lifetime_end_lock_if_idle(const struct namespace *namespace, struct node_stat *stat);

#endif
