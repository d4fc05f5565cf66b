/* The switches of the injected bugs.  inject.py generates their table, and the caller. */
#ifndef TESTS_PLANTED_SWITCHES_H
#define TESTS_PLANTED_SWITCHES_H

#include <stdbool.h>

struct planted_bug {
	const char *name;
	bool *is_enabled;
};

/* Enable those of BUGS that the environment names.  The last row of BUGS has no name. */
void switches_set(const struct planted_bug *bugs);

#endif
