/* Counting what was below a path before it had a quota: see quotas.h. */
#include "server/namespace/access/quota_table.h"
#include "server/namespace/access/quotas.h"
#include "server/namespace/discovery/discovery.h"
#include "server/namespace/sql/statement.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/cache.h"
#include "server/namespace/tree/cut.h"
#include "server/namespace/tree/node.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"

static void
set(struct buffer *buffer, struct slice text)
{
	buffer_clear(buffer);
	buffer_append(buffer, text.bytes, text.size);
	CHECK(!buffer->failed);
}

int
quota_begin(struct namespace *namespace, struct quota *quota)
{
	struct node *node = NULL;
	int error = nodes_trim(namespace);

	if (error == SYNOD_OK)
		error = node_find(namespace, quota->limits.path, &node);
	if (error != SYNOD_OK)
		return error;
	quota_add(namespace, quota, 0 - quota->use.nodes, 0 - quota->use.bytes);
	quota->use = (struct quota_use){.is_counting = true};
	quota->is_deeper = false;
	set(&quota->parent, quota->limits.path);
	set(&quota->name, slice_of(""));
	if (node != NULL)
		quota_add(namespace, quota, 1,
		          node->stat.data_size +
		                  discovery_check_bytes(node_path(node), &node->stat));
	return SYNOD_OK;
}

/* ---- a slice ---- */

/* All rows of quota->parent are counted.  It may be gone. */
static int
finish_parent(struct namespace *namespace, struct quota *quota)
{
	struct node *node = NULL;
	int error = SYNOD_OK;

	if (quota->name.size > 0)
		error = node_find(namespace, buffer_slice(&quota->parent), &node);
	if (node != NULL && node->child_bytes != quota->use.parent_bytes) {
		node->child_bytes = quota->use.parent_bytes;
		node_mark_dirty(namespace, node);
	}
	quota->use.parent_bytes = 0;
	return error;
}

/* Return the bytes that ROW is charged with: its data and, for a record, its check nodes. */
static uint64_t
charged_bytes(sqlite3_stmt *row)
{
	const struct node_stat stat = {.kind = (uint8_t)column_u64(row, 4),
	                               .token = column_u64(row, 5)};
	struct buffer path = BUFFER_EMPTY;
	uint64_t bytes = column_u64(row, 3);

	if (stat.token == 0)
		return bytes;
	path_of_row(&path, row);
	CHECK(!path.failed);
	bytes += discovery_check_bytes(buffer_slice(&path), &stat);
	buffer_fini(&path);
	return bytes;
}

static int
count_row(struct namespace *namespace, struct quota *quota, sqlite3_stmt *row)
{
	struct slice parent = column_text(row, 0);
	struct slice name = column_text(row, 1);
	uint64_t size = charged_bytes(row);
	int error = SYNOD_OK;

	if (!slice_equal(parent, buffer_slice(&quota->parent))) {
		error = finish_parent(namespace, quota);
		set(&quota->parent, parent);
	}
	set(&quota->name, name);
	if (error != SYNOD_OK || cuts_hide(namespace, parent, column_u64(row, 2)) ||
	    path_is_reserved(parent) ||
	    (path_is_root(parent) && slice_equal(name, slice_of("synod"))))
		return error;
	quota_add(namespace, quota, 1, size);
	quota->use.parent_bytes += size;
	return SYNOD_OK;
}

/* The parents that are deeper than the children begin with "PATH/"; those of the root, with "/" and
 * more. */
static int
next_part(struct namespace *namespace, struct quota *quota)
{
	int error = finish_parent(namespace, quota);

	if (error != SYNOD_OK)
		return error;
	quota->use.is_counting = !quota->is_deeper;
	quota->is_deeper = true;
	set(&quota->parent, quota->limits.path);
	buffer_append(&quota->parent, path_is_root(quota->limits.path) ? "\1" : "/", 1);
	CHECK(!quota->parent.failed);
	set(&quota->name, slice_of(""));
	return SYNOD_OK;
}

/* Up to the end of the children, or of what is deeper; or of the slice. */
static int
count_part(struct namespace *namespace, struct quota *quota, uint64_t *left)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_QUOTA_ROWS);
	struct slice path = quota->limits.path;
	struct buffer start = BUFFER_EMPTY, name = BUFFER_EMPTY, end = BUFFER_EMPTY;
	bool has_row = true;
	int error = SYNOD_OK;

	set(&start, buffer_slice(&quota->parent));
	set(&name, buffer_slice(&quota->name));
	set(&end, path_is_root(path) && quota->is_deeper ? slice_of("") : path);
	buffer_append(&end, quota->is_deeper ? "0" : "\1", 1);
	CHECK(!end.failed);
	quota->is_dirty = true;
	bind_text(statement, 1, buffer_slice(&start));
	bind_text(statement, 2, buffer_slice(&name));
	bind_text(statement, 3, buffer_slice(&end));
	while (*left > 0 && error == SYNOD_OK) {
		error = statement_step(namespace, STATEMENT_QUOTA_ROWS, &has_row);
		if (error != SYNOD_OK || !has_row)
			break;
		error = count_row(namespace, quota, statement);
		*left = meter_slice_is_full(namespace) ? 0 : *left - 1;
	}
	statement_reset(namespace, STATEMENT_QUOTA_ROWS);
	buffer_fini(&start);
	buffer_fini(&name);
	buffer_fini(&end);
	return error == SYNOD_OK && !has_row ? next_part(namespace, quota) : error;
}

static struct quota *
find_counting(const struct namespace *namespace)
{
	for (size_t i = 0; i < namespace->quotas.count; i++)
		if (namespace->quotas.quotas[i]->use.is_counting)
			return namespace->quotas.quotas[i];
	return NULL;
}

bool
quotas_are_counting(const struct namespace *namespace)
{
	return find_counting(namespace) != NULL;
}

int
quotas_count(struct namespace *namespace)
{
	uint64_t left = namespace->options.count_nodes;
	struct quota *quota;
	int error = SYNOD_OK;

	if (!quotas_are_counting(namespace))
		return SYNOD_OK;
	meter_begin_slice(namespace, METER_SLICE_SMALL);
	error = nodes_write_back(namespace);
	while (left > 0 && error == SYNOD_OK && (quota = find_counting(namespace)) != NULL)
		error = count_part(namespace, quota, &left);
	return error;
}
