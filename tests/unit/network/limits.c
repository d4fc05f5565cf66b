/* What one user and one address may take: counted for both, refused with words, given back. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

#include "server/network/client/limits.h"
#include "shared/protocol/pack.h"

#define ALL 100

static struct limits *limits;
static char why[LIMITS_WHY_SIZE];

static int
begin(void **state)
{
	const uint64_t most[LIMIT_COUNT] = {
		[LIMIT_SESSIONS] = 2, [LIMIT_WATCHES] = 3, [LIMIT_REQUESTS] = 100};

	(void)state;
	limits = limits_new(most, ALL);
	return 0;
}

static int
end(void **state)
{
	(void)state;
	limits_free(limits);
	return 0;
}

static struct payers
payers_of(const char *address, const char *user)
{
	return (struct payers){limits_address(limits, address),
	                       user != NULL ? limits_user(limits, user) : NULL};
}

static void
set_users(const char *name, const char *text)
{
	struct buffer list = BUFFER_EMPTY;

	pack_array(&list, 1);
	pack_array(&list, 2);
	pack_string(&list, slice_of(name));
	pack_binary(&list, slice_of(text));
	limits_set_users(limits, buffer_slice(&list));
	buffer_fini(&list);
}

static void
a_user_has_one_limit_wherever_he_comes_from(void **state)
{
	struct payers first = payers_of("10.0.0.1:5", "ann"),
		      second = payers_of("10.0.0.2:5", "ann");
	struct payers other = payers_of("10.0.0.2:6", "bob");

	(void)state;
	assert_true(payers_take(&first, LIMIT_SESSIONS, why));
	assert_true(payers_take(&second, LIMIT_SESSIONS, why));
	assert_false(payers_take(&second, LIMIT_SESSIONS, why));
	assert_string_equal(
		why, "user ann is limited to 2 sessions opened at this member (limit_sessions)");
	assert_true(payers_take(&other, LIMIT_SESSIONS, why));
	/* What was refused has cost the address nothing: it has two. */
	assert_false(payers_take(&other, LIMIT_SESSIONS, why));
	assert_non_null(strstr(why, "address 10.0.0.2 is limited to 2 "));
	payers_give(&first, LIMIT_SESSIONS);
	payers_give(&other, LIMIT_SESSIONS);
	assert_true(payers_take(&second, LIMIT_SESSIONS, why));
	set_users("ann", "watches=1");
	assert_true(payers_take(&first, LIMIT_WATCHES, why));
	assert_false(payers_take(&first, LIMIT_WATCHES, why));
	assert_string_equal(why, "user ann is limited to 1 watch at this member (limit_watches)");
}

static void
an_ipv6_network_is_one_address(void **state)
{
	struct payers first = payers_of("[2001:db8:1:2::1]:5", NULL);
	struct payers second = payers_of("[2001:db8:1:2:ffff::9]:5", NULL);
	struct payers other = payers_of("[2001:db8:1:3::1]:5", NULL);

	(void)state;
	assert_ptr_equal(first.address, second.address);
	assert_ptr_not_equal(first.address, other.address);
}

static void
nobody_from_elsewhere_gets_all_connections(void **state)
{
	struct payers far = payers_of("10.0.0.1:5", NULL), near = payers_of("127.0.0.1:5", NULL);

	(void)state;
	for (unsigned i = 0; i < ALL - ALL / 10; i++)
		assert_true(payers_take(&far, LIMIT_CONNECTIONS, why));
	assert_false(payers_take(&far, LIMIT_CONNECTIONS, why));
	assert_non_null(strstr(why, "(90% of connections_max)"));
	for (unsigned i = 0; i < 2 * ALL; i++)
		assert_true(payers_take(&near, LIMIT_CONNECTIONS, why));
}

/* One second's requests at once, then as many as the time that passes allows, in bunches. */
static void
requests_are_paid_for_with_time(void **state)
{
	struct payers payers = payers_of("10.0.0.1:5", NULL);
	unsigned taken = 0, changes = 0;
	bool was_taken = true;

	(void)state;
	for (unsigned i = 0; i < 100; i++)
		assert_true(payers_ask(&payers, 5000, why));
	assert_false(payers_ask(&payers, 5000, why));
	assert_string_equal(
		why, "address 10.0.0.1 is limited to 100 requests per second (limit_requests)");
	for (uint64_t ms = 5000; ms < 6000; ms++) {
		bool is_taken = payers_ask(&payers, ms, why);

		taken += is_taken;
		changes += is_taken != was_taken;
		was_taken = is_taken;
	}
	assert_in_range(taken, 97, 101);
	assert_true(changes <= 101);
}

static void
users_may_have_limits_of_their_own(void **state)
{
	struct payers ann = payers_of("10.0.0.1:5", "ann"), bob = payers_of("10.0.0.2:5", "bob");

	(void)state;
	set_users("ann", "sessions=1, requests=0\nconnections=7");
	assert_true(payers_take(&ann, LIMIT_SESSIONS, why));
	assert_false(payers_take(&ann, LIMIT_SESSIONS, why));
	assert_true(payers_take(&bob, LIMIT_SESSIONS, why));
	assert_true(payers_take(&bob, LIMIT_SESSIONS, why));
	/* What makes no sense is as good as nothing. */
	set_users("ann", "sessions=1, session=5");
	assert_true(payers_take(&ann, LIMIT_SESSIONS, why));
}

static void
reads_what_people_write(void **state)
{
	static const char *const wrong[] = {"sessions",
	                                    "sessions=",
	                                    "sessions=-1",
	                                    "sessions=1x",
	                                    "=1",
	                                    "watches 5",
	                                    "requests=99999999999999999999"};
	uint64_t most[LIMIT_COUNT] = {0};

	(void)state;
	assert_true(limits_parse(slice_of(""), most));
	assert_true(limits_parse(slice_of(" watches=5,requests=1000\n"), most));
	assert_int_equal(most[LIMIT_WATCHES], 5);
	assert_int_equal(most[LIMIT_REQUESTS], 1000);
	for (unsigned i = 0; i < sizeof wrong / sizeof *wrong; i++)
		assert_false(limits_parse(slice_of(wrong[i]), most));
}

static void
a_session_is_paid_for_until_it_ends(void **state)
{
	struct payers payers = payers_of("10.0.0.1:5", "ann");

	(void)state;
	for (uint64_t id = 1; id <= 2; id++) {
		assert_true(payers_take(&payers, LIMIT_SESSIONS, why));
		limits_begin_session(limits, id, &payers);
	}
	limits_end_session(limits, 1);
	assert_true(payers_take(&payers, LIMIT_SESSIONS, why));
	limits_begin_session(limits, 2, &payers); /* the same one, asked for again */
	payers_release(&payers);
	payers = payers_of("10.0.0.1:6", "ann");
	assert_true(payers_take(&payers, LIMIT_SESSIONS, why));
	assert_false(payers_take(&payers, LIMIT_SESSIONS, why));
	limits_end_session(limits, 77); /* of another member */
}

static void
who_has_nothing_any_more_is_forgotten(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 100000; i++) {
		char address[32];
		struct payers payers;

		snprintf(address, sizeof address, "10.%u.%u.%u:1", i >> 16, i >> 8 & 255, i & 255);
		payers = payers_of(address, NULL);
		assert_true(payers_ask(&payers, 5000 + i, why));
		payers_release(&payers);
	}
	assert_true(limits_payer_count(limits) < 5000);
}

int
main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
	const struct CMUnitTest tests[] = {
		TEST(a_user_has_one_limit_wherever_he_comes_from),
		TEST(an_ipv6_network_is_one_address),
		TEST(nobody_from_elsewhere_gets_all_connections),
		TEST(requests_are_paid_for_with_time),
		TEST(users_may_have_limits_of_their_own),
		TEST(reads_what_people_write),
		TEST(a_session_is_paid_for_until_it_ends),
		TEST(who_has_nothing_any_more_is_forgotten),
	};
#undef TEST

	return cmocka_run_group_tests(tests, NULL, NULL);
}
