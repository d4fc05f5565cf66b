/* Registers Consul's API with the HTTP server. */
#include "server/gateway/catalog/sender.h"
#include "server/gateway/consul/blocking_query.h"
#include "server/gateway/consul/catalog/topic.h"
#include "server/gateway/consul/errors.h"
#include "server/gateway/consul/query_options.h"
#include "server/gateway/consul/session/session.h"

static const struct http_route routes[] = {
#define CONSUL(methods, path, has_suffix, handler, ...)                                            \
	{methods, path, has_suffix, handler, NULL, NULL},
#include "server/gateway/consul/consul.def"
#undef CONSUL
};

static watch_spec_builder *const watches[] = {
#define CONSUL(methods, path, has_suffix, handler, watch, parameters) watch,
#include "server/gateway/consul/consul.def"
#undef CONSUL
};

static const char *const parameter_lists[] = {
#define CONSUL(methods, path, has_suffix, handler, watch, parameters) parameters,
#include "server/gateway/consul/consul.def"
#undef CONSUL
};

static struct tally tallies[sizeof routes / sizeof routes[0]];

static void
dispatch(struct exchange *exchange, unsigned row)
{
	if (sender_admit(exchange) && query_options_check(exchange, parameter_lists[row]) &&
	    !blocking_query_start(exchange, &routes[row], watches[row]))
		routes[row].handler(exchange);
}

const struct http_api consul_api = {
	.counters = HTTP_ROUTES("consul", routes, tallies),
	.dispatch = dispatch,
	.redirect = consul_redirect,
	.send_error = consul_send_error,
	.allows_repeated_parameters = true,
	.token_header = "x-consul-token",
	.token_parameter = "token",
	.server_state_size = sizeof(struct consul_server_state),
	.user_state_size = sizeof(struct blocking_queries),
	.tick = blocking_queries_tick,
	.close = blocking_queries_close,
};
