/* OWNED: lists the nodes of a session or a lease. */
#include "server/namespace/access/denial.h"
#include "server/namespace/acl/check.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/session/owned.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/node.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/check_nodes.h"
#include "shared/protocol/path.h"

/* The rules let the owner of a lease see the paths of its TTL markers, though not their data.  ACLs
 * hide nothing that the caller's own session owns. */
static bool
is_listed(struct namespace *namespace, struct slice path, uint64_t owner)
{
	const struct requester caller = acl_caller(namespace);

	if (path_is_within(path, slice_of(CHECK_NODES_PATH)))
		return namespace_acl_view(namespace, &caller, slice_of(CHECK_NODES_PATH), path,
		                          ACL_PRESENT) != ACL_VIEW_NOTHING;
	return access_permits(namespace, ACCESS_READ, path) &&
	       (owner == caller.session ||
	        namespace_acl_view(namespace, &caller, slice_of("/"), path, ACL_PRESENT) !=
	                ACL_VIEW_NOTHING);
}

/* Step to the next node that the caller may see, and put its path in namespace->name. */
static int
next_owned(struct namespace *namespace, sqlite3_stmt *statement, bool *has_node)
{
	struct buffer *path = &namespace->name;
	bool is_hidden;
	int error;

	do {
		error = owned_step(namespace, has_node, &is_hidden);
		if (error != SYNOD_OK || !*has_node)
			return error;
		buffer_clear(path);
		path_of_row(path, statement);
		CHECK(!path->failed);
	} while (is_hidden ||
	         !is_listed(namespace, buffer_slice(path), column_u64(statement, 2 + NODE_OWNER)));
	return SYNOD_OK;
}

/* Fill namespace->items; at least one path, if there is one. */
static int
gather_page(struct namespace *namespace, const struct operation *operation, uint32_t *count,
            bool *more)
{
	uint64_t limit = operation->limit > 0 ? operation->limit : OWNED_LIMIT_MAX;
	sqlite3_stmt *statement = owned_select(namespace, operation->owner, operation->after);
	struct buffer *items = &namespace->items;
	int error;

	buffer_clear(items);
	*count = 0;
	for (;;) {
		error = next_owned(namespace, statement, more);
		if (error != SYNOD_OK || !*more || *count == limit ||
		    items->size > LIST_PAGE_SIZE_MAX)
			break;
		pack_string(items, buffer_slice(&namespace->name));
		++*count;
	}
	statement_reset(namespace, STATEMENT_OWNED);
	return error;
}

int
op_owned(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	const struct session *owner;
	uint32_t count;
	bool more;
	int error = operation_check(namespace, operation, answer);

	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	owner = session_find(namespace, operation->owner);
	if (owner == NULL || !session_is_own(namespace, owner))
		return answer_error(answer, SYNOD_NO_LEASE,
		                    denial_of_lease(namespace, "no session or lease has this id"));
	error = nodes_write_back(namespace);
	if (error == SYNOD_OK)
		error = gather_page(namespace, operation, &count, &more);
	if (error != SYNOD_OK)
		return error;
	pack_array(answer->result, 2);
	pack_array(answer->result, count);
	pack_raw(answer->result, buffer_slice(&namespace->items));
	pack_bool(answer->result, more);
	return SYNOD_OK;
}
