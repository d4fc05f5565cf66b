/* Consul's API: durations, session IDs, and the route list in
 * docs/compatibility/consul-endpoints.md. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/consul/consul.h"

#define PAGE        "docs/compatibility/consul-endpoints.md"

#define ROUTE_COUNT (sizeof routes / sizeof routes[0])
/* The page describes these once, and names their group in each row. */
#define READ_OPTIONS "dc index wait stale max_stale consistent leader cached "

static const struct route {
	unsigned methods;
	const char *path;
	bool has_suffix;
	const char *parameters;
} routes[] = {
#define CONSUL(methods, path, has_suffix, handler, watch, parameters)                              \
	{methods, path, has_suffix, parameters},
#include "server/gateway/consul/consul.def"
#undef CONSUL
};

/* Write the second cell of the row of ROUTE, with the bars around it. */
static void
format_parameters(const struct route *route, char *text, size_t size)
{
	bool has_options = strncmp(route->parameters, READ_OPTIONS, strlen(READ_OPTIONS)) == 0;
	char *words = strdup(route->parameters + (has_options ? strlen(READ_OPTIONS) : 0));
	char *rest = words, *word;
	FILE *out = fmemopen(text, size, "w");
	const char *comma = has_options ? "," : "";

	fputs(has_options ? "| read options" : "|", out);
	while ((word = strsep(&rest, " ")) != NULL) {
		if (word[0] == '\0')
			continue;
		fprintf(out, word[0] == '!' ? "%s ~~`%s`~~" : "%s `%s`", comma,
		        word + (word[0] == '!'));
		comma = ",";
	}
	fputs(" |", out);
	fclose(out);
	free(words);
}

static void
check_row(const char *page, const struct route *route)
{
	const char *method = route->methods & METHOD_PUT   ? "PUT"
	                     : route->methods & METHOD_GET ? "GET"
	                                                   : "DELETE";
	char start[100], cell[300];
	const char *row = page;

	snprintf(start, sizeof start, "\n| `%s %s%s", method, route->path,
	         route->has_suffix ? "/" : "`");
	format_parameters(route, cell, sizeof cell);
	/* A suffix is a placeholder in capitals; anything else is a longer route. */
	while ((row = strstr(row, start)) != NULL) {
		row += strlen(start);
		if ((!route->has_suffix || (*row >= 'A' && *row <= 'Z')) &&
		    strncmp(row + strcspn(row, "|"), cell, strlen(cell)) == 0)
			return;
	}
	fail_msg("%s needs the row%s%s %s", PAGE, start, route->has_suffix ? "NAME`" : "", cell);
}

static void
manual_lists_every_route(void **state)
{
	static char page[65536];
	FILE *file = fopen(PAGE, "r");
	size_t rows = 0;

	(void)state;
	assert_non_null(file);
	page[fread(page, 1, sizeof page - 1, file)] = '\0';
	fclose(file);
	for (size_t i = 0; i < ROUTE_COUNT; i++)
		check_row(page, &routes[i]);
	for (const char *at = page; (at = strstr(at, "\n| `")) != NULL; at++)
		rows += strncmp(at + 4 + strspn(at + 4, "GETPUDL"), " /v1/", 5) == 0;
	assert_int_equal(rows, ROUTE_COUNT);
}

static void
parses_durations(void **state)
{
	static const struct {
		const char *text;
		uint64_t milliseconds;
	} good[] = {{"10s", 10000},      {"1m30s", 90000},     {"1.5h", 5400000}, {"250ms", 250},
	            {"1500000us", 1500}, {"86400s", 86400000}, {"0", 0},          {"0s", 0}};
	static const char *const bad[] = {"",     "10",    "s",  "10 s", "-1s",
	                                  "10s5", "1..5s", "1d", ".s"};
	uint64_t milliseconds;

	(void)state;
	for (size_t i = 0; i < sizeof good / sizeof good[0]; i++) {
		assert_true(consul_parse_duration(good[i].text, &milliseconds));
		assert_int_equal(milliseconds, good[i].milliseconds);
	}
	for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
		if (consul_parse_duration(bad[i], &milliseconds))
			fail_msg("'%s' is read as a duration", bad[i]);
}

static void
stored_numbers_out_of_range_count_as_absent(void **state)
{
	static const uint64_t expected[] = {30000, 9007199254740991, 0, 0, 0, 0, 0};
	cJSON *values = cJSON_Parse("[30000, 9007199254740991, -1, 1e19, 1e999, \"5\"]");

	(void)state;
	for (size_t i = 0; i < sizeof expected / sizeof expected[0]; i++)
		assert_int_equal(consul_stored_number(cJSON_GetArrayItem(values, (int)i)),
		                 expected[i]);
	cJSON_Delete(values);
}

static void
session_ids_encode_leases(void **state)
{
	static const uint64_t leases[] = {1, 4711, UINT64_C(0x123456789abcdef0), UINT64_MAX};
	char name[SESSION_ID_SIZE];

	(void)state;
	for (size_t i = 0; i < sizeof leases / sizeof leases[0]; i++) {
		consul_session_id(leases[i], name);
		assert_int_equal(strlen(name), 36);
		assert_true(consul_session_lease(name) == leases[i]);
	}
	name[0] = 'x';
	assert_true(consul_session_lease(name) == 0);
	assert_true(consul_session_lease("") == 0);
	assert_true(consul_session_lease("6b29fc40-ca47-1067-b31d-00dd010662da") == 0);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(manual_lists_every_route),
		cmocka_unit_test(parses_durations),
		cmocka_unit_test(stored_numbers_out_of_range_count_as_absent),
		cmocka_unit_test(session_ids_encode_leases),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
