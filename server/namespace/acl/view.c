/* Decides what node ACLs let a client see, without changing the node cache. */
#include "server/namespace/acl/view.h"

#include "server/namespace/acl/past.h"
#include "server/namespace/state.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"

bool
namespace_acl_is_bypassed(const struct namespace *namespace, const struct requester *caller)
{
	return slice_equal(caller->user, slice_of(ACCESS_ENSEMBLE)) ||
	       (namespace->access.is_closed &&
	        namespace_permits(namespace, caller->user, ACCESS_ADMIN, slice_of("/"))) ||
	       acl_identities_have_super(caller->identities);
}

bool
namespace_acl_hides(const struct namespace *namespace)
{
	return namespace->acls->hiding_count > 0 || namespace->acls->past.newest != 0;
}

uint64_t
namespace_acl_count(const struct namespace *namespace)
{
	return namespace->acls->used_count;
}

uint64_t
namespace_acl_nodes(const struct namespace *namespace)
{
	return namespace->acls->uses;
}

int
namespace_acl_fault(const struct namespace *namespace)
{
	int error = namespace->acls->fault;

	namespace->acls->fault = SYNOD_OK;
	return error;
}

static bool
gives_read(struct acl_table *table, uint64_t id, struct slice identities)
{
	return acl_gives_world(id, ACL_READ) ||
	       (acls_permissions(table, id, identities) & ACL_READ) != 0;
}

/* Check the rows at PATH: the hidden ones, and that of the node itself unless it IS_CACHED. */
static int
rows_permit(struct namespace *namespace, struct slice identities, struct slice path, uint64_t since,
            bool is_cached, bool *is_permitted)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_ACL_AT_PATH);
	struct slice parent = path_is_root(path) ? slice_of("") : path_parent(path);
	int error = SYNOD_OK;

	bind_text(statement, 1, parent);
	bind_text(statement, 2, path_name(path));
	while (*is_permitted) {
		uint64_t deleted = 0;
		bool has_row;

		error = statement_step(namespace, STATEMENT_ACL_AT_PATH, &has_row);
		if (error != SYNOD_OK || !has_row)
			break;
		if (!path_is_root(path))
			deleted = cuts_deletion(namespace, parent, column_u64(statement, 2));
		if (column_u64(statement, 1) <= since &&
		    (deleted != 0 ? deleted >= since : !is_cached))
			*is_permitted =
				gives_read(namespace->acls, column_u64(statement, 0), identities);
	}
	statement_reset(namespace, STATEMENT_ACL_AT_PATH);
	return error;
}

static bool
may_read(struct acl_table *table, struct slice identities, struct slice path, uint64_t since)
{
	struct namespace *namespace = table->namespace;
	const struct node *node = cache_find(&namespace->cache, path);
	bool is_permitted = node == NULL || !node->exists || node->stat.created > since ||
	                    gives_read(table, node->stat.acl, identities);
	int error = SYNOD_OK;

	if (is_permitted && (node == NULL || (namespace->cuts.count > 0 && since != ACL_PRESENT)))
		error = rows_permit(namespace, identities, path, since, node != NULL,
		                    &is_permitted);
	if (error == SYNOD_OK && is_permitted)
		error = past_acls_permit(namespace, identities, path, since, &is_permitted);
	if (error != SYNOD_OK)
		table->fault = error;
	return error == SYNOD_OK && is_permitted;
}

bool
namespace_acl_may_read(const struct namespace *namespace, const struct requester *caller,
                       struct slice path, uint64_t since)
{
	return !namespace_acl_hides(namespace) ||
	       may_read(namespace->acls, caller->identities, path, since) ||
	       namespace_acl_is_bypassed(namespace, caller);
}

enum acl_view
namespace_acl_view(const struct namespace *namespace, const struct requester *caller,
                   struct slice top, struct slice path, uint64_t since)
{
	if (!namespace_acl_hides(namespace) || namespace_acl_is_bypassed(namespace, caller))
		return ACL_VIEW_ALL;
	for (struct slice above = path; above.size > top.size && !path_is_root(above);) {
		above = path_parent(above);
		if (!may_read(namespace->acls, caller->identities, above, since))
			return ACL_VIEW_NOTHING;
	}
	return may_read(namespace->acls, caller->identities, path, since) ? ACL_VIEW_ALL
	                                                                  : ACL_VIEW_STAT;
}
