/* Durations on command lines and in settings. */
#ifndef SHARED_BASE_DURATION_H
#define SHARED_BASE_DURATION_H

#include <stdbool.h>
#include <stdint.h>

#define DURATION_SECOND UINT64_C(1000)
#define DURATION_DAY    (86400 * DURATION_SECOND)

/*
 * Parse decimal numbers with the units ms, s, m, h and d, such as "1.5h" or "1h30m", or one bare
 * number of BARE_UNIT_MS.  The result is rounded down, but a number of milliseconds must be whole.
 * Returns false for any other TEXT, and on overflow.
 */
bool duration_parse(const char *text, uint64_t bare_unit_ms, uint64_t *milliseconds);

/* The same for a duration that must be a whole COUNT of UNIT_MS. */
bool duration_parse_whole(const char *text, uint64_t unit_ms, uint64_t *count);

#endif
