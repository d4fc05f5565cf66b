/*
 * The ?filter= parameter: Consul's filter expressions.  This module does no I/O.
 *
 *   EXPRESSION  TERM { "and" | "or" TERM }        "and" has higher precedence
 *   TERM        "not" TERM | "(" EXPRESSION ")" | MATCH
 *   MATCH       SELECTOR "==" VALUE, SELECTOR "!=" VALUE,
 *               VALUE ["not"] "in" SELECTOR, SELECTOR ["not"] "contains" VALUE,
 *               SELECTOR ["not"] "matches" VALUE, SELECTOR "is" ["not"] "empty"
 *   SELECTOR    a dotted name: Service.Meta.team, or Service.Meta["a.b"]
 *   VALUE       a bare word, or a string in double quotes or backticks
 *
 * A selector that passes through a list, such as Checks.Status, matches if any element does.
 */
#ifndef SERVER_GATEWAY_CONSUL_FILTER_FILTER_H
#define SERVER_GATEWAY_CONSUL_FILTER_FILTER_H

#include <stdbool.h>

#include "shared/base/buffer.h"

#define FILTER_ERROR_SIZE 400

/* The objects that a filter is applied to. */
enum filter_subject {
	FILTER_NODE,
	FILTER_SERVICE,
	FILTER_CHECK,
	FILTER_CATALOG_SERVICE, /* an element of /v1/catalog/service */
	FILTER_HEALTH,          /* an element of /v1/health/service */
};

struct consul_filter;
struct field_source;

/* Compile TEXT.  For a syntax error or an unknown selector, set REASON and return NULL. */
struct consul_filter *consul_filter_new(const char *text, enum filter_subject subject,
                                        char reason[FILTER_ERROR_SIZE]);
void consul_filter_free(struct consul_filter *filter); /* accepts NULL */

/* Return true if the object that SOURCE describes matches: see fields.h. */
bool consul_filter_matches_source(const struct consul_filter *filter, struct field_source *source);
/* The same for the object with the JSON text ENTRY. */
bool consul_filter_matches(const struct consul_filter *filter, struct slice entry);

/* Return true if FILTER is so long, or has such operators, that one entry can take milliseconds. */
bool consul_filter_is_slow(const struct consul_filter *filter);

/* Parse TEXT as Go's strconv.ParseBool does.  Return false if it is no boolean. */
bool consul_parse_boolean(const char *text, bool *value);

#endif
