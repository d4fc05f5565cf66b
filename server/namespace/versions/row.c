/*
 * Stores, reads and hashes the rows of the table `version`.
 *
 * The column `facts` is a sequence of packed elements: the time, user, client name and address of
 * the author; `created`, `modified`, `version` and `modified_ms` of the replaced state; whether it
 * had data; whether it was forgotten; and the hash of its data, so that trimming reads no value.
 */
#include "server/namespace/versions/row.h"

#include "server/namespace/state.h"
#include "server/namespace/tree/hash.h"
#include "server/namespace/tree/node.h"
#include "server/namespace/versions/scopes.h"

constexpr uint64_t ROW_OVERHEAD = 96; /* bytes of numbers and index entries */
constexpr unsigned KIND_SHIFT = 60;

enum column {
	COLUMN_ID = 2,
	COLUMN_REVISION,
	COLUMN_PLACE,
	COLUMN_SIZE,
	COLUMN_RESTRICTED,
	COLUMN_FACTS,
	COLUMN_DATA,
};

static uint64_t
place_of(const struct version_row *row)
{
	return row->kind == VERSION_CUT ? row->id % 256 + 1
	                                : (uint64_t)row->kind << KIND_SHIFT | row->id;
}

/* Return the facts, which are valid until the next call. */
static struct slice
encode_facts(struct namespace *namespace, const struct version_row *row)
{
	struct buffer *out = &namespace->versions.facts;

	buffer_clear(out);
	pack_u64(out, row->author.time_ms);
	pack_binary(out, row->author.user);
	pack_binary(out, row->author.client);
	pack_binary(out, row->author.address);
	pack_u64(out, row->replaced.created);
	pack_u64(out, row->replaced.modified);
	pack_u64(out, row->replaced.version);
	pack_u64(out, row->replaced.modified_ms);
	pack_bool(out, row->replaced.has_data);
	pack_bool(out, row->is_forgotten);
	pack_u64(out, row->data_hash.low);
	pack_u64(out, row->data_hash.high);
	if (row->replaced.has_acl)
		pack_bool(out, true);
	CHECK(!out->failed);
	return buffer_slice(out);
}

static bool
decode_facts(struct slice facts, struct version_row *row)
{
	struct cursor cursor;

	cursor_init(&cursor, facts);
	row->author.time_ms = cursor_u64(&cursor);
	row->author.user = cursor_binary(&cursor);
	row->author.client = cursor_binary(&cursor);
	row->author.address = cursor_binary(&cursor);
	row->replaced.created = cursor_u64(&cursor);
	row->replaced.modified = cursor_u64(&cursor);
	row->replaced.version = cursor_u64(&cursor);
	row->replaced.modified_ms = cursor_u64(&cursor);
	row->replaced.has_data = cursor_bool(&cursor);
	row->is_forgotten = cursor_bool(&cursor);
	row->data_hash.low = cursor_u64(&cursor);
	row->data_hash.high = cursor_u64(&cursor);
	row->replaced.has_acl = cursor.at < cursor.end && cursor_bool(&cursor);
	return cursor_finish(&cursor) == SYNOD_OK;
}

static struct state_hash
hash_of_version(const struct version_row *version, struct slice facts)
{
	struct row row;

	row.size = 0;
	row_number(&row, version->id);
	row_number(&row, version->revision);
	row_number(&row, version->kind);
	row_number(&row, version->size);
	row_number(&row, version->is_restricted);
	row_hash(&row, hash_of(version->path));
	row_hash(&row, hash_of(facts));
	return hash_of_row(&row);
}

static void
bind_path(sqlite3_stmt *statement, int first, struct slice path)
{
	bind_text(statement, first, path_is_root(path) ? slice_of("") : path_parent(path));
	bind_text(statement, first + 1, path_name(path));
}

/* ---- writing ---- */

/* STEP is 1, or -1 modulo 2^64. */
static void
charge(struct namespace *namespace, const struct version_row *row, uint64_t step)
{
	struct version_scope *scope = scope_of_row(namespace, row->id);

	namespace->versions.restricted_count += row->is_restricted ? step : 0;
	if (scope == nullptr)
		return;
	scope_begin_change(namespace, scope);
	scope->count += step;
	scope->size += step * row->size;
	scope_end_change(namespace, scope);
	namespace->versions.needs_trimming |= scope->size > scope->size_max;
}

int
version_row_insert(struct namespace *namespace, struct version_row *row)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_VERSION_WRITE);

	row->data_hash = hash_of(row->replaced.data);
	struct slice facts = encode_facts(namespace, row);

	row->size = ROW_OVERHEAD + (2 * row->path.size) + facts.size + row->replaced.data.size;
	hash_add(&namespace->hash, hash_of_version(row, facts));
	charge(namespace, row, 1);
	namespace->long_bytes += row->size;
	bind_path(statement, 1, row->path);
	if (row->kind == VERSION_CUT) /* its path is the root, but it is no version of that */
		bind_text(statement, 2, slice_of("cut"));
	bind_u64(statement, 1 + COLUMN_ID, row->id);
	bind_u64(statement, 1 + COLUMN_REVISION, row->revision);
	bind_u64(statement, 1 + COLUMN_PLACE, place_of(row));
	bind_u64(statement, 1 + COLUMN_SIZE, row->size);
	bind_u64(statement, 1 + COLUMN_RESTRICTED, row->is_restricted);
	bind_bytes(statement, 1 + COLUMN_FACTS, facts);
	bind_bytes(statement, 1 + COLUMN_DATA, row->replaced.data);
	return statement_run(namespace, STATEMENT_VERSION_WRITE);
}

int
version_row_delete(struct namespace *namespace, const struct version_row *row)
{
	hash_subtract(&namespace->hash, hash_of_version(row, encode_facts(namespace, row)));
	charge(namespace, row, UINT64_MAX);
	bind_u64(statement_of(namespace, STATEMENT_VERSION_DELETE), 1, row->id);
	return statement_run(namespace, STATEMENT_VERSION_DELETE);
}

/* ---- reading ---- */

static int
decode_row(struct namespace *namespace, sqlite3_stmt *statement, struct version_row *row)
{
	struct slice facts = column_bytes(statement, COLUMN_FACTS);
	struct slice data = column_bytes(statement, COLUMN_DATA);
	struct buffer *storage = &row->storage;

	buffer_clear(storage);
	path_of_row(storage, statement);
	row->path.size = storage->size;
	buffer_append(storage, facts.bytes, facts.size);
	buffer_append(storage, data.bytes, data.size);
	CHECK(!storage->failed);
	row->path.bytes = storage->bytes;
	facts.bytes = storage->bytes + row->path.size;
	row->replaced.data = (struct slice){
		data.bytes != nullptr ? facts.bytes + facts.size : nullptr, data.size};
	row->id = column_u64(statement, COLUMN_ID);
	row->revision = column_u64(statement, COLUMN_REVISION);
	row->kind = (enum version_kind)(column_u64(statement, COLUMN_PLACE) >> KIND_SHIFT & 7);
	row->size = column_u64(statement, COLUMN_SIZE);
	row->is_restricted = column_u64(statement, COLUMN_RESTRICTED) != 0;
	return decode_facts(facts, row) ? SYNOD_OK
	                                : fault_corrupt(namespace, "a stored version is damaged");
}

int
version_row_find(struct namespace *namespace, uint64_t first, uint64_t last, bool with_data,
                 struct version_row *row)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_VERSION_READ);
	bool has_row;

	row->id = 0;
	bind_u64(statement, 1, first);
	bind_u64(statement, 2, last);
	bind_u64(statement, 3, with_data);
	int error = statement_step(namespace, STATEMENT_VERSION_READ, &has_row);

	if (has_row)
		error = decode_row(namespace, statement, row);
	statement_reset(namespace, STATEMENT_VERSION_READ);
	return error;
}

int
version_row_read(struct namespace *namespace, uint64_t id, bool with_data, struct version_row *row)
{
	int error = version_row_find(namespace, id, id, with_data, row);

	return error == SYNOD_OK && row->id == 0
	               ? fault_corrupt(namespace, "a stored version is missing")
	               : error;
}

int
version_row_find_gap(struct namespace *namespace, struct slice path, uint64_t revision,
                     struct version_row *row)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_NODE_GAP);
	bool has_row;

	bind_path(statement, 1, path);
	bind_u64(statement, 3, revision);
	int error = statement_step(namespace, STATEMENT_NODE_GAP, &has_row);

	row->id = has_row ? column_u64(statement, 0) : 0;
	statement_reset(namespace, STATEMENT_NODE_GAP);
	return has_row ? version_row_read(namespace, row->id, false, row) : error;
}

int
version_row_is_restricted(struct namespace *namespace, struct slice path, bool *is_restricted)
{
	bind_path(statement_of(namespace, STATEMENT_RESTRICTED_PATH), 1, path);
	int error = statement_step(namespace, STATEMENT_RESTRICTED_PATH, is_restricted);

	statement_reset(namespace, STATEMENT_RESTRICTED_PATH);
	return error;
}

int
version_rows_load(struct namespace *namespace)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_RESTRICTED_COUNT);
	bool has_row;
	int error = statement_step(namespace, STATEMENT_RESTRICTED_COUNT, &has_row);

	namespace->versions.restricted_count = has_row ? column_u64(statement, 0) : 0;
	statement_reset(namespace, STATEMENT_RESTRICTED_COUNT);
	return error;
}

int
version_rows_hash(struct namespace *namespace, struct state_hash *sum)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_VERSION_EACH);
	struct version_row row = {};
	bool has_row;
	int error;

	while ((error = statement_step(namespace, STATEMENT_VERSION_EACH, &has_row)) == SYNOD_OK &&
	       has_row) {
		error = decode_row(namespace, statement, &row);
		if (error != SYNOD_OK)
			break;
		row.data_hash = hash_of(row.replaced.data);
		hash_add(sum, hash_of_version(&row, encode_facts(namespace, &row)));
	}
	statement_reset(namespace, STATEMENT_VERSION_EACH);
	buffer_fini(&row.storage);
	return error;
}

/* ---- scans ---- */

static enum statement
statement_for(const struct version_scan *scan)
{
	if (scan->node.bytes == nullptr)
		return scan->is_backward ? STATEMENT_VERSIONS_BEFORE : STATEMENT_VERSIONS_AFTER;
	return scan->is_backward ? STATEMENT_NODE_VERSIONS_BEFORE : STATEMENT_NODE_VERSIONS_AFTER;
}

int
version_scan_step(struct namespace *namespace, struct version_scan *scan)
{
	sqlite3_stmt *statement = statement_of(namespace, statement_for(scan));
	bool has_row;

	if (sqlite3_stmt_busy(statement) == 0) {
		bind_u64(statement, 1,
		         scan->at.revision < INT64_MAX ? scan->at.revision : INT64_MAX);
		bind_u64(statement, 2, scan->at.place < INT64_MAX ? scan->at.place : INT64_MAX);
		if (scan->node.bytes != nullptr)
			bind_path(statement, 3, scan->node);
	}
	int error = statement_step(namespace, statement_for(scan), &has_row);

	scan->id = 0;
	if (!has_row)
		return error;
	scan->id = column_u64(statement, COLUMN_ID);
	scan->size = column_u64(statement, COLUMN_SIZE);
	scan->at.revision = column_u64(statement, COLUMN_REVISION);
	scan->at.place = column_u64(statement, COLUMN_PLACE);
	scan->kind = (enum version_kind)(scan->at.place >> KIND_SHIFT & 7);
	if (scan->node.bytes == nullptr) {
		buffer_clear(&scan->path);
		path_of_row(&scan->path, statement);
		CHECK(!scan->path.failed);
	}
	return SYNOD_OK;
}

void
version_scan_pause(struct namespace *namespace, const struct version_scan *scan)
{
	statement_reset(namespace, statement_for(scan));
}

int
version_scan_next(struct namespace *namespace, struct version_scan *scan)
{
	int error = version_scan_step(namespace, scan);

	version_scan_pause(namespace, scan);
	return error;
}
