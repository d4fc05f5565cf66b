/* UTF-8, well formed and not. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>
#include <unistd.h>

#include "shared/base/utf8.h"

static void
accepts_the_first_and_last_character_of_each_length(void **state)
{
	const char *const texts[] = {
		"",
		"plain ASCII, longer than one word",
		"\x01",
		"\x7f",
		"\xc2\x80",
		"\xdf\xbf",
		"\xe0\xa0\x80",
		"\xed\x9f\xbf",
		"\xee\x80\x80",
		"\xef\xbf\xbf",
		"\xf0\x90\x80\x80",
		"\xf4\x8f\xbf\xbf",
		"eight by\xc3\xa9tes, then more",
	};

	(void)state;
	for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
		assert_true(utf8_is_valid(slice_of(texts[i])));
	assert_true(utf8_is_valid((struct slice){NULL, 0}));
}

static void
refuses_overlong_forms_surrogates_and_what_lies_above_unicode(void **state)
{
	const char *const texts[] = {
		"\xc0\x80",
		"\xc1\xbf",
		"\xe0\x80\x80",
		"\xe0\x9f\xbf",
		"\xf0\x80\x80\x80",
		"\xf0\x8f\xbf\xbf",
		"\xed\xa0\x80",
		"\xed\xbf\xbf",
		"\xf4\x90\x80\x80",
		"\xf5\x80\x80\x80",
		"\xf8\x88\x80\x80",
		"\xff",
		"\xfe",
		"\x80",
		"abc\xbf",
	};

	(void)state;
	for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
		assert_false(utf8_is_valid(slice_of(texts[i])));
}

static void
refuses_sequences_that_are_cut_short_or_interrupted(void **state)
{
	const char *const texts[] = {
		"\xc2",
		"\xe1\x80",
		"\xf1\x80\x80",
		"\xe1",
		"\xc2"
		"a",
		"\xe1\x80"
		"a",
		"\xf1\x80\x80"
		"a",
		"\xe1"
		"a\x80",
		"12345678\xc2",
	};

	(void)state;
	for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
		assert_false(utf8_is_valid(slice_of(texts[i])));
}

static size_t
encode(uint32_t point, uint8_t *bytes)
{
	if (point < 0x80) {
		bytes[0] = (uint8_t)point;
		return 1;
	}
	if (point < 0x800) {
		bytes[0] = (uint8_t)(0xc0 | point >> 6);
		bytes[1] = (uint8_t)(0x80 | (point & 0x3f));
		return 2;
	}
	if (point < 0x10000) {
		bytes[0] = (uint8_t)(0xe0 | point >> 12);
		bytes[1] = (uint8_t)(0x80 | (point >> 6 & 0x3f));
		bytes[2] = (uint8_t)(0x80 | (point & 0x3f));
		return 3;
	}
	bytes[0] = (uint8_t)(0xf0 | point >> 18);
	bytes[1] = (uint8_t)(0x80 | (point >> 12 & 0x3f));
	bytes[2] = (uint8_t)(0x80 | (point >> 6 & 0x3f));
	bytes[3] = (uint8_t)(0x80 | (point & 0x3f));
	return 4;
}

static void
accepts_every_character_of_unicode_and_no_surrogate(void **state)
{
	uint8_t bytes[4];

	(void)state;
	for (uint32_t point = 0; point < 0x110010; point++) {
		bool is_character = point < 0x110000 && (point < 0xd800 || point > 0xdfff);
		struct slice text = {bytes, encode(point, bytes)};

		if (utf8_is_valid(text) != is_character)
			fail_msg("U+%04X", (unsigned)point);
	}
}

static void
takes_text_apart_into_characters(void **state)
{
	uint8_t bytes[4];
	uint32_t code;

	(void)state;
	for (uint32_t point = 0; point < 0x110000; point++) {
		struct slice text = {bytes, encode(point, bytes)};
		bool is_character = point < 0xd800 || point > 0xdfff;
		size_t size = utf8_character(text, &code);

		if (size != (is_character ? text.size : 0) || (is_character && code != point))
			fail_msg("U+%04X", (unsigned)point);
	}
	assert_int_equal(utf8_character((struct slice){NULL, 0}, &code), 0);
	assert_int_equal(utf8_character(slice_of("\xc3("), &code), 0);
}

static void
knows_what_a_terminal_acts_on(void **state)
{
	(void)state;
	for (uint32_t point = 0; point < 0x200; point++)
		assert_int_equal(utf8_is_control(point),
		                 point < 0x20 || point == 0x7f || (point >= 0x80 && point < 0xa0));
}

static void
knows_what_hides_or_reverses_text(void **state)
{
	static const uint32_t hidden[] = {0xad,   0x61c,  0x180e, 0x200b, 0x200e, 0x200f,  0x2028,
	                                  0x202a, 0x202e, 0x2060, 0x2066, 0x2069, 0xfeff,  0xfff9,
	                                  0x200c, 0x200d, 0xfe0f, 0x115f, 0x3164, 0xe0001, 0xe01ef};
	static const uint32_t seen[] = {' ',   'a',    0xa0,   0x300,  0x5d0,
	                                0x627, 0x2010, 0x202f, 0x1f642};

	(void)state;
	for (size_t i = 0; i < sizeof hidden / sizeof hidden[0]; i++)
		if (!utf8_is_hidden(hidden[i], 'a') || !utf8_is_hidden(hidden[i], 0))
			fail_msg("U+%04X", (unsigned)hidden[i]);
	for (size_t i = 0; i < sizeof seen / sizeof seen[0]; i++)
		if (utf8_is_hidden(seen[i], 'a'))
			fail_msg("U+%04X", (unsigned)seen[i]);
}

/* Persian, and a heart on fire: a heart, its variation selector, a joiner, a flame. */
static void
leaves_scripts_and_emoji_their_joiners(void **state)
{
	(void)state;
	assert_false(utf8_is_hidden(0x200c, 0x6cc));
	assert_false(utf8_is_hidden(0xfe0f, 0x2764));
	assert_false(utf8_is_hidden(0x200d, 0xfe0f));
	assert_true(utf8_is_hidden(0x200d, 0x200d));
	assert_true(utf8_is_hidden(0xfe0f, 0xfe0e));
	assert_true(utf8_is_hidden(0x202e, 0x627));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(accepts_the_first_and_last_character_of_each_length),
		cmocka_unit_test(refuses_overlong_forms_surrogates_and_what_lies_above_unicode),
		cmocka_unit_test(refuses_sequences_that_are_cut_short_or_interrupted),
		cmocka_unit_test(accepts_every_character_of_unicode_and_no_surrogate),
		cmocka_unit_test(takes_text_apart_into_characters),
		cmocka_unit_test(knows_what_a_terminal_acts_on),
		cmocka_unit_test(knows_what_hides_or_reverses_text),
		cmocka_unit_test(leaves_scripts_and_emoji_their_joiners),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
