/*
 * What the programs in tests/system share: each is written as users write such a program, against
 * the public headers alone, and goes on through killed members until somebody makes the node /over.
 *
 * Each counts its work in a node of its own, /progress/NAME, where tests/system/library/programs.sh
 * sees it go on.
 */
#ifndef TESTS_SUPPORT_PROGRAM_H
#define TESTS_SUPPORT_PROGRAM_H

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <synod/synod.h>

/* Else the program has failed. */
#define MUST(condition)                                                                            \
	do {                                                                                       \
		if (!(condition)) {                                                                \
			fprintf(stderr, "%s:%d: not so: %s\n", __FILE__, __LINE__, #condition);    \
			exit(1);                                                                   \
		}                                                                                  \
	} while (0)

/* The call must end well. */
#define MUST_DO(call)                                                                              \
	do {                                                                                       \
		int must_error = (call);                                                           \
                                                                                                   \
		if (must_error != SYNOD_OK) {                                                      \
			fprintf(stderr, "%s:%d: %s: %s\n", __FILE__, __LINE__, #call,              \
			        synod_error_name(must_error));                                     \
			exit(1);                                                                   \
		}                                                                                  \
	} while (0)

static inline struct synod *
program_open(void)
{
	struct synod *synod;

	MUST_DO(synod_open(NULL, &synod));
	return synod;
}

/* One piece of work; false when it is over. */
static inline bool
program_works(struct synod *synod, const char *path)
{
	int64_t count;
	int error;

	MUST_DO(synod_counter_add(synod, path, 1, &count));
	error = synod_stat(synod, "/over", NULL, NULL);
	MUST(error == SYNOD_OK || error == SYNOD_NOT_FOUND);
	return error == SYNOD_NOT_FOUND;
}

#endif
