/* Merges a series of lookups with the rows of the table `node`. */
#include "server/namespace/tree/row_cursor.h"

#include "server/namespace/state.h"
#include "server/namespace/tree/node.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"

#define STEPS_MAX 8 /* cost about as much as a search from the top of the table */

/* Of STATEMENT_BRIEFS. */
enum {
	COLUMN_PARENT,
	COLUMN_NAME,
	COLUMN_OWNER,
	COLUMN_CHILDREN,
	COLUMN_SEQUENCE,
	COLUMN_DATA,
	COLUMN_ERA,
};

static int
compare_keys(struct row_key a, struct row_key b)
{
	int order = slice_compare(a.parent, b.parent);

	return order != 0 ? order : slice_compare(a.name, b.name);
}

static struct row_key
copy_key(struct buffer *bytes, struct row_key key)
{
	buffer_clear(bytes);
	buffer_append(bytes, key.parent.bytes, key.parent.size);
	buffer_append(bytes, key.name.bytes, key.name.size);
	CHECK(!bytes->failed);
	return (struct row_key){{bytes->bytes, key.parent.size},
	                        {bytes->bytes + key.parent.size, key.name.size}};
}

static int
step(struct row_cursor *cursor)
{
	sqlite3_stmt *statement = statement_of(cursor->namespace, STATEMENT_BRIEFS);
	int error = statement_step(cursor->namespace, STATEMENT_BRIEFS, &cursor->has_row);

	if (error != SYNOD_OK || !cursor->has_row)
		return error;
	cursor->row = (struct row_key){column_text(statement, COLUMN_PARENT),
	                               column_text(statement, COLUMN_NAME)};
	return SYNOD_OK;
}

/* Move to the first child of PARENT.  SQLite would compare a name as well again for every row. */
static int
seek(struct row_cursor *cursor, struct slice parent)
{
	statement_reset(cursor->namespace, STATEMENT_BRIEFS);
	bind_text(statement_of(cursor->namespace, STATEMENT_BRIEFS), 1,
	          copy_key(&cursor->start_bytes, (struct row_key){.parent = parent}).parent);
	cursor->is_open = true;
	return step(cursor);
}

/* The end of the table is after every key. */
static int
compare_row(const struct row_cursor *cursor, struct row_key key)
{
	return cursor->has_row ? compare_keys(cursor->row, key) : 1;
}

/* Move to the first row that is not before KEY.  *IS_FOUND: that is its row. */
static int
move_to(struct row_cursor *cursor, struct row_key key, bool *is_found)
{
	int order = compare_row(cursor, key), error = SYNOD_OK;

	*is_found = order == 0;
	if (order == 0 || (order > 0 && cursor->is_open && compare_keys(key, cursor->gap) >= 0))
		return SYNOD_OK;
	for (size_t steps = 0; error == SYNOD_OK && (steps == 0 || order < 0); steps++) {
		bool is_far = steps == STEPS_MAX && !slice_equal(cursor->row.parent, key.parent);

		error = order > 0 || is_far ? seek(cursor, key.parent) : step(cursor);
		order = compare_row(cursor, key);
	}
	*is_found = error == SYNOD_OK && order == 0;
	cursor->gap = *is_found ? cursor->row : copy_key(&cursor->gap_bytes, key);
	return error;
}

/* FIND is node_find() or node_find_entry(). */
static int
look_up(struct namespace *namespace, int (*find)(struct namespace *, struct slice, struct node **),
        struct row_key key, struct node_brief *brief)
{
	struct buffer path = BUFFER_EMPTY;
	struct node *node;
	int error;

	path_join(&path, key.parent, key.name);
	CHECK(!path.failed);
	error = find(namespace, buffer_slice(&path), &node);
	buffer_fini(&path);
	*brief = (struct node_brief){0};
	if (error == SYNOD_OK && node != NULL && node->exists)
		*brief = (struct node_brief){true, node_data(node), node->stat.owner,
		                             node->stat.children, node->stat.sequence};
	return error;
}

int
node_find_brief(struct namespace *namespace, struct row_key key, struct node_brief *brief)
{
	return look_up(namespace, node_find, key, brief);
}

/* Which values are large differs between members, so this charges nothing. */
static int
find_large(struct namespace *namespace, struct row_key key, struct node_brief *node)
{
	int error = nodes_trim(namespace);

	return error == SYNOD_OK ? look_up(namespace, node_find_entry, key, node) : error;
}

static int
read_row(struct namespace *namespace, struct row_key key, struct node_brief *node)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_BRIEFS);
	int type = sqlite3_column_type(statement, COLUMN_DATA);

	if (namespace->cuts.count > 0 &&
	    cuts_hide(namespace, key.parent, column_u64(statement, COLUMN_ERA)))
		return SYNOD_OK;
	if (type == SQLITE_INTEGER)
		return find_large(namespace, key, node);
	node->exists = true;
	if (type != SQLITE_NULL)
		node->data = column_bytes(statement, COLUMN_DATA);
	node->owner = column_u64(statement, COLUMN_OWNER);
	node->children = column_u64(statement, COLUMN_CHILDREN);
	node->sequence = column_u64(statement, COLUMN_SEQUENCE);
	return SYNOD_OK;
}

int
row_cursor_find(struct row_cursor *cursor, struct row_key key, struct node_brief *node)
{
	bool is_found;
	int error;

	*node = (struct node_brief){0};
	error = move_to(cursor, key, &is_found);
	if (is_found)
		error = read_row(cursor->namespace, key, node);
	if (error != SYNOD_OK || !node->exists)
		return error;
	return meter_on_row(cursor->namespace, METER_COST_INDEX, key.parent.size, node->data.size);
}

void
row_cursor_fini(struct row_cursor *cursor)
{
	statement_reset(cursor->namespace, STATEMENT_BRIEFS);
	buffer_fini(&cursor->gap_bytes);
	buffer_fini(&cursor->start_bytes);
}
