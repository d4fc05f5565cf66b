/* Where unit tests create their temporary directories. */
#ifndef TESTS_SUPPORT_SCRATCH_H
#define TESTS_SUPPORT_SCRATCH_H

#include <stdlib.h>

/* A runner that expects failures sets $TEST_SCRATCH to a short path, and removes what is left. */
static inline const char *
scratch_root(void)
{
	const char *root = getenv("TEST_SCRATCH");

	return root != NULL ? root : "/tmp";
}

#endif
