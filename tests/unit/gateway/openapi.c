/* docs/openapi.json has every route of the door, with its parameters, header fields and statuses,
 * and nothing else. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cjson/cJSON.h>
#include <cmocka.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/http/head.h"

#define PAGE "docs/openapi.json"

static const struct route {
	unsigned methods;
	const char *path;
	bool is_below;
	const char *parameters, *headers, *answers;
} routes[] = {
#define ROUTE(methods, path, is_below, function, parameters, headers, answers)                     \
	{methods, path, is_below, parameters, headers, answers},
#include "server/gateway/rest/routes.def"
#undef ROUTE
};

static const struct {
	const char *name, *form;
} parameters[] = {
#define PARAMETER(name, form) {#name, #form},
#include "server/gateway/http/parameters.def"
};

static const struct {
	unsigned number;
	const char *text;
} statuses[] = {
#define STATUS(number, reason, text) {number, text},
#include "server/gateway/http/statuses.def"
};

static const struct {
	const char *name;
	unsigned method;
} methods[] = {
	{"get", METHOD_GET}, {"put", METHOD_PUT}, {"post", METHOD_POST}, {"delete", METHOD_DELETE}};

static cJSON *page;

static int
read_page(void **state)
{
	static char text[1 << 18];
	FILE *file = fopen(PAGE, "r");

	(void)state;
	if (file == NULL)
		return -1;
	text[fread(text, 1, sizeof text - 1, file)] = '\0';
	page = cJSON_Parse(text);
	return fclose(file) != 0 || page == NULL;
}

static int
free_page(void **state)
{
	(void)state;
	cJSON_Delete(page);
	return 0;
}

static const cJSON *
get(const cJSON *object, const char *name)
{
	return cJSON_GetObjectItemCaseSensitive(object, name);
}

/* What ITEM refers to, if it does: "#/components/KIND/NAME". */
static const cJSON *
resolve(const cJSON *item)
{
	const char *reference = cJSON_GetStringValue(get(item, "$ref"));
	char words[200], *kind, *name;

	if (reference == NULL)
		return item;
	snprintf(words, sizeof words, "%s", reference);
	name = strrchr(words, '/');
	*name++ = '\0';
	kind = strrchr(words, '/') + 1;
	item = get(get(get(page, "components"), kind), name);
	if (item == NULL)
		fail_msg("%s: nothing is at %s", PAGE, reference);
	return item;
}

/* The console is for browsers. */
static bool
is_for_programs(const struct route *route)
{
	return route->path[1] != '\0' && strncmp(route->path, "/console", 8) != 0;
}

/* NAMES, which have blanks before them, have every one of WORDS, and no other. */
static void
assert_same(const char *where, const char *what, const char *names, const char *words)
{
	char copy[400], *rest = copy, *word, wanted[100];
	size_t size = 0;

	snprintf(copy, sizeof copy, "%s", words);
	while ((word = strsep(&rest, " ")) != NULL) {
		if (*word == '\0')
			continue;
		snprintf(wanted, sizeof wanted, " %s ", word);
		if (strstr(names, wanted) == NULL)
			fail_msg("%s: %s lacks the %s %s", PAGE, where, what, word);
		size += strlen(word) + 1;
	}
	if (size + 1 != strlen(names) && strlen(names) > 1)
		fail_msg("%s: %s has the %ss%sbut the door knows: %s", PAGE, where, what, names,
		         words);
}

static void
assert_form(const cJSON *parameter)
{
	const char *name = cJSON_GetStringValue(get(parameter, "name"));
	const char *type = cJSON_GetStringValue(get(get(parameter, "schema"), "type"));
	static const char *const forms[][2] = {{"FLAG", "boolean"},
	                                       {"NUMBER", "integer"},
	                                       {"SECONDS", "number"},
	                                       {"TEXT", "string"}};

	for (size_t i = 0; i < sizeof parameters / sizeof parameters[0]; i++)
		for (size_t j = 0; j < 4 && strcmp(parameters[i].name, name) == 0; j++)
			if (strcmp(parameters[i].form, forms[j][0]) == 0)
				assert_string_equal(type, forms[j][1]);
}

/* Of the parameters in PLACE. */
static void
list_names(const cJSON *operation, const char *place, char *names, size_t size)
{
	const cJSON *item;

	snprintf(names, size, " ");
	cJSON_ArrayForEach(item, get(operation, "parameters"))
	{
		const cJSON *parameter = resolve(item);
		size_t used = strlen(names);

		if (strcmp(cJSON_GetStringValue(get(parameter, "in")), place) != 0)
			continue;
		assert_form(parameter);
		snprintf(names + used, size - used, "%s ",
		         cJSON_GetStringValue(get(parameter, "name")));
	}
}

static void
compare(const char *where, const cJSON *operation, const struct route *route)
{
	char names[400];
	const cJSON *answer;

	list_names(operation, "query", names, sizeof names);
	assert_same(where, "parameter", names, route->parameters);
	list_names(operation, "header", names, sizeof names);
	assert_same(where, "header", names, route->headers);
	snprintf(names, sizeof names, " ");
	cJSON_ArrayForEach(answer, get(operation, "responses"))
	{
		size_t used = strlen(names);

		resolve(answer);
		if (strcmp(answer->string, "default") != 0)
			snprintf(names + used, sizeof names - used, "%s ", answer->string);
	}
	assert_same(where, "status", names, route->answers);
	assert_non_null(get(get(operation, "responses"), "default"));
}

/* The page's word for what ROUTE leads to. */
static const cJSON *
find_path(const struct route *route, const char *method)
{
	size_t size = strlen(route->path);
	const cJSON *path;

	cJSON_ArrayForEach(path, get(page, "paths"))
	{
		const char *rest = path->string + size;

		if (strncmp(path->string, route->path, size) == 0 &&
		    (route->is_below ? strncmp(rest, "/{", 2) == 0 : *rest == '\0') &&
		    get(path, method) != NULL)
			return path;
	}
	fail_msg("%s lacks %s %s%s", PAGE, method, route->path, route->is_below ? "/{...}" : "");
	return NULL;
}

static void
has_every_route(void **state)
{
	char where[200];

	(void)state;
	for (size_t i = 0; i < sizeof routes / sizeof routes[0]; i++) {
		for (size_t j = 0; is_for_programs(&routes[i]) && j < 4; j++) {
			const cJSON *path;

			if ((routes[i].methods & methods[j].method) == 0)
				continue;
			path = find_path(&routes[i], methods[j].name);
			snprintf(where, sizeof where, "%s %s", methods[j].name, path->string);
			compare(where, get(path, methods[j].name), &routes[i]);
		}
	}
}

static bool
leads_to(const struct route *route, const char *path, unsigned method)
{
	size_t size = strlen(route->path);

	return (route->methods & method) != 0 && strncmp(path, route->path, size) == 0 &&
	       (path[size] == '\0' || (route->is_below && strncmp(path + size, "/{", 2) == 0));
}

static void
has_nothing_else(void **state)
{
	const cJSON *path, *operation;

	(void)state;
	cJSON_ArrayForEach(path, get(page, "paths"))
	{
		cJSON_ArrayForEach(operation, path)
		{
			unsigned method = 0;
			bool is_known = false;

			for (size_t i = 0; i < 4; i++)
				if (strcmp(methods[i].name, operation->string) == 0)
					method = methods[i].method;
			for (size_t i = 0; i < sizeof routes / sizeof routes[0]; i++)
				is_known |= leads_to(&routes[i], path->string, method);
			if (!is_known)
				fail_msg("%s: the door knows no %s %s", PAGE, operation->string,
				         path->string);
		}
	}
}

static void
says_what_every_error_means(void **state)
{
	const cJSON *error = get(get(get(page, "components"), "responses"), "Error");
	const char *description = cJSON_GetStringValue(get(error, "description"));
	char text[200];

	(void)state;
	for (size_t i = 0; i < sizeof statuses / sizeof statuses[0]; i++) {
		snprintf(text, sizeof text, "%u: %s", statuses[i].number, statuses[i].text);
		if (statuses[i].text[0] != '\0' && strstr(description, text) == NULL)
			fail_msg("%s: the description of errors lacks \"%s\"", PAGE, text);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(has_every_route),
		cmocka_unit_test(has_nothing_else),
		cmocka_unit_test(says_what_every_error_means),
	};

	return cmocka_run_group_tests(tests, read_page, free_page);
}
