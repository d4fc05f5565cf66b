/* Which paths change most. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "client/cli/cluster/hot.h"

static void
the_most_frequent_come_first(void **state)
{
	const struct synod_change changes[] = {
		{.path = "/b"},   {.path = "/a"},   {.path = "/b"},         {.path = "/q/1"},
		{.path = "/a"},   {.path = "/b"},   {.path = "/q/2"},       {.path = "/q/3"},
		{.path = "/q/4"}, {.path = "/one"}, {.path = "/q/4/below"},
	};
	const struct {
		const char *path;
		size_t count;
	} expected[] = {{"/q/...", 4}, {"/b", 3}, {"/a", 2}, {"/one", 1}, {"/q/4/below", 1}};
	struct hot hot;

	(void)state;
	hot_count(&hot, changes, sizeof changes / sizeof *changes);
	assert_int_equal(hot.count, sizeof expected / sizeof *expected);
	for (size_t i = 0; i < hot.count; i++) {
		assert_string_equal(hot.paths[i].path, expected[i].path);
		assert_int_equal(hot.paths[i].count, expected[i].count);
	}
	hot_fini(&hot);
}

static void
nothing_is_hot_where_nothing_changes(void **state)
{
	struct hot hot;

	(void)state;
	hot_count(&hot, NULL, 0);
	assert_int_equal(hot.count, 0);
	hot_fini(&hot);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_most_frequent_come_first),
		cmocka_unit_test(nothing_is_hot_where_nothing_changes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
