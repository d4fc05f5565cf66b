/* The memory that guards point to: bounded, never given back, and never taken for another lock's.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "client/base/lock_path.h"
#include "shared/base/error.h"

#define MANY 1000

static void
a_guard_is_good_while_its_lock_is_there(void **state)
{
	const char *path = lock_path_new("/a");

	(void)state;
	assert_string_equal(path, "/a");
	assert_int_equal(lock_path_hold(path, 7), SYNOD_FENCED); /* none was given out */
	lock_path_set_token(path, 7);
	assert_int_equal(lock_path_hold(path, 7), SYNOD_OK);
	lock_path_release(path);
	lock_path_free(path);
	assert_int_equal(lock_path_hold(path, 7), SYNOD_FENCED);
}

static void
a_late_guard_is_not_taken_for_that_of_the_next_lock(void **state)
{
	const char *first = lock_path_new("/first");
	const char *second;

	(void)state;
	lock_path_set_token(first, 7);
	lock_path_free(first);
	second = lock_path_new("/second");
	assert_ptr_equal(second, first); /* the same memory */
	lock_path_set_token(second, 9);
	assert_int_equal(lock_path_hold(first, 7), SYNOD_FENCED);
	assert_int_equal(lock_path_hold(second, 9), SYNOD_OK);
	lock_path_release(second);
	lock_path_free(second);
}

static void
what_is_being_read_stays_as_it_is(void **state)
{
	const char *path = lock_path_new("/read");
	const char *other;

	(void)state;
	lock_path_set_token(path, 7);
	assert_int_equal(lock_path_hold(path, 7), SYNOD_OK);
	lock_path_free(path);
	other = lock_path_new("/other");
	assert_ptr_not_equal(other, path);
	assert_string_equal(path, "/read");
	lock_path_release(path);
	lock_path_free(other);
}

/* A program that locks another path each time needs no more memory than one that does not. */
static void
memory_is_needed_for_as_many_locks_as_there_are_at_a_time(void **state)
{
	const char *seen[2] = {lock_path_new("/x"), lock_path_new("/y")};
	char path[40];

	(void)state;
	lock_path_free(seen[0]);
	lock_path_free(seen[1]);
	for (unsigned i = 0; i < MANY; i++) {
		const char *lock;

		snprintf(path, sizeof path, "/orders/%u", i);
		lock = lock_path_new(path);
		assert_string_equal(lock, path);
		assert_true(lock == seen[0] || lock == seen[1]);
		lock_path_free(lock);
	}
}

static void
long_paths_have_rooms_of_their_own(void **state)
{
	char path[3000];
	const char *lock;

	(void)state;
	memset(path, 'x', sizeof path);
	path[sizeof path - 1] = '\0';
	lock = lock_path_new(path);
	assert_string_equal(lock, path);
	lock_path_free(lock);
}

static void
other_memory_is_left_alone(void **state)
{
	static const char own[] = "/own";

	(void)state;
	assert_int_equal(lock_path_hold(own, 7), SYNOD_OK);
	lock_path_release(own);
	lock_path_free(NULL);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_guard_is_good_while_its_lock_is_there),
		cmocka_unit_test(a_late_guard_is_not_taken_for_that_of_the_next_lock),
		cmocka_unit_test(what_is_being_read_stays_as_it_is),
		cmocka_unit_test(memory_is_needed_for_as_many_locks_as_there_are_at_a_time),
		cmocka_unit_test(long_paths_have_rooms_of_their_own),
		cmocka_unit_test(other_memory_is_left_alone),
	};

	alarm(60);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
