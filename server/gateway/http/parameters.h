/* Validates the query parameters and headers of a request against its route. */
#ifndef SERVER_GATEWAY_HTTP_PARAMETERS_H
#define SERVER_GATEWAY_HTTP_PARAMETERS_H

#include <stdbool.h>

struct exchange;

/* Is NAME one of the space-separated WORDS? */
bool is_listed(const char *words, const char *name);

/* Check that each parameter is among KNOWN and well formed, and drop the flags that are false.
 * Return false if EXCHANGE has been answered instead. */
bool parameters_check(struct exchange *exchange, const char *known);

/* Check that none of the KNOWN headers is repeated.  Return as above. */
bool headers_check(struct exchange *exchange, const char *known);

#endif
