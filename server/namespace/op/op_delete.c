/*
 * DELETE: one node, or a whole subtree in one revision.
 *
 * From feature level 1 on what is below the node goes one by one if it is little, and
 * is cut off else (cut.c).  Before, all of its rows go at once, however many they are.
 */
#include <string.h>

#include "server/namespace/counts.h"
#include "server/namespace/history/change.h"
#include "server/namespace/lifetime.h"
#include "server/namespace/lock/lock.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/op/undo.h"
#include "server/namespace/session/session.h"
#include "server/namespace/sql/statement.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/cache.h"
#include "server/namespace/tree/cut.h"
#include "server/namespace/tree/hash.h"
#include "server/namespace/tree/node.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"

/* ---- at level 0 ---- */

/* What is below a node is read and deleted in its rows: it may be far more than fits in memory. */
struct below {
	struct slice first; /* parents from here on */
	struct slice end;   /* up to here, exclusive */
};

static int
forget_row(struct namespace *namespace, sqlite3_stmt *statement, struct buffer *path)
{
	struct node_stat stat;
	struct slice data;
	int error;

	buffer_clear(path);
	path_of_row(path, statement);
	CHECK(!path->failed);
	node_of_row(statement, 2, &stat, &data);
	hash_subtract(&namespace->hash, node_hash_of(buffer_slice(path), &stat, hash_of(data)));
	counts_add(namespace, buffer_slice(path), &stat, -1);
	history_append(namespace, CHANGE_DELETED, buffer_slice(path), &stat,
	               (struct slice){NULL, 0});
	session_count_owned(namespace, &stat, -1);
	namespace->nodes--;
	node_evict(namespace, buffer_slice(path));
	if (stat.kind == NODE_CONTENDER) {
		error = lock_lose(namespace, buffer_slice(path), &stat, namespace->cause);
		if (error != SYNOD_OK)
			return error;
	}
	return history_relieve(namespace);
}

static int
delete_below(struct namespace *namespace, const struct below *below, uint64_t *count)
{
	sqlite3_stmt *rows = statement_of(namespace, STATEMENT_BELOW);
	sqlite3_stmt *delete = statement_of(namespace, STATEMENT_BELOW_DELETE);
	struct buffer path = BUFFER_EMPTY;
	bool has_row;
	int error;

	bind_text(rows, 1, below->first);
	bind_text(rows, 2, below->end);
	while ((error = statement_step(namespace, STATEMENT_BELOW, &has_row)) == SYNOD_OK &&
	       has_row) {
		error = forget_row(namespace, rows, &path);
		if (error != SYNOD_OK)
			break;
		(*count)++;
	}
	statement_reset(namespace, STATEMENT_BELOW);
	buffer_fini(&path);
	if (error != SYNOD_OK)
		return error;
	bind_text(delete, 1, below->first);
	bind_text(delete, 2, below->end);
	return statement_run(namespace, STATEMENT_BELOW_DELETE);
}

static struct slice
joined(struct buffer *buffer, struct slice path, char last)
{
	buffer_append(buffer, path.bytes, path.size);
	buffer_append(buffer, &last, 1);
	CHECK(!buffer->failed);
	return buffer_slice(buffer);
}

/*
 * Everything below PATH.  First what is deeper than its children: parents that
 * begin with "PATH/", which are those before "PATH0".  Then its children: the one
 * parent PATH, which is all before "PATH" and U+0001, since paths have no control
 * characters.
 */
static int
delete_rows(struct namespace *namespace, struct slice path, uint64_t *count)
{
	struct buffer slash = BUFFER_EMPTY;
	struct buffer zero = BUFFER_EMPTY;
	struct buffer one = BUFFER_EMPTY;
	struct below deeper = {joined(&slash, path, '/'), joined(&zero, path, '0')};
	struct below children = {path, joined(&one, path, '\1')};
	int error = delete_below(namespace, &deeper, count);

	if (error == SYNOD_OK)
		error = delete_below(namespace, &children, count);
	buffer_fini(&slash);
	buffer_fini(&zero);
	buffer_fini(&one);
	return error;
}

/* ---- from level 1 on ---- */

/* Paths, each with its size behind it, so that they can be taken from the end. */
struct paths {
	const struct namespace *namespace;
	struct buffer bytes;
	uint64_t count;
	uint64_t weight; /* of all but the first: see cuts_weight() */
};

static bool
add_path(void *context, const struct state_item *item)
{
	struct paths *paths = context;

	buffer_append(&paths->bytes, item->path.bytes, item->path.size);
	buffer_append(&paths->bytes, &item->path.size, sizeof item->path.size);
	if (paths->count++ > 0)
		paths->weight += cuts_weight(paths->namespace, item);
	return true;
}

static struct slice
take_last(struct paths *paths)
{
	struct slice path;

	paths->bytes.size -= sizeof path.size;
	memcpy(&path.size, paths->bytes.bytes + paths->bytes.size, sizeof path.size);
	paths->bytes.size -= path.size;
	paths->count--;
	path.bytes = paths->bytes.bytes + paths->bytes.size;
	return path;
}

static int
delete_one(struct namespace *namespace, struct slice path)
{
	struct node *parent;
	struct node *node;
	int error = nodes_trim(namespace);

	if (error == SYNOD_OK)
		error = node_find_with_parent(namespace, path, &node, &parent);
	if (error != SYNOD_OK)
		return error;
	return node_delete(namespace, parent, node);
}

/* Delete the COUNT nodes below PATH, which hold BYTES below a quota. */
static int
delete_or_cut(struct namespace *namespace, struct slice path, uint64_t count, uint64_t bytes)
{
	struct paths paths = {.namespace = namespace};
	uint64_t least = cuts_least(namespace);
	int error = SYNOD_OK;

	if (count < least)
		error = namespace_each_stat(namespace, path, WATCH_SUBTREE, add_path, &paths);
	CHECK(!paths.bytes.failed);
	if (error == SYNOD_OK && (count >= least || paths.weight >= least)) {
		buffer_fini(&paths.bytes);
		error = undo_savepoint(namespace);
		return error == SYNOD_OK ? cut_off(namespace, path, count, bytes) : error;
	}
	/* Backwards, so that children come before their parents.  The first is the top, which
	 * stays. */
	while (paths.count > 1 && error == SYNOD_OK)
		error = delete_one(namespace, take_last(&paths));
	buffer_fini(&paths.bytes);
	return error;
}

/* Empty the list at the first descendant that must stay. */
static bool
add_if_disposable(void *context, const struct state_item *item)
{
	struct paths *paths = context;

	if (paths->count == 0 || (lifetime_is_disposable(paths->namespace, &item->stat) &&
	                          access_permits(paths->namespace, ACCESS_LOCK, item->path)))
		return add_path(paths, item);
	paths->count = 0;
	return false;
}

int
delete_unused_locks(struct namespace *namespace, struct slice path)
{
	struct paths paths = {.namespace = namespace};
	int error = namespace_each_stat(namespace, path, WATCH_SUBTREE, add_if_disposable, &paths);

	CHECK(!paths.bytes.failed);
	namespace->cause = CAUSE_EXPIRED;
	while (paths.count > 1 && error == SYNOD_OK)
		error = delete_one(namespace, take_last(&paths));
	namespace->cause = CAUSE_REQUEST;
	buffer_fini(&paths.bytes);
	return error;
}

/* ---- both ---- */

static int
delete_descendants(struct namespace *namespace, struct slice path, uint64_t *count)
{
	struct node *node;
	uint64_t below = 0, bytes = 0;
	/* Only the meter bounds the undo images of nodes that are deleted one by one. */
	int error = level_has(namespace->level, RULE_METERED_WRITES) ? nodes_write_back(namespace)
	                                                             : undo_savepoint(namespace);

	if (error != SYNOD_OK)
		return error;
	if (!level_has(namespace->level, RULE_SUBTREE_TOMBSTONES))
		return delete_rows(namespace, path, count);
	error = node_find(namespace, path, &node);
	if (error != SYNOD_OK)
		return error;
	CHECK(node != NULL);
	error = cut_count(namespace, node, &below, &bytes);
	if (error != SYNOD_OK)
		return error;
	*count += below;
	return delete_or_cut(namespace, path, below, bytes);
}

/* The node itself, whose children are gone. */
static int
delete_top(struct namespace *namespace, struct slice path)
{
	struct node *node;
	struct node *parent;
	int error = node_find_with_parent(namespace, path, &node, &parent);

	if (error != SYNOD_OK)
		return error;
	node_begin_change(namespace, node);
	node->stat.children = 0;
	node_end_change(namespace, node);
	return node_delete(namespace, parent, node);
}

static void
answer_deleted(struct buffer *out, uint64_t count, struct slice previous)
{
	pack_array(out, 2);
	pack_u64(out, count);
	if (previous.size > 0)
		pack_raw(out, previous);
	else
		pack_nil(out);
}

int
op_delete(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	struct slice previous;
	struct node *node;
	uint64_t count = 1;
	int error = operation_target(namespace, operation, answer, &node);

	if (node == NULL)
		return error;
	if (node->stat.children > 0 && (operation->flags & OP_RECURSIVE) == 0)
		return answer_error(answer, SYNOD_NOT_EMPTY, NULL);
	previous = previous_of(namespace, operation, node);
	if (node->stat.children > 0)
		error = delete_descendants(namespace, operation->path, &count);
	if (error == SYNOD_OK)
		error = delete_top(namespace, operation->path);
	answer_deleted(answer->result, count, previous);
	return error;
}
