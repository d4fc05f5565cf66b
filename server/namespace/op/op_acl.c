/* GET_ACL and SET_ACL. */
#include "server/namespace/acl/check.h"
#include "server/namespace/acl/table.h"
#include "server/namespace/lifetime.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/node.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

/* The hash of a password can be attacked offline, so only ADMIN shows it. */
int
op_get_acl(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	struct buffer masked = BUFFER_EMPTY;
	struct slice acl;
	struct node *node;
	int error = operation_target(namespace, operation, answer, &node);

	if (node == NULL)
		return error;
	acl = acls_list(namespace->acls, node->stat.acl);
	if (!acl_permits(namespace, node->stat.acl, ACL_ADMIN)) {
		if (!acl_permits(namespace, node->stat.acl, ACL_READ))
			return answer_error(
				answer, SYNOD_DENIED,
				acl_denial(namespace, ACL_READ, "of ", operation->path));
		acl_mask(&masked, acl);
		CHECK(!masked.failed);
		acl = buffer_slice(&masked);
	}
	pack_array(answer->result, 2);
	error = operation_show_stat(namespace, answer->result, node);
	pack_binary(answer->result, acl);
	buffer_fini(&masked);
	return error;
}

/* As in ZooKeeper, only the version of the ACL changes in the stat. */
int
op_set_acl(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	struct node *node;
	uint64_t id;
	int error = operation_target(namespace, operation, answer, &node);

	if (node == NULL)
		return error;
	id = acl_retain_resolved(namespace, answer);
	if (answer->error != SYNOD_OK)
		return SYNOD_OK;
	namespace->versions.has_replaced_acl |= !acl_gives_world(node->stat.acl, ACL_READ);
	acls_release(namespace, operation->path, &node->stat, revision_of_command(namespace));
	node_begin_change(namespace, node);
	node->stat.acl = id;
	node->stat.acl_summary = acl_summary_of(id);
	node->stat.access_version++;
	if (lifetime_is_automatic(namespace, &node->stat))
		node_set_due(namespace, node);
	node_end_change(namespace, node);
	history_append(namespace, CHANGE_ACL, operation->path, &node->stat,
	               (struct slice){NULL, 0});
	pack_array(answer->result, 1);
	return operation_show_stat(namespace, answer->result, node);
}
