/* The hash map, checked against an array of flags. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdbool.h>
#include <stdlib.h>

#include "shared/base/hash_map.h"

#define ITEMS 3000

struct item {
	uint64_t key;
	bool is_in_map;
	struct hash_entry entry;
};

static struct item *
find(const struct hash_map *map, uint64_t key, uint64_t hash)
{
	HASH_MAP_EACH_MATCH (entry, map, hash) {
		struct item *item = HASH_ITEM(entry, struct item, entry);

		if (item->key == key)
			return item;
	}
	return NULL;
}

/* Insert and remove at random, with keys that share DISTINCT_HASHES hashes. */
static void
compare_with_model(uint64_t distinct_hashes)
{
	static struct item items[ITEMS];
	struct hash_map map = {0};
	uint64_t random = 1;
	size_t count = 0;

	for (size_t i = 0; i < ITEMS; i++)
		items[i] = (struct item){.key = i};
	for (unsigned step = 0; step < 50000; step++) {
		struct item *item;
		uint64_t hash;

		random = random * 6364136223846793005U + 1442695040888963407U;
		item = &items[(random >> 33) % ITEMS];
		hash = hash_integer(item->key % distinct_hashes);
		assert_ptr_equal(find(&map, item->key, hash), item->is_in_map ? item : NULL);
		if (item->is_in_map)
			hash_map_remove(&map, &item->entry);
		else
			hash_map_insert(&map, &item->entry, hash);
		count += item->is_in_map ? (size_t)-1 : 1;
		item->is_in_map = !item->is_in_map;
		assert_int_equal(map.count, count);
		assert_true(map.count <= 4 || map.count <= map.mask + 1);
	}
	hash_map_fini(&map);
	assert_null(hash_map_next(&map, NULL));
}

static void
agrees_with_the_model(void **state)
{
	(void)state;
	compare_with_model(ITEMS);
}

static void
agrees_with_the_model_when_hashes_collide(void **state)
{
	(void)state;
	compare_with_model(17);
}

static void
iteration_visits_each_item_once_and_may_free_it(void **state)
{
	(void)state;
	for (uint64_t count = 0; count < 64; count++) {
		struct hash_map map = {0};
		uint64_t visited = 0;

		for (uint64_t key = 0; key < count; key++) {
			struct item *item = calloc(1, sizeof *item);

			assert_non_null(item);
			item->key = key;
			hash_map_insert(&map, &item->entry, hash_integer(key));
		}
		HASH_MAP_EACH (entry, &map) {
			struct item *item = HASH_ITEM(entry, struct item, entry);

			assert_false(visited >> item->key & 1);
			visited |= UINT64_C(1) << item->key;
			hash_map_remove(&map, entry);
			free(item);
		}
		assert_int_equal(visited, (UINT64_C(1) << count) - 1);
		assert_int_equal(map.count, 0);
		hash_map_fini(&map);
	}
}

/* Session ids are counters, with other fields above or below the counter. */
static void
counters_at_any_bit_position_spread_over_the_buckets(void **state)
{
	(void)state;
	for (unsigned shift = 0; shift <= 52; shift++) {
		unsigned lengths[4096] = {0};

		for (uint64_t i = 0; i < 4096; i++)
			assert_true(++lengths[hash_integer(i << shift) % 4096] <= 12);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(agrees_with_the_model),
		cmocka_unit_test(agrees_with_the_model_when_hashes_collide),
		cmocka_unit_test(iteration_visits_each_item_once_and_may_free_it),
		cmocka_unit_test(counters_at_any_bit_position_spread_over_the_buckets),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
