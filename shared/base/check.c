/* CHECK's last words, and memory that is there or the process stops. */
#include "shared/base/check.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void (*check_on_failure)(const char *text);

static _Noreturn void
stop(const char *text)
{
	if (check_on_failure) {
		check_on_failure(text);
	} else {
		fprintf(stderr, "%s\n", text);
		fflush(stderr);
	}
	abort();
}

_Noreturn void
check_failed(const char *condition, const char *file, int line, const char *function)
{
	char text[512];

	snprintf(text, sizeof text, "%s:%d: %s: CHECK failed: %s", file, line, function, condition);
	stop(text);
}

static void *
require_memory(void *memory, unsigned long size_bytes)
{
	if (memory == NULL) {
		char text[64];

		snprintf(text, sizeof text, "out of memory: cannot allocate %lu bytes", size_bytes);
		stop(text);
	}
	return memory;
}

/* An empty request still gets an address of its own, so that NULL always means failure. */
static unsigned long
at_least_one(unsigned long value)
{
	return value > 0 ? value : 1;
}

void *
check_malloc(unsigned long size_bytes)
{
	return require_memory(malloc(at_least_one(size_bytes)), size_bytes);
}

void *
check_calloc(unsigned long count, unsigned long size_bytes)
{
	return require_memory(calloc(at_least_one(count), at_least_one(size_bytes)), size_bytes);
}

void *
check_realloc(void *memory, unsigned long size_bytes)
{
	return require_memory(realloc(memory, at_least_one(size_bytes)), size_bytes);
}

char *
check_strdup(const char *text)
{
	size_t size_bytes = strlen(text) + 1;

	return memcpy(check_malloc(size_bytes), text, size_bytes);
}
