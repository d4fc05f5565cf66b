/* Prepared SQL statements, and the faults that SQLite reports. */
#ifndef SERVER_NAMESPACE_STATEMENT_H
#define SERVER_NAMESPACE_STATEMENT_H

#include "server/namespace/namespace.h"

enum statement {
#define STATEMENT(name, sql) STATEMENT_##name,
#include "server/namespace/sql/statements.def"
#undef STATEMENT
	STATEMENT_COUNT
};

/*
 * Bind a parameter by position.  Binding fails only when memory runs out, which stops the server.
 */
/* End every query that is in progress. */
void statements_reset(struct namespace *namespace);
/* Have a statement with NODE_COLUMNS return only the size of each large value.  Like every binding
 * this stays, so all users of such a statement call it, or none. */
void statement_omit_values(sqlite3_stmt *statement, bool omits);

void bind_u64(sqlite3_stmt *statement, int index, uint64_t number);
void bind_text(sqlite3_stmt *statement, int index, struct slice text);   /* borrowed until reset */
void bind_bytes(sqlite3_stmt *statement, int index, struct slice bytes); /* borrowed until reset */
uint64_t column_u64(sqlite3_stmt *statement, int index);
struct slice column_text(sqlite3_stmt *statement, int index);  /* valid until the next step */
struct slice column_bytes(sqlite3_stmt *statement, int index); /* the same; NULL gives absent */

sqlite3_stmt *statement_of(struct namespace *namespace, enum statement statement);
void statements_finalize(struct namespace *namespace);
/* Finalize the statements that have two forms (merged.def), before the other form is to be used. */
void statements_forget_merged(struct namespace *namespace);

/*
 * Step to the next row and set *HAS_ROW.  After the last row, or on a fault, reset the statement.
 */
int statement_step(struct namespace *namespace, enum statement statement, bool *has_row);
/* Run a bound statement that returns no rows, and reset it. */
int statement_run(struct namespace *namespace, enum statement statement);
void statement_reset(struct namespace *namespace, enum statement statement);

/* Record the reason for a fault, and return the error code that matches it. */
int fault(struct namespace *namespace, const char *what, int sqlite_code);
int fault_corrupt(struct namespace *namespace, const char *what);
int fault_newer(struct namespace *namespace, struct slice release); /* the release that is needed */

#endif
