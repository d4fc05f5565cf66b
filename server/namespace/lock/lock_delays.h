/*
 * Keeps lock delays across a DELETE, from feature level 4 on.
 *
 * The delay of a native lock is stored in the lock's node.  If that is deleted, the delay moves to
 * the KV_DELAY node of the same path, which native and Consul locks both obey (kv/exclusion.h).
 *
 * Some paths have no such node: it would be too deep, or belong to another key.  Consul's sessions
 * cannot lock them.  From level 5 on, their delay is that of LOCK_DELAYS_SUBSTITUTES/HASH, where
 * HASH is the path's XXH3-128 in hexadecimal.  Level 4 loses it.
 */
#ifndef SERVER_NAMESPACE_LOCK_LOCK_DELAYS_H
#define SERVER_NAMESPACE_LOCK_LOCK_DELAYS_H

#include "server/namespace/namespace.h"
#include "shared/protocol/kv_key.h"

#define LOCK_DELAYS_SUBSTITUTES "/synod/delays" /* no lock and no key can be there */

struct answer;

/* Set an error in ANSWER if the delay of the ACQUIRE in OPERATION could not be kept. */
void lock_delays_check(const struct namespace *namespace, const struct operation *operation,
                       struct answer *answer);

/* Call this before OPERATION runs.  Append to SAVED the delays that it would lose. */
int lock_delays_save(struct namespace *namespace, const struct operation *operation,
                     struct buffer *saved);
/* Call this after the operation has succeeded.  From level 5 on, it sets an error in ANSWER if a
 * delay cannot be stored; the caller then undoes the operation. */
int lock_delays_restore(struct namespace *namespace, struct slice saved, struct answer *answer);

#endif
