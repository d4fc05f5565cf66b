/*
 * Sets the switches of the injected bugs: $PLANTED lists the bugs to enable, separated by commas,
 * and $PLANTED_TEST selects one test of a unit test program.
 */
#include "tests/planted/switches.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* NULL in programs without cmocka. */
__attribute__((weak)) void cmocka_set_test_filter(const char *pattern);

static void
enable(const struct planted_bug *bugs, const char *name, size_t length)
{
	for (const struct planted_bug *bug = bugs; bug->name != NULL; bug++) {
		if (strlen(bug->name) == length && memcmp(bug->name, name, length) == 0) {
			*bug->is_enabled = true;
			return;
		}
	}
	fprintf(stderr, "no bug is called %.*s: see tests/planted/bugs\n", (int)length, name);
	exit(2);
}

void
switches_set(const struct planted_bug *bugs)
{
	const char *list = getenv("PLANTED");
	const char *test = getenv("PLANTED_TEST");

	while (list != NULL && *list != '\0') {
		size_t length = strcspn(list, ",");

		enable(bugs, list, length);
		list += length + (list[length] == ',');
	}
	if (test != NULL && cmocka_set_test_filter != NULL)
		cmocka_set_test_filter(test);
}
