/* Counting requests by how long they took, and by their errors. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "server/base/tally.h"

static void
a_request_counts_in_the_first_bucket_that_is_long_enough(void **state)
{
	struct tally tally = {0};

	(void)state;
	tally_add(&tally, 0, 0);
	tally_add(&tally, 0, tally_bounds_us[0]);
	tally_add(&tally, 0, tally_bounds_us[0] + 1);
	tally_add(&tally, 0, UINT32_MAX);
	assert_int_equal(tally.buckets[0], 2);
	assert_int_equal(tally.buckets[1], 1);
	assert_int_equal(tally.buckets[TALLY_BUCKETS], 1);
	assert_true(tally.total_us == 2 * tally_bounds_us[0] + 1 + UINT32_MAX);
}

static void
errors_count_by_their_number_and_strange_ones_together(void **state)
{
	struct tally tally = {0};

	(void)state;
	tally_add(&tally, 0, 1);
	tally_add(&tally, 7, 1);
	tally_add(&tally, TALLY_ERRORS, 1);
	tally_add(&tally, UINT32_MAX, 1);
	assert_int_equal(tally.errors[0], 0);
	assert_int_equal(tally.errors[7], 1);
	assert_int_equal(tally.errors[TALLY_ERRORS - 1], 2);
	assert_int_equal(tally.buckets[0], 4);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_request_counts_in_the_first_bucket_that_is_long_enough),
		cmocka_unit_test(errors_count_by_their_number_and_strange_ones_together),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
