/* Decides what node ACLs let a client see, without changing the node cache. */
#include "server/namespace/acl/view.h"

#include "server/namespace/acl/past.h"
#include "server/namespace/acl/subject.h"
#include "server/namespace/state.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"

bool
namespace_acl_is_bypassed(const struct namespace *namespace, const struct requester *caller)
{
	return slice_equal(caller->user, slice_of(ACCESS_ENSEMBLE)) ||
	       (namespace->access.is_closed &&
	        namespace_permits(namespace, caller->user, ACCESS_ADMIN, slice_of("/"))) ||
	       acl_identities_have(caller->identities, ACL_SUPER);
}

static bool
only_acls_bind(const struct namespace *namespace, const struct requester *caller)
{
	return !namespace->access.is_closed && !namespace_acl_is_bypassed(namespace, caller);
}

bool
namespace_acl_needs_key(const struct namespace *namespace, const struct requester *caller)
{
	return (namespace->acls->has_hidden || namespace->versions.restricted_count > 0) &&
	       only_acls_bind(namespace, caller);
}

bool
namespace_acl_backup_needs_key(const struct namespace *namespace, const struct requester *caller)
{
	return (namespace_acl_hides(namespace) || namespace->versions.restricted_count > 0) &&
	       only_acls_bind(namespace, caller);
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

/* Whether a client may read the node that was at a path in a revision. */
struct question {
	struct slice identities, path;
	uint64_t since;
	bool is_cached; /* the node's own row may be outdated */
	bool is_permitted;
	bool is_restricted; /* for some client, in some revision */
};

/* Check the row at the path, and the hidden rows that it has had. */
static int
check_rows(struct namespace *namespace, struct question *question)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_ACL_AT_PATH);
	bool is_root = path_is_root(question->path), has_row;
	struct slice parent = is_root ? slice_of("") : path_parent(question->path);
	int error;

	bind_text(statement, 1, parent);
	bind_text(statement, 2, path_name(question->path));
	while ((error = statement_step(namespace, STATEMENT_ACL_AT_PATH, &has_row)) == SYNOD_OK &&
	       has_row) {
		uint64_t id = column_u64(statement, 0), created = column_u64(statement, 1);
		uint64_t deleted =
			is_root ? 0 : cuts_deletion(namespace, parent, column_u64(statement, 2));

		question->is_restricted |= !acl_gives_world(id, ACL_READ);
		if (created <= question->since &&
		    (deleted != 0 ? deleted >= question->since : !question->is_cached))
			question->is_permitted &=
				gives_read(namespace->acls, id, question->identities);
	}
	return error;
}

/* Scans ask about the same ancestors again and again, so the table remembers unrestricted paths. */
static int
check_database(struct acl_table *table, struct question *question)
{
	struct acl_open_path *known =
		&table->open_paths[hash_bytes(question->path) % ACL_OPEN_PATHS];
	bool has_past = false;
	int error;

	if (known->changes == table->changes &&
	    slice_equal(buffer_slice(&known->path), question->path))
		return SYNOD_OK;
	error = check_rows(table->namespace, question);
	if (error == SYNOD_OK)
		error = past_acls_exist(table->namespace, question->path, &has_past);
	if (error != SYNOD_OK || !question->is_permitted)
		return error;
	if (has_past)
		return past_acls_permit(table->namespace, question->identities, question->path,
		                        question->since, &question->is_permitted);
	if (!question->is_restricted) {
		buffer_clear(&known->path);
		buffer_append(&known->path, question->path.bytes, question->path.size);
		known->changes = table->changes;
	}
	return SYNOD_OK;
}

static bool
may_read_node(struct acl_table *table, struct slice identities, struct slice path, uint64_t since)
{
	struct namespace *namespace = table->namespace;
	const struct node *node = cache_find(&namespace->cache, path);
	uint64_t id = node != NULL && node->exists ? node->stat.acl : 0;
	struct question question = {
		.identities = identities,
		.path = path,
		.since = since,
		.is_cached = node != NULL,
		.is_permitted =
			id == 0 || node->stat.created > since || gives_read(table, id, identities),
		.is_restricted = !acl_gives_world(id, ACL_READ),
	};
	int error;

	if (node != NULL &&
	    (since == ACL_PRESENT || (since > table->past.newest && namespace->cuts.count == 0)))
		return question.is_permitted;
	error = check_database(table, &question);
	if (error != SYNOD_OK)
		table->fault = error;
	return error == SYNOD_OK && question.is_permitted;
}

static bool
may_read(struct acl_table *table, struct slice identities, struct slice path, uint64_t since)
{
	struct acl_subjects subjects;
	size_t count = acl_subjects_find(table->namespace, path, &subjects);

	for (size_t i = 0; i < count; i++)
		if (!may_read_node(table, identities, subjects.paths[i], since))
			return false;
	return may_read_node(table, identities, path, since);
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
