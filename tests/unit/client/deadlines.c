/* The heap of deadlines, against a linear search. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "client/recipes/deadlines.h"
#include "shared/base/hash_map.h"

#define COUNT 50

static uint64_t
earliest_of(const struct deadline *all)
{
	uint64_t due_ms = UINT64_MAX;

	for (size_t i = 0; i < COUNT; i++) {
		if (all[i].position != 0 && all[i].due_ms < due_ms)
			due_ms = all[i].due_ms;
	}
	return due_ms;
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
		struct deadline *first = deadlines_first(&deadlines);

		assert_int_equal(first != NULL ? first->due_ms : UINT64_MAX, earliest_of(all));
		if (random % 5 == 0 && first != NULL)
			deadlines_remove(&deadlines, first);
		else if (random % 5 == 1)
			deadlines_remove(&deadlines, &all[(random >> 8) % COUNT]);
		else
			deadlines_set(&deadlines, &all[(random >> 8) % COUNT],
			              (random >> 32) % 1000);
	}
	deadlines_fini(&deadlines);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_earliest_is_first_after_any_change),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
