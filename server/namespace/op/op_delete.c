/*
 * DELETE: one node, or a whole subtree in one revision.
 *
 * From feature level 1 on what is below the node goes one by one if it is little, and
 * is cut off else (cut.c).  Before, all of its rows go at once, however many they are.
 */
#include <string.h>

#include "server/namespace/discovery/discovery.h"
#include "server/namespace/legacy.h"
#include "server/namespace/lifetime.h"
#include "server/namespace/lock/lock.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/op/undo.h"
#include "server/namespace/recipes/queue_index.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/cache.h"
#include "server/namespace/tree/cut.h"
#include "server/namespace/tree/node.h"
#include "server/namespace/write.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"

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
		if (error != SYNOD_OK)
			return error;
		locks_cut_off(namespace, path);
		queue_index_forget(&namespace->queues, path);
		return cut_off(namespace, path, count, bytes);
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
		return legacy_delete_rows(namespace, path, count);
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
	enum change_cause cause = namespace->cause;
	int error = operation_target(namespace, operation, answer, &node);

	if (node == NULL)
		return error;
	if (node->stat.children > 0 && (operation->flags & OP_RECURSIVE) == 0)
		return answer_error(answer, SYNOD_NOT_EMPTY, NULL);
	previous = previous_of(namespace, operation, node);
	namespace->cause =
		discovery_is_deregistration(namespace, operation, node) ? CAUSE_CLOSED : cause;
	if (node->stat.children > 0) {
		error = discovery_before_delete_below(namespace, operation->path);
		if (error == SYNOD_OK)
			error = delete_descendants(namespace, operation->path, &count);
	}
	if (error == SYNOD_OK)
		error = delete_top(namespace, operation->path);
	namespace->cause = cause;
	answer_deleted(answer->result, count, previous);
	return error;
}
