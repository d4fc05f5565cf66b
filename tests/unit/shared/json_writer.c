/* The JSON writer. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "shared/base/json_writer.h"

/* Compare the text with EXPECTED, and free it. */
static void
expect(struct json_writer *json, const char *expected)
{
	buffer_append(&json->text, "", 1);
	assert_string_equal((const char *)json_slice(json).bytes, expected);
	json_fini(json);
}

static void
nested_values_are_separated_by_commas(void **state)
{
	struct json_writer json = {0};

	(void)state;
	json_open(&json, NULL, '{');
	json_open(&json, "a", '[');
	json_close(&json, ']');
	json_open(&json, "b\"", '[');
	json_number(&json, NULL, UINT64_MAX);
	json_real(&json, NULL, -1.5);
	json_real(&json, NULL, NAN);
	json_string(&json, NULL, NULL);
	json_string(&json, NULL, "");
	json_close(&json, ']');
	json_bool(&json, "c", false);
	json_raw(&json, "d", slice_of("{}"));
	json_close(&json, '}');
	expect(&json, "{\"a\":[],\"b\\\"\":[18446744073709551615,-1.500,null,null,\"\"],"
	              "\"c\":false,\"d\":{}}");
}

static void
numbers_have_no_leading_zeros(void **state)
{
	struct json_writer json = {0};

	(void)state;
	json_number(&json, NULL, 0);
	json_number(&json, NULL, 9);
	json_number(&json, NULL, 10);
	json_number(&json, NULL, UINT64_C(10000000000000000000));
	expect(&json, "0,9,10,10000000000000000000");
}

static void
control_characters_and_invalid_utf8_are_escaped(void **state)
{
	static const uint8_t text[] = "a\"\\\n\r\t\0\x1b\x7f\xc3\xa4\xff\xc3";
	struct json_writer json = {0};

	(void)state;
	json_string_slice(&json, NULL, (struct slice){text, sizeof text - 1});
	expect(&json, "\"a\\\"\\\\\\n\\r\\t\\u0000\\u001b\\u007f\xc3\xa4\\ufffd\\ufffd\"");
}

static void
invisible_characters_are_escaped_on_request(void **state)
{
	/* A C1 control, a line separator, and a tag character outside the basic plane. */
	const char *text = "x\xc2\x9b\xe2\x80\xa8y\xf3\xa0\x80\x81";
	struct json_writer plain = {0}, terminal = {.escapes_invisible = true};

	(void)state;
	json_string(&plain, NULL, text);
	expect(&plain, "\"x\xc2\x9b\xe2\x80\xa8y\xf3\xa0\x80\x81\"");
	json_string(&terminal, NULL, text);
	expect(&terminal, "\"x\\u009b\\u2028y\\udb40\\udc01\"");
}

static void
keys_of_any_length_are_escaped(void **state)
{
	char key[48], expected[128];

	(void)state;
	for (size_t size = 0; size < sizeof key - 1; size++) {
		struct json_writer json = {0};

		memset(key, 'k', size);
		memcpy(key + size, "\"", 2);
		json_number(&json, key, 1);
		key[size] = '\0';
		json_number(&json, key, 2);
		snprintf(expected, sizeof expected, "\"%s\\\"\":1,\"%s\":2", key, key);
		expect(&json, expected);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(nested_values_are_separated_by_commas),
		cmocka_unit_test(numbers_have_no_leading_zeros),
		cmocka_unit_test(control_characters_and_invalid_utf8_are_escaped),
		cmocka_unit_test(invisible_characters_are_escaped_on_request),
		cmocka_unit_test(keys_of_any_length_are_escaped),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
