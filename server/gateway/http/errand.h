/*
 * Errands: calls of the library that block, made in an annex of their own.
 *
 * What is asked of every member takes as long as the slowest, and the door has others to serve
 * meanwhile, large answers among them.
 */
#ifndef SERVER_GATEWAY_HTTP_ERRAND_H
#define SERVER_GATEWAY_HTTP_ERRAND_H

#include "client/json/node.h"
#include "server/gateway/http/exchange.h"

/* Make the calls, with the handle of the exchange's door, and write the answer.  SYNOD_OK, or an
 * error. */
typedef int errand(const struct exchange *exchange, struct json_writer *document);

/* Have RUN answer EXCHANGE, with text of TYPE (NULL: JSON).  FUNCTION, the route's, which calls
 * this, is called there again. */
void errand_send(struct exchange *exchange, void (*function)(struct exchange *exchange),
                 const char *type, errand *run);

#endif
