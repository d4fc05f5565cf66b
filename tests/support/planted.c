/*
 * Builds with injected bugs: $PLANTED lists the bugs to enable, separated by commas, and
 * $PLANTED_TEST selects one test of a unit test program.
 */
#include "tests/planted/planted.h"

#ifdef SYNOD_PLANTED

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* NULL in programs without cmocka. */
__attribute__((weak)) void cmocka_set_test_filter(const char *pattern);

bool planted_bugs[PLANTED_COUNT];

static const char *const names[] = {
#define PLANTED_BUG(name, text) #name,
#include "bugs.def"
#undef PLANTED_BUG
};

static void
enable(const char *name, size_t length)
{
	for (unsigned i = 0; i < PLANTED_COUNT; i++) {
		if (strlen(names[i]) == length && memcmp(names[i], name, length) == 0) {
			planted_bugs[i] = true;
			return;
		}
	}
	fprintf(stderr, "no bug is called %.*s: see tests/planted/bugs\n", (int)length, name);
	exit(2);
}

/* Before main(), so that no test needs to know. */
__attribute__((constructor)) static void
plant(void)
{
	const char *list = getenv("PLANTED");
	const char *test = getenv("PLANTED_TEST");

	while (list != NULL && *list != '\0') {
		size_t length = strcspn(list, ",");

		enable(list, length);
		list += length + (list[length] == ',');
	}
	if (test != NULL && cmocka_set_test_filter != NULL)
		cmocka_set_test_filter(test);
}

#endif
