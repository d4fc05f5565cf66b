/* The number of nodes that sessions and leases own. */
#ifndef SERVER_NAMESPACE_OWNED_COUNT_H
#define SERVER_NAMESPACE_OWNED_COUNT_H

#include "server/namespace/namespace.h"

/* Scan an index of these nodes.  Those of a deleted subtree count until they have been purged.
 * Returns SYNOD_OK or a fault. */
int namespace_owned_count(struct namespace *namespace, uint64_t *count);

#endif
