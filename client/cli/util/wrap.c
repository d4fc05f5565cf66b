/* Breaks lines between words. */
#include "client/cli/util/wrap.h"

#include <stdbool.h>
#include <string.h>

#define HANG_MAX 40 /* no column of explanations begins farther to the right */
/* A line of a paragraph as it stands in the source; a longer one is a line of its own. */
#define FILLED_MIN 70
#define FILLED_MAX 100

struct wrap {
	FILE *out;
	size_t width;
	size_t column;  /* where the next character goes */
	size_t hang;    /* where the line goes on when it is broken */
	bool is_joined; /* a blank precedes the next word, unless the line is broken there */
};

static bool
fits(const char *text, size_t width)
{
	for (size_t length; *text; text += length + (text[length] != '\0')) {
		length = strcspn(text, "\n");
		if (length > width)
			return false;
	}
	return true;
}

/* Below the explanation that stands beside a word, or below the line's begin. */
static size_t
hang_of(const char *line, size_t length)
{
	size_t lead = strspn(line, " ");
	const char *gap = lead > 0 ? strstr(line + lead, "  ") : NULL;
	size_t column = gap ? (size_t)(gap - line) + strspn(gap, " ") : length;

	return column < length && column <= HANG_MAX ? column : lead;
}

static void
put_words(struct wrap *wrap, const char *line, size_t length)
{
	for (const char *end = line + length; line < end;) {
		size_t blanks = strspn(line, " ");
		size_t size = strcspn(line + blanks, " \n");

		if (wrap->column > wrap->hang &&
		    wrap->column + wrap->is_joined + blanks + size > wrap->width) {
			fprintf(wrap->out, "\n%*s", (int)wrap->hang, "");
			wrap->column = wrap->hang;
			line += blanks;
			blanks = 0;
		} else if (wrap->is_joined) {
			fputc(' ', wrap->out);
			wrap->column++;
		}
		wrap->is_joined = false;
		fwrite(line, 1, blanks + size, wrap->out);
		wrap->column += blanks + size;
		line += blanks + size;
	}
}

/* Does the line, and the paragraph with it, go on after its LENGTH? */
static bool
goes_on(const char *line, size_t length)
{
	return length >= FILLED_MIN && length <= FILLED_MAX && line[0] != ' ' &&
	       line[length] == '\n' && strchr(" \n", line[length + 1]) == NULL;
}

void
wrap_print(FILE *out, const char *text, size_t width)
{
	struct wrap wrap = {.out = out, .width = width};

	if (fits(text, width)) {
		fputs(text, out);
		return;
	}
	while (*text) {
		size_t length = strcspn(text, "\n");

		if (wrap.column == 0)
			wrap.hang = hang_of(text, length);
		put_words(&wrap, text, length);
		wrap.is_joined = goes_on(text, length);
		if (!wrap.is_joined && text[length]) {
			fputc('\n', out);
			wrap.column = 0;
		}
		text += length + (text[length] != '\0');
	}
}
