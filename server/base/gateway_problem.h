/* Problems of gateways that the member reports in its status, although it keeps serving. */
#ifndef SERVER_BASE_GATEWAY_PROBLEM_H
#define SERVER_BASE_GATEWAY_PROBLEM_H

#include <stdbool.h>

/* The status shows the first of these that has a problem. */
enum gateway_problem_source {
	GATEWAY_PROBLEM_CHECKS,
	GATEWAY_PROBLEM_DNS,
	GATEWAY_PROBLEM_SOURCES,
};

/* Set the problem of SOURCE to the static TEXT, or clear it with NULL.  Returns true if that is a
 * change.  Any thread may call it. */
bool gateway_problem_set(enum gateway_problem_source source, const char *text);

/* Return the problem of SOURCE, or NULL. */
const char *gateway_problem_get(enum gateway_problem_source source);

#endif
