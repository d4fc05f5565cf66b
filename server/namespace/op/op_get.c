/* GET, STAT, CHECK and ACCESS: one node, as it is. */
#include "server/namespace/access/access.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/session/owner_view.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/cache.h"
#include "server/namespace/tree/node.h"
#include "shared/base/error.h"

/* From feature level 2 on a stat counts the children that the user may read, also where rules hide
 * others.  That count is the current one even if STAT is from a snapshot, which does not record
 * which children were hidden. */
int
operation_show_stat_at(struct namespace *namespace, struct buffer *out, struct slice path,
                       const struct node_stat *stat)
{
	struct node_stat shown = *stat;
	struct node *node = NULL;
	uint64_t hidden = 0;
	int error = SYNOD_OK;

	namespace_mask(namespace, namespace->user, path, &shown);
	if (level_has(namespace->level, RULE_VISIBLE_CHILD_COUNT) &&
	    shown.children != stat->children)
		error = node_find(namespace, path, &node);
	if (node != NULL) {
		error = access_count_hidden(namespace, path, &hidden);
		shown.children = node->stat.children - hidden;
	}
	stat_encode(out, &shown);
	return error;
}

int
operation_show_stat(struct namespace *namespace, struct buffer *out, const struct node *node)
{
	return operation_show_stat_at(namespace, out, node_path(node), &node->stat);
}

int
op_get(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	struct node *node;
	int error = operation_target(namespace, operation, answer, &node);
	const struct requester *reader = namespace->reader;
	bool has_owner, is_described;

	if (node == NULL)
		return error;
	has_owner = owner_view_is_wanted(namespace, operation, &node->stat);
	is_described = node->stat.kind == NODE_SUSPECT && reader != NULL &&
	               reader->describe_suspect != NULL;
	pack_array(answer->result, has_owner || is_described ? 3 : 2);
	error = operation_show_stat(namespace, answer->result, node);
	pack_binary(answer->result, access_show_data(node_path(node), node_data(node)));
	if (has_owner)
		owner_view_show(namespace, answer->result, node_path(node), &node->stat);
	else if (is_described && error == SYNOD_OK)
		error = reader->describe_suspect(reader->context, namespace, operation->path,
		                                 answer->result);
	return error;
}

int
op_stat(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	struct node *node;
	int error = operation_target(namespace, operation, answer, &node);

	if (node != NULL) {
		bool has_owner = owner_view_is_wanted(namespace, operation, &node->stat);

		pack_array(answer->result, has_owner ? 2 : 1);
		error = operation_show_stat(namespace, answer->result, node);
		if (has_owner)
			owner_view_show(namespace, answer->result, node_path(node), &node->stat);
	}
	return error;
}

int
op_check(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	int error = operation_check(namespace, operation, answer);

	if (error == SYNOD_OK && answer->error == SYNOD_OK)
		pack_array(answer->result, 0);
	return error;
}

int
op_access(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	int error = operation_check(namespace, operation, answer);

	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	return access_describe(namespace, operation, answer);
}
