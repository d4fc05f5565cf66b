/* The persistent treap, against a bit set, with snapshots and allocations that fail. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>

static unsigned allocations, failing_allocation;

static void *
failing_malloc(size_t size)
{
	return ++allocations == failing_allocation ? NULL : malloc(size);
}

#define malloc failing_malloc
#include "shared/base/treap.c" /* NOLINT(bugprone-suspicious-include): see the macro */

#define KEYS     64
#define VERSIONS 8

/* An item is its own reference count, and its key is its index. */
static int items[KEYS];

struct version {
	struct treap *tree;
	uint64_t keys;
};

static int
key_of(const void *item)
{
	return (int)((const int *)item - items);
}

static int
by_key(const void *a, const void *b)
{
	return key_of(a) - key_of(b);
}

static int
by_group_of_eight(const void *a, const void *b)
{
	return key_of(a) / 8 - key_of(b) / 8;
}

static void
retain(const void *item)
{
	items[key_of(item)]++;
}

static void
release(const void *item)
{
	assert_true(items[key_of(item)]-- > 0);
}

static const struct treap_type owning = {by_key, retain, release}, borrowing = {.compare = by_key};

static bool
collect_in_order(void *context, const void *item)
{
	uint64_t *keys = context;

	assert_int_equal(*keys >> key_of(item), 0);
	*keys |= UINT64_C(1) << key_of(item);
	return true;
}

static void
verify(const struct version *version, unsigned key)
{
	uint64_t all = 0, group = 0, later = version->keys & (~UINT64_C(1) << key);

	assert_true(treap_each(version->tree, NULL, NULL, collect_in_order, &all));
	assert_int_equal(all, version->keys);
	assert_true(treap_each(version->tree, by_group_of_eight, &items[key], collect_in_order,
	                       &group));
	assert_int_equal(group, all & (UINT64_C(0xff) << (key / 8 * 8)));
	assert_ptr_equal(treap_find(version->tree, by_key, &items[key]),
	                 (all >> key & 1) != 0 ? &items[key] : NULL);
	assert_ptr_equal(treap_find_after(version->tree, by_key, &items[key]),
	                 later != 0 ? &items[__builtin_ctzll(later)] : NULL);
}

static bool
update(struct version *version, unsigned key, bool removes)
{
	uint64_t bit = UINT64_C(1) << key;

	if (removes && (version->keys & bit) != 0) {
		if (!treap_remove(&owning, &version->tree, &items[key]))
			return false;
		version->keys &= ~bit;
		return true;
	}
	retain(&items[key]);
	if (!treap_put(&owning, &version->tree, &items[key]))
		return false;
	version->keys |= bit;
	return true;
}

static void
an_update_changes_one_version_or_fails_without_a_change(void **state)
{
	struct version versions[VERSIONS] = {0};
	unsigned failures = 0;

	(void)state;
	for (uint64_t step = 0; step < 10000; step++) {
		uint64_t random = hash_integer(step);
		struct version *version = &versions[random % VERSIONS];
		struct version *copy = &versions[(random >> 8) % VERSIONS];
		bool is_done;

		treap_retain(version->tree);
		treap_release(&owning, copy->tree);
		*copy = *version;
		allocations = 0;
		failing_allocation = 1 + (random >> 16) % 16;
		is_done = update(version, (random >> 24) % KEYS, (random >> 32) % 2 == 0);
		assert_int_equal(is_done, allocations < failing_allocation);
		failures += !is_done;
		for (size_t i = 0; i < VERSIONS; i++)
			verify(&versions[i], (random >> 40) % KEYS);
	}
	failing_allocation = 0;
	assert_in_range(failures, 100, 9000);
	for (size_t i = 0; i < VERSIONS; i++)
		treap_release(&owning, versions[i].tree);
	for (size_t i = 0; i < KEYS; i++)
		assert_int_equal(items[i], 0);
}

static void
a_built_tree_has_all_items_or_releases_them(void **state)
{
	(void)state;
	for (unsigned count = 0; count <= KEYS; count++) {
		struct version version = {0};
		const void *list[KEYS];

		for (unsigned i = 0; i < count; i++) {
			list[i] = &items[i * (count | 1) % KEYS];
			retain(list[i]);
			version.keys |= UINT64_C(1) << key_of(list[i]);
		}
		allocations = 0;
		failing_allocation = count % 3 == 1 ? 1 + count / 2 : 0;
		assert_int_equal(treap_build(&owning, &version.tree, list, count),
		                 failing_allocation == 0);
		version.keys = failing_allocation == 0 ? version.keys : 0;
		failing_allocation = 0;
		assert_true(update(&version, 0, true));
		verify(&version, count % KEYS);
		treap_release(&owning, version.tree);
	}
	for (size_t i = 0; i < KEYS; i++)
		assert_int_equal(items[i], 0);
}

static bool
collect_three(void *context, const void *item)
{
	return collect_in_order(context, item) && key_of(item) < 2;
}

static void
a_visitor_can_stop_the_walk(void **state)
{
	struct treap *tree = NULL;
	uint64_t keys = 0;

	(void)state;
	for (size_t i = 0; i < KEYS; i++)
		assert_true(treap_put(&borrowing, &tree, &items[i]));
	assert_false(treap_each(tree, NULL, NULL, collect_three, &keys));
	assert_int_equal(keys, 7);
	treap_release(&borrowing, tree);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_update_changes_one_version_or_fails_without_a_change),
		cmocka_unit_test(a_built_tree_has_all_items_or_releases_them),
		cmocka_unit_test(a_visitor_can_stop_the_walk),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
