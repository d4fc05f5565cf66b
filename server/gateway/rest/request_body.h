/* Parses a request body that is a JSON object. */
#ifndef SERVER_GATEWAY_REST_REQUEST_BODY_H
#define SERVER_GATEWAY_REST_REQUEST_BODY_H

#include "server/gateway/http/exchange.h"
#include "server/gateway/http/json.h"

#define BODY_WHY_SIZE (JSON_WHY_SIZE + 128)

/* Return the body, which may have each of the space-separated FIELDS once; an empty body is {}.
 * Otherwise write the reason to WHY and return NULL.  Free the result with cJSON_Delete(). */
cJSON *request_body_parse(const struct exchange *exchange, const char *fields, char *why,
                          size_t why_size);

/* Read the integer FIELD of BODY, if it has one.  Return false with the reason in WHY. */
bool request_body_number(const cJSON *body, const char *field, uint64_t *number,
                         char why[BODY_WHY_SIZE]);

#endif
