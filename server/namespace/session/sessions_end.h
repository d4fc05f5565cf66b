/* Ending all sessions at once, for a restore. */
#ifndef SERVER_NAMESPACE_SESSIONS_END_H
#define SERVER_NAMESPACE_SESSIONS_END_H

#include "server/namespace/namespace.h"

/*
 * End every session in the next slot, with the nodes that it owns, and grant the locks that become
 * free to the leases that wait for them.  Leases stay.  No permission, limit or quota applies.
 * WALL_MS is the modification time of the changed nodes.
 *
 * This is not a command, so it must not be used on the state of a running ensemble.  Returns as
 * namespace_apply().
 */
int namespace_end_sessions(struct namespace *namespace, uint64_t wall_ms);

#endif
