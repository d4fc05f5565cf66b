/* Lines of cells, printed as aligned columns. */
#ifndef CLIENT_CLI_TABLE_H
#define CLIENT_CLI_TABLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

#define TABLE_COLUMNS_MAX 20

struct table_column {
	const char *title;
	bool is_number; /* aligned to the right */
};

struct table {
	const struct table_column *columns;
	size_t column_count;
	char **cells; /* row after row; owned */
	size_t cell_count;
	size_t capacity;
};

void table_init(struct table *table, const struct table_column *columns, size_t column_count);
void table_fini(struct table *table);

/* Append the next cell of the current row: a formatted text, not empty. */
void table_add(struct table *table, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Append TEXT as one escaped line, or a dash if it is NULL or empty. */
void table_add_text(struct table *table, const char *text);

/* Fill the rest of the current row: TEXT in its next cell, then nothing. */
void table_end_row(struct table *table, const char *text);

/* Print the titles (between BOLD and PLAIN, both maybe "") and every row.  The last column is not
 * padded.  What is too wide for a terminal follows below, with the first column once more. */
void table_print(const struct table *table, FILE *out, const char *bold, const char *plain);

/* For a cell without a value. */
const char *table_or_dash(const char *text);

#endif
