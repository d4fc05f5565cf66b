/* The field names, zero values and durations of Consul's JSON, in requests and in records. */
#ifndef SERVER_GATEWAY_CONSUL_FORMAT_VALUES_H
#define SERVER_GATEWAY_CONSUL_FORMAT_VALUES_H

#include <cjson/cJSON.h>
#include <stdbool.h>
#include <stdint.h>

/* Return true if GIVEN, without its underscores, is NAME in any letter case. */
bool definition_name_matches(const char *given, const char *name);

/* Return the last field of JSON that matches NAME, or NULL. */
const cJSON *definition_field(const cJSON *json, const char *name);

/* Return true if VALUE is absent, false, zero or empty, or an object of such values. */
bool definition_is_zero(const cJSON *value);

/* Return a number from a stored record, which any client may have written.
 * Return 0 if VALUE is no number, is negative, or is too large to be exact. */
uint64_t consul_stored_number(const cJSON *value);

/* Parse a Go duration such as "10s", "1m30s" or "1.5h". */
bool consul_parse_duration(const char *text, uint64_t *milliseconds);
bool consul_parse_duration_ns(const char *text, uint64_t *nanoseconds);

#endif
