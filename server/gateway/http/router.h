/* Checks a complete request and passes it to the handler of its route. */
#ifndef SERVER_GATEWAY_HTTP_ROUTER_H
#define SERVER_GATEWAY_HTTP_ROUTER_H

#include <stdbool.h>

struct exchange;
struct http_api;
struct http_server;

void router_dispatch(struct exchange *exchange);

/* Return true if the client of EXCHANGE, which has a connection, is refused until access control is
 * enabled: server/member/request/uncertified.h. */
bool router_awaits_access_control(const struct exchange *exchange);

/* Does a route of API match PATH, with any method? */
bool router_api_has(const struct http_api *api, const char *path);

/* Return the API that serves METHOD on PATH, else the first that has PATH, else NULL. */
const struct http_api *router_find_api(const struct http_server *server, const char *path,
                                       unsigned method);

#endif
