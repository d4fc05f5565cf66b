/* The prepared statements, and the translation of SQLite's failures. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/namespace/acl/table.h"
#include "server/namespace/disk_quota.h"
#include "server/namespace/sql/statement.h"
#include "server/namespace/state.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

static const char *const texts[STATEMENT_COUNT] = {
#define STATEMENT(name, sql) [STATEMENT_##name] = sql,
#include "server/namespace/sql/statements.def"
#undef STATEMENT
};

static const char *const merged_texts[STATEMENT_COUNT] = {
#define MERGED(name, sql) [STATEMENT_##name] = sql,
#include "server/namespace/sql/merged.def"
#undef MERGED
};

static const char *const names[STATEMENT_COUNT] = {
#define STATEMENT(name, sql) [STATEMENT_##name] = #name,
#include "server/namespace/sql/statements.def"
#undef STATEMENT
};

static int
translate(sqlite3 *db, int sqlite_code)
{
	if ((sqlite_code & 0xff) == SQLITE_IOERR && quota_is_used_up(db))
		return SYNOD_NO_SPACE;
	switch (sqlite_code & 0xff) {
	case SQLITE_FULL: return SYNOD_NO_SPACE;
	case SQLITE_CORRUPT:
	case SQLITE_NOTADB:
	case SQLITE_CONSTRAINT: /* our writes break none, so the rows are not what we wrote */
	case SQLITE_MISMATCH: return SYNOD_CORRUPT;
	case SQLITE_NOMEM: return SYNOD_NO_MEMORY;
	default: return SYNOD_IO;
	}
}

int
fault(struct namespace *namespace, const char *what, int sqlite_code)
{
	snprintf(namespace->why, sizeof namespace->why, "%s: %s (SQLite code %d)", what,
	         sqlite3_errmsg(namespace->db), sqlite_code);
	int error = translate(namespace->db, sqlite_code);

	namespace->lacked_space = error == SYNOD_NO_SPACE;
	return error;
}

int
fault_corrupt(struct namespace *namespace, const char *what)
{
	snprintf(namespace->why, sizeof namespace->why, "%s", what);
	return SYNOD_CORRUPT;
}

int
fault_newer(struct namespace *namespace, struct slice release)
{
	snprintf(namespace->why, sizeof namespace->why,
	         "the ensemble uses features of synod %.*s: upgrade this member to that version or "
	         "a later one",
	         (int)(release.size < 32 ? release.size : 32), (const char *)release.bytes);
	return SYNOD_WRONG_PROTOCOL;
}

void
statements_finalize(struct namespace *namespace)
{
	for (unsigned i = 0; i < STATEMENT_COUNT; i++)
		sqlite3_finalize(namespace->statements[i]);
}

void
statements_forget_merged(struct namespace *namespace)
{
	for (unsigned i = 0; i < STATEMENT_COUNT; i++) {
		if (merged_texts[i] == NULL)
			continue;
		sqlite3_finalize(namespace->statements[i]);
		namespace->statements[i] = NULL;
	}
}

static bool
is_merged(const struct namespace *namespace, enum statement statement)
{
	return namespace->deferred.is_merging && merged_texts[statement] != NULL;
}

/* In a database without the last columns of NODE_COLUMNS, read their defaults. */
static int
prepare(struct namespace *namespace, enum statement statement)
{
	static const char with_columns[] = "acl, zxids";
	const char *without = namespace->acls->lacks_schema ? "  0,  NULL" : "acl,  NULL";
	const char *text =
		is_merged(namespace, statement) ? merged_texts[statement] : texts[statement];
	const char *column = namespace->lacks_zxids ? strstr(text, with_columns) : NULL;
	char *copy = NULL;
	int code;

	if (column != NULL) {
		copy = check_malloc(strlen(text) + 1);
		memcpy(copy, text, strlen(text) + 1);
		memcpy(copy + (column - text), without, sizeof with_columns - 1);
	}
	code = sqlite3_prepare_v3(namespace->db, copy != NULL ? copy : text, -1,
	                          SQLITE_PREPARE_PERSISTENT, &namespace->statements[statement],
	                          NULL);
	free(copy);
	return code;
}

/* Prepared when it is first needed: that takes a while, and who looks at a database needs few of
 * them.  If it fails, nothing is bound, and statement_step() tells why. */
sqlite3_stmt *
statement_of(struct namespace *namespace, enum statement statement)
{
	if (!namespace->statements[statement])
	namespace->unprepared[statement] = prepare(namespace, statement);
	return namespace->statements[statement];
}

/*
 * After many an error, of a read too, SQLite has rolled the whole transaction back
 * and executes what follows on its own.  Rows written then would be there without
 * the applied slot that belongs to them, and be written once more after a restart.
 */
static bool
has_lost_its_transaction(const struct namespace *namespace)
{
	return sqlite3_get_autocommit(namespace->db) != 0;
}

static int
step(struct namespace *namespace, enum statement statement)
{
	sqlite3_stmt *prepared = namespace->statements[statement];
	int code = namespace->unprepared[statement];

	namespace->unprepared[statement] = SQLITE_OK;
	if (!prepared && code == SQLITE_OK) {
		prepared = statement_of(namespace, statement); /* it has nothing to bind */
		code = namespace->unprepared[statement];
	}
	if (!prepared)
		return code;
	do
		code = sqlite3_step(prepared);
	while (code == SQLITE_ROW && is_merged(namespace, statement) &&
	       sqlite3_column_int(prepared, sqlite3_column_count(prepared) - 1) != 0);
	return code;
}

int
statement_step(struct namespace *namespace, enum statement statement, bool *has_row)
{
	int error = SYNOD_OK;
	int code;

	*has_row = false;
	if (has_lost_its_transaction(namespace)) {
		sqlite3_reset(namespace->statements[statement]);
		snprintf(namespace->why, sizeof namespace->why,
		         "%s: the transaction was rolled back", names[statement]);
		return namespace->lacked_space ? SYNOD_NO_SPACE : SYNOD_IO;
	}
	code = step(namespace, statement);
	*has_row = code == SQLITE_ROW;
	if (*has_row)
		return SYNOD_OK;
	if (code != SQLITE_DONE)
		error = fault(namespace, names[statement], code);
	sqlite3_reset(namespace->statements[statement]);
	return error;
}

int
statement_run(struct namespace *namespace, enum statement statement)
{
	bool has_row;
	int error = statement_step(namespace, statement, &has_row);

	if (error == SYNOD_OK)
		CHECK(!has_row);
	return error;
}

void
statement_reset(struct namespace *namespace, enum statement statement)
{
	sqlite3_reset(namespace->statements[statement]);
}

void
statements_reset(struct namespace *namespace)
{
	for (unsigned i = 0; i < STATEMENT_COUNT; i++)
		sqlite3_reset(namespace->statements[i]);
}

void
statement_omit_values(sqlite3_stmt *statement, bool omits)
{
	bind_u64(statement, 9, omits);
}

void
bind_u64(sqlite3_stmt *statement, int index, uint64_t number)
{
	int code = sqlite3_bind_int64(statement, index, (sqlite3_int64)number);

	CHECK(code == SQLITE_OK || !statement);
}

void
bind_text(sqlite3_stmt *statement, int index, struct slice text)
{
	const char *start = text.bytes != NULL ? (const char *)text.bytes : "";
	int code = sqlite3_bind_text(statement, index, start, (int)text.size, SQLITE_STATIC);

	CHECK(code == SQLITE_OK || !statement);
}

void
bind_bytes(sqlite3_stmt *statement, int index, struct slice bytes)
{
	int code = bytes.bytes == NULL ? sqlite3_bind_null(statement, index)
	                               : sqlite3_bind_blob(statement, index, bytes.bytes,
	                                                   (int)bytes.size, SQLITE_STATIC);

	CHECK(code == SQLITE_OK || !statement);
}

uint64_t
column_u64(sqlite3_stmt *statement, int index)
{
	return (uint64_t)sqlite3_column_int64(statement, index);
}

struct slice
column_text(sqlite3_stmt *statement, int index)
{
	const uint8_t *text = sqlite3_column_text(statement, index);

	if (text == NULL)
		return slice_of("");
	return (struct slice){text, (size_t)sqlite3_column_bytes(statement, index)};
}

struct slice
column_bytes(sqlite3_stmt *statement, int index)
{
	const void *bytes = sqlite3_column_blob(statement, index);

	if (sqlite3_column_type(statement, index) == SQLITE_NULL)
		return (struct slice){NULL, 0};
	if (bytes == NULL)
		return slice_of(""); /* SQLite gives no address for an empty blob */
	return (struct slice){bytes, (size_t)sqlite3_column_bytes(statement, index)};
}
