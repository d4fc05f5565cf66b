/* Who can reach whom, from the addresses alone. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <unistd.h>

#include "client/cli/cluster/place.h"

static struct synod_member founder = {.name = "a",
                                      .peer_address = "127.0.0.1:7401",
                                      .client_address = "127.0.0.1:7400",
                                      .standing = SYNOD_VOTER};
static const struct synod_members alone = {.members = &founder, .member_count = 1};

static void
a_member_on_loopback_is_hidden_from_other_machines(void **state)
{
	(void)state;
	assert_ptr_equal(place_hides_from(&alone, "other-machine:7401", NULL), &founder);
	assert_null(place_hides_from(&alone, "other-machine:7401", "a"));
	assert_null(place_hides_from(&alone, "127.0.0.1:7411", NULL));
	assert_null(place_hides_from(&alone, "localhost:7411", NULL));
	assert_null(place_hides_from(&alone, "[::1]:7411", NULL));
}

static void
one_address_that_leads_out_is_enough(void **state)
{
	(void)state;
	assert_true(place_are_local("127.0.0.1:7400"));
	assert_true(place_are_local("127.0.0.1:7400,localhost:7401"));
	assert_false(place_are_local("127.0.0.1:7400,10.0.0.1:7400"));
	assert_false(place_are_local("10.0.0.1:7400,127.0.0.1:7400"));
}

/* The ensemble has better words for it. */
static void
what_is_no_address_is_for_others_to_refuse(void **state)
{
	(void)state;
	assert_null(place_hides_from(&alone, "other-machine", NULL));
	assert_null(place_hides_from(&alone, "0.0.0.0:7401", NULL));
	assert_null(place_hides_from(&alone, "[::]:7401", NULL));
}

static void
knows_the_port_for_clients(void **state)
{
	(void)state;
	assert_true(place_is_for_clients(&alone, "127.0.0.1:7400"));
	assert_false(place_is_for_clients(&alone, "127.0.0.1:7401"));
}

static void
an_open_member_is_open_where_other_machines_reach_it(void **state)
{
	struct synod_member_status member = {.endpoint = "127.0.0.1:7400", .access = 1};

	(void)state;
	assert_null(place_open_at(&member));
	member.outside = "0.0.0.0:7480"; /* the address of HTTP alone */
	assert_string_equal(place_open_at(&member), "0.0.0.0:7480");
	member.outside = ""; /* a member that does not tell, and was reached from elsewhere */
	member.endpoint = "10.0.0.1:7400";
	assert_string_equal(place_open_at(&member), "10.0.0.1:7400");
	member.access = 2;
	assert_null(place_open_at(&member));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_member_on_loopback_is_hidden_from_other_machines),
		cmocka_unit_test(one_address_that_leads_out_is_enough),
		cmocka_unit_test(what_is_no_address_is_for_others_to_refuse),
		cmocka_unit_test(knows_the_port_for_clients),
		cmocka_unit_test(an_open_member_is_open_where_other_machines_reach_it),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
