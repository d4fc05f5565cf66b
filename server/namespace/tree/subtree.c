/* The present state as watches begin with it: a node and what is below it, or what is owned. */
#include "server/namespace/session/owned.h"
#include "server/namespace/sql/statement.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/cache.h"
#include "server/namespace/tree/cut.h"
#include "server/namespace/tree/node.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"

typedef bool item_function(void *context, const struct state_item *item);

struct walk {
	item_function *each;
	void *context;
	bool omits_values;
	bool finds_delays;
	bool go_on; /* until EACH returns false */
	bool summarizes;
};

/* Visit the rows of the statement WHICH, which is bound. */
static int
each_row(struct namespace *namespace, enum statement which, struct walk *walk)
{
	sqlite3_stmt *statement = statement_of(namespace, which);
	struct buffer *path = &namespace->name;
	bool has_row = true;
	int error = meter_charge(namespace, METER_COST_QUERY, 0);

	statement_omit_values(statement, walk->omits_values);
	while (walk->go_on && error == SYNOD_OK) {
		struct state_item item;

		error = statement_step(namespace, which, &has_row);
		if (error != SYNOD_OK || !has_row)
			return error;
		buffer_clear(path);
		path_of_row(path, statement);
		CHECK(!path->failed);
		item.path = buffer_slice(path);
		if (walk->summarizes)
			node_summary_of_row(statement, 2, &item.stat, &item.data);
		else
			node_of_row(statement, 2, &item.stat, &item.data);
		error = meter_on_row(namespace, METER_COST_ROW, path->size,
		                     walk->omits_values ? 0 : item.data.size);
		if (error == SYNOD_OK && !cuts_hide(namespace, column_text(statement, 0),
		                                    column_u64(statement, 2 + NODE_ERA)))
			walk->go_on = walk->each(walk->context, &item);
	}
	statement_reset(namespace, which);
	return error;
}

/* The nodes with parents from FIRST up to the path that is PATH and LAST, exclusive. */
static int
each_in_range(struct namespace *namespace, struct slice first, struct slice path, const char *last,
              struct walk *walk)
{
	struct buffer end = BUFFER_EMPTY, at = BUFFER_EMPTY, next = BUFFER_EMPTY;
	int error = SYNOD_OK;

	buffer_append(&end, path.bytes, path.size);
	buffer_append(&end, last, 1);
	buffer_append(&at, first.bytes, first.size);
	while (walk->go_on && error == SYNOD_OK &&
	       slice_compare(buffer_slice(&at), buffer_slice(&end)) < 0) {
		enum statement which = STATEMENT_SUBTREE;

		meter_charge(namespace, namespace->cuts.count * METER_COST_INDEX, 0);
		if (cuts_part(namespace, buffer_slice(&at), buffer_slice(&end), &next))
			which = STATEMENT_SUBTREE_OF_ERAS;
		if (walk->finds_delays)
			which = STATEMENT_DELAYS;
		bind_text(statement_of(namespace, which), 1, buffer_slice(&at));
		bind_text(statement_of(namespace, which), 2, buffer_slice(&next));
		error = each_row(namespace, which, walk);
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
each_child(struct namespace *namespace, struct slice path, struct walk *walk)
{
	return each_in_range(namespace, path, path, "\1", walk);
}

/* Parents that begin with "PATH/" are those before "PATH0"; of the root, all that begin with "/"
 * and are longer. */
static int
each_deeper(struct namespace *namespace, struct slice path, struct walk *walk)
{
	struct slice start = path_is_root(path) ? slice_of("") : path;
	struct buffer first = BUFFER_EMPTY;
	int error;

	buffer_append(&first, start.bytes, start.size);
	buffer_append(&first, path_is_root(path) ? "/\1" : "/", path_is_root(path) ? 2 : 1);
	CHECK(!first.failed);
	error = each_in_range(namespace, buffer_slice(&first), start, "0", walk);
	buffer_fini(&first);
	return error;
}

static int
each_in_scope(struct namespace *namespace, struct slice path, uint8_t scope, struct walk *walk)
{
	struct state_item item = {.path = path};
	struct node *node;
	int error = nodes_write_back(namespace);

	if (error == SYNOD_OK)
		error = node_find(namespace, path, &node);
	if (error != SYNOD_OK || node == NULL)
		return error;
	item.stat = node->stat;
	item.data = node_data(node);
	walk->go_on = walk->each(walk->context, &item);
	if (scope >= WATCH_CHILDREN && walk->go_on)
		error = each_child(namespace, path, walk);
	if (scope == WATCH_SUBTREE && walk->go_on && error == SYNOD_OK)
		error = each_deeper(namespace, path, walk);
	return error;
}

int
namespace_each_node(struct namespace *namespace, struct slice path, uint8_t scope,
                    item_function *each, void *context)
{
	struct walk walk = {.each = each, .context = context};

	return each_in_scope(namespace, path, scope, &walk);
}

int
namespace_each_stat(struct namespace *namespace, struct slice path, uint8_t scope,
                    item_function *each, void *context)
{
	struct walk walk = {.each = each, .context = context, .omits_values = true};

	return each_in_scope(namespace, path, scope, &walk);
}

int
namespace_each_summary(struct namespace *namespace, struct slice path, bool with_values,
                       item_function *each, void *context)
{
	struct walk walk = {each, context, .omits_values = !with_values, .summarizes = true};

	return each_in_scope(namespace, path, WATCH_SUBTREE, &walk);
}

int
namespace_each_delay(struct namespace *namespace, struct slice path, item_function *each,
                     void *context)
{
	struct walk walk = {each, context, .omits_values = true, .finds_delays = true,
	                    .go_on = true};
	struct node *node;
	int error = node_find(namespace, path, &node);

	if (error != SYNOD_OK || node == NULL || node->stat.children == 0)
		return error;
	error = nodes_write_back(namespace);
	if (error == SYNOD_OK)
		error = each_child(namespace, path, &walk);
	return error == SYNOD_OK ? each_deeper(namespace, path, &walk) : error;
}

int
namespace_each_owned(struct namespace *namespace, uint64_t owner, item_function *each,
                     void *context)
{
	struct walk walk = {.each = each, .context = context, .go_on = true};
	int error = nodes_write_back(namespace);

	if (error != SYNOD_OK)
		return error;
	owned_select(namespace, owner, (struct slice){NULL, 0});
	return each_row(namespace, STATEMENT_OWNED, &walk);
}
