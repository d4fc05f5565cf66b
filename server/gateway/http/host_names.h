/* Which names the Host header may have. */
#ifndef SERVER_GATEWAY_HTTP_HOST_NAMES_H
#define SERVER_GATEWAY_HTTP_HOST_NAMES_H

#include "server/gateway/http/head.h"

struct http_server;

/* Return true if the Host of HEAD rules out DNS rebinding. */
bool host_is_trusted(struct http_server *server, const struct head *head);

#endif
