/* Checks the permissions of the caller in node ACLs. */
#include "server/namespace/acl/check.h"

#include <string.h>

#include "server/namespace/acl/subject.h"
#include "server/namespace/acl/table.h"
#include "server/namespace/kv/key.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/node.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"
#include "shared/protocol/refusals.h"

/* ---- permissions ---- */

struct requester
acl_caller(const struct namespace *namespace)
{
	return (struct requester){.user = namespace->user,
	                          .identities = namespace->identities,
	                          .session = namespace->session};
}

static bool
caller_bypasses(const struct namespace *namespace)
{
	const struct requester caller = acl_caller(namespace);

	return namespace_acl_is_bypassed(namespace, &caller);
}

bool
acl_binds_caller(const struct namespace *namespace)
{
	return namespace->acls->used_count > 0 && !caller_bypasses(namespace);
}

static unsigned
missing_in(const struct namespace *namespace, uint64_t id, unsigned permissions)
{
	if (acl_gives_world(id, permissions))
		return 0;
	permissions &= ~acls_permissions(namespace->acls, id, namespace->identities);
	return permissions != 0 && caller_bypasses(namespace) ? 0 : permissions;
}

bool
acl_permits(const struct namespace *namespace, uint64_t id, unsigned permissions)
{
	return missing_in(namespace, id, permissions) == 0;
}

static void
append_text(struct buffer *out, const char *text)
{
	buffer_append(out, text, strlen(text));
}

const char *
acl_denial(struct namespace *namespace, unsigned permissions, const char *relation,
           struct slice path)
{
	static const char *const names[] = {"read", "write", "create", "delete", "admin"};
	struct buffer *out = &namespace->access.denial;
	size_t first = 0;

	CHECK((permissions & ACL_ALL) != 0);

	while ((permissions & 1U << first) == 0)
		first++;
	buffer_clear(out);
	append_text(out, "the ACL ");
	append_text(out, relation);
	buffer_append(out, path.bytes, path.size);
	append_text(out, " does not give this client the ");
	append_text(out, names[first]);
	buffer_append(out, " permission", sizeof " permission");
	CHECK(!out->failed);
	return (const char *)out->bytes;
}

static void
require_in(struct namespace *namespace, uint64_t id, unsigned permissions, const char *relation,
           struct slice path, struct answer *answer)
{
	unsigned missing = answer->error == SYNOD_OK ? missing_in(namespace, id, permissions) : 0;

	if (missing != 0)
		answer_error(answer, SYNOD_DENIED, acl_denial(namespace, missing, relation, path));
}

int
acl_require_own(struct namespace *namespace, struct slice path, unsigned permissions,
                struct answer *answer)
{
	struct node *node = NULL;
	int error = namespace->acls->used_count > 0 ? node_find(namespace, path, &node) : SYNOD_OK;

	if (error == SYNOD_OK && node != NULL)
		require_in(namespace, node->stat.acl, permissions, "of ", path, answer);
	return error;
}

int
acl_require_subjects(struct namespace *namespace, struct slice path, struct answer *answer)
{
	struct acl_subjects subjects;
	size_t count =
		namespace->acls->used_count > 0 ? acl_subjects_find(namespace, path, &subjects) : 0;
	int error = SYNOD_OK;

	for (size_t i = 0; i < count && error == SYNOD_OK; i++)
		error = acl_require_own(namespace, subjects.paths[i], ACL_READ, answer);
	return error;
}

int
acl_require(struct namespace *namespace, struct slice path, unsigned permissions,
            struct answer *answer)
{
	int error = acl_require_own(namespace, path, permissions, answer);

	return error == SYNOD_OK && (permissions & ACL_READ) != 0
	               ? acl_require_subjects(namespace, path, answer)
	               : error;
}

bool
acl_require_key(const struct namespace *namespace, struct answer *answer)
{
	const struct requester caller = acl_caller(namespace);

	if (!level_has(namespace->level, RULE_ACLS_NEED_ACCESS_KEY) ||
	    !namespace_acl_needs_key(namespace, &caller))
		return true;
	answer_error(answer, SYNOD_DENIED, REFUSAL_NEEDS_ACCESS_KEY);
	return false;
}

int
acl_require_or_create(struct namespace *namespace, struct slice path, unsigned permissions,
                      struct answer *answer)
{
	for (; namespace->acls->used_count > 0;
	     path = path_parent(path), permissions = ACL_CREATE) {
		struct node *node;
		int error = node_find(namespace, path, &node);

		if (error != SYNOD_OK)
			return error;
		if (node != NULL)
			return acl_require(namespace, path, permissions, answer);
	}
	return SYNOD_OK;
}

/* ---- many nodes ---- */

/* Check the nodes with ACLs whose parents are from PATH and FIRST up to PATH and LAST, exclusive.
 * Those with children need OF_PARENTS besides PERMISSIONS. */
static int
require_in_range(struct namespace *namespace, struct slice path, const char *first,
                 const char *last, unsigned permissions, unsigned of_parents, struct answer *answer)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_ACL_BELOW);
	size_t size = path_is_root(path) && first[0] != '\0' ? 0 : path.size;
	struct buffer begin = BUFFER_EMPTY, end = BUFFER_EMPTY;
	bool has_row = true;
	int error = SYNOD_OK;

	buffer_append(&begin, path.bytes, size);
	append_text(&begin, first);
	buffer_append(&end, path.bytes, size);
	append_text(&end, last);
	CHECK(!begin.failed && !end.failed);
	bind_text(statement, 1, buffer_slice(&begin));
	bind_text(statement, 2, buffer_slice(&end));
	while (error == SYNOD_OK && has_row && answer->error == SYNOD_OK) {
		error = statement_step(namespace, STATEMENT_ACL_BELOW, &has_row);
		if (has_row)
			error = meter_on_row(namespace, METER_COST_INDEX,
			                     column_text(statement, 1).size, 0);
		if (has_row &&
		    !cuts_hide(namespace, column_text(statement, 1), column_u64(statement, 2)))
			require_in(namespace, column_u64(statement, 0),
			           permissions | (column_u64(statement, 3) > 0 ? of_parents : 0),
			           "of a node below ", path, answer);
	}
	statement_reset(namespace, STATEMENT_ACL_BELOW);
	buffer_fini(&begin);
	buffer_fini(&end);
	return error;
}

/* An index has only the nodes with ACLs, so a subtree without any costs two lookups. */
static int
require_below(struct namespace *namespace, struct slice path, unsigned permissions,
              unsigned of_parents, struct answer *answer)
{
	int error = nodes_write_back(namespace);

	if (error == SYNOD_OK)
		error = require_in_range(namespace, path, "", "\1", permissions, of_parents,
		                         answer);
	return error == SYNOD_OK ? require_in_range(namespace, path, "/", "0", permissions,
	                                            of_parents, answer)
	                         : error;
}

int
acl_require_clearing(struct namespace *namespace, struct slice path, struct answer *answer)
{
	int error;

	if (answer->error != SYNOD_OK || !acl_binds_caller(namespace))
		return SYNOD_OK;
	error = acl_require(namespace, path, ACL_READ | ACL_DELETE, answer);
	return error == SYNOD_OK ? require_below(namespace, path, ACL_READ, ACL_DELETE, answer)
	                         : error;
}

int
acl_require_described_keys(struct namespace *namespace, struct slice path, bool is_recursive,
                           struct answer *answer)
{
	const struct slice metadata = slice_of(KV_METADATA_PATH);
	struct acl_subjects subjects;
	int error;

	if (is_recursive && slice_equal(path, path_parent(metadata)))
		path = metadata;
	if (!level_has(namespace->level, RULE_ACLS_COVER_KEY_WRITES) ||
	    !path_is_within(path, metadata) || !acl_binds_caller(namespace) ||
	    acl_subjects_find(namespace, path, &subjects) == 0)
		return SYNOD_OK;
	error = acl_require_own(namespace, subjects.paths[0], ACL_WRITE, answer);
	if (error != SYNOD_OK || !is_recursive || kv_is_metadata_name(path_name(path)))
		return error;
	return require_below(namespace, subjects.paths[0], ACL_WRITE, 0, answer);
}

struct revocation_check {
	struct namespace *namespace;
	struct answer *answer;
	int error;
};

/* The refusal names no path, because the caller may not be allowed to know it. */
static bool
check_owned_node(void *context, const struct state_item *item)
{
	struct revocation_check *check = context;
	struct namespace *namespace = check->namespace;
	struct node *parent = NULL;

	check->error = nodes_trim(namespace); /* nothing is dirty, so this writes no row */
	if (check->error == SYNOD_OK)
		check->error = node_find(namespace, path_parent(item->path), &parent);
	if (check->error != SYNOD_OK)
		return false;
	CHECK(parent != NULL);
	require_in(namespace, item->stat.acl, ACL_DELETE, "of a node that it owns", slice_of(""),
	           check->answer);
	require_in(namespace, parent->stat.acl, ACL_DELETE, "of the parent of a node that it owns",
	           slice_of(""), check->answer);
	return check->answer->error == SYNOD_OK;
}

int
acl_require_revoking(struct namespace *namespace, uint64_t owner, struct answer *answer)
{
	struct revocation_check check = {.namespace = namespace, .answer = answer};
	int error = SYNOD_OK;

	if (answer->error == SYNOD_OK && acl_binds_caller(namespace))
		error = namespace_each_owned(namespace, owner, check_owned_node, &check);
	return error == SYNOD_OK ? check.error : error;
}

/* ---- new ACLs ---- */

void
acl_prepare(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	struct buffer *resolved = &namespace->acls->resolved;
	const char *why = NULL;

	buffer_clear(resolved);
	if (slice_equal(operation->acl, acl_open()))
		buffer_append(resolved, operation->acl.bytes, operation->acl.size);
	else if (acl_resolve(resolved, operation->acl, namespace->identities, namespace->level,
	                     &why) != SYNOD_OK)
		answer_error(answer, SYNOD_BAD_ACL, why);
	else if (path_is_reserved(operation->path))
		answer_error(answer, SYNOD_RESERVED, "nodes below /synod cannot have ACLs");
	CHECK(!resolved->failed);
}

uint64_t
acl_retain_resolved(struct namespace *namespace, struct answer *answer)
{
	struct slice acl = buffer_slice(&namespace->acls->resolved);
	uint64_t id = acls_number(acl);

	if (!acls_have_room(namespace->acls, id, acl)) {
		answer_error(
			answer, SYNOD_LIMIT,
			"the distinct ACLs of all nodes have reached their limit of 64 MiB: use "
			"an ACL that another node has, or delete nodes");
		return 0;
	}
	acls_retain(namespace, id, acl);
	return id;
}
