/* Temporary: linked only until rest/ defines rest_api. */
#include <string.h>

#include "server/gateway/http/internal.h"

static const struct http_route routes[] = {
#define ROUTE(methods, path, is_below, function, parameters, headers, ...) {methods, path, is_below, function, parameters, headers},
#include "server/gateway/rest/routes.def"
};
static struct tally tallies[64];
static bool is_probe(const char *path) { return strcmp(path, "/livez") == 0 || strcmp(path, "/readyz") == 0; }
static bool is_diagnostic(const char *path) { return strncmp(path, "/v1/", 4) != 0 || strcmp(path, "/v1/status") == 0 || strcmp(path, "/v1/members") == 0 || strcmp(path, "/v1/openapi.json") == 0; }
static void dispatch(struct exchange *exchange, unsigned row) { exchange->tally = &exchange->user->client.options.tallies->http[row]; routes[row].handler(exchange); }
const struct http_api rest_api = {.counters = HTTP_ROUTES("http", routes, tallies), .allows_trailing_slash = true, .dispatch = dispatch, .is_probe = is_probe, .is_diagnostic = is_diagnostic, .tick = locks_tick};
const char *route_name(unsigned row, unsigned *methods) { if (row >= rest_api.counters.count) return NULL; *methods = routes[row].methods; return routes[row].path; }
