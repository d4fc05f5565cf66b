/*
 * Planted bugs: proof that the tests can fail.
 *
 *     if (PLANTED(READ_UNCONFIRMED)) ...
 *
 * The condition is constant false and costs nothing, except in builds with SYNOD_PLANTED.
 * There the environment enables bugs: see tests/planted/README.md.
 */
#ifndef SHARED_PLANTED_H
#define SHARED_PLANTED_H

#ifdef SYNOD_PLANTED

#include <stdbool.h>

enum planted_bug {
#define PLANTED_BUG(name, text) PLANTED_##name,
#include "bugs.def"
#undef PLANTED_BUG
	PLANTED_COUNT
};

extern bool planted_bugs[PLANTED_COUNT]; /* set by tests/support/planted.c */

#define PLANTED(name) (planted_bugs[PLANTED_##name])

#else

#define PLANTED(name) 0

#endif

#endif
