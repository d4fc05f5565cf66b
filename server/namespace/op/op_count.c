/*
 * COUNT: the number of a node's descendants that the rules let the user read.
 *
 * Every node knows the number of its children, so a count reads one index entry for each inner
 * node and none for a leaf.  The count of the root needs no scan; it leaves out /synod.
 */
#include "server/namespace/access/access.h"
#include "server/namespace/access/consul_keys.h"
#include "server/namespace/access/denial.h"
#include "server/namespace/access/rules.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/cut.h"
#include "server/namespace/tree/node.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"

struct tally {
	struct namespace *namespace;
	struct slice top;
	uint64_t nodes; /* modulo 2^64 until all corrections are made */
	int error;
};

/* Return the size of the subtree at PATH, including its top; 0 if it is missing. */
static uint64_t
subtree_size(struct tally *tally, struct slice path)
{
	uint64_t below = 0, bytes = 0;
	struct node *node = NULL;

	if (path_is_root(path))
		return tally->namespace->nodes;
	if (tally->error == SYNOD_OK)
		tally->error = node_find(tally->namespace, path, &node);
	if (tally->error != SYNOD_OK || node == NULL)
		return 0;
	if (node->stat.children > 0)
		tally->error = cut_count(tally->namespace, node, &below, &bytes);
	return below + 1;
}

/* Subtract a subtree where the rules take the read permission away, and add one where they return
 * it. */
static void
correct_for_rule(void *context, struct slice path, unsigned rights)
{
	struct tally *tally = context;
	bool is_readable = (rights & ACCESS_READ) != 0;

	if (path.size == tally->top.size || path_is_reserved(path) || kv_path_is_internal(path) ||
	    is_readable == access_permits(tally->namespace, ACCESS_READ, path_parent(path)))
		return;
	if (is_readable)
		tally->nodes += subtree_size(tally, path);
	else
		tally->nodes -= subtree_size(tally, path);
}

/* The rules of Consul's keys govern the nodes below PATH.  They count only for a user who may read
 * every key. */
static void
correct_for_keys(struct tally *tally, struct slice path)
{
	struct namespace *namespace = tally->namespace;

	if (path_is_within(path, tally->top) &&
	    access_permits(namespace, ACCESS_READ, path_parent(path)) &&
	    !access_permits_below(namespace, ACCESS_READ, path))
		tally->nodes -= subtree_size(tally, path);
}

static void
count_readable(struct tally *tally)
{
	struct namespace *namespace = tally->namespace;

	tally->nodes = subtree_size(tally, tally->top) - 1;
	if (path_is_root(tally->top))
		tally->nodes -= subtree_size(tally, slice_of("/synod"));
	if (access_permits(namespace, ACCESS_ADMIN, slice_of("/")) ||
	    kv_path_is_internal(tally->top))
		return;
	rules_each_difference(&namespace->access, namespace->user, tally->top, correct_for_rule,
	                      tally);
	correct_for_keys(tally, slice_of(KV_METADATA_PATH));
	correct_for_keys(tally, slice_of(KV_RELOCATED_PATH));
}

int
op_count(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	struct tally tally = {.namespace = namespace, .top = operation->path};
	struct node *node;
	int error = operation_target(namespace, operation, answer, &node);

	if (node == NULL)
		return error;
	if (kv_path_is_internal(tally.top) &&
	    !access_permits_below(namespace, ACCESS_READ, tally.top))
		return answer_error(answer, SYNOD_DENIED,
		                    denial_below(namespace, ACCESS_READ, tally.top, NULL));
	tally.error = nodes_write_back(namespace);
	count_readable(&tally);
	pack_array(answer->result, 1);
	pack_u64(answer->result, tally.nodes);
	return tally.error;
}
