/* The HTTP addresses that members advertise to agents. */
/* test: subject=agent */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "server/base/advertised.h"

static void
only_addresses_that_lead_to_the_member_are_listed(void **state)
{
	static const struct {
		const char *http, *clients, *peers, *list;
	} rows[] = {
		{"web.test:80", "10.0.0.1:1", "10.0.0.2:2", "first:1,web.test:80"},
		{"0.0.0.0:80", "a.test:1", "10.0.0.2:2", "first:1,a.test:80"},
		{"[::]:80", "[::]:1", "[fd00::2]:2", "first:1,[fd00::2]:80"},
		{"0.0.0.0:80", "127.0.0.1:1", "10.0.0.2:2", "first:1,10.0.0.2:80"},
		{"127.0.0.1:80", "127.0.0.1:1", "127.0.0.1:2", "first:1,127.0.0.1:80"},
		{"127.0.0.1:80", "10.0.0.1:1", "10.0.0.2:2", "first:1"},
		{"0.0.0.0:80", "", "", "first:1"},
		{"", "10.0.0.1:1", "10.0.0.2:2", "first:1"},
		{"a\r\nb:80", "10.0.0.1:1", "10.0.0.2:2", "first:1"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
		struct member_addresses member = {.clients = rows[i].clients,
		                                  .peers = rows[i].peers};
		char list[ADVERTISED_SIZE] = "first:1";

		advertised_add_member(list, &member, rows[i].http);
		assert_string_equal(list, rows[i].list);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_addresses_that_lead_to_the_member_are_listed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
