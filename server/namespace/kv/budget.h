/*
 * Limits the work of one KV request below feature level 3, where meter.h takes over.
 *
 * The costs depend only on the replicated state, and they decide whether a write is refused: after
 * a release, changing them needs a new feature level.
 */
#ifndef SERVER_NAMESPACE_KV_BUDGET_H
#define SERVER_NAMESPACE_KV_BUDGET_H

#include "server/namespace/namespace.h"

#define KV_WORK_MAX 750000 /* the default of namespace_options.kv_work_max */

/* In units of visiting one node. */
#define KV_COST_SUBTREE   4    /* starting a walk below a node */
#define KV_COST_METADATA  2    /* looking up the flags and the lock of a listed key */
#define KV_COST_DELETE    4    /* deleting a node without a tombstone */
#define KV_BYTES_PER_UNIT 4096 /* of a visited node's data */

struct kv_budget {
	uint64_t left;
	bool is_exceeded;
};

/* Take COST from BUDGET.  Return false if this or an earlier cost exceeds it. */
static inline bool
kv_spend(struct kv_budget *budget, uint64_t cost)
{
	budget->is_exceeded |= cost > budget->left;
	if (!budget->is_exceeded)
		budget->left -= cost;
	return !budget->is_exceeded;
}

static inline bool
kv_spend_on_visit(struct kv_budget *budget, const struct node_stat *stat)
{
	return kv_spend(budget, 1 + (stat->data_size / KV_BYTES_PER_UNIT));
}

#endif
