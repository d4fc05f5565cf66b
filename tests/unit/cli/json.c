/* JSON that keeps every bit. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/util/json.h"

static void
assert_json(struct json_writer *json, const char *wanted)
{
	char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);

	json_close(json, '}');
	json_write_line(json, out);
	fclose(out);
	assert_int_equal(size, strlen(wanted) + 1);
	assert_memory_equal(text, wanted, size - 1);
	assert_int_equal(text[size - 1], '\n');
	free(text);
	json_fini(json);
}

static void
keeps_all_64_bits_of_a_number(void **state)
{
	struct json_writer json = json_begin('{');

	(void)state;
	json_number(&json, "n", UINT64_MAX);
	assert_json(&json, "{\"n\":18446744073709551615}");
}

static void
tells_absent_data_from_empty_data(void **state)
{
	struct json_writer absent = json_begin('{');
	struct json_writer empty = json_begin('{');

	(void)state;
	json_data(&absent, "data", NULL, 0);
	assert_json(&absent, "{\"data\":null}");
	json_data(&empty, "data", "", 0);
	assert_json(&empty, "{\"data\":\"\"}");
}

static void
uses_base64_only_for_what_is_not_text(void **state)
{
	struct json_writer text = json_begin('{');
	struct json_writer bytes = json_begin('{');
	struct json_writer zero = json_begin('{');

	(void)state;
	json_data(&text, "data", "a\n\"grün\"", 9);
	assert_json(&text, "{\"data\":\"a\\n\\\"grün\\\"\"}");
	json_data(&bytes, "data", "\xff\xfe", 2);
	assert_json(&bytes, "{\"data_base64\":\"//4=\"}");
	json_data(&zero, "data", "a\0b", 3);
	assert_json(&zero, "{\"data_base64\":\"YQBi\"}");
}

static void
encodes_the_examples_of_rfc_4648(void **state)
{
	static const char *const pairs[][2] = {
		{"", ""},
		{"f", "Zg=="},
		{"fo", "Zm8="},
		{"foo", "Zm9v"},
		{"foob", "Zm9vYg=="},
		{"fooba", "Zm9vYmE="},
		{"foobar", "Zm9vYmFy"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof pairs / sizeof pairs[0]; i++) {
		struct json_writer json = json_begin('{');
		char wanted[32];

		json_base64(&json, "b", pairs[i][0], strlen(pairs[i][0]));
		snprintf(wanted, sizeof wanted, "{\"b\":\"%s\"}", pairs[i][1]);
		assert_json(&json, wanted);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(keeps_all_64_bits_of_a_number),
		cmocka_unit_test(tells_absent_data_from_empty_data),
		cmocka_unit_test(uses_base64_only_for_what_is_not_text),
		cmocka_unit_test(encodes_the_examples_of_rfc_4648),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
