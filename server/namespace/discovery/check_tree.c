/* Counts check nodes, and deletes them with their records. */
#include "server/namespace/discovery/check_tree.h"

#include <string.h>

#include "server/namespace/discovery/discovery.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/node.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/check_nodes.h"
#include "shared/protocol/path.h"

/* A record knows only the size of its check nodes.  The meter estimates their number from it. */
#define CHARGED_CHECK_BYTES 64
#define CHARGED_CHECKS_MAX  64

void
check_tree_path(struct buffer *out, struct slice path)
{
	size_t prefix = sizeof SERVICES_PATH - 1;

	buffer_append(out, CHECK_NODES_PATH, sizeof CHECK_NODES_PATH - 1);
	buffer_append(out, path.bytes + prefix, path.size - prefix);
	CHECK(!out->failed);
}

int
check_tree_delete(struct namespace *namespace, struct slice path)
{
	struct node *node, *parent;
	int error = nodes_trim(namespace);

	if (error == SYNOD_OK)
		error = node_find_with_parent(namespace, path, &node, &parent);
	return error == SYNOD_OK ? node_delete(namespace, parent, node) : error;
}

/* ---- counting ---- */

int
check_tree_set_bytes(struct namespace *namespace, struct node *node, uint64_t bytes)
{
	uint64_t had = node->stat.token;

	node_begin_change(namespace, node);
	node->stat.token = bytes;
	node_end_change(namespace, node);
	return node_charge(namespace, node, bytes - had);
}

int
check_tree_count(struct namespace *namespace, struct slice directory, uint64_t *count)
{
	struct node *node;
	int error = node_find(namespace, directory, &node);

	*count = error == SYNOD_OK && node != NULL ? node->stat.token : 0;
	return error;
}

/* Add STEP, modulo 2^64, to DIRECTORY and its ancestors within the tree. */
static int
add_count(struct namespace *namespace, struct slice directory, uint64_t step)
{
	int error = SYNOD_OK;

	for (; error == SYNOD_OK && path_is_within(directory, slice_of(CHECK_NODES_PATH));
	     directory = path_parent(directory)) {
		struct node *node;

		error = node_find(namespace, directory, &node);
		if (error != SYNOD_OK)
			break;
		CHECK(node != NULL);
		node_begin_change(namespace, node);
		node->stat.token += step;
		node_end_change(namespace, node);
		if (node->stat.token == 0)
			error = check_tree_delete(namespace, directory);
	}
	return error;
}

int
check_tree_set_count(struct namespace *namespace, struct slice directory, uint64_t count)
{
	uint64_t old;
	int error = check_tree_count(namespace, directory, &old);

	return error != SYNOD_OK || old == count ? error
	                                         : add_count(namespace, directory, count - old);
}

/* ---- deleting with the record ---- */

/* check_tree_settle() can neither fail nor stop, so the deletion of a record pays for it. */
static void
charge_checks(struct namespace *namespace, struct slice path, uint64_t bytes)
{
	uint64_t count = 1 + (bytes / CHARGED_CHECK_BYTES);

	meter_charge(namespace, METER_COST_QUERY, 0);
	meter_on_row(namespace, METER_COST_LOOKUP, path.size, bytes);
	for (uint64_t i = 0; i < count && i < CHARGED_CHECKS_MAX; i++)
		meter_on_row(namespace, METER_COST_ROW + METER_COST_LOOKUP + METER_COST_CHANGE,
		             path.size, 0);
}

void
check_tree_note_deletion(struct namespace *namespace, const struct node *node)
{
	struct slice path = node_path(node);

	if (!path_is_within(path, slice_of(SERVICES_PATH)))
		return;
	if (path_depth(path) > 2 && discovery_check_bytes(path, &node->stat) == 0)
		return;
	charge_checks(namespace, path, discovery_check_bytes(path, &node->stat));
	buffer_append(&namespace->discovery.deleted_records, path.bytes, path.size);
	buffer_append(&namespace->discovery.deleted_records, &path.size,
	              sizeof path.size); /* read backwards */
	CHECK(!namespace->discovery.deleted_records.failed);
}

static bool
add_path(void *context, const struct state_item *item)
{
	pack_string(context, item->path);
	return true;
}

static int
delete_instance(struct namespace *namespace, struct slice directory)
{
	struct buffer paths = BUFFER_EMPTY;
	struct cursor cursor;
	int error = namespace_each_stat(namespace, directory, WATCH_CHILDREN, add_path, &paths);

	CHECK(!paths.failed);
	cursor_init(&cursor, buffer_slice(&paths));
	cursor_string(&cursor); /* the directory itself */
	while (error == SYNOD_OK && cursor.at < cursor.end)
		error = check_tree_delete(namespace, cursor_string(&cursor));
	buffer_fini(&paths);
	return error == SYNOD_OK ? check_tree_set_count(namespace, directory, 0) : error;
}

/* DIRECTORY is that of a service, or the whole tree, and has COUNT check nodes. */
static int
delete_subtree(struct namespace *namespace, struct slice directory, uint64_t count)
{
	const struct operation delete = {.op = OP_DELETE, .flags = OP_RECURSIVE, .path = directory};
	struct buffer result = BUFFER_EMPTY;
	struct answer answer = {.result = &result};
	int error = op_delete(namespace, &delete, &answer);

	buffer_fini(&result);
	if (error != SYNOD_OK)
		return error;
	CHECK(answer.error == SYNOD_OK);
	return add_count(namespace, path_parent(directory), 0 - count);
}

/* Delete the check nodes of the record at PATH.  After the last record of a service, delete those
 * of all its records at once, so that a large service gets a tombstone. */
static int
delete_for_record(struct namespace *namespace, struct slice path, struct slice directory)
{
	struct node *service;
	uint64_t count;
	int error = node_find(namespace, path_parent(path), &service);

	if (error != SYNOD_OK)
		return error;
	if (service != NULL && service->stat.children > 0)
		return delete_instance(namespace, directory);
	error = check_tree_count(namespace, path_parent(directory), &count);
	return error == SYNOD_OK ? delete_subtree(namespace, path_parent(directory), count) : error;
}

/* DIRECTORY is the counterpart of PATH, which the command has deleted at least once. */
static int
settle_one(struct namespace *namespace, struct slice path, struct slice directory)
{
	struct node *node;
	uint64_t count;
	int error = node_find(namespace, path, &node);

	if (error != SYNOD_OK)
		return error;
	if (node != NULL && node->stat.created != revision_of_command(namespace))
		return SYNOD_OK; /* the deletion was undone */
	error = check_tree_count(namespace, directory, &count);
	if (error != SYNOD_OK || count == 0)
		return error;
	error = check_is_record_path(path) ? delete_for_record(namespace, path, directory)
	                                   : delete_subtree(namespace, directory, count);
	return error == SYNOD_OK ? history_relieve(namespace) : error;
}

/* Backwards, so that a service comes before its records, and a large one goes with a tombstone. */
int
check_tree_settle(struct namespace *namespace)
{
	struct buffer *deleted = &namespace->discovery.deleted_records;
	struct buffer directory = BUFFER_EMPTY;
	int error = SYNOD_OK;

	while (deleted->size > 0 && error == SYNOD_OK) {
		struct slice path;

		memcpy(&path.size, deleted->bytes + deleted->size - sizeof path.size,
		       sizeof path.size);
		deleted->size -= sizeof path.size + path.size;
		path.bytes = deleted->bytes + deleted->size;
		buffer_clear(&directory);
		check_tree_path(&directory, path);
		error = settle_one(namespace, path, buffer_slice(&directory));
	}
	buffer_fini(&directory);
	return error;
}
