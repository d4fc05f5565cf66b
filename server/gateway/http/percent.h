/* Percent-encoding (RFC 3986, 2.1). */
#ifndef SERVER_GATEWAY_HTTP_PERCENT_H
#define SERVER_GATEWAY_HTTP_PERCENT_H

#include <stdbool.h>

#include "shared/base/buffer.h"

/* Append TEXT to OUT, and escape all but ASCII letters, digits and the characters in KEPT.  A NUL
 * follows OUT's contents afterwards.  Aborts if memory ran out. */
void percent_encode(struct buffer *out, struct slice text, const char *kept);

/* Decode the *SIZE bytes of TEXT in place, and update *SIZE.  A malformed escape stays as it is,
 * and makes the result false. */
bool percent_decode(char *text, size_t *size);

#endif
