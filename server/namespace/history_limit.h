/* Shortening the history to free disk space. */
#ifndef SERVER_NAMESPACE_HISTORY_LIMIT_H
#define SERVER_NAMESPACE_HISTORY_LIMIT_H

#include "server/namespace/namespace.h"

/* The history holds the values of deleted nodes.  A nearly full disk keeps only this much of it. */
#define HISTORY_BYTES_WHEN_FULL (4u << 20)

/*
 * Drop some of the oldest history, as long as BYTES of it remain.  Call it between commands; the
 * history is local to a member, so the state hash does not change.  *HAS_DROPPED says whether there
 * is something to write back.  Returns as namespace_apply().
 */
int namespace_limit_history(struct namespace *namespace, uint64_t bytes, bool *has_dropped);

#endif
