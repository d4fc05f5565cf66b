/* Who is told of an end: everybody who kept the owner, once, and nobody else. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <unistd.h>

#include "server/member/session/endings.h"

#define MANY 10000

static unsigned told_count;
static uint64_t told_sum; /* of the connections */

static void
on_ending(void *context, uint64_t owner, uint64_t connection)
{
	assert_int_equal(owner, *(uint64_t *)context);
	told_count++;
	told_sum += connection;
}

static unsigned
tell(struct endings *endings, uint64_t owner)
{
	told_count = 0;
	told_sum = 0;
	endings_tell(endings, owner, on_ending, &owner);
	return told_count;
}

static void
everybody_who_keeps_an_owner_is_told_once(void **state)
{
	struct endings *endings = endings_new();

	(void)state;
	endings_note(endings, 7, 100, 50, 0);
	endings_note(endings, 7, 200, 50, 0);
	endings_note(endings, 7, 100, 90, 10); /* again */
	endings_note(endings, 8, 400, 50, 0);
	assert_int_equal(tell(endings, 7), 2);
	assert_int_equal(told_sum, 300);
	assert_int_equal(tell(endings, 7), 0);
	assert_int_equal(tell(endings, 8), 1);
	endings_free(endings);
}

static void
the_table_grows_and_forgets_what_has_run_out(void **state)
{
	struct endings *endings = endings_new();

	(void)state;
	for (uint64_t owner = 1; owner <= MANY; owner++) {
		endings_note(endings, owner, owner, UINT64_MAX, owner);
		/* Nobody will ever tell the end of these. */
		endings_note(endings, MANY + owner, owner, owner, owner);
	}
	for (uint64_t owner = 1; owner <= MANY; owner++) {
		assert_int_equal(tell(endings, owner), 1);
		assert_int_equal(told_sum, owner);
	}
	assert_int_equal(tell(endings, MANY + 1), 0);
	endings_free(endings);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(everybody_who_keeps_an_owner_is_told_once),
		cmocka_unit_test(the_table_grows_and_forgets_what_has_run_out),
	};

	alarm(60);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
