/*
 * Regular expressions for the filter operator `matches`, in the syntax of Go's regexp package
 * without Unicode classes.  Letter case is ignored for ASCII only.
 *
 * A search takes time proportional to the text times the program, whose size is limited.  The C
 * library's regcomp() has no such bound, and another syntax.
 */
#ifndef SERVER_GATEWAY_CONSUL_FILTER_PATTERN_H
#define SERVER_GATEWAY_CONSUL_FILTER_PATTERN_H

#include <stdbool.h>
#include <stddef.h>

#define PATTERN_SIZE_MAX 2000 /* instructions; a character is one, a repetition up to two more */

struct pattern;

/* Compile TEXT, and subtract its size from *BUDGET.  On error, return NULL and a static text. */
struct pattern *pattern_new(const char *text, size_t *budget, const char **why);
void pattern_free(struct pattern *pattern); /* accepts NULL */

/* Return true if PATTERN matches somewhere in TEXT. */
bool pattern_matches(const struct pattern *pattern, const char *text);

#endif
