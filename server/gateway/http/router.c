/*
 * Checks and routes requests.
 *
 * A browser would send any web page's requests to a member on its machine.  So a request is
 * rejected if it comes from a page of another origin, or if its Host header could be the result of
 * DNS rebinding (host_names.c).  A valid token makes any Host acceptable: a browser never adds one
 * by itself, and a page that knows a token gains nothing from the browser.
 */
#include "server/gateway/http/router.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "client/internal/local.h"
#include "server/base/ip_network.h"
#include "server/gateway/http/api.h"
#include "server/gateway/http/authentication.h"
#include "server/gateway/http/connection.h"
#include "server/gateway/http/host_names.h"
#include "server/gateway/http/parameters.h"
#include "server/gateway/http/server.h"
#include "server/gateway/http/shedding.h"

/* ---- admission ---- */

static bool
is_same_origin(struct slice origin, struct slice host)
{
	static const char *const schemes[] = {"http://", "https://"};

	if (origin.bytes == NULL)
		return true;
	for (size_t i = 0; i < 2; i++) {
		size_t size = strlen(schemes[i]);

		if (origin.size == size + host.size && host.size > 0 &&
		    strncasecmp((const char *)origin.bytes, schemes[i], size) == 0 &&
		    strncasecmp((const char *)origin.bytes + size, (const char *)host.bytes,
		                host.size) == 0)
			return true;
	}
	return false;
}

static bool
is_probe(const struct exchange *exchange)
{
	for (const struct http_api *const *api = exchange->user->server->apis; *api != NULL; api++)
		if ((*api)->is_probe != NULL && (*api)->is_probe(exchange->path))
			return true;
	return false;
}

static bool
needs_user(const struct exchange *exchange)
{
	return !is_probe(exchange) && exchange->head.method != METHOD_OPTIONS;
}

/* The clients of an agent may be on any host, even if it connects over loopback. */
bool
router_awaits_access_control(const struct exchange *exchange)
{
	char ip[CLIENT_IP_SIZE];

	if (!gateway_refuses_uncertified(&exchange->user->server->gateway) ||
	    http_connection_certificate_name(exchange->connection)[0] != '\0')
		return false;
	exchange_client_ip(exchange, ip);
	return !ip_host_is_loopback(ip) || head_count(&exchange->head, "x-synod-agent") > 0;
}

static void
demand_certificate(struct exchange *exchange, const char *message)
{
	if (exchange->api == NULL || exchange->api->serve_without_certificate == NULL ||
	    !exchange->api->serve_without_certificate(exchange))
		exchange_refuse(exchange, 403, message,
		                "create one with `synod cert issue NAME`, then use curl --cert "
		                "NAME.crt --key NAME.key --cacert members.crt");
}

/* Returns false if EXCHANGE has been refused. */
static bool
check_certificate(struct exchange *exchange)
{
	const struct http_server *server = exchange->user->server;

	if (server->tls.needs_certificate &&
	    http_connection_certificate_name(exchange->connection)[0] == '\0')
		demand_certificate(exchange, "this member requires a client certificate");
	else if (!router_awaits_access_control(exchange))
		return true;
	else if (gateway_knows_access_mode(&server->gateway))
		demand_certificate(exchange, UNCERTIFIED_REFUSAL);
	else
		exchange_fail(exchange, SYNOD_RETRY, readiness_text(READINESS_CATCHING_UP));
	return false;
}

static bool
is_allowed(struct exchange *exchange, bool is_trusted_host)
{
	struct slice host = exchange->head.host;

	if (!is_probe(exchange) && !check_certificate(exchange))
		return false;
	if (!is_trusted_host && !(needs_user(exchange) && authentication_has_token(exchange))) {
		exchange_refuse(exchange, 421,
		                "the Host header is not a name of this member or agent",
		                "use its IP address, its host name or localhost; to allow another "
		                "name, such as a proxy's, set http_name in the member's "
		                "configuration. " HOST_BROWSER_ADVICE);
		return false;
	}
	if (!is_same_origin(head_field(&exchange->head, "origin"), host)) {
		exchange_refuse(exchange, 403, "cross-origin requests are not allowed",
		                "send the request from the web application's server");
		return false;
	}
	return true;
}

/* ---- routing ---- */

void
http_route_label(const void *routes, unsigned row, char *text, size_t size)
{
	const struct http_route *route = (const struct http_route *)routes + row;
	const char *method = (route->methods & METHOD_GET) != 0    ? "GET"
	                     : (route->methods & METHOD_PUT) != 0  ? "PUT"
	                     : (route->methods & METHOD_POST) != 0 ? "POST"
	                                                           : "DELETE";

	snprintf(text, size, "%s %s", method, route->path);
}

/* Return how many bytes of PATH the route consumes; 0 if it does not match. */
static size_t
match(const struct http_api *api, const struct http_route *route, const char *path)
{
	size_t size = strlen(route->path);

	if (strncmp(path, route->path, size) != 0)
		return 0;
	if (path[size] == '\0' || (path[size] == '/' && route->is_prefix))
		return size;
	return api->allows_trailing_slash && strcmp(path + size, "/") == 0 ? size + 1 : 0;
}

static unsigned
methods_of(const struct http_api *api, const char *path)
{
	const struct http_route *routes = api->counters.rows;
	unsigned methods = 0;

	for (unsigned row = 0; row < api->counters.count; row++)
		if (match(api, &routes[row], path) > 0)
			methods |= routes[row].methods;
	return methods;
}

bool
router_api_has(const struct http_api *api, const char *path)
{
	return methods_of(api, path) != 0;
}

const struct http_api *
router_find_api(const struct http_server *server, const char *path, unsigned method)
{
	const struct http_api *first = NULL;

	for (const struct http_api *const *api = server->apis; *api != NULL; api++) {
		unsigned methods = methods_of(*api, path);

		if ((methods & method) != 0)
			return *api;
		if (first == NULL && methods != 0)
			first = *api;
	}
	return first;
}

/* A health check must not write with the address of a member.  Some of Consul's writes accept GET,
 * so the route decides, and not the method. */
static bool
admits_health_check(struct exchange *exchange, const struct http_route *route)
{
	if (head_count(&exchange->head, "synod-check") == 0 ||
	    (route->methods & ~(METHOD_GET | METHOD_HEAD)) == 0)
		return true;
	exchange_refuse(exchange, 403, "health checks may only read from a member",
	                "check a route such as /readyz");
	return false;
}

/* Return true if API has taken EXCHANGE.  Otherwise add to METHODS those that its path allows. */
static bool
try_api(const struct http_api *api, struct exchange *exchange, unsigned *methods)
{
	const struct http_route *routes = api->counters.rows;

	for (unsigned row = 0; row < api->counters.count; row++) {
		const struct http_route *route = &routes[row];
		size_t size = match(api, route, exchange->path);

		if (size == 0)
			continue;
		*methods |= route->methods;
		if ((route->methods & exchange->head.method) == 0)
			continue;
		exchange->path += size;
		exchange->tally = &api->counters.tallies[row];
		if (!admits_health_check(exchange, route))
			return true;
		if (route->parameters != NULL && (!parameters_check(exchange, route->parameters) ||
		                                  !headers_check(exchange, route->headers)))
			return true;
		if (api->dispatch != NULL)
			api->dispatch(exchange, row);
		else
			route->handler(exchange);
		return true;
	}
	return false;
}

/* OPTIONS gets a success, because HAProxy uses it for health checks by default. */
static void
answer_methods(struct exchange *exchange, unsigned methods)
{
	static const char *const names[] = {"GET", "HEAD", "PUT", "POST", "DELETE", "OPTIONS"};
	char allowed[64] = "";

	methods |= METHOD_OPTIONS;
	for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
		if ((methods & 1u << i) != 0)
			snprintf(allowed + strlen(allowed), sizeof allowed - strlen(allowed),
			         "%s%s", allowed[0] ? ", " : "", names[i]);
	exchange_field(exchange, "Allow", allowed);
	if (exchange->head.method == METHOD_OPTIONS)
		exchange_answer(exchange, 204, NULL, (struct slice){NULL, 0});
	else
		exchange_refuse(exchange, 405, "this method is not allowed on this path",
		                "the Allow header lists the supported methods");
}

static bool
is_redirected(struct exchange *exchange)
{
	for (const struct http_api *const *api = exchange->user->server->apis; *api != NULL; api++)
		if ((*api)->redirect != NULL && (exchange->api == NULL || exchange->api == *api) &&
		    (*api)->redirect(exchange))
			return true;
	return false;
}

static void
route_request(struct exchange *exchange)
{
	unsigned methods = 0;

	for (const struct http_api *const *api = exchange->user->server->apis; *api != NULL; api++)
		if (try_api(*api, exchange, &methods))
			return;
	if (methods != 0)
		answer_methods(exchange, methods);
	else
		exchange_refuse(exchange, 404, "no such endpoint",
		                "nodes are under /v1/tree; see docs/reference/http.md for all "
		                "endpoints, and "
		                "docs/compatibility/consul.md for the Consul API");
}

static void
admit_request(struct exchange *exchange)
{
	bool is_trusted_host = host_is_trusted(exchange->user->server, &exchange->head);

	exchange_waited(exchange);
	if (!is_allowed(exchange, is_trusted_host) || is_redirected(exchange) ||
	    !shedding_admits(exchange) || (needs_user(exchange) && !authenticate(exchange)))
		return;
	if (is_trusted_host)
		route_request(exchange);
	else
		authentication_verify(exchange, route_request);
}

void
router_dispatch(struct exchange *exchange)
{
	handle_use_trace(&exchange->trace); /* calls to the member carry the trace */
	admit_request(exchange);
	synod_trace_use(NULL);
}
