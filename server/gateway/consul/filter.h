/*
 * The ?filter= parameter: a subset of Consul's filter expressions.  This module does no I/O.
 *
 *   EXPRESSION  TERM { "and" | "or" TERM }        "and" has higher precedence
 *   TERM        "not" TERM | "(" EXPRESSION ")" | MATCH
 *   MATCH       SELECTOR "==" VALUE, SELECTOR "!=" VALUE,
 *               VALUE "in" SELECTOR, VALUE "not" "in" SELECTOR,
 *               SELECTOR "contains" VALUE, SELECTOR "not" "contains" VALUE,
 *               SELECTOR "is" "empty", SELECTOR "is" "not" "empty"
 *   SELECTOR    a dotted name: Service.Meta.team, or Service.Meta["a.b"]
 *   VALUE       a bare word, or a string in double quotes or backticks
 */
#ifndef SERVER_GATEWAY_CONSUL_FILTER_H
#define SERVER_GATEWAY_CONSUL_FILTER_H

#include <cjson/cJSON.h>
#include <stdbool.h>

#define FILTER_ERROR_SIZE 300

/* Return true if ENTRY matches the expression TEXT.  If ENTRY is NULL, only check the syntax.
 * REASON is set for a syntax error or an unknown selector, and is empty otherwise. */
bool consul_filter_matches(const char *text, const cJSON *entry, char reason[FILTER_ERROR_SIZE]);

#endif
