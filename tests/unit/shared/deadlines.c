/* The heap of deadlines, against a linear search. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "shared/base/deadlines.h"
#include "shared/base/hash_map.h"

#define COUNT 50

static uint64_t
earliest_of(const struct deadline *all)
{
	uint64_t due = UINT64_MAX;

	for (size_t i = 0; i < COUNT; i++) {
		if (all[i].position != 0 && all[i].due < due)
			due = all[i].due;
	}
	return due;
}

static void
the_earliest_is_first_after_any_change(void **state)
{
	struct deadline all[COUNT] = {0};
	struct deadlines deadlines = {0};

	(void)state;
	assert_true(deadlines_reserve(&deadlines, COUNT));
	for (uint64_t step = 0; step < 20000; step++) {
		uint64_t random = hash_integer(step);
		uint64_t next = deadlines_next(&deadlines);

		assert_int_equal(next, earliest_of(all));
		if (random % 5 == 0 && next != DEADLINE_NEVER)
			assert_int_equal(deadlines_take(&deadlines, next)->due, next);
		else if (random % 5 == 1)
			deadlines_remove(&deadlines, &all[(random >> 8) % COUNT]);
		else
			deadlines_set(&deadlines, &all[(random >> 8) % COUNT],
			              (random >> 32) % 1000);
	}
	deadlines_fini(&deadlines);
}

static void
timers_fire_in_order(void **state)
{
	struct deadline timers[200] = {0}, *timer;
	struct deadlines heap = {0};
	uint64_t last_ms = 0;
	size_t count = 0;

	(void)state;
	for (uint64_t i = 0; i < 5000; i++)
		deadlines_set(&heap, &timers[hash_integer(i) % 200],
		              i % 3 == 0 ? DEADLINE_NEVER : 1 + hash_integer(~i) % 1000);
	for (size_t i = 0; i < 200; i++)
		count += timers[i].position != 0;
	assert_null(deadlines_take(&heap, 0));
	for (; (timer = deadlines_take(&heap, 1000)) != NULL; count--) {
		assert_true(timer->due >= last_ms);
		last_ms = timer->due;
	}
	assert_int_equal(count, 0);
	deadlines_fini(&heap);
}

static void
reserved_space_needs_no_allocation(void **state)
{
	struct deadline all[COUNT] = {0};
	struct deadlines deadlines = {0};
	size_t capacity;

	(void)state;
	assert_true(deadlines_reserve(&deadlines, COUNT));
	capacity = deadlines.capacity;
	for (size_t i = 0; i < 2 * COUNT; i++)
		deadlines_set(&deadlines, &all[i % COUNT], i);
	assert_int_equal(deadlines.capacity, capacity);
	deadlines_fini(&deadlines);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_earliest_is_first_after_any_change),
		cmocka_unit_test(timers_fire_in_order),
		cmocka_unit_test(reserved_space_needs_no_allocation),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
