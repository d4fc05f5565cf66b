/* Parses and compares the names of machines. */
#include "server/gateway/consul_format/machine.h"

#include <stdio.h>
#include <string.h>

static bool
is_word_byte(uint8_t byte)
{
	return byte > ' ' && byte < 0x7f;
}

static size_t
read_word(struct slice text, size_t at, char word[MACHINE_PART_SIZE])
{
	size_t size = 0;

	while (at < text.size && !is_word_byte(text.bytes[at]))
		at++;
	for (; at < text.size && is_word_byte(text.bytes[at]); at++)
		if (size < MACHINE_PART_SIZE - 1)
			word[size++] = (char)text.bytes[at];
	return at;
}

struct machine
machine_parse(struct slice text)
{
	struct machine machine = {0};

	read_word(text, read_word(text, 0, machine.name), machine.boot);
	return machine;
}

void
machine_format(const struct machine *machine, char text[MACHINE_TEXT_SIZE])
{
	snprintf(text, MACHINE_TEXT_SIZE, "%s%s%s", machine->name,
	         machine->boot[0] != '\0' ? " " : "", machine->boot);
}

static bool
is_shared(const char *a, const char *b)
{
	return a[0] != '\0' && strcmp(a, b) == 0;
}

/* The kernel writes a boot id with dashes, and systemd without. */
static bool
is_same_boot(const char *a, const char *b)
{
	for (bool is_empty = true;; a++, b++, is_empty = false) {
		a += strspn(a, "-");
		b += strspn(b, "-");
		if (*a != *b || *a == '\0')
			return *a == *b && !is_empty;
	}
}

bool
machine_differs(const struct machine *a, const struct machine *b)
{
	return machine_is_known(a) && machine_is_known(b) && !is_shared(a->name, b->name) &&
	       !is_same_boot(a->boot, b->boot);
}
