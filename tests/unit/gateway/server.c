/* The HTTP server with two made-up APIs: routing, credentials, and the state that each API keeps.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <arpa/inet.h>
#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/gateway/http/api.h"
#include "server/gateway/http/server.h"

static const struct http_api first_api, second_api;
static struct http_server *server;
static atomic_uint closed_requests;

static const char *
or_dash(const char *text)
{
	return text != NULL ? text : "-";
}

static void
count_request(struct exchange *exchange, const struct http_api *api)
{
	const struct client_identity *identity = &exchange->user->client.identity;
	unsigned *of_user = http_user_state(exchange->user, api);
	unsigned *of_server = http_server_state(exchange->user, api);
	char text[200];

	snprintf(text, sizeof text, "[%s] %s:%s:%s user=%u server=%u", exchange->path,
	         or_dash(identity->user), or_dash(identity->password), or_dash(identity->token),
	         ++*of_user, ++*of_server);
	exchange_answer(exchange, 200, "text/plain", slice_of(text));
}

static void
first_get(struct exchange *exchange)
{
	count_request(exchange, &first_api);
}

static void
large_get(struct exchange *exchange)
{
	if (worker_is_needed(exchange, INLINE_ITEMS_MAX + 1))
		worker_submit(exchange, large_get);
	else
		count_request(exchange, &first_api);
}

static bool
first_is_probe(const char *path)
{
	return strcmp(path, "/probe") == 0;
}

static void
second_dispatch(struct exchange *exchange, unsigned row)
{
	(void)row;
	count_request(exchange, &second_api);
}

static void
second_close(struct user_context *user)
{
	closed_requests += *(unsigned *)http_user_state(user, &second_api);
}

static const struct http_route first_routes[] = {
	{METHOD_GET, "/one", false, first_get, "limit", ""},
	{METHOD_GET, "/probe", false, first_get, "", ""},
	{METHOD_GET, "/large", false, large_get, "", ""},
};
static const struct http_route second_routes[] = {
	{METHOD_GET, "/two", true, NULL, NULL, NULL},
	{METHOD_PUT, "/one", false, NULL, NULL, NULL},
};
static struct tally first_tallies[3], second_tallies[2];

static const struct http_api first_api = {
	.counters = HTTP_ROUTES("first", first_routes, first_tallies),
	.allows_trailing_slash = true,
	.is_probe = first_is_probe,
	.server_state_size = sizeof(unsigned),
	.user_state_size = sizeof(unsigned),
};
static const struct http_api second_api = {
	.counters = HTTP_ROUTES("second", second_routes, second_tallies),
	.dispatch = second_dispatch,
	.token_header = "x-token",
	.token_parameter = "token",
	.server_state_size = sizeof(unsigned),
	.user_state_size = sizeof(unsigned),
	.close = second_close,
};

/* No route calls the library, so there is no member. */
static int
start(void **state)
{
	static const struct http_api *const apis[] = {&first_api, &second_api, NULL};
	static atomic_bool has_access_control;
	const struct http_server_options options = {
		.address = "127.0.0.1:0", .name = "", .apis = apis};
	const struct gateway_options gateway = {.has_access_control = &has_access_control,
	                                        .connections_max = 100};
	char why[200];

	(void)state;
	closed_requests = 0;
	return http_server_open(&options, &gateway, &server, why, sizeof why);
}

static int
stop(void **state)
{
	(void)state;
	if (server != NULL)
		http_server_close(server);
	return 0;
}

/* Send "METHOD PATH" with HEADERS, and check that the response contains EXPECTED. */
static void
expect(const char *request, const char *headers, const char *expected)
{
	const struct sockaddr_in address = {
		.sin_family = AF_INET,
		.sin_port = htons((uint16_t)strtoul(strrchr(server->address, ':') + 1, NULL, 10)),
		.sin_addr.s_addr = htonl(INADDR_LOOPBACK),
	};
	int descriptor = socket(AF_INET, SOCK_STREAM, 0);
	char response[2000] = "";
	size_t size = 0;
	ssize_t got;

	if (descriptor < 0)
		abort();
	assert_int_equal(connect(descriptor, (const struct sockaddr *)&address, sizeof address), 0);
	dprintf(descriptor, "%s HTTP/1.0\r\n%s\r\n", request, headers);
	while ((got = read(descriptor, response + size, sizeof response - 1 - size)) > 0)
		size += (size_t)got;
	close(descriptor);
	if (strstr(response, expected) == NULL)
		fail_msg("%s: no '%s' in: %s", request, expected, response);
}

#define ANN "Authorization: Basic YW5uOnNlY3JldA==\r\n"

static void
routes_across_apis(void **state)
{
	char label[40];

	(void)state;
	expect("GET /one/", "", "[] anonymous");
	expect("GET /one/x", "", "HTTP/1.1 404");
	expect("GET /one?other", "", "other is not a parameter");
	expect("GET /two/a/b?other", "", "[/a/b] anonymous");
	expect("PUT /one", "", "HTTP/1.1 200");
	expect("PUT /one/", "", "Allow: GET, OPTIONS");
	expect("DELETE /one", "", "Allow: GET, PUT, OPTIONS");
	second_api.counters.operation(second_api.counters.rows, 1, label, sizeof label);
	assert_string_equal(label, "PUT /one");
}

static void
each_api_has_state_per_server_and_per_user(void **state)
{
	(void)state;
	expect("GET /one", ANN, "user=1 server=1");
	expect("GET /one", ANN, "user=2 server=2");
	expect("GET /one", "", "user=1 server=3");
	expect("GET /two", ANN, "user=1 server=1");
	expect("GET /two", "", "user=1 server=2");
	expect("GET /probe", ANN, "-:-:- user=1 server=4");
	expect("GET /large", ANN, "ann:secret:- user=1 server=5"); /* the worker's context */
	http_server_close(server);
	server = NULL;
	assert_int_equal(closed_requests, 2);
}

static void
reads_each_kind_of_credentials(void **state)
{
	(void)state;
	expect("GET /one", ANN, "ann:secret:-");
	expect("GET /one", "Authorization: basic YW5uOnNlY3JldA\r\n", "ann:secret:- user=2");
	expect("GET /one", "Authorization: Basic YW5uOnMAZQ==\r\n", "HTTP/1.1 401"); /* has a NUL */
	expect("GET /one", "Authorization: Basic YW5u*nNl\r\n", "HTTP/1.1 401");
	expect("GET /large", "Authorization: Bearer t\r\n", "-:-:t");
	expect("GET /two", "Authorization: Bearer t\r\n", "anonymous:t:-");
	expect("GET /one", "X-Token: t\r\n", "anonymous:t:-");
	expect("GET /two?token=t", "", "anonymous:t:-");
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(routes_across_apis, start, stop),
		cmocka_unit_test_setup_teardown(each_api_has_state_per_server_and_per_user, start,
	                                        stop),
		cmocka_unit_test_setup_teardown(reads_each_kind_of_credentials, start, stop),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
