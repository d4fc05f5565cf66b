/* docs/reference/http.md names every route of the door, and every parameter. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

#include "server/gateway/http/head.h"

#define PAGE "docs/reference/http.md"

static const struct {
	unsigned methods;
	const char *path;
	const char *parameters;
} routes[] = {
#define ROUTE(methods, path, is_below, function, parameters, headers, answers)                     \
	{methods, path, parameters},
#include "server/gateway/rest/routes.def"
#undef ROUTE
};

static char page[65536];

static int
read_page(void **state)
{
	FILE *file = fopen(PAGE, "r");

	(void)state;
	if (file == NULL)
		return -1;
	page[fread(page, 1, sizeof page - 1, file)] = '\0';
	return fclose(file);
}

static void
expect(const char *text)
{
	if (strstr(page, text) == NULL)
		fail_msg("%s does not name %s", PAGE, text);
}

static const char *
name_of(unsigned methods)
{
	return methods & METHOD_GET    ? "GET"
	       : methods & METHOD_PUT  ? "PUT"
	       : methods & METHOD_POST ? "POST"
	                               : "DELETE";
}

static void
names_every_route(void **state)
{
	char text[100];

	(void)state;
	for (size_t i = 0; i < sizeof routes / sizeof routes[0]; i++) {
		snprintf(text, sizeof text, "`%s %s", name_of(routes[i].methods), routes[i].path);
		expect(text);
	}
}

static void
names_every_parameter(void **state)
{
	char words[200], text[100];

	(void)state;
	for (size_t i = 0; i < sizeof routes / sizeof routes[0]; i++) {
		char *rest = strcpy(words, routes[i].parameters);
		char *word;

		while ((word = strsep(&rest, " ")) != NULL) {
			snprintf(text, sizeof text, "`%s`", word);
			if (*word != '\0')
				expect(text);
		}
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(names_every_route),
		cmocka_unit_test(names_every_parameter),
	};

	return cmocka_run_group_tests(tests, read_page, NULL);
}
