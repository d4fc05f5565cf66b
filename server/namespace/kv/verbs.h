/* The verbs of Consul's KV transactions. */
#ifndef SERVER_NAMESPACE_KV_VERBS_H
#define SERVER_NAMESPACE_KV_VERBS_H

#include "server/namespace/kv/budget.h"
#include "server/namespace/kv/key.h"

struct answer;

/* A request that is being executed. */
struct kv_run {
	struct namespace *namespace;
	const struct kv_request *request;
	/* An error here, such as DENIED, ends the request.  The failure of a verb does not. */
	struct answer *answer;
	uint32_t position;           /* of the current operation */
	size_t count_max, bytes_max; /* of the entries */
	bool needs_index;
	bool merges_metadata; /* of listed keys, so that scans can skip it: only for a read */

	struct buffer entries, failures; /* packed */
	size_t count;
	bool is_truncated; /* the entries exceed a limit */
	uint64_t index;
	struct kv_budget budget; /* a verb that exceeds it stops, and the request is refused */
};

/* Record the failures that Consul reports before it executes any operation. */
int kv_verb_precheck(struct kv_run *run, const struct kv_operation *operation);
int kv_verb_run(struct kv_run *run, const struct kv_operation *operation);

/* For the verbs: add ENTRY to the results of the current operation. */
void kv_run_add(struct kv_run *run, struct kv_entry entry);
/* The verbs on prefixes (tree.c). */
int kv_get_tree(struct kv_run *run, struct slice prefix);
int kv_delete_tree(struct kv_run *run, struct slice prefix);
/* Set QUOTA in the answer if the key at NODE, which has grown, exceeds a quota on the path that its
 * name stands for (relocated_quota.c). */
int kv_judge_relocated(struct kv_run *run, struct slice node, bool is_new);

#endif
