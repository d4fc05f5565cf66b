/* The sorted set, compared with an array of flags. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>

#include "server/namespace/deferred/sorted_set.h"
#include "tests/support/random.h"

#define ITEMS 2000

struct item {
	char key[96];
	bool is_in_set;
};

static struct item items[ITEMS];

static struct slice
key_of(const void *item)
{
	return slice_of(((const struct item *)item)->key);
}

static void
assert_same_items(const struct sorted_set *set)
{
	struct sorted_position position = {0};
	const struct item *previous = NULL;

	for (unsigned i = 0; i < ITEMS; i++) {
		struct sorted_position found = sorted_set_seek(set, key_of(&items[i]));

		assert_ptr_equal(sorted_set_at(set, found), sorted_set_at(set, position));
		assert_ptr_equal(sorted_set_at(set, sorted_set_previous(set, found)), previous);
		if (!items[i].is_in_set)
			continue;
		previous = &items[i];
		assert_ptr_equal(sorted_set_at(set, position), previous);
		position = sorted_set_next(set, position);
	}
	assert_null(sorted_set_at(set, position));
}

static void
toggle(struct sorted_set *set, struct item *item)
{
	if (item->is_in_set)
		sorted_set_remove(set, item);
	else
		sorted_set_insert(set, item);
	item->is_in_set = !item->is_in_set;
}

static void
run_with_key_size(int size)
{
	struct sorted_set set = {.key_of = key_of};
	struct random random = {.state = 1};

	for (unsigned i = 0; i < ITEMS; i++)
		snprintf(items[i].key, sizeof items[i].key, "%0*u", size, i);
	for (unsigned i = 0; i < 3 * ITEMS; i++) {
		toggle(&set, &items[random_below(&random, ITEMS)]);
		if (i % 200 == 0)
			assert_same_items(&set);
	}
	for (unsigned i = 0; i < ITEMS; i++) {
		struct item *item = &items[(i + ITEMS / 2) % ITEMS];

		if (item->is_in_set)
			toggle(&set, item);
		if (i % 200 == 0)
			assert_same_items(&set);
	}
	assert_int_equal(sorted_set_bytes(&set), 0);
	sorted_set_fini(&set);
}

static void
items_stay_in_order_however_long_their_common_prefix_is(void **state)
{
	(void)state;
	run_with_key_size(4);
	run_with_key_size(53);
	run_with_key_size(80);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(items_stay_in_order_however_long_their_common_prefix_is),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
