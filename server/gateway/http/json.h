/* JSON as it is sent here (RFC 8259), read with cJSON but for what that lets pass. */
#ifndef SERVER_GATEWAY_HTTP_JSON_H
#define SERVER_GATEWAY_HTTP_JSON_H

#include <cjson/cJSON.h>

#include "shared/base/buffer.h"

#define JSON_WHY_SIZE 100

/* Parse the body of a request, or return NULL and the reason in WHY.  In the output of a check,
 * U+FFFD replaces what json_text_read() refuses, so that the check's status still counts. */
cJSON *json_read(struct slice text, char why[JSON_WHY_SIZE]);

/* Return the text of JSON in one line, to be freed with cJSON_free().  Aborts if memory ran out. */
char *json_to_text(const cJSON *json);

/* Rewrite the valid JSON in TEXT with one value per line.  Numbers and strings keep their bytes. */
void json_indent(struct buffer *text);

#endif
