/*
 * An API on the HTTP server: a route table, request metrics, and state of its own.
 *
 * This is the header for code that implements routes.  server/daemon/gateways.c lists the APIs.
 */
#ifndef SERVER_GATEWAY_HTTP_API_H
#define SERVER_GATEWAY_HTTP_API_H

#include "server/gateway/http/exchange.h"
#include "server/gateway/http/user_context.h"

struct http_route {
	unsigned methods;
	const char *path;
	bool is_prefix; /* it also matches PATH/...; the handler finds the rest in exchange->path */
	exchange_handler *handler;
	/* Space-separated names of the query parameters that it accepts (parameters.def), and of
	 * the headers that it reads.  If `parameters` is NULL, neither are checked. */
	const char *parameters;
	const char *headers;
};

/* Everything but `counters` is optional. */
struct http_api {
	/* The routes and their metrics: see HTTP_ROUTES().  The first match wins. */
	struct gateway_counters counters;
	bool allows_trailing_slash; /* "PATH/" matches a route that is not a prefix */
	/* Called in place of the handler of the route with index ROW. */
	void (*dispatch)(struct exchange *exchange, unsigned row);

	/* Called for a path that no other API has.  Return true if it has sent a redirect. */
	bool (*redirect)(struct exchange *exchange);
	/* Send an error in the API's own format.  ERROR is SYNOD_OK for a request that is invalid
	 * at the HTTP level.  STATUS is the one that the default format has. */
	void (*send_error)(struct exchange *exchange, unsigned status, int error, const char *why,
	                   const char *hint);
	bool allows_repeated_parameters; /* the first value counts */

	/* Is PATH a health probe?  Probes need no credentials, and run in the server's own
	 * context. */
	bool (*is_probe)(const char *path);
	/* Called for a request that lacks a required client certificate, before any other check.
	 * Return true if it has responded, which it may do only with constant content. */
	bool (*serve_without_certificate)(struct exchange *exchange);
	/* Is PATH served even while the member sheds its clients? */
	bool (*is_diagnostic)(const char *path);

	/* Further places for a token: a header, on any path, and a query parameter, on this API's
	 * paths.  Such a token, and a Bearer token on this API's paths, is ignored while access
	 * control is off. */
	const char *token_header;
	const char *token_parameter;

	/* The sizes of the API's state, which starts zeroed: see http_server_state() and
	 * http_user_state(). */
	size_t server_state_size;
	size_t user_state_size;
	/* Called once a second for each user's context, and once more when
	 * user_context_is_closing() becomes true. */
	void (*tick)(struct user_context *user);
	/* Return true to keep a context that has no exchanges. */
	bool (*is_busy)(struct user_context *user);
	/* Free what the state of USER points to.  Called on any thread, with the handle closed. */
	void (*close)(struct user_context *user);
};

/* Initialize http_api.counters from an array of routes and an array of as many tallies. */
#define HTTP_ROUTES(label, routes, route_tallies)                                                  \
	{                                                                                          \
		.name = (label), .tallies = (route_tallies),                                       \
		.count = sizeof(routes) / sizeof(routes)[0], .rows = (routes),                     \
		.operation = http_route_label, .error = http_status_label                          \
	}

void http_route_label(const void *routes, unsigned row, char *text, size_t size);
const char *http_status_label(unsigned index);

/* Return the state that API keeps for the whole server.  Worker threads share it. */
void *http_server_state(const struct user_context *user, const struct http_api *api);

/* Return the state that API keeps for USER. */
void *http_user_state(const struct user_context *user, const struct http_api *api);

/* Return the handle that acts as the user of EXCHANGE, or NULL if it cannot be opened. */
static inline struct synod *
exchange_synod(const struct exchange *exchange)
{
	return user_context_synod(exchange->user);
}

#endif
