/* Bytes of unknown content, made safe to show on a terminal and in one line. */
#ifndef CLIENT_CLI_ESCAPE_H
#define CLIENT_CLI_ESCAPE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

enum escape_style {
	ESCAPE_TEXT,  /* newlines and tabs stay: for a whole value on a terminal */
	ESCAPE_LINE,  /* one line, whatever it holds */
	ESCAPE_FIELD, /* a part of a line that programs may read: what deceives only people stays */
	ESCAPE_QUOTED, /* a field between quotes: quotes and backslashes are escaped too */
};

/*
 * Print DATA with control characters and bytes that are not UTF-8 as \n, \t, \xNN; for people also
 * characters that show nothing or reverse the text around them, which fields lose when
 * cli_print_name() or a table brings them to a terminal.
 */
void escape_print(FILE *out, const void *data, size_t size, enum escape_style style);

/* TEXT in STYLE, or as ESCAPE_LINE: to be freed by the caller. */
char *escape_copy(const char *text, enum escape_style style);
char *escape_line(const char *text);

/* The same as ESCAPE_QUOTED, in quotes, at most WIDTH characters of it and then "...": to be freed
 * by the caller.  "-" without quotes for absent data (NULL). */
char *escape_preview(const void *data, size_t size, size_t width);

/* Return the number of terminal columns that TEXT fills. */
size_t display_width(const char *text);

#endif
