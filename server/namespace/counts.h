/* Counters for status and metrics: lock holders, lock waiters and suspect instances. */
#ifndef SERVER_NAMESPACE_COUNTS_H
#define SERVER_NAMESPACE_COUNTS_H

#include "server/namespace/namespace.h"
#include "shared/base/hash_map.h"

struct counts {
	uint64_t lock_holders, lock_waiters;
	struct hash_map services; /* those that have suspect instances, by path */
};

/* Return false for other nodes, and for a suspect that stays only for its drain. */
static inline bool
suspect_is_counted(const struct node_stat *stat)
{
	return stat->kind == NODE_SUSPECT && stat->suspect_ms != DRAINED_SUSPECT_MS;
}

void counts_fini(struct counts *counts);
/* Count the row of a node as added (STEP 1) or removed (-1). */
void counts_add(struct namespace *namespace, struct slice path, const struct node_stat *stat,
                int step);
/* Return the number of counted suspects of the service at PATH. */
uint64_t counts_suspects(const struct namespace *namespace, struct slice path);
/* Recount from the rows.  The cache must have been written back. */
int counts_load_suspects(struct namespace *namespace);

#endif
