/* Reads and sets the members of cJSON objects.  Names are case-sensitive, the first member of a
 * name counts, and an OBJECT that is NULL or has another type has no members. */
#ifndef CLIENT_RECORD_JSON_ACCESS_H
#define CLIENT_RECORD_JSON_ACCESS_H

#include <stdbool.h>

#include <cjson/cJSON.h>

/* Return the member NAME, or NULL. */
cJSON *json_get(const cJSON *object, const char *name);

/* If the member is absent or has another type, these return NULL, "", NaN and false. */
const char *json_get_string(const cJSON *object, const char *name);
const char *json_get_text(const cJSON *object, const char *name);
double json_get_number(const cJSON *object, const char *name);
bool json_get_flag(const cJSON *object, const char *name);

/* Set NAME to VALUE, which OBJECT takes.  A member keeps its position, and a new one goes last.  A
 * NULL VALUE removes the member.  Returns false if memory ran out. */
bool json_set(cJSON *object, const char *name, cJSON *value);

#endif
