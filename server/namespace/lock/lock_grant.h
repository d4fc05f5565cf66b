/* Granting locks to waiting contenders. */
#ifndef SERVER_NAMESPACE_LOCK_LOCK_GRANT_H
#define SERVER_NAMESPACE_LOCK_LOCK_GRANT_H

#include "server/namespace/namespace.h"

struct lock;
struct node;

/* Return true if a new contender would be granted LOCK at once.  NODE is the lock's node. */
bool lock_admits(const struct namespace *namespace, const struct lock *lock,
                 const struct node *node, uint8_t mode, uint64_t limit);
/*
 * Grant LOCK, whose node is NODE, to as many waiters as it admits, in this revision.  This
 * invalidates all node pointers.
 */
int lock_let_in(struct namespace *namespace, struct lock *lock, struct node *node);
/*
 * Suspend grants of the lock at PATH for DELAY_MS, or until an earlier delay ends if that is later.
 */
int lock_delay(struct namespace *namespace, struct slice path, uint64_t delay_ms);
/*
 * End the delay of the lock NODE, if it has one, and grant it.  If it has no contenders, the caller
 * collects it.
 */
int lock_on_due(struct namespace *namespace, struct node *node);

#endif
