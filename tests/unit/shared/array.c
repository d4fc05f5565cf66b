/* Growable arrays. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>

#include "shared/base/array.h"

static void
appending_keeps_the_items_and_doubles_the_capacity(void **state)
{
	uint64_t *items = NULL;
	size_t capacity = 0, growths = 0;

	(void)state;
	for (size_t i = 0; i < 100000; i++) {
		growths += i == capacity;
		ARRAY_RESERVE(items, capacity, i + 1);
		assert_non_null(items);
		items[i] = i * i;
	}
	assert_int_equal(capacity, 131072);
	assert_int_equal(growths, 16);
	for (size_t i = 0; i < 100000; i++)
		assert_int_equal(items[i], i * i);
	free(items);
}

static void
a_32_bit_capacity_leaves_its_neighbour_alone(void **state)
{
	struct {
		char *items;
		uint32_t capacity, count;
	} array = {.count = 7};

	(void)state;
	ARRAY_RESERVE(array.items, array.capacity, 1000);
	assert_int_equal(array.capacity, 1000);
	ARRAY_RESERVE(array.items, array.capacity, 1001);
	assert_int_equal(array.capacity, 2000);
	assert_int_equal(array.count, 7);
	assert_false(ARRAY_TRY_RESERVE(array.items, array.capacity, (size_t)UINT32_MAX + 1));
	assert_int_equal(array.capacity, 2000);
	free(array.items);
}

static void
a_size_that_overflows_fails_without_changing_the_array(void **state)
{
	uint64_t *items = NULL, *before;
	size_t capacity = 0;

	(void)state;
	assert_true(ARRAY_TRY_RESERVE(items, capacity, 3));
	before = items;
	assert_false(ARRAY_TRY_RESERVE(items, capacity, SIZE_MAX / sizeof *items + 2));
	assert_ptr_equal(items, before);
	assert_int_equal(capacity, 4);
	free(items);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(appending_keeps_the_items_and_doubles_the_capacity),
		cmocka_unit_test(a_32_bit_capacity_leaves_its_neighbour_alone),
		cmocka_unit_test(a_size_that_overflows_fails_without_changing_the_array),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
