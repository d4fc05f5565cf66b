/* Writes, trims and reads the table past_acl. */
#include "server/namespace/acl/past.h"

#include "server/namespace/state.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

/* Rows deleted after one command at most, besides as many as the command has added. */
#define TRIM_ROWS 1000

/* A change that is older than so many ACLs of its node is withheld, which bounds the search. */
#define SEARCH_ROWS_MAX 64

/* Watches get the changes of the last command from memory, even if the history has dropped them. */
uint64_t
past_acls_from(const struct namespace *namespace)
{
	return namespace->history.from < namespace->revision ? namespace->history.from
	                                                     : namespace->revision;
}

void
past_acls_add(struct acl_past *past, struct slice path, const struct node_stat *stat,
              uint64_t revision)
{
	pack_string(&past->rows, path);
	pack_u64(&past->rows, stat->created);
	pack_u64(&past->rows, revision);
	pack_u64(&past->rows, stat->acl);
	CHECK(!past->rows.failed);
}

static int
write_rows(struct namespace *namespace, uint64_t *count)
{
	struct acl_past *past = &namespace->acls->past;
	struct cursor rows;
	int error = SYNOD_OK;

	CHECK(!namespace->undo.is_active);

	for (cursor_init(&rows, buffer_slice(&past->rows)); rows.at < rows.end && error == SYNOD_OK;
	     ++*count) {
		sqlite3_stmt *statement = statement_of(namespace, STATEMENT_PAST_ACL_WRITE);
		uint64_t revision;

		bind_text(statement, 1, cursor_string(&rows));
		bind_u64(statement, 2, cursor_u64(&rows));
		revision = cursor_u64(&rows);
		bind_u64(statement, 3, revision);
		bind_u64(statement, 4, cursor_u64(&rows));
		CHECK(!rows.failed);
		error = statement_run(namespace, STATEMENT_PAST_ACL_WRITE);
		if (revision > past->newest)
			past->newest = revision;
	}
	buffer_clear(&past->rows);
	namespace->acls->changes++;
	return error;
}

int
past_acls_write(struct namespace *namespace)
{
	uint64_t count = 0;

	return namespace->acls->past.rows.size > 0 ? write_rows(namespace, &count) : SYNOD_OK;
}

static int
trim(struct namespace *namespace, uint64_t count)
{
	struct acl_past *past = &namespace->acls->past;
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_PAST_ACL_TRIM);
	int error;

	bind_u64(statement, 1, past_acls_from(namespace));
	bind_u64(statement, 2, count);
	error = statement_run(namespace, STATEMENT_PAST_ACL_TRIM);
	if (error != SYNOD_OK || (uint64_t)sqlite3_changes(namespace->db) == count)
		return error;
	past->trimmed = past_acls_from(namespace);
	if (past->newest < past->trimmed)
		past->newest = 0;
	return SYNOD_OK;
}

int
past_acls_settle(struct namespace *namespace)
{
	const struct acl_past *past = &namespace->acls->past;
	uint64_t count = TRIM_ROWS;
	int error = past->rows.size > 0 ? write_rows(namespace, &count) : SYNOD_OK;

	if (error != SYNOD_OK || past->newest == 0 || past->trimmed == past_acls_from(namespace))
		return error;
	return trim(namespace, count);
}

int
past_acls_load(struct namespace *namespace)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_PAST_ACL_NEWEST);
	struct acl_past *past = &namespace->acls->past;
	bool has_row;
	int error = statement_step(namespace, STATEMENT_PAST_ACL_NEWEST, &has_row);

	if (error == SYNOD_OK && has_row)
		past->newest = column_u64(statement, 0);
	statement_reset(namespace, STATEMENT_PAST_ACL_NEWEST);
	return error;
}

int
past_acls_exist(struct namespace *namespace, struct slice path, bool *exists)
{
	sqlite3_stmt *statement;
	int error;

	*exists = false;
	if (namespace->acls->past.newest == 0)
		return SYNOD_OK;
	statement = statement_of(namespace, STATEMENT_PAST_ACL_AT_PATH);
	bind_text(statement, 1, path);
	bind_u64(statement, 2, INT64_MAX);
	error = statement_step(namespace, STATEMENT_PAST_ACL_AT_PATH, exists);
	statement_reset(namespace, STATEMENT_PAST_ACL_AT_PATH);
	return error;
}

/* The nodes at one path follow each other in time, so the rows come with descending revisions. */
int
past_acls_permit(struct namespace *namespace, struct slice identities, struct slice path,
                 uint64_t since, bool *is_permitted)
{
	sqlite3_stmt *statement;
	int error = SYNOD_OK;

	*is_permitted = true;
	if (namespace->acls->past.newest == 0 || since > namespace->acls->past.newest)
		return SYNOD_OK;
	statement = statement_of(namespace, STATEMENT_PAST_ACL_AT_PATH);
	bind_text(statement, 1, path);
	bind_u64(statement, 2, since);
	for (unsigned count = 0; *is_permitted; count++) {
		bool has_row;

		error = statement_step(namespace, STATEMENT_PAST_ACL_AT_PATH, &has_row);
		if (error != SYNOD_OK || !has_row || column_u64(statement, 1) < since)
			break;
		*is_permitted =
			count < SEARCH_ROWS_MAX &&
			(acls_permissions(namespace->acls, column_u64(statement, 0), identities) &
		         ACL_READ) != 0;
	}
	statement_reset(namespace, STATEMENT_PAST_ACL_AT_PATH);
	return error;
}
