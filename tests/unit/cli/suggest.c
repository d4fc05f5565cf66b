/* Guesses for mistyped commands. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <unistd.h>

#include "client/cli/util/suggest.h"

static const char *const names[] = {"get",    "set",    "put",    "delete",
                                    "status", "export", "import", NULL};

static void
finds_the_nearest_name(void **state)
{
	(void)state;
	assert_string_equal(suggest("stauts", names), "status");
	assert_string_equal(suggest("delte", names), "delete");
	assert_string_equal(suggest("exprot", names), "export");
	assert_string_equal(suggest("ge", names), "get");
}

static void
does_not_guess_wildly(void **state)
{
	(void)state;
	assert_null(suggest("frobnicate", names));
	assert_null(suggest("xy", names));
	assert_null(suggest("quit", names)); /* put */
	assert_null(suggest("", names));
	assert_null(suggest("a word far longer than any command could ever be", names));
}

static void
never_guesses_the_word_itself(void **state)
{
	static const char *const services[] = {"w1", "w2", "w3", NULL};

	(void)state;
	assert_null(suggest("w2", services));
	assert_null(suggest("w3", services));
	assert_string_equal(suggest("w4", services), "w1");
}

static void
knows_which_command_takes_a_subtree(void **state)
{
	static const char *const options[] = {"prefix", "recursive", "recurse", "r", "R"};

	(void)state;
	for (size_t i = 0; i < sizeof options / sizeof options[0]; i++) {
		assert_string_equal(suggest_command("get", options[i]), "dump");
		assert_string_equal(suggest_command("ls", options[i]), "tree");
	}
	assert_null(suggest_command("get", "x"));
	assert_null(suggest_command("get", ""));
	assert_null(suggest_command("put", "prefix"));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(finds_the_nearest_name),
		cmocka_unit_test(does_not_guess_wildly),
		cmocka_unit_test(never_guesses_the_word_itself),
		cmocka_unit_test(knows_which_command_takes_a_subtree),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
