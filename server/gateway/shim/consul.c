/* Temporary: linked only until consul/ defines consul_api. */
#include "server/gateway/http/internal.h"

#if __has_include("server/gateway/consul/consul.def")
static const struct http_route routes[] = {
#define CONSUL(methods, path, is_below, ...) {methods, path, is_below, NULL, NULL, NULL},
#include "server/gateway/consul/consul.def"
};
static struct tally tallies[64];
static void dispatch(struct exchange *exchange, unsigned row) { exchange->path = exchange->decoded; consul_route(exchange, &row); }
const struct http_api consul_api = {.counters = HTTP_ROUTES("consul", routes, tallies), .dispatch = dispatch, .token_header = "x-consul-token", .token_parameter = "token", .tick = consul_tick, .close = consul_tick};
#endif
