/* What a session or a lease owns: told, and deleted (or made suspect) when it ends. */
#include "server/namespace/session/owned.h"
#include "server/namespace/access/access.h"
#include "server/namespace/access/denial.h"
#include "server/namespace/acl/check.h"
#include "server/namespace/cache.h"
#include "server/namespace/change.h"
#include "server/namespace/cut.h"
#include "server/namespace/kv/lifecycle.h"
#include "server/namespace/node.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/session/brake.h"
#include "server/namespace/session/session.h"
#include "server/namespace/sql/statement.h"
#include "server/namespace/state.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/base/planted.h"
#include "shared/protocol/check_nodes.h"
#include "shared/protocol/kv_key.h"
#include "shared/protocol/path.h"

/* Nodes that are looked up before the first of them is deleted. */
#define BATCH 256

sqlite3_stmt *
owned_select(struct namespace *namespace, uint64_t owner, struct slice after)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_OWNED);
	bool is_start = after.size == 0 || path_is_root(after);

	bind_u64(statement, 1, owner);
	bind_text(statement, 2, is_start ? slice_of("") : path_parent(after));
	bind_text(statement, 3, is_start ? slice_of("") : path_name(after));
	return statement;
}

/* ---- deleting ---- */

/* Does the present row of STATEMENT_OWNED exist? */
static bool
is_there(const struct namespace *namespace, sqlite3_stmt *statement)
{
	return !cuts_hide(namespace, column_text(statement, 0),
	                  column_u64(statement, 2 + NODE_ERA));
}

/* Leave in PATHS those that follow LAST, which becomes the last one looked at; *MORE: perhaps. */
static int
gather_batch(struct namespace *namespace, uint64_t owner, struct buffer *last, struct buffer *paths,
             uint32_t *count, bool *more)
{
	sqlite3_stmt *statement = owned_select(namespace, owner, buffer_slice(last));
	struct buffer *path = &namespace->name;
	uint32_t looks = 0;
	bool has_row;
	int error = SYNOD_OK;

	buffer_clear(paths);
	buffer_clear(path);
	*count = 0;
	while (looks < BATCH &&
	       (error = statement_step(namespace, STATEMENT_OWNED, &has_row)) == SYNOD_OK &&
	       has_row) {
		looks++;
		buffer_clear(path);
		/* The row's own name: any number of hidden rows can have one path. */
		path_join(path, column_text(statement, 0), column_text(statement, 1));
		if (!is_there(namespace, statement))
			continue;
		pack_string(paths, buffer_slice(path));
		++*count;
	}
	statement_reset(namespace, STATEMENT_OWNED);
	*more = looks == BATCH;
	buffer_clear(last);
	buffer_append(last, path->bytes, path->size);
	CHECK(!path->failed);
	CHECK(!paths->failed);
	CHECK(!last->failed);
	return error;
}

static int
delete_one(struct namespace *namespace, struct slice path, const struct session *owner)
{
	struct node *parent;
	struct node *node;
	int error = nodes_trim(namespace);

	if (error == SYNOD_OK)
		error = node_find(namespace, path, &node);
	if (error != SYNOD_OK || (node == NULL && kv_path_is_internal(path)))
		return error; /* metadata that went with its key */
	error = node_find_with_parent(namespace, path, &node, &parent);
	if (error != SYNOD_OK)
		return error;
	CHECK(node->stat.owner == owner->id);
	if (brake_spares(namespace, parent, node)) {
		brake_suspect(namespace, node, owner->timeout_ms);
		return history_relieve(namespace);
	}
	error = node_delete(namespace, parent, node);
	if (error == SYNOD_OK)
		error = kv_on_deleted(namespace, path, false);
	return error == SYNOD_OK ? history_relieve(namespace) : error;
}

static int
delete_batch(struct namespace *namespace, const struct session *owner, struct slice paths,
             uint32_t count)
{
	struct cursor cursor;
	int error = SYNOD_OK;

	cursor_init(&cursor, paths);
	for (uint32_t i = 0; i < count && error == SYNOD_OK; i++)
		error = delete_one(namespace, cursor_string(&cursor), owner);
	return error;
}

static int
delete_all(struct namespace *namespace, const struct session *owner, uint64_t *count)
{
	struct buffer paths = BUFFER_EMPTY;
	struct buffer last = BUFFER_EMPTY;
	bool more = true;
	int error = SYNOD_OK;

	while (more && error == SYNOD_OK) {
		uint32_t found = 0;

		error = gather_batch(namespace, owner->id, &last, &paths, &found, &more);
		if (error == SYNOD_OK)
			error = delete_batch(namespace, owner, buffer_slice(&paths), found);
		*count += found;
	}
	buffer_fini(&paths);
	buffer_fini(&last);
	return error;
}

int
owned_delete(struct namespace *namespace, const struct session *owner, enum change_cause cause,
             uint64_t *count)
{
	int error;

	CHECK(!namespace->undo.is_active);

	*count = 0;
	error = kv_on_owner_end(namespace, owner, cause);
	if (error == SYNOD_OK && !PLANTED(EPHEMERAL_LEFT))
		error = nodes_write_back(namespace);
	if (error != SYNOD_OK)
		return error;
	namespace->cause = cause;
	error = delete_all(namespace, owner, count);
	namespace->cause = CAUSE_REQUEST;
	return error;
}

/* ---- telling ---- */

int
owned_contenders(struct namespace *namespace, const struct session *owner, uint64_t *count)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_OWNED);
	bool has_row;
	int error;

	*count = owner->contender_count;
	if (namespace->cuts.count == 0)
		return SYNOD_OK;
	error = nodes_write_back(namespace);
	if (error != SYNOD_OK)
		return error;
	*count = 0;
	owned_select(namespace, owner->id, (struct slice){NULL, 0});
	while ((error = statement_step(namespace, STATEMENT_OWNED, &has_row)) == SYNOD_OK &&
	       has_row)
		*count += column_u64(statement, 2 + NODE_KIND) == NODE_CONTENDER &&
		          is_there(namespace, statement);
	return error;
}

/* The owner of a lease may see the paths of its TTL markers, though not their data.  ACLs hide
 * nothing that the caller's own session owns. */
static bool
is_listed(struct namespace *namespace, struct slice path, uint64_t owner)
{
	const struct requester caller = acl_caller(namespace);

	if (path_is_within(path, slice_of(CHECK_NODES_PATH)))
		return true;
	return access_permits(namespace, ACCESS_READ, path) &&
	       (owner == caller.session ||
	        namespace_acl_view(namespace, &caller, slice_of("/"), path, ACL_PRESENT) !=
	                ACL_VIEW_NOTHING);
}

/* The next node of STATEMENT_OWNED that who asks may know of: its path is in namespace->name. */
static int
next_owned(struct namespace *namespace, sqlite3_stmt *statement, bool *has_node)
{
	struct buffer *path = &namespace->name;
	int error;

	do {
		error = statement_step(namespace, STATEMENT_OWNED, has_node);
		if (error != SYNOD_OK || !*has_node)
			return error;
		buffer_clear(path);
		path_of_row(path, statement);
		CHECK(!path->failed);
	} while (!is_there(namespace, statement) ||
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
