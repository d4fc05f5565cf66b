/* Help on narrow terminals. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>
#include <unistd.h>

#include "client/cli/util/wrap.h"

static void
assert_wrapped(const char *text, size_t width, const char *wanted)
{
	char *got = NULL;
	size_t size = 0;
	FILE *out = open_memstream(&got, &size);

	assert_non_null(out);
	wrap_print(out, text, width);
	fclose(out);
	assert_string_equal(got, wanted);
	free(got);
}

static void
what_fits_stays_as_it_is(void **state)
{
	(void)state;
	assert_wrapped("usage: a\n\n  b   c d\n", 9, "usage: a\n\n  b   c d\n");
}

static void
an_explanation_goes_on_in_its_column(void **state)
{
	(void)state;
	assert_wrapped("  -q   print results only\n  -v   more\n", 16,
	               "  -q   print\n       results\n       only\n  -v   more\n");
	assert_wrapped("  a word-that-is-too-long b\n", 8, "  a\n  word-that-is-too-long\n  b\n");
}

static void
a_paragraph_is_filled_anew(void **state)
{
	(void)state;
	assert_wrapped(
		"Seventy characters and more of a text that was broken where its line ended,\n"
		"and goes on.\n"
		"  but here\n",
		60,
		"Seventy characters and more of a text that was broken where\n"
		"its line ended, and goes on.\n"
		"  but here\n");
}

static void
no_line_ends_with_a_blank(void **state)
{
	(void)state;
	assert_wrapped(
		"Seventy characters and more of a text that was broken where its line ended,\n"
		"and goes on with more than seventy characters, for which this line has no room.\n",
		75,
		"Seventy characters and more of a text that was broken where its line ended,\n"
		"and goes on with more than seventy characters, for which this line has no\n"
		"room.\n");
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(what_fits_stays_as_it_is),
		cmocka_unit_test(an_explanation_goes_on_in_its_column),
		cmocka_unit_test(a_paragraph_is_filled_anew),
		cmocka_unit_test(no_line_ends_with_a_blank),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
