/* Numbers with units, as people write and read them. */
#ifndef CLIENT_CLI_UNITS_H
#define CLIENT_CLI_UNITS_H

#include <stdbool.h>
#include <stdint.h>

#define UNIT_TEXT_SIZE 40

/* What an error message expects instead of an invalid duration. */
#define SECONDS_SYNTAX "a number of seconds or a duration such as 500ms, 5m or 2h"

/* Each returns TEXT, which has UNIT_TEXT_SIZE bytes. */
const char *format_size(char *text, uint64_t bytes);      /* "12.3 MiB" */
const char *format_count(char *text, uint64_t count);     /* "4,212" */
const char *format_us(char *text, uint64_t microseconds); /* "1.2 ms" */
const char *format_uptime(char *text, uint64_t ms);       /* "3h12m" */
const char *format_time(char *text, uint64_t unix_ms);    /* "2026-01-31T12:00:00.000Z" */

/* The "s" of what is counted. */
const char *plural(uint64_t count);

/* The same on a terminal; elsewhere always "s", so that scripts can match one text. */
const char *plural_of_report(uint64_t count);

/* Return the verb for a subject of COUNT things. */
const char *is_or_are(uint64_t count);

/* Return the name of a stall's CAUSE in text output.  JSON and metrics have CAUSE itself. */
const char *format_stall_cause(const char *cause);

#endif
