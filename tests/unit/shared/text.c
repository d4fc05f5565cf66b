/* Text files as editors on other systems save them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <unistd.h>

#include "shared/base/error.h"
#include "shared/base/text.h"

static unsigned line;

#define assert_decodes(from, to) check_decoded((from), sizeof(from) - 1, (to), sizeof(to) - 1)

static void
check_decoded(const char *from, size_t size, const char *to, size_t to_size)
{
	struct buffer text = BUFFER_EMPTY;

	assert_int_equal(text_decode((struct slice){(const uint8_t *)from, size}, &text, &line),
	                 SYNOD_OK);
	assert_int_equal(text.size, to_size);
	if (to_size)
		assert_memory_equal(text.bytes, to, to_size);
	buffer_fini(&text);
}

static void
takes_off_the_byte_order_mark_of_utf8(void **state)
{
	(void)state;
	assert_decodes("\xef\xbb\xbfname = a\r\n", "name = a\r\n");
	assert_decodes("\xef\xbb\xbf", "");
	assert_decodes("a\xef\xbb\xbf", "a\xef\xbb\xbf");
}

static void
leaves_other_bytes_as_they_are(void **state)
{
	(void)state;
	assert_decodes("", "");
	assert_decodes("a", "a");
	assert_decodes("M\xfcller\n\xff", "M\xfcller\n\xff");
	assert_decodes("abc\0d", "abc\0d");
}

static void
reads_utf16_in_both_orders(void **state)
{
	(void)state;
	assert_decodes("\xff\xfe"
	               "a\0\xe9\0\xac\x20\x3d\xd8\x00\xde",
	               "a\xc3\xa9\xe2\x82\xac\xf0\x9f\x98\x80");
	assert_decodes("\xfe\xff\0a\0\xe9\x20\xac\xd8\x3d\xde\x00",
	               "a\xc3\xa9\xe2\x82\xac\xf0\x9f\x98\x80");
	assert_decodes("\xff\xfe", "");
}

static void
reads_utf16_without_a_mark(void **state)
{
	(void)state;
	assert_decodes("a\0b\0\xe9\0", "ab\xc3\xa9");
	assert_decodes("\0a\0b", "ab");
}

static void
says_in_which_line_utf16_is_broken(void **state)
{
	static const struct {
		const char *bytes;
		size_t size;
	} broken[] = {
		{"\xff\xfe\n\0a", 5},            /* half a unit */
		{"\xff\xfe\n\0\x3d\xd8", 6},     /* half a character at the end */
		{"\xff\xfe\n\0\x3d\xd8z\0", 8},  /* ... and before another */
		{"\xff\xfe\n\0\x00\xde\n\0", 8}, /* the second half alone */
	};

	(void)state;
	for (size_t i = 0; i < sizeof broken / sizeof broken[0]; i++) {
		struct buffer text = BUFFER_EMPTY;
		struct slice bytes = {(const uint8_t *)broken[i].bytes, broken[i].size};

		assert_int_equal(text_decode(bytes, &text, &line), SYNOD_BAD_ARGUMENT);
		assert_int_equal(line, 2);
		buffer_fini(&text);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(takes_off_the_byte_order_mark_of_utf8),
		cmocka_unit_test(leaves_other_bytes_as_they_are),
		cmocka_unit_test(reads_utf16_in_both_orders),
		cmocka_unit_test(reads_utf16_without_a_mark),
		cmocka_unit_test(says_in_which_line_utf16_is_broken),
	};

	alarm(60);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
