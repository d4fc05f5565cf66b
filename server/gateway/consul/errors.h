/* The responses that the HTTP server sends for Consul's API: see struct http_api. */
#ifndef SERVER_GATEWAY_CONSUL_ERRORS_H
#define SERVER_GATEWAY_CONSUL_ERRORS_H

#include "server/gateway/consul/consul.h"

void consul_send_error(struct exchange *exchange, unsigned status, int error, const char *why,
                       const char *hint);

bool consul_redirect(struct exchange *exchange);

/* Remove empty, "." and ".." segments from the absolute PATH.  A trailing slash stays. */
void consul_clean_path(char *path);

#endif
