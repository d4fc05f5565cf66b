/* Tests percent-encoding. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "server/gateway/http/percent.h"

static void
encoding_keeps_only_letters_digits_and_the_given_set(void **state)
{
	struct buffer out = BUFFER_EMPTY;

	(void)state;
	buffer_append(&out, "?", 1);
	percent_encode(&out, (struct slice){(const uint8_t *)"aZ9/- %\xc3\xa4", 10}, "/");
	assert_string_equal((char *)out.bytes, "?aZ9/%2D%20%25%C3%A4%00");
	assert_int_equal(out.size, 23);
	buffer_fini(&out);
}

static void
decoding_keeps_and_reports_malformed_escapes(void **state)
{
	char valid[] = "a%2f%2541%00+", malformed[] = "%41%4g%%4";
	size_t size = sizeof valid - 1;

	(void)state;
	assert_true(percent_decode(valid, &size));
	assert_int_equal(size, 7);
	assert_memory_equal(valid, "a/%41\0+", 7);
	size = sizeof malformed - 1;
	assert_false(percent_decode(malformed, &size));
	assert_int_equal(size, 7);
	assert_memory_equal(malformed, "A%4g%%4", 7);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(encoding_keeps_only_letters_digits_and_the_given_set),
		cmocka_unit_test(decoding_keeps_and_reports_malformed_escapes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
