/* Tests of how wrong passwords slow down whoever tries them, and nobody else. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>

#include "server/auth/guesses.h"

static int
set_up(void **state)
{
	*state = guesses_new(7);
	return 0;
}

static int
tear_down(void **state)
{
	guesses_free(*state);
	return 0;
}

/* How many passwords SOURCE gets looked at in LENGTH_MS if it tries without a pause. */
static unsigned
guess_on(struct guesses *guesses, const char *source, const char *user, uint64_t from_ms,
         uint64_t length_ms)
{
	unsigned count = 0;

	for (uint64_t ms = from_ms; ms < from_ms + length_ms; ms += 100) {
		while (guesses_wait_ms(guesses, source, slice_of(user), ms) == 0) {
			guesses_note(guesses, source, slice_of(user), false, ms);
			count++;
		}
	}
	return count;
}

static void
a_source_has_ten_guesses_and_then_one_every_five_seconds(void **state)
{
	struct guesses *guesses = *state;

	assert_int_equal(guess_on(guesses, "10.0.0.9:4711", "ann", 1000, 100), 10);
	assert_int_equal(guesses_wait_ms(guesses, "10.0.0.9:4712", slice_of("bob"), 1000), 5000);
	assert_int_equal(guess_on(guesses, "10.0.0.9:4713", "bob", 1100, 60000), 12);
	/* After a quiet minute everything is as before. */
	assert_int_equal(guess_on(guesses, "10.0.0.9:4713", "bob", 200000, 100), 10);
}

static void
who_guesses_from_one_place_locks_out_nobody_elsewhere(void **state)
{
	struct guesses *guesses = *state;

	guess_on(guesses, "10.0.0.9:4711", "ann", 0, 24 * 3600 * 1000);
	assert_int_equal(guesses_wait_ms(guesses, "10.0.0.1:1", slice_of("ann"), 24 * 3600 * 1000),
	                 0);
}

static void
many_places_together_are_slowed_down_but_not_where_the_user_has_been_before(void **state)
{
	struct guesses *guesses = *state;
	uint64_t now_ms = 1000;
	unsigned count = 0;

	guesses_note(guesses, "10.0.0.1:1", slice_of("ann"), true, now_ms);
	for (unsigned i = 0; i < 1000; i++) {
		char source[32];

		snprintf(source, sizeof source, "10.1.%u.%u:1", i / 250, i % 250);
		count += guess_on(guesses, source, "ann", now_ms, 100);
	}
	assert_int_equal(count, GUESSES_USER);
	assert_in_range(guesses_wait_ms(guesses, "10.0.0.2:1", slice_of("ann"), now_ms), 1, 1000);
	assert_int_equal(guesses_wait_ms(guesses, "10.0.0.1:1", slice_of("ann"), now_ms), 0);
}

static void
a_guesser_on_the_same_machine_does_not_lock_out_who_has_logged_in_there(void **state)
{
	struct guesses *guesses = *state;

	guesses_note(guesses, "127.0.0.1:1", slice_of("ann"), true, 0);
	guess_on(guesses, "127.0.0.1:2", "bob", 0, 57000);
	assert_int_not_equal(guesses_wait_ms(guesses, "127.0.0.1:3", slice_of("cid"), 57000), 0);
	assert_int_equal(guesses_wait_ms(guesses, "127.0.0.1:3", slice_of("ann"), 57000), 0);
	/* But wrong ones for him count there, too. */
	assert_int_equal(guess_on(guesses, "127.0.0.1:4", "ann", 57000, 100), 10);
}

static void
an_ipv6_network_is_one_source_and_ipv4_addresses_are_many(void **state)
{
	struct guesses *guesses = *state;

	guess_on(guesses, "[2001:db8:1:2::5]:99", "ann", 0, 100);
	assert_int_not_equal(
		guesses_wait_ms(guesses, "[2001:db8:1:2:3:4:5:6]:1", slice_of("bob"), 0), 0);
	assert_int_equal(guesses_wait_ms(guesses, "[2001:db8:1:3::5]:1", slice_of("bob"), 0), 0);
	guess_on(guesses, "[::ffff:10.0.0.9]:99", "ann", 0, 100);
	assert_int_equal(guesses_wait_ms(guesses, "[::ffff:10.0.0.8]:1", slice_of("bob"), 0), 0);
}

static void
a_flood_of_names_and_places_does_not_make_known_users_strangers(void **state)
{
	struct guesses *guesses = *state;

	guesses_note(guesses, "10.0.0.1:1", slice_of("ann"), true, 0);
	for (unsigned i = 0; i < 100000; i++) {
		char source[32], user[32];

		snprintf(source, sizeof source, "10.%u.%u.%u:1", i % 100, i / 100 % 100, i / 10000);
		snprintf(user, sizeof user, "u%u", i);
		guesses_note(guesses, source, slice_of(user), false, 1000);
	}
	for (unsigned i = 0; i < GUESSES_USER; i++)
		guesses_note(guesses, "10.200.0.1:1", slice_of("ann"), false, 1000);
	assert_int_equal(guesses_wait_ms(guesses, "10.0.0.1:1", slice_of("ann"), 1000), 0);
}

static int
set_up_by_name(void **state)
{
	*state = guesses_new_by_name(7);
	return 0;
}

static void
by_name_failing_programs_do_not_block_another_name(void **state)
{
	struct guesses *guesses = *state;
	char name[16];

	/* Nine programs, which retry every 1, 4, ... 25 s. */
	for (uint64_t s = 0; s < 3600; s++) {
		for (unsigned i = 0; i < 9; i++) {
			snprintf(name, sizeof name, "app%u", i);
			if (s % (1 + 3 * i) == 0 &&
			    guesses_wait_ms(guesses, "10.0.0.9:1", slice_of(name), s * 1000) == 0)
				guesses_note(guesses, "10.0.0.9:1", slice_of(name), false,
				             s * 1000);
		}
		assert_int_equal(
			guesses_wait_ms(guesses, "10.0.0.9:2", slice_of("kafka"), s * 1000), 0);
	}
}

static void
by_name_one_name_has_ten_guesses_and_then_one_every_five_seconds(void **state)
{
	assert_int_equal(guess_on(*state, "10.0.0.9:1", "ann", 1000, 100), 10);
	assert_int_equal(guess_on(*state, "10.0.0.9:2", "ann", 1100, 600000), 120);
}

static void
by_name_many_names_from_one_address_are_throttled(void **state)
{
	unsigned count = 0;
	char name[16];

	for (unsigned i = 0; i < 100; i++) {
		snprintf(name, sizeof name, "user%u", i);
		count += guess_on(*state, "10.0.0.9:1", name, 0, 100) > 0;
	}
	assert_int_equal(count, 10);
	/* The rate must not grow with the names that were tried before. */
	for (uint64_t ms = 1000; ms <= 3600000; ms += 1000) {
		if (ms == 3000000)
			count = 0;
		for (unsigned i = 0; i < 100; i++) {
			snprintf(name, sizeof name, "user%u", (unsigned)(i + ms / 1000) % 100);
			count += guess_on(*state, "10.0.0.9:1", name, ms, 100);
		}
	}
	assert_in_range(count, 600, 4 * 600);
	assert_int_equal(guesses_wait_ms(*state, "10.0.0.8:1", slice_of("user1"), 3600000), 0);
}

int
main(void)
{
#define TEST(name)    cmocka_unit_test_setup_teardown(name, set_up, tear_down)
#define BY_NAME(name) cmocka_unit_test_setup_teardown(name, set_up_by_name, tear_down)
	const struct CMUnitTest tests[] = {
		BY_NAME(by_name_failing_programs_do_not_block_another_name),
		BY_NAME(by_name_one_name_has_ten_guesses_and_then_one_every_five_seconds),
		BY_NAME(by_name_many_names_from_one_address_are_throttled),
		TEST(a_source_has_ten_guesses_and_then_one_every_five_seconds),
		TEST(who_guesses_from_one_place_locks_out_nobody_elsewhere),
		TEST(many_places_together_are_slowed_down_but_not_where_the_user_has_been_before),
		TEST(a_guesser_on_the_same_machine_does_not_lock_out_who_has_logged_in_there),
		TEST(an_ipv6_network_is_one_source_and_ipv4_addresses_are_many),
		TEST(a_flood_of_names_and_places_does_not_make_known_users_strangers),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
