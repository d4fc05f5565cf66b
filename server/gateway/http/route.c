/* Which function answers a request, and who may ask at all. */
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "server/gateway/http/internal.h"
#include "server/gateway/rest/health.h"
#include "shared/base/check.h"
#include "shared/net/address.h"

struct route {
	unsigned methods;
	const char *path;
	bool is_below;
	void (*function)(struct exchange *exchange);
	const char *parameters;
	const char *headers;
};

static const struct route routes[] = {
#define ROUTE(methods, path, is_below, function, parameters, headers, answers, text)               \
	{methods, path, is_below, function, parameters, headers},
#include "server/gateway/rest/routes.def"
#undef ROUTE
};

/* ---- who may ask ---- */

/* "HOST:PORT" or "HOST" without its port. */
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
is_number(const char *host)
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

/* Is HOST the NAME, or the first of its parts? */
static bool
begins(const char *name, const char *host)
{
	size_t size = strlen(host);

	return size > 0 && strncasecmp(name, host, size) == 0 &&
	       (name[size] == '\0' || name[size] == '.');
}

static char *
whole_name(const char *machine)
{
	const struct addrinfo hints = {.ai_flags = AI_CANONNAME};
	struct addrinfo *found = NULL;
	bool is_known = getaddrinfo(machine, NULL, &hints, &found) == 0 && found->ai_canonname;
	char *name = check_strdup(is_known ? found->ai_canonname : machine);

	if (found != NULL)
		freeaddrinfo(found);
	return name;
}

/* Whoever knows that the machine is called "debian" could call his own server debian.example: what
 * follows has to be right, too. */
static bool
is_machine(struct door *door, const char *host)
{
	char machine[256] = "";

	gethostname(machine, sizeof machine - 1);
	if (begins(machine, host))
		return true;
	if (!begins(host, machine))
		return false;
	if (door->machine == NULL)
		door->machine = whole_name(machine);
	return begins(door->machine, host);
}

/* A page can only have the names that its own server gave it. */
static bool
is_own_host(struct door *door, struct slice field)
{
	char host[ADDRESS_HOST_MAX + 16];

	if (field.bytes == NULL) /* HTTP/1.0, which no browser speaks */
		return true;
	without_port(field, host, sizeof host);
	if (host[0] != '\0' && host[strlen(host) - 1] == '.') /* the same name, fully qualified */
		host[strlen(host) - 1] = '\0';
	return is_number(host) || strcasecmp(host, "localhost") == 0 ||
	       ends_with(host, ".localhost") || strcasecmp(host, door->host) == 0 ||
	       (host[0] != '\0' &&
	        (strcasecmp(host, door->name) == 0 || strcasecmp(host, door->advertised) == 0)) ||
	       is_machine(door, host);
}

static bool
is_own_page(struct slice origin, struct slice host)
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

/* Those who start, stop and route to members seldom have a certificate. */
static bool
is_for_everybody(const char *path)
{
	return strcmp(path, "/livez") == 0 || strcmp(path, "/readyz") == 0;
}

static bool
may_ask(struct exchange *exchange)
{
	struct slice host = exchange->head.host;

	if (exchange->door->tls.needs_certificate && visitor_name(exchange->visitor)[0] == '\0' &&
	    !is_for_everybody(exchange->path)) {
		exchange_refuse(exchange, 403,
		                "this member lets in who shows a client's certificate",
		                "`synod cert issue NAME` makes one: curl --cert NAME.crt --key "
		                "NAME.key --cacert members.crt");
		return false;
	}
	if (!is_own_host(exchange->door, host)) {
		exchange_refuse(
			exchange, 421, "this member does not go by the name in Host",
			"use its address, localhost or its machine's name; for another one, as "
			"that of a proxy, set http_name in its configuration");
		return false;
	}
	if (!is_own_page(head_field(&exchange->head, "origin"), host)) {
		exchange_refuse(exchange, 403, "the request comes from a page of another origin",
		                "let the page's own server ask");
		return false;
	}
	return true;
}

_Static_assert(sizeof routes / sizeof routes[0] <= TALLY_ROUTES, "each has a tally");

const char *
route_name(unsigned row, unsigned *methods)
{
	if (row >= sizeof routes / sizeof routes[0])
		return NULL;
	*methods = routes[row].methods;
	return routes[row].path;
}

/* ---- what is asked for ---- */

/* The path behind that of ROUTE; NULL: it is another one. */
static char *
rest_of(const struct route *candidate, char *path)
{
	size_t size = strlen(candidate->path);

	if (strncmp(path, candidate->path, size) != 0)
		return NULL;
	if (path[size] == '\0' || (path[size] == '/' && candidate->is_below))
		return path + size;
	return strcmp(path + size, "/") == 0 ? path + size + 1 : NULL;
}

/* Who asks for OPTIONS wants to know the methods; HAProxy, unless told otherwise, whether somebody
 * answers. */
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
		exchange_refuse(exchange, 405, "this path does not know that method",
		                "the field Allow names those it knows");
}

static void
answer(struct exchange *exchange)
{
	bool is_for_nobody =
		is_for_everybody(exchange->path) || exchange->head.method == METHOD_OPTIONS;
	unsigned methods = 0;

	exchange_waited(exchange);
	if (!may_ask(exchange) || !health_admits(exchange) ||
	    (!is_for_nobody && !wing_enter(exchange)) || consul_route(exchange, &methods))
		return;
	for (size_t i = 0; i < sizeof routes / sizeof routes[0]; i++) {
		char *rest = rest_of(&routes[i], exchange->path);

		if (rest == NULL)
			continue;
		methods |= routes[i].methods;
		if ((routes[i].methods & exchange->head.method) == 0)
			continue;
		exchange->path = rest;
		exchange->tally = &exchange->door->gate.options.tallies->http[i];
		if (parameters_check(exchange, routes[i].parameters) &&
		    headers_check(exchange, routes[i].headers))
			routes[i].function(exchange);
		return;
	}
	if (methods != 0)
		answer_methods(exchange, methods);
	else
		exchange_refuse(exchange, 404, "there is nothing at this path",
		                "nodes are below /v1/tree; docs/http.md has all requests, and "
		                "docs/consul.md those of Consul's API");
}

void
route(struct exchange *exchange)
{
	synod_trace_use(exchange->trace.text); /* what is asked of the member for it carries that */
	answer(exchange);
	synod_trace_use(NULL);
}
