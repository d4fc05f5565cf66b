/* Reads and sets the members of cJSON objects.  Names are case-sensitive, the first member of a
 * name counts, and an OBJECT that is NULL or has another type has no members. */
#ifndef CLIENT_RECORD_JSON_ACCESS_H
#define CLIENT_RECORD_JSON_ACCESS_H

#include <stdbool.h>
#include <stdint.h>

#include <cjson/cJSON.h>

/* Larger integers are not exact as JSON numbers. */
#define JSON_INTEGER_MAX 9007199254740992.0 /* 2^53 */

/* Return true if VALUE is NULL or JSON's null. */
static inline bool
json_is_absent(const cJSON *value)
{
	return value == NULL || cJSON_IsNull(value);
}

/* Return the string VALUE, or "" if it is NULL or has another type. */
static inline const char *
json_as_text(const cJSON *value)
{
	return cJSON_IsString(value) ? value->valuestring : "";
}

/* Return the member NAME, or NULL. */
cJSON *json_get(const cJSON *object, const char *name);

/* If the member is absent or has another type, these return NULL, "", NaN and false. */
const char *json_get_string(const cJSON *object, const char *name);
const char *json_get_text(const cJSON *object, const char *name);
double json_get_number(const cJSON *object, const char *name);
bool json_get_flag(const cJSON *object, const char *name);

/* Return the member without its fraction, or 0 unless it is between 0 and JSON_INTEGER_MAX. */
uint64_t json_get_unsigned(const cJSON *object, const char *name);

/* Set NAME to VALUE, which OBJECT takes.  A member keeps its position, and a new one goes last.  A
 * NULL VALUE removes the member.  Returns false if memory ran out. */
bool json_set(cJSON *object, const char *name, cJSON *value);

#endif
