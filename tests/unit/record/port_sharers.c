/* The lists of the sessions that have shared an instance's port. */
/* test: subject=discovery */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "client/record/port_sharers.h"

static void
a_list_is_exact_up_to_its_limit(void **)
{
	struct buffer list = BUFFER_EMPTY;

	for (uint64_t i = 0; i < UINT64_C(2) * PORT_SHARERS_MAX; i++)
		port_sharers_add(&list, i % PORT_SHARERS_MAX << 32);
	for (uint64_t i = 0; i < 10000; i++)
		assert_int_equal(port_sharers_has(buffer_slice(&list), i << 32),
		                 i < PORT_SHARERS_MAX);
	port_sharers_add(&list, 1);
	assert_true(port_sharers_is_full(buffer_slice(&list)));
	port_sharers_add(&list, 2);
	assert_true(port_sharers_has(buffer_slice(&list), 3));
	buffer_fini(&list);
}

static void
a_merged_list_includes_both(void **)
{
	struct slice one = slice_of("0000000000000001 0000000000000002");
	struct slice other = slice_of("0000000000000003 0000000000000001");
	struct slice all = slice_of(PORT_SHARERS_ALL);
	struct buffer list = BUFFER_EMPTY;

	port_sharers_merge(&list, one);
	assert_false(port_sharers_include(buffer_slice(&list), other));
	port_sharers_merge(&list, other);
	assert_true(port_sharers_include(buffer_slice(&list), one));
	assert_true(port_sharers_include(buffer_slice(&list), other));
	assert_false(port_sharers_include(buffer_slice(&list), all));
	port_sharers_merge(&list, all);
	assert_true(port_sharers_include(buffer_slice(&list), all));
	assert_true(port_sharers_include(buffer_slice(&list), one));
	buffer_fini(&list);
}

static void
other_values_in_a_record_are_empty_lists(void **)
{
	struct slice record = slice_of("{\"checks\":[{},{\"port_sharers\":7},"
	                               "{\"port_sharers\":\"000000000000000\\\"\"},"
	                               "{\"port_sharers\":\"000000000000000a\"}]}");

	for (size_t i = 0; i < 5; i++)
		assert_int_equal(port_sharers_of(record, i).size, i == 3 ? 16 : 0);
	assert_true(port_sharers_has(port_sharers_of(record, 3), 10));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_list_is_exact_up_to_its_limit),
		cmocka_unit_test(a_merged_list_includes_both),
		cmocka_unit_test(other_values_in_a_record_are_empty_lists),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
