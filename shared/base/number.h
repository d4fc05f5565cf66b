/* Whole numbers and sizes on command lines and in settings. */
#ifndef SHARED_BASE_NUMBER_H
#define SHARED_BASE_NUMBER_H

#include <stdbool.h>
#include <stdint.h>

/* Parse decimal digits, without a sign or spaces.  Returns false for any other TEXT, and on
 * overflow. */
bool number_parse(const char *text, uint64_t *number);

/* The same with an optional suffix in either case: K for KiB, M for MiB or G for GiB. */
bool number_parse_size(const char *text, uint64_t *bytes);

#endif
