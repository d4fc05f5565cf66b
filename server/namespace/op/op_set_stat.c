/*
 * SET_STAT: gives a node the versions, times and zxids that it had in ZooKeeper.
 *
 * The node's revisions are not replaced, because watches, listings, past ACLs and Consul's indexes
 * compare them with the history.  The zxids are stored beside them: see struct imported_zxids.
 */
#include "server/namespace/access/access.h"
#include "server/namespace/access/denial.h"
#include "server/namespace/acl/check.h"
#include "server/namespace/history/change.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/node.h"
#include "shared/base/error.h"
#include "shared/protocol/acl.h"
#include "shared/protocol/path.h"

static int
check_node(struct namespace *namespace, const struct operation *operation,
           const struct node_stat *stat, struct answer *answer)
{
	uint64_t revision = revision_of_command(namespace);

	if (stat->owner != 0 || stat->kind == NODE_LOCK || stat->kind == NODE_SUSPECT)
		return answer_error(answer, SYNOD_BAD_ARGUMENT,
		                    "cannot set the stat of a node of a session, lease or lock");
	if (operation->czxid >= revision || operation->mzxid >= revision ||
	    operation->pzxid >= revision)
		return answer_error(answer, SYNOD_BAD_ARGUMENT,
		                    "a zxid must be below the revision: raise the revision first");
	/* This transaction was allowed to write the node, whatever ACL it has given it. */
	if (stat->modified == revision)
		return SYNOD_OK;
	return acl_require(namespace, operation->path, ACL_WRITE, answer);
}

/* Caches learn `modified` and `version` from changes, so a new value of either needs one. */
static void
replace_stat(struct namespace *namespace, const struct operation *operation, struct node *node)
{
	struct node_stat *stat = &node->stat;
	bool needs_change = stat->modified != revision_of_command(namespace) ||
	                    stat->version != operation->version;

	versions_note(namespace, node);
	node_begin_change(namespace, node);
	stat->modified = revision_of_command(namespace);
	stat->version = operation->version;
	stat->children_version = operation->children_version;
	stat->access_version = operation->access_version;
	stat->created_ms = operation->created_ms;
	stat->modified_ms = operation->modified_ms;
	stat->imported = (struct imported_zxids){operation->czxid + 1, operation->mzxid + 1,
	                                         operation->pzxid + 1};
	node_end_change(namespace, node);
	if (needs_change)
		history_append(namespace, CHANGE_MODIFIED, operation->path, stat, node_data(node));
}

int
op_set_stat(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	struct node *node;
	int error;

	if (!access_permits(namespace, ACCESS_ADMIN, slice_of("/")))
		return answer_error(answer, SYNOD_DENIED,
		                    denial_at(namespace, ACCESS_ADMIN, slice_of("/"), NULL));
	if (path_is_reserved(operation->path))
		return answer_error(answer, SYNOD_RESERVED,
		                    "cannot set the stat of a node below /synod");
	error = operation_target(namespace, operation, answer, &node);
	if (node == NULL)
		return error;
	error = check_node(namespace, operation, &node->stat, answer);
	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	replace_stat(namespace, operation, node);
	operation_count(namespace, operation, node);
	pack_array(answer->result, 0);
	return SYNOD_OK;
}
