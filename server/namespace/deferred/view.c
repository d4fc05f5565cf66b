/* The deferred rows as an SQLite table-valued function: https://www.sqlite.org/vtab.html */
#include "server/namespace/deferred/view.h"

#include <stdlib.h>
#include <string.h>

#include "server/namespace/state.h"
#include "shared/base/check.h"

#define ARGUMENT_COUNT 5

enum column {
	COLUMN_PARENT,
	COLUMN_NAME,
	COLUMN_DATA,
	COLUMN_FIRST_NUMBER,
	COLUMN_ZXIDS = COLUMN_FIRST_NUMBER + ROW_NUMBER_COUNT,
	COLUMN_FIRST_ARGUMENT,
};

struct table {
	sqlite3_vtab base; /* first: SQLite hands it back */
	const struct entry_set *set;
};

/* It has a copy of its entry, so a change of the set does not invalidate it. */
struct scan {
	sqlite3_vtab_cursor base; /* first */
	const struct entry_set *set;
	const struct sorted_set *index;
	struct buffer low, high; /* exclusive bounds in INDEX */
	bool is_descending;
	struct sorted_position position;
	uint64_t changes;             /* of the set, when POSITION was found */
	struct deferred_entry *entry; /* NULL at the end */
	struct node_row row;
	uint64_t numbers[ROW_NUMBER_COUNT];
};

static struct slice
text_of_value(sqlite3_value *value)
{
	const uint8_t *text = sqlite3_value_text(value);

	return (struct slice){text, (size_t)sqlite3_value_bytes(value)};
}

/* ---- the table ---- */

static int
table_connect(sqlite3 *db, void *set, int count, const char *const *arguments,
              sqlite3_vtab **result, char **message)
{
	int code = sqlite3_declare_vtab(
		db, "CREATE TABLE x (parent TEXT, name TEXT, data, " NODE_FIELDS
		    ", era, child_bytes, large, acl, zxids, low_parent HIDDEN, low_name HIDDEN,"
		    " high_parent HIDDEN, high_name HIDDEN, of_owner HIDDEN)");
	struct table *table;

	(void)count;
	(void)arguments;
	(void)message;
	if (code != SQLITE_OK)
		return code;
	table = check_calloc(1, sizeof *table);
	table->set = set;
	*result = &table->base;
	return SQLITE_OK;
}

static int
table_disconnect(sqlite3_vtab *table)
{
	free(table);
	return SQLITE_OK;
}

/* The statements order by parent and name, or by name within one parent, all in one direction. */
static int
table_plan(sqlite3_vtab *table, sqlite3_index_info *plan)
{
	int found = 0;

	(void)table;
	for (int i = 0; i < plan->nConstraint; i++) {
		int argument = plan->aConstraint[i].iColumn - COLUMN_FIRST_ARGUMENT;

		if (argument < 0 || !plan->aConstraint[i].usable)
			continue;
		plan->aConstraintUsage[i].argvIndex = argument + 1;
		plan->aConstraintUsage[i].omit = 1;
		found++;
	}
	if (plan->nOrderBy > 0 && plan->aOrderBy[plan->nOrderBy - 1].iColumn == COLUMN_NAME) {
		plan->orderByConsumed = 1;
		plan->idxNum = plan->aOrderBy[0].desc;
	}
	return found == ARGUMENT_COUNT ? SQLITE_OK : SQLITE_CONSTRAINT;
}

/* ---- scans ---- */

static int
scan_open(sqlite3_vtab *table, sqlite3_vtab_cursor **result)
{
	struct scan *scan = check_calloc(1, sizeof *scan);

	scan->set = ((struct table *)table)->set;
	*result = &scan->base;
	return SQLITE_OK;
}

static int
scan_close(sqlite3_vtab_cursor *cursor)
{
	struct scan *scan = (struct scan *)cursor;

	buffer_fini(&scan->low);
	buffer_fini(&scan->high);
	free(scan->entry);
	free(scan);
	return SQLITE_OK;
}

static void
move_to(struct scan *scan, struct sorted_position position)
{
	const struct deferred_entry *entry = sorted_set_at(scan->index, position);

	free(scan->entry);
	scan->entry = NULL;
	scan->position = position;
	scan->changes = scan->set->changes;
	if (entry == NULL ||
	    slice_compare(scan->index->key_of(entry), buffer_slice(&scan->low)) <= 0 ||
	    slice_compare(scan->index->key_of(entry), buffer_slice(&scan->high)) >= 0)
		return;
	scan->entry = deferred_entry_new((struct slice){entry->bytes, entry->size}, entry->key_size,
	                                 false);
	CHECK(deferred_entry_decode(scan->entry, &scan->row));
	node_row_numbers(&scan->row, scan->numbers);
}

/* The first position beyond KEY in the direction of the scan. */
static struct sorted_position
seek_beyond(const struct scan *scan, struct slice key)
{
	struct sorted_position position = sorted_set_seek(scan->index, key);
	const void *item = sorted_set_at(scan->index, position);

	if (scan->is_descending)
		return sorted_set_previous(scan->index, position);
	if (item != NULL && slice_equal(scan->index->key_of(item), key))
		return sorted_set_next(scan->index, position);
	return position;
}

static void
set_bound(struct buffer *bound, sqlite3_value *owner, sqlite3_value **key)
{
	buffer_clear(bound);
	if (owner != NULL)
		deferred_entry_owner_append(bound, (uint64_t)sqlite3_value_int64(owner));
	deferred_entry_key_append(bound, text_of_value(key[0]), text_of_value(key[1]));
}

static int
scan_start(sqlite3_vtab_cursor *cursor, int is_descending, const char *plan, int count,
           sqlite3_value **arguments)
{
	struct scan *scan = (struct scan *)cursor;
	sqlite3_value *owner;

	(void)plan;
	CHECK(count == ARGUMENT_COUNT);

	owner = sqlite3_value_type(arguments[4]) != SQLITE_NULL ? arguments[4] : NULL;
	scan->index = owner != NULL ? &scan->set->by_owner : &scan->set->in_order;
	scan->is_descending = is_descending != 0;
	set_bound(&scan->low, owner, arguments);
	set_bound(&scan->high, owner, arguments + 2);
	move_to(scan, seek_beyond(scan, buffer_slice(is_descending ? &scan->high : &scan->low)));
	return SQLITE_OK;
}

static int
scan_next(sqlite3_vtab_cursor *cursor)
{
	struct scan *scan = (struct scan *)cursor;

	if (scan->changes != scan->set->changes)
		move_to(scan, seek_beyond(scan, scan->index->key_of(scan->entry)));
	else if (scan->is_descending)
		move_to(scan, sorted_set_previous(scan->index, scan->position));
	else
		move_to(scan, sorted_set_next(scan->index, scan->position));
	return SQLITE_OK;
}

static int
scan_is_at_end(sqlite3_vtab_cursor *cursor)
{
	return ((struct scan *)cursor)->entry == NULL;
}

/* Absent bytes are NULL. */
static void
result_bytes(sqlite3_context *result, struct slice bytes)
{
	if (bytes.bytes != NULL)
		sqlite3_result_blob(result, bytes.bytes, (int)bytes.size, SQLITE_TRANSIENT);
}

static int
scan_column(sqlite3_vtab_cursor *cursor, sqlite3_context *result, int column)
{
	const struct scan *scan = (struct scan *)cursor;
	const struct node_row *row = &scan->row;

	if (column == COLUMN_PARENT || column == COLUMN_NAME) {
		struct slice text = column == COLUMN_PARENT ? row->parent : row->name;

		sqlite3_result_text(result, (const char *)text.bytes, (int)text.size,
		                    SQLITE_TRANSIENT);
	} else if (column == COLUMN_DATA) {
		result_bytes(result, row->data);
	} else if (column == COLUMN_ZXIDS) {
		uint64_t words[ROW_ZXID_COUNT];

		result_bytes(result, node_row_zxids(&row->stat, words));
	} else if (column < COLUMN_ZXIDS) {
		sqlite3_result_int64(result,
		                     (sqlite3_int64)scan->numbers[column - COLUMN_FIRST_NUMBER]);
	}
	return SQLITE_OK;
}

/* No statement asks for it. */
static int
scan_rowid(sqlite3_vtab_cursor *cursor, sqlite3_int64 *rowid)
{
	(void)cursor;
	*rowid = 0;
	return SQLITE_MISUSE;
}

/* ---- registration ---- */

static void
is_deferred(sqlite3_context *call, int count, sqlite3_value **key)
{
	(void)count;
	sqlite3_result_int(call, deferred_find(sqlite3_user_data(call), text_of_value(key[0]),
	                                       text_of_value(key[1]), NULL));
}

static const sqlite3_module module = {
	.xConnect = table_connect,
	.xBestIndex = table_plan,
	.xDisconnect = table_disconnect,
	.xOpen = scan_open,
	.xClose = scan_close,
	.xFilter = scan_start,
	.xNext = scan_next,
	.xEof = scan_is_at_end,
	.xColumn = scan_column,
	.xRowid = scan_rowid,
};

/* Registration fails only when memory runs out, or while a statement is being stepped. */
static void
set_merging(struct namespace *namespace, bool is_merging)
{
	if (namespace->deferred.is_merging == is_merging)
		return;
	statements_forget_merged(namespace);
	namespace->deferred.is_merging = is_merging;
	CHECK(sqlite3_create_module(namespace->db, "deferred", is_merging ? &module : NULL,
	                            &namespace->deferred.set) == SQLITE_OK);
	if (is_merging)
		CHECK(sqlite3_create_function(namespace->db, "is_deferred", 2, SQLITE_UTF8,
		                              namespace, is_deferred, NULL, NULL) == SQLITE_OK);
}

void
deferred_view_open(struct namespace *namespace)
{
	set_merging(namespace, true);
}

void
deferred_view_close(struct namespace *namespace)
{
	set_merging(namespace, false);
}
