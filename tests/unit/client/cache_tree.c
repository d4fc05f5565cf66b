/* The cache's persistent tree: the cost of an update, and allocations that fail. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>

static unsigned allocations, failing_allocation;
static int live;

static void *
counted_malloc(size_t size)
{
	if (++allocations == failing_allocation)
		return NULL;
	live++;
	return malloc(size);
}

static void
counted_free(void *memory)
{
	live--;
	free(memory);
}

#define malloc counted_malloc
#define free   counted_free
#include "client/recipes/cache_tree.c" /* NOLINT(bugprone-suspicious-include): see the macros */
#include "shared/base/treap.c"         /* NOLINT(bugprone-suspicious-include): see the macros */

static const char *
path_of(unsigned number)
{
	static char path[16];

	snprintf(path, sizeof path, "/%08u", number);
	return path;
}

static bool
put_path(struct cache_tree *tree, const char *path)
{
	return cache_tree_put(tree, &(struct synod_cache_node){.path = path});
}

static struct cache_tree
tree_of(unsigned count)
{
	struct cache_tree tree = {0};

	for (unsigned i = 0; i < count; i++)
		assert_true(put_path(&tree, path_of(i)));
	return tree;
}

static void
an_update_copies_only_its_search_path(void **state)
{
	struct cache_tree tree = tree_of(50000);

	(void)state;
	allocations = 0;
	for (unsigned i = 0; i < 1000; i++) {
		struct cache_tree published = cache_tree_copy(&tree);

		assert_true(put_path(&tree, path_of(i * 50)));
		cache_tree_clear(&published);
	}
	assert_in_range(allocations, 1000, 50 * 1000);
	cache_tree_clear(&tree);
	assert_int_equal(live, 0);
}

static void
a_failed_allocation_leaves_copies_intact_and_leaks_nothing(void **state)
{
	struct cache_tree published = tree_of(64);
	bool has_failed = true;

	(void)state;
	for (failing_allocation = 1; has_failed; failing_allocation++) {
		struct cache_tree draft = cache_tree_copy(&published);

		allocations = 0;
		has_failed = false;
		for (unsigned i = 0; i < 64 && !has_failed; i += 3)
			has_failed = !cache_tree_remove(&draft, path_of(i)) ||
			             !put_path(&draft, path_of(i * 2));
		assert_int_equal(has_failed, allocations >= failing_allocation);
		cache_tree_clear(&draft);
		for (unsigned i = 0; i < 64; i++)
			assert_non_null(cache_tree_find(&published, path_of(i)));
	}
	failing_allocation = 0;
	cache_tree_clear(&published);
	assert_int_equal(live, 0);
}

static void
nodes_below_a_hidden_child_are_not_children(void **state)
{
	static const char *const paths[] = {"/", "/a", "/b/c/d", "/b/e", "/b-", "/z/z"};
	struct synod_snapshot snapshot = {0};
	const struct synod_cache_node *child;

	(void)state;
	for (unsigned i = 0; i < sizeof paths / sizeof *paths; i++)
		assert_true(put_path(&snapshot.tree, paths[i]));
	child = synod_snapshot_next_child(&snapshot, "/", NULL);
	assert_string_equal(child->name, "a");
	child = synod_snapshot_next_child(&snapshot, "/", child);
	assert_string_equal(child->name, "b-");
	assert_null(synod_snapshot_next_child(&snapshot, "/", child));
	cache_tree_clear(&snapshot.tree);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_update_copies_only_its_search_path),
		cmocka_unit_test(a_failed_allocation_leaves_copies_intact_and_leaks_nothing),
		cmocka_unit_test(nodes_below_a_hidden_child_are_not_children),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
