/* Load shedding: while its member cannot make progress, the server sends clients elsewhere. */
#ifndef SERVER_GATEWAY_HTTP_SHEDDING_H
#define SERVER_GATEWAY_HTTP_SHEDDING_H

#include <stdbool.h>

struct exchange;
struct http_connection;

/* Return true if EXCHANGE may be routed.  Otherwise it has been answered with 503. */
bool shedding_admits(struct exchange *exchange);

/* Return true if CONNECTION waits for events that this member cannot deliver. */
bool shedding_must_close(const struct http_connection *connection);

#endif
