/* Checks a complete request and passes it to the handler of its route. */
#ifndef SERVER_GATEWAY_HTTP_ROUTER_H
#define SERVER_GATEWAY_HTTP_ROUTER_H

#include <stdbool.h>

struct exchange;
struct http_api;

void router_dispatch(struct exchange *exchange);

/* Does a route of API match PATH, with any method? */
bool router_api_has(const struct http_api *api, const char *path);

#endif
