/*
 * ?filter=: which entries of an answer are wanted, in Consul's language.
 *
 *   EXPRESSION  TERM { "and" | "or" TERM }        "and" binds more closely
 *   TERM        "not" TERM | "(" EXPRESSION ")" | MATCH
 *   MATCH       FIELD "==" VALUE, FIELD "!=" VALUE,
 *               VALUE "in" FIELD, VALUE "not" "in" FIELD,
 *               FIELD "contains" VALUE, FIELD "not" "contains" VALUE,
 *               FIELD "is" "empty", FIELD "is" "not" "empty"
 *   FIELD       a word with dots: Service.Meta.team, or Service.Meta["a.b"]
 *   VALUE       a word, or a text in "…" or `…`
 *
 * Pure.
 */
#ifndef SERVER_GATEWAY_HTTP_CONSUL_FILTER_H
#define SERVER_GATEWAY_HTTP_CONSUL_FILTER_H

#include <cjson/cJSON.h>
#include <stdbool.h>

#define FILTER_WHY_SIZE 300

/* Does ENTRY (NULL: only the form is looked at) satisfy TEXT?  False, and WHY is not empty: TEXT is
 * no such expression, or names a field that entries do not have. */
bool consul_filter(const char *text, const cJSON *entry, char why[FILTER_WHY_SIZE]);

#endif
