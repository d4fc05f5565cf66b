/* What may be shown on a terminal. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/util/escape.h"

static void
assert_escaped(const char *data, size_t size, enum escape_style style, const char *wanted)
{
	char *text = NULL;
	size_t text_size = 0;
	FILE *out = open_memstream(&text, &text_size);

	assert_non_null(out);
	escape_print(out, data, size, style);
	fclose(out);
	assert_string_equal(text, wanted);
	free(text);
}

static void
leaves_text_alone(void **state)
{
	(void)state;
	assert_escaped("grün → 日本 🙂", strlen("grün → 日本 🙂"), ESCAPE_LINE,
	               "grün → 日本 🙂");
	assert_escaped("a\n\tb\\\"", 6, ESCAPE_TEXT, "a\n\tb\\\"");
}

static void
shows_what_a_terminal_would_act_on(void **state)
{
	(void)state;
	assert_escaped("\033[2J\007\177\r", 7, ESCAPE_TEXT, "\\x1b[2J\\x07\\x7f\\x0d");
	/* U+009B is a control sequence introducer in two bytes of UTF-8. */
	assert_escaped("\xc2\x9b"
	               "2J",
	               4, ESCAPE_TEXT, "\\xc2\\x9b2J");
	assert_escaped("a\0b", 3, ESCAPE_TEXT, "a\\x00b");
}

static void
shows_bytes_that_are_not_utf8(void **state)
{
	(void)state;
	assert_escaped("\xff\xc3(\xc3", 4, ESCAPE_TEXT, "\\xff\\xc3(\\xc3");
	assert_escaped("\xed\xa0\x80", 3, ESCAPE_TEXT, "\\xed\\xa0\\x80");
}

#define REVERSED                                                                                   \
	"invoice\xe2\x80\xae"                                                                      \
	"fdp.exe" /* U+202E: shown as invoiceexe.pdf */

static void
shows_people_what_hides_or_reverses_text(void **state)
{
	char *line = escape_line("a\xe2\x80\x8b\n");

	(void)state;
	assert_escaped(REVERSED, strlen(REVERSED), ESCAPE_TEXT, "invoice\\xe2\\x80\\xaefdp.exe");
	assert_escaped(REVERSED, strlen(REVERSED), ESCAPE_LINE, "invoice\\xe2\\x80\\xaefdp.exe");
	assert_string_equal(line, "a\\xe2\\x80\\x8b\\n");
	free(line);
	assert_escaped("👩‍🚀 ❤️", strlen("👩‍🚀 ❤️"), ESCAPE_LINE,
	               "👩‍🚀 ❤️");
}

/* Scripts read them, and had the text as it is from the beginning. */
static void
leaves_fields_what_deceives_only_people(void **state)
{
	(void)state;
	assert_escaped(REVERSED, strlen(REVERSED), ESCAPE_FIELD, REVERSED);
	assert_escaped(REVERSED, strlen(REVERSED), ESCAPE_QUOTED, REVERSED);
	assert_escaped("a\nb\033\"", 5, ESCAPE_FIELD, "a\\nb\\x1b\"");
}

static void
keeps_a_line_one_line(void **state)
{
	(void)state;
	assert_escaped("a\nb\tc\"\\", 7, ESCAPE_LINE, "a\\nb\\tc\"\\");
	assert_escaped("a\nb\tc\"\\", 7, ESCAPE_QUOTED, "a\\nb\\tc\\\"\\\\");
}

static void
assert_preview(const void *data, size_t size, size_t width, const char *wanted)
{
	char *text = escape_preview(data, size, width);

	assert_string_equal(text, wanted);
	free(text);
}

static void
previews_the_beginning(void **state)
{
	(void)state;
	assert_preview("hello", 5, 5, "\"hello\"");
	assert_preview("hello!", 6, 5, "\"hello\"...");
	assert_preview("grün", 5, 4, "\"grün\"");
	assert_preview("", 0, 5, "\"\"");
	assert_preview(NULL, 0, 5, "-");
}

static void
counts_characters(void **state)
{
	(void)state;
	assert_int_equal(display_width("grün\xff"), 5);
	assert_int_equal(display_width("\u8a2d\u5b9a"), 4);
	assert_int_equal(display_width("e\u0301"), 1);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(leaves_text_alone),
		cmocka_unit_test(shows_what_a_terminal_would_act_on),
		cmocka_unit_test(shows_bytes_that_are_not_utf8),
		cmocka_unit_test(shows_people_what_hides_or_reverses_text),
		cmocka_unit_test(leaves_fields_what_deceives_only_people),
		cmocka_unit_test(keeps_a_line_one_line),
		cmocka_unit_test(previews_the_beginning),
		cmocka_unit_test(counts_characters),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
