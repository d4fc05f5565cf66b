/* Prints the lines in which two values differ. */
#include "client/cli/util/difference.h"

#include <stdio.h>
#include <string.h>

#include "client/cli/util/escape.h"

static void
print_lines(char sign, const uint8_t *bytes, size_t start, size_t end)
{
	while (start < end) {
		const uint8_t *newline = memchr(bytes + start, '\n', end - start);
		size_t size = newline != NULL ? (size_t)(newline - bytes) - start : end - start;

		printf("  %c", sign);
		escape_print(stdout, bytes + start, size, ESCAPE_LINE);
		puts(newline != NULL ? "" : " (no newline)");
		start += size + 1;
	}
}

static bool
starts_line(struct slice value, size_t offset)
{
	return offset == 0 || value.bytes[offset - 1] == '\n';
}

void
difference_print(struct slice old, struct slice new)
{
	size_t shorter = old.size < new.size ? old.size : new.size;
	size_t head = 0, tail = 0;

	for (size_t i = 0; i < shorter && old.bytes[i] == new.bytes[i]; i++)
		if (old.bytes[i] == '\n')
			head = i + 1;
	for (size_t i = 1;
	     i <= shorter - head && old.bytes[old.size - i] == new.bytes[new.size - i]; i++)
		if (starts_line(old, old.size - i) && starts_line(new, new.size - i))
			tail = i;
	print_lines('-', old.bytes, head, old.size - tail);
	print_lines('+', new.bytes, head, new.size - tail);
}
