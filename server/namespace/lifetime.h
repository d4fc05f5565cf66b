/*
 * When nodes are collected.  The rules for those that the server created begin at feature level 3.
 *
 * Locks, services and the parents that ACQUIRE creates are *automatic*: they are collected when
 * they have neither children nor *content*, which is data or an ACL.  Earlier clients know no other
 * kinds, so such a parent is a persistent node with the mode NODE_IMPLICIT.  So are the nodes of
 * a barrier (recipes/barrier.h).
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

/*
 * A node's stat.expires_ms is its expiry time, in the ensemble's uptime:
 *   ttl        its last write plus its ttl; if it has children then, once they are deleted
 *   container, service, implicit node
 *              CONTAINER_LINGER_MS after its last child was deleted; not before it has had one.
 *              For a container, the setting container_linger_ms replaces that time
 *   suspect    stat.suspect_ms after its owner's end, or the end of its mass expiry: see brake.c
 *   lock       while its stat.delay_ms is not 0: the end of the delay after a holder expired,
 *              which lock.c sets together with it, and ends; with contenders: see lock_grant.c;
 *              else as a container
 * An automatic node with content has none, nor has a lost service (discovery/loss.h).
 * Recompute it after every relevant change to NODE, before node_end_change().
 */
void node_set_due(struct namespace *namespace, struct node *node);
/* Return UPTIME_MS + TTL_MS, capped at the largest integer of SQLite. */
uint64_t due_after(uint64_t uptime_ms, uint64_t ttl_ms);
/* Return true if the index of expiry times has the node with STAT. */
bool lifetime_is_scheduled(const struct node_stat *stat);
bool lifetime_is_kept_by_content(const struct namespace *namespace, const struct node_stat *stat);

#endif
