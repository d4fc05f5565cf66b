/*
 * Keeps lock delays across a DELETE, from feature level 4 on.
 *
 * The delay of a native lock is stored in the lock's node.  If that is deleted, the delay moves to
 * the KV_DELAY node of the same path, which native and Consul locks both obey (kv/exclusion.h).
 */
#ifndef SERVER_NAMESPACE_LOCK_DELAYS_H
#define SERVER_NAMESPACE_LOCK_DELAYS_H

#include "server/namespace/namespace.h"

/* Call this before OPERATION runs.  Append to SAVED the delays that it would lose. */
int lock_delays_save(struct namespace *namespace, const struct operation *operation,
                     struct buffer *saved);
/* Call this after the operation has succeeded. */
int lock_delays_restore(struct namespace *namespace, struct slice saved);

#endif
