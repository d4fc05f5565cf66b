/* Translates KV operations into the operations of one Synod transaction. */
#ifndef SERVER_GATEWAY_CONSUL_LEGACY_KV_PLAN_H
#define SERVER_GATEWAY_CONSUL_LEGACY_KV_PLAN_H

#include "server/gateway/consul/legacy/kv_txn.h"
#include "shared/protocol/protocol.h"

struct kv_step {
	struct synod_write_options write;
	struct synod_condition conditions[4];
	char path[CONSUL_PATH_SIZE];
	struct kv_op *op; /* receives this step's value and indexes; may be NULL */
};

struct kv_plan {
	struct kv_txn *txn;
	size_t count;
	bool is_full; /* the plan exceeds TXN_OPERATIONS_LEGACY_MAX */
	/* The extra element absorbs the steps that do not fit. */
	struct synod_operation operations[TXN_OPERATIONS_LEGACY_MAX + 1];
	struct kv_step steps[TXN_OPERATIONS_LEGACY_MAX + 1];
};

/* Plan TXN from the state of its keys.  Each operation that cannot succeed gets a `failure`.  The
 * caller frees the plan. */
struct kv_plan *kv_plan_new(struct kv_txn *txn);

#endif
