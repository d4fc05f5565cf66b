/*
 * Checks and routes requests.
 *
 * A browser would send any web page's requests to a member on its machine.  So a request is
 * rejected if it comes from a page of another origin, or if its Host header is not one of this
 * server's names, which defeats DNS rebinding.
 */
#include "server/gateway/http/router.h"

#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "server/gateway/http/api.h"
#include "server/gateway/http/authentication.h"
#include "server/gateway/http/connection.h"
#include "server/gateway/http/parameters.h"
#include "server/gateway/http/server.h"
#include "server/gateway/http/shedding.h"
#include "shared/base/check.h"
#include "shared/net/address.h"

/* ---- admission ---- */

/* Copy the host of "HOST:PORT" or "HOST". */
static void
without_port(struct slice text, char *host, size_t size)
{
	struct address address;
	char *colon;

	snprintf(host, size, "%.*s", (int)text.size, text.size > 0 ? (const char *)text.bytes : "");
	if (address_parse(host, &address) == SYNOD_OK) {
		snprintf(host, size, "%s", address.host);
		return;
	}
	colon = strrchr(host, ':');
	if (host[0] != '[' && colon != NULL)
		*colon = '\0';
}

static bool
is_ip_address(const char *host)
{
	struct address address;
	char text[ADDRESS_HOST_MAX + 8];

	snprintf(text, sizeof text, strchr(host, ':') && host[0] != '[' ? "[%s]:1" : "%s:1", host);
	return address_parse(text, &address) == SYNOD_OK && address.is_number;
}

static bool
ends_with(const char *text, const char *end)
{
	size_t size = strlen(text), end_size = strlen(end);

	return size >= end_size && strcasecmp(text + size - end_size, end) == 0;
}

/* Is HOST equal to NAME, or to its leading labels? */
static bool
has_labels(const char *name, const char *host)
{
	size_t size = strlen(host);

	return size > 0 && strncasecmp(name, host, size) == 0 &&
	       (name[size] == '\0' || name[size] == '.');
}

static char *
lookup_fqdn(const char *machine)
{
	const struct addrinfo hints = {.ai_flags = AI_CANONNAME};
	struct addrinfo *found = NULL;
	bool is_known = getaddrinfo(machine, NULL, &hints, &found) == 0 && found->ai_canonname;
	char *name = check_strdup(is_known ? found->ai_canonname : machine);

	if (found != NULL)
		freeaddrinfo(found);
	return name;
}

/* A matching first label is not enough: for a machine called "debian", an attacker could use
 * debian.example. */
static bool
is_machine(struct http_server *server, const char *host)
{
	char machine[256] = "";

	gethostname(machine, sizeof machine - 1);
	if (has_labels(machine, host))
		return true;
	if (!has_labels(host, machine))
		return false;
	if (server->fqdn == NULL)
		server->fqdn = lookup_fqdn(machine);
	return has_labels(server->fqdn, host);
}

/* Accept only names that an attacker's DNS server cannot control. */
static bool
is_own_host(struct http_server *server, struct slice field)
{
	char host[ADDRESS_HOST_MAX + 16];

	if (field.bytes == NULL) /* HTTP/1.0, which no browser uses */
		return true;
	without_port(field, host, sizeof host);
	if (host[0] != '\0' && host[strlen(host) - 1] == '.') /* the same name, fully qualified */
		host[strlen(host) - 1] = '\0';
	return is_ip_address(host) || strcasecmp(host, "localhost") == 0 ||
	       ends_with(host, ".localhost") || strcasecmp(host, server->host) == 0 ||
	       (host[0] != '\0' && (strcasecmp(host, server->name) == 0 ||
	                            strcasecmp(host, server->advertised) == 0)) ||
	       is_machine(server, host);
}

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
is_allowed(struct exchange *exchange)
{
	struct http_server *server = exchange->user->server;
	struct slice host = exchange->head.host;

	if (server->tls.needs_certificate &&
	    http_connection_certificate_name(exchange->connection)[0] == '\0' &&
	    !is_probe(exchange)) {
		exchange_refuse(exchange, 403, "this member requires a client certificate",
		                "create one with `synod cert issue NAME`, then use curl --cert "
		                "NAME.crt --key "
		                "NAME.key --cacert members.crt");
		return false;
	}
	if (!is_own_host(server, host)) {
		exchange_refuse(
			exchange, 421, "the Host header is not a name of this member",
			"use the member's IP address, its host name or localhost; to allow another "
			"name, such as a proxy's, set http_name in its configuration");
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

bool
router_api_has(const struct http_api *api, const char *path)
{
	const struct http_route *routes = api->counters.rows;

	for (unsigned row = 0; row < api->counters.count; row++)
		if (match(api, &routes[row], path) > 0)
			return true;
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

static void
route_request(struct exchange *exchange)
{
	bool needs_user = !is_probe(exchange) && exchange->head.method != METHOD_OPTIONS;
	unsigned methods = 0;

	exchange_waited(exchange);
	if (!is_allowed(exchange) || !shedding_admits(exchange) ||
	    (needs_user && !authenticate(exchange)))
		return;
	for (const struct http_api *const *api = exchange->user->server->apis; *api != NULL; api++)
		if (try_api(*api, exchange, &methods))
			return;
	if (methods != 0)
		answer_methods(exchange, methods);
	else
		exchange_refuse(exchange, 404, "no such endpoint",
		                "nodes are under /v1/tree; see docs/http.md for all endpoints, and "
		                "docs/consul.md for the Consul API");
}

void
router_dispatch(struct exchange *exchange)
{
	synod_trace_use(exchange->trace.text); /* calls to the member carry the trace */
	route_request(exchange);
	synod_trace_use(NULL);
}
