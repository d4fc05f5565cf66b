/* Prints aligned columns. */
#include "client/cli/util/table.h"

#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/util/escape.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/terminal.h"
#include "shared/base/array.h"

#define GAP 2 /* between columns */

void
table_init(struct table *table, const struct table_column *columns, size_t column_count)
{
	*table = (struct table){.columns = columns, .column_count = column_count};
}

void
table_fini(struct table *table)
{
	for (size_t i = 0; i < table->cell_count; i++)
		free(table->cells[i]);
	free(table->cells);
}

static void
table_add_owned(struct table *table, char *text)
{
	ARRAY_RESERVE(table->cells, table->capacity, table->cell_count + 1);
	table->cells[table->cell_count++] = text;
}

void
table_add(struct table *table, const char *format, ...)
{
	va_list arguments;
	char *text = NULL;
	int length;

	va_start(arguments, format);
	length = vasprintf(&text, format, arguments);
	va_end(arguments);
	table_add_owned(table, must(length < 0 ? NULL : text));
}

void
table_add_text(struct table *table, const char *text)
{
	table_add_owned(table, escape_line(table_or_dash(text)));
}

void
table_end_row(struct table *table, const char *text)
{
	while (table->cell_count % table->column_count != 0) {
		table_add(table, "%s", text);
		text = "";
	}
}

static const char *
cell(const struct table *table, size_t row, size_t column)
{
	return table->cells[row * table->column_count + column];
}

static void
print_cell(FILE *out, const char *text, size_t width, bool is_number, bool is_last)
{
	int padding = (int)(width - display_width(text));

	if (is_number)
		fprintf(out, "%*s", padding, "");
	fputs(text, out);
	if (!is_number && !is_last)
		fprintf(out, "%*s", padding, "");
	if (!is_last)
		fprintf(out, "%*s", GAP, "");
}

/* A long reason in a row that was cut short must not push the columns of all others apart. */
static bool
ends_row(const struct table *table, size_t row, size_t column)
{
	return column + 1 < table->column_count && cell(table, row, column + 1)[0] == '\0';
}

static size_t
column_width(const struct table *table, size_t row_count, size_t column)
{
	size_t width = display_width(table->columns[column].title);

	for (size_t row = 0; row < row_count; row++) {
		size_t count = display_width(cell(table, row, column));

		if (count > width && !ends_row(table, row, column))
			width = count;
	}
	return width;
}

/* Some of the columns, side by side. */
struct block {
	size_t columns[TABLE_COLUMNS_MAX];
	size_t count;
	size_t begin; /* the first that was not shown yet */
};

/* As many columns from NEXT on as fit into WIDTH, behind the first one, which says whose they are.
 */
static struct block
block_of(const struct table *table, const size_t *widths, size_t next, size_t width)
{
	struct block block = {.begin = next};
	size_t taken = 0;

	if (next > 0) {
		block.columns[block.count++] = 0;
		taken = widths[0] + GAP;
	}
	do {
		block.columns[block.count++] = next;
		taken += widths[next++] + GAP;
	} while (next < table->column_count && taken + widths[next] <= width);
	return block;
}

static void
print_row(const struct table *table, FILE *out, const struct block *block, const size_t *widths,
          size_t row)
{
	for (size_t i = 0; i < block->count; i++) {
		size_t column = block->columns[i];

		if (ends_row(table, row, column)) {
			fputs(cell(table, row, column), out);
			break;
		}
		print_cell(out, cell(table, row, column), widths[column],
		           table->columns[column].is_number, i + 1 == block->count);
	}
	fputc('\n', out);
}

/* Does the row go on so far? */
static bool
reaches(const struct table *table, size_t row, const struct block *block)
{
	return block->begin == 0 || cell(table, row, block->begin)[0] != '\0';
}

static void
print_block(const struct table *table, FILE *out, const struct block *block, const size_t *widths,
            const char *bold, const char *plain)
{
	size_t row_count = table->cell_count / table->column_count, first = 0;

	while (first < row_count && !reaches(table, first, block))
		first++;
	if (block->begin > 0 && first == row_count)
		return;
	fputs(bold, out);
	for (size_t i = 0; i < block->count; i++) {
		size_t column = block->columns[i];

		print_cell(out, table->columns[column].title, widths[column],
		           table->columns[column].is_number, i + 1 == block->count);
	}
	fprintf(out, "%s\n", plain);
	for (size_t row = first; row < row_count; row++)
		if (reaches(table, row, block))
			print_row(table, out, block, widths, row);
}

static void
print_cells(const struct table *table, FILE *out, size_t width, const char *bold, const char *plain)
{
	size_t row_count = table->cell_count / table->column_count;
	size_t widths[TABLE_COLUMNS_MAX];

	for (size_t i = 0; i < table->column_count; i++)
		widths[i] = column_width(table, row_count, i);
	for (size_t next = 0; next < table->column_count;) {
		struct block block = block_of(table, widths, next, width);

		print_block(table, out, &block, widths, bold, plain);
		next = block.columns[block.count - 1] + 1;
	}
}

/* Names and reasons come from others, and even a pipe may lead to a terminal. */
void
table_print(const struct table *table, FILE *out, const char *bold, const char *plain)
{
	bool is_terminal = isatty(fileno(out));
	struct table shown;

	table_init(&shown, table->columns, table->column_count);
	for (size_t i = 0; i < table->cell_count; i++)
		table_add_owned(&shown, escape_copy(table->cells[i],
		                                    is_terminal ? ESCAPE_LINE : ESCAPE_FIELD));
	print_cells(&shown, out, is_terminal ? terminal_columns(out) : SIZE_MAX, bold, plain);
	table_fini(&shown);
}

const char *
table_or_dash(const char *text)
{
	return text && text[0] ? text : "-";
}
