/* How the HTTP gateway sheds its clients while its member cannot make progress. */
#ifndef SERVER_GATEWAY_HTTP_HEALTH_H
#define SERVER_GATEWAY_HTTP_HEALTH_H

#include <stdbool.h>

struct exchange;
struct visitor;

/* Return true if EXCHANGE may be routed.  Otherwise it has been answered with 503. */
bool health_admits(struct exchange *exchange);

/* Return true if VISITOR waits for events that this member cannot deliver, so that its connection
 * must be closed. */
bool health_ends_wait(const struct visitor *visitor);

#endif
