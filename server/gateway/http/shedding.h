/* Load shedding: while its member cannot make progress, the server sends clients elsewhere. */
#ifndef SERVER_GATEWAY_HTTP_SHEDDING_H
#define SERVER_GATEWAY_HTTP_SHEDDING_H

#include <stdbool.h>

struct exchange;
struct http_connection;
struct http_server;

/* Return true if EXCHANGE may be routed.  Otherwise it has been answered with 503. */
bool shedding_admits(struct exchange *exchange);

/* Return true if CONNECTION waits for events that this member cannot or must not deliver. */
bool shedding_must_close(const struct http_connection *connection);

/* Sample the member's readiness.  Called once a second. */
void shedding_tick(struct http_server *server);

/* Return true if EXCHANGE failed with ERROR only because the member is too slow.  The library
 * reports that as it reports a missing leader. */
bool shedding_is_overload(const struct exchange *exchange, int error);

#endif
