/* The present state as watches begin with it: a node and what is below it, or what is owned. */
#include "server/namespace/cache.h"
#include "server/namespace/cut.h"
#include "server/namespace/node.h"
#include "server/namespace/session/owned.h"
#include "server/namespace/sql/statement.h"
#include "server/namespace/state.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"

typedef bool item_function(void *context, const struct state_item *item);

/* Give EACH the rows of STATEMENT, which is bound; *GO_ON becomes false when it has seen enough. */
static int
each_row(struct namespace *namespace, enum statement which, item_function *each, void *context,
         bool *go_on)
{
	sqlite3_stmt *statement = statement_of(namespace, which);
	struct buffer *path = &namespace->name;
	bool has_row = true;
	int error = SYNOD_OK;

	while (*go_on) {
		struct state_item item;

		error = statement_step(namespace, which, &has_row);
		if (error != SYNOD_OK || !has_row)
			return error;
		if (cuts_hide(namespace, column_text(statement, 0),
		              column_u64(statement, 2 + NODE_ERA)))
			continue;
		buffer_clear(path);
		path_of_row(path, statement);
		CHECK(!path->failed);
		item.path = buffer_slice(path);
		node_of_row(statement, 2, &item.stat, &item.data);
		*go_on = each(context, &item);
	}
	statement_reset(namespace, which);
	return error;
}

/* The nodes with parents from FIRST up to the path that is PATH and LAST, exclusive. */
static int
each_in_range(struct namespace *namespace, struct slice first, struct slice path, const char *last,
              item_function *each, void *context, bool *go_on)
{
	struct buffer end = BUFFER_EMPTY, at = BUFFER_EMPTY, next = BUFFER_EMPTY;
	int error = SYNOD_OK;

	buffer_append(&end, path.bytes, path.size);
	buffer_append(&end, last, 1);
	buffer_append(&at, first.bytes, first.size);
	while (*go_on && error == SYNOD_OK &&
	       slice_compare(buffer_slice(&at), buffer_slice(&end)) < 0) {
		enum statement which = STATEMENT_SUBTREE;

		if (cuts_part(namespace, buffer_slice(&at), buffer_slice(&end), &next))
			which = STATEMENT_SUBTREE_OF_ERAS;
		bind_text(statement_of(namespace, which), 1, buffer_slice(&at));
		bind_text(statement_of(namespace, which), 2, buffer_slice(&next));
		error = each_row(namespace, which, each, context, go_on);
		buffer_clear(&at);
		buffer_append(&at, next.bytes, next.size);
		CHECK(!at.failed);
	}
	buffer_fini(&end);
	buffer_fini(&at);
	buffer_fini(&next);
	return error;
}

/* The one parent PATH: it and U+0001 would be the next, and paths have no control characters. */
static int
each_child(struct namespace *namespace, struct slice path, item_function *each, void *context,
           bool *go_on)
{
	return each_in_range(namespace, path, path, "\1", each, context, go_on);
}

/* Parents that begin with "PATH/" are those before "PATH0"; of the root, all that begin with "/"
 * and are longer. */
static int
each_deeper(struct namespace *namespace, struct slice path, item_function *each, void *context,
            bool *go_on)
{
	struct slice start = path_is_root(path) ? slice_of("") : path;
	struct buffer first = BUFFER_EMPTY;
	int error;

	buffer_append(&first, start.bytes, start.size);
	buffer_append(&first, path_is_root(path) ? "/\1" : "/", path_is_root(path) ? 2 : 1);
	CHECK(!first.failed);
	error = each_in_range(namespace, buffer_slice(&first), start, "0", each, context, go_on);
	buffer_fini(&first);
	return error;
}

int
namespace_each_node(struct namespace *namespace, struct slice path, uint8_t scope,
                    item_function *each, void *context)
{
	struct state_item item = {.path = path};
	struct node *node;
	bool go_on;
	int error = nodes_write_back(namespace);

	if (error == SYNOD_OK)
		error = node_find(namespace, path, &node);
	if (error != SYNOD_OK || node == NULL)
		return error;
	item.stat = node->stat;
	item.data = node_data(node);
	go_on = each(context, &item);
	if (scope >= WATCH_CHILDREN && go_on)
		error = each_child(namespace, path, each, context, &go_on);
	if (scope == WATCH_SUBTREE && go_on && error == SYNOD_OK)
		error = each_deeper(namespace, path, each, context, &go_on);
	return error;
}

int
namespace_each_owned(struct namespace *namespace, uint64_t owner, item_function *each,
                     void *context)
{
	bool go_on = true;
	int error = nodes_write_back(namespace);

	if (error != SYNOD_OK)
		return error;
	owned_select(namespace, owner, (struct slice){NULL, 0});
	return each_row(namespace, STATEMENT_OWNED, each, context, &go_on);
}
