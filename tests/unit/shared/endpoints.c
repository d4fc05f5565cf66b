/* Parsing and learning of addresses. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "shared/base/error.h"
#include "shared/net/endpoints.h"

static void
takes_names_numbers_and_brackets(void **state)
{
	static const char *const expected[] = {"127.0.0.1:7401", "[::1]:7402", "db-1.example:7403",
	                                       "localhost:7400", "[fe80::1%eth0]:7400"};
	struct endpoints endpoints;

	(void)state;
	assert_int_equal(endpoints_init(&endpoints,
	                                " 127.0.0.1:7401,[::1]:7402 , db-1.example:7403,"
	                                "localhost,[fe80::1%eth0]"),
	                 SYNOD_OK);
	assert_int_equal(endpoints_count(&endpoints), 5);
	for (unsigned i = 0; i < 5; i++)
		assert_string_equal(endpoints_at(&endpoints, i), expected[i]);
	endpoints_fini(&endpoints);
}

static void
refuses_what_is_no_address(void **state)
{
	static const char *const bad[] = {
		"",        ",",       "a:1,",    ":7400",   "a:",      "a:0",
		"a:65536", "a:7400x", "a:1 b:2", "a b:1",   "::1:740", "[::1:1",
		"[]:1",    "a:+1",    "a/b:1",   "a:1;b:2", "a:-1",    "a@b:1",
	};
	struct endpoints endpoints;
	char why[256];

	(void)state;
	for (unsigned i = 0; i < sizeof bad / sizeof bad[0]; i++) {
		assert_int_equal(endpoints_init(&endpoints, bad[i]), SYNOD_BAD_ARGUMENT);
		endpoints_explain(bad[i], why, sizeof why);
		assert_string_not_equal(why, "");
	}
}

static void
says_which_word_is_wrong_and_what_is_expected(void **state)
{
	static const char *const cases[][3] = {
		{"http://a:1", "'http://a:1'", "without"},
		{"a:1,", "missing", "comma"},
		{"a:1 b:2", "after 'a:1'", "comma"},
		{"a:1,b:", "'b:'", "port"},
		{"[127.0.0.1:1]", "'[127.0.0.1:1]'", "HOST:PORT"},
		{"[fe80::1]:1", "'[fe80::1]:1'", "needs its interface"},
		{"[::1%lo]:1", "'[::1%lo]:1'", "begin with fe80:"},
		{"a:1,:7400", "':7400'", "a host is missing"},
		{"7400", "'7400'", "a host is missing"},
		{"a:74000", "'a:74000'", "1 to 65535"},
		{"a:http", "'a:http'", "1 to 65535"},
		{"::1:7400", "'::1:7400'", "in brackets"},
	};
	char why[256];

	(void)state;
	for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		endpoints_explain(cases[i][0], why, sizeof why);
		assert_non_null(strstr(why, cases[i][1]));
		assert_non_null(strstr(why, cases[i][2]));
	}
	endpoints_explain("a:1, b ,[::1]:2", why, sizeof why);
	assert_string_equal(why, "");
}

static void
refuses_a_host_that_is_too_long(void **state)
{
	char text[300];
	struct endpoints endpoints;

	(void)state;
	memset(text, 'h', 254);
	strcpy(text + 254, ":1");
	assert_int_equal(endpoints_init(&endpoints, text), SYNOD_BAD_ARGUMENT);
	strcpy(text + 253, ":1");
	assert_int_equal(endpoints_init(&endpoints, text), SYNOD_OK);
	endpoints_fini(&endpoints);
}

static void
refuses_more_than_it_can_hold(void **state)
{
	char text[2000] = "";
	struct endpoints endpoints;

	(void)state;
	for (unsigned i = 0; i <= ENDPOINTS_MAX; i++)
		sprintf(text + strlen(text), "%sh:%u", i > 0 ? "," : "", i + 1);
	assert_int_equal(endpoints_init(&endpoints, text), SYNOD_BAD_ARGUMENT);
}

static void
learns_each_address_once(void **state)
{
	struct endpoints endpoints;

	(void)state;
	assert_int_equal(endpoints_init(&endpoints, "a:1,a:1"), SYNOD_OK);
	assert_int_equal(endpoints_count(&endpoints), 1);
	assert_true(endpoints_learn(&endpoints, slice_of("b:2")));
	assert_false(endpoints_learn(&endpoints, slice_of("b:2")));
	assert_false(endpoints_learn(&endpoints, slice_of("a:1")));
	assert_int_equal(endpoints_count(&endpoints), 2);
	assert_int_equal(endpoints.given_count, 1);
	endpoints_fini(&endpoints);
}

static void
learns_no_address_that_leads_nowhere(void **state)
{
	struct endpoints endpoints;

	(void)state;
	assert_int_equal(endpoints_init(&endpoints, "a:1"), SYNOD_OK);
	assert_false(endpoints_learn(&endpoints, slice_of("")));
	assert_false(endpoints_learn(&endpoints, slice_of("0.0.0.0:7400")));
	assert_false(endpoints_learn(&endpoints, slice_of("[::]:7400")));
	assert_false(endpoints_learn(&endpoints, slice_of("x:0")));
	assert_false(endpoints_learn(&endpoints, (struct slice){(const uint8_t *)"b\0:1", 4}));
	assert_false(endpoints_learn(&endpoints, (struct slice){NULL, 0}));
	endpoints_fini(&endpoints);
}

/* Over the years there are more members than places. */
static void
what_no_member_has_any_more_is_retired_and_makes_room(void **state)
{
	struct endpoints endpoints;
	char text[16];

	(void)state;
	assert_int_equal(endpoints_init(&endpoints, "a:1"), SYNOD_OK);
	for (unsigned i = 0; i < 200; i++) {
		struct slice members[2] = {slice_of("b:1")};

		snprintf(text, sizeof text, "m%u:1", i);
		members[1] = slice_of(text);
		assert_true(endpoints_renew(&endpoints, members, 2) != 0);
		assert_true(endpoints_renew(&endpoints, members, 2) == 0);
	}
	assert_int_equal(endpoints_count(&endpoints), ENDPOINTS_MAX);
	assert_string_equal(endpoints_at(&endpoints, 0), "a:1");
	assert_string_equal(endpoints_at(&endpoints, 1), "b:1");
	for (unsigned i = 0; i < ENDPOINTS_MAX; i++)
		assert_int_equal(endpoints_is_retired(&endpoints, i),
		                 i > 1 && strcmp(endpoints_at(&endpoints, i), "m199:1") != 0);
	endpoints_fini(&endpoints);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(takes_names_numbers_and_brackets),
		cmocka_unit_test(refuses_what_is_no_address),
		cmocka_unit_test(says_which_word_is_wrong_and_what_is_expected),
		cmocka_unit_test(refuses_a_host_that_is_too_long),
		cmocka_unit_test(refuses_more_than_it_can_hold),
		cmocka_unit_test(learns_each_address_once),
		cmocka_unit_test(learns_no_address_that_leads_nowhere),
		cmocka_unit_test(what_no_member_has_any_more_is_retired_and_makes_room),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
