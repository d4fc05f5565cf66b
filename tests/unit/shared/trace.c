/* Which traceparents are taken, and what becomes of those of later versions. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "shared/protocol/trace.h"

#define TRACE_ID  "4bf92f3577b34da6a3ce929d0e0e4736"
#define PARENT_ID "00f067aa0ba902b7"

static void
takes_what_the_standard_allows(void **state)
{
	static const char *const texts[][2] = {
		{"00-" TRACE_ID "-" PARENT_ID "-01", "00-" TRACE_ID "-" PARENT_ID "-01"},
		{"00-" TRACE_ID "-" PARENT_ID "-02", "00-" TRACE_ID "-" PARENT_ID "-02"},
		{"cc-" TRACE_ID "-" PARENT_ID "-03", "00-" TRACE_ID "-" PARENT_ID "-01"},
		{"cc-" TRACE_ID "-" PARENT_ID "-02-what-will-be",
	         "00-" TRACE_ID "-" PARENT_ID "-00"},
	};
	struct trace trace;

	(void)state;
	for (unsigned i = 0; i < sizeof texts / sizeof *texts; i++) {
		assert_true(trace_read(slice_of(texts[i][0]), &trace));
		assert_string_equal(trace.text, texts[i][1]);
	}
}

static void
takes_nothing_else(void **state)
{
	static const char *const texts[] = {
		"",
		"00",
		"00-" TRACE_ID "-" PARENT_ID,
		"00-" TRACE_ID "-" PARENT_ID "-0",
		"00-" TRACE_ID "-" PARENT_ID "-01-more",
		"00-" TRACE_ID "-" PARENT_ID "-0x",
		"00_" TRACE_ID "-" PARENT_ID "-01",
		"ff-" TRACE_ID "-" PARENT_ID "-01",
		"cc-" TRACE_ID "-" PARENT_ID "-01.more",
		"00-4BF92F3577B34DA6A3CE929D0E0E4736-" PARENT_ID "-01",
		"00-00000000000000000000000000000000-" PARENT_ID "-01",
		"00-" TRACE_ID "-0000000000000000-01",
	};
	struct trace trace;

	(void)state;
	for (unsigned i = 0; i < sizeof texts / sizeof *texts; i++) {
		trace.text[0] = 'x';
		assert_false(trace_read(slice_of(texts[i]), &trace));
		assert_string_equal(trace.text, "");
	}
	assert_false(trace_read((struct slice){NULL, 0}, &trace));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(takes_what_the_standard_allows),
		cmocka_unit_test(takes_nothing_else),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
