/* docs/reference/http.md names every route of the API; openapi.c checks the parameters. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

#define PAGE "docs/reference/http.md"

static const char *const paths[] = {
#define ROUTE(methods, path, is_below, function, parameters, headers, answers) path,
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
names_every_route(void **state)
{
	char text[100];

	(void)state;
	for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
		snprintf(text, sizeof text, "`%s", paths[i]);
		if (strstr(paths[i], "/console") == NULL && strstr(page, text) == NULL)
			fail_msg("%s does not name %s", PAGE, paths[i]);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(names_every_route),
	};

	return cmocka_run_group_tests(tests, read_page, NULL);
}
