/* Comparing two trees of a cache. */
#include "client/recipes/cache_difference.h"

#include <string.h>

#include "shared/base/array.h"
#include "shared/protocol/path.h"

/* After a restore, equal revisions do not imply equal data. */
static bool
are_equal(const struct synod_cache_node *a, const struct synod_cache_node *b)
{
	if (a == b || a == NULL || b == NULL)
		return a == b;
	return a->created == b->created && a->modified == b->modified && a->version == b->version &&
	       a->owner == b->owner && a->size == b->size &&
	       (a->data == NULL || b->data == NULL ? a->data == b->data
	                                           : memcmp(a->data, b->data, a->size) == 0);
}

static bool
add_if_changed(struct cache_difference *difference, const struct synod_cache_node *before,
               const struct synod_cache_node *after)
{
	struct synod_cache_change change = {SYNOD_MODIFIED, NULL, before, after};

	if (are_equal(before, after))
		return true;
	if (!ARRAY_TRY_RESERVE(difference->changes, difference->capacity, difference->count + 1))
		return false;
	if (before == NULL || after == NULL)
		change.kind = before == NULL ? SYNOD_CREATED : SYNOD_DELETED;
	change.path = after != NULL ? after->path : before->path;
	difference->changes[difference->count++] = change;
	return true;
}

static bool
compare_all(struct cache_difference *difference, const struct cache_tree *before,
            const struct cache_tree *after)
{
	const struct synod_cache_node *old = cache_tree_next(before, NULL);
	const struct synod_cache_node *current = cache_tree_next(after, NULL);

	while (old != NULL || current != NULL) {
		int order = old == NULL       ? 1
		            : current == NULL ? -1
		                              : path_compare(old->path, current->path);

		if (!add_if_changed(difference, order <= 0 ? old : NULL,
		                    order >= 0 ? current : NULL))
			return false;
		if (order <= 0)
			old = cache_tree_next(before, old);
		if (order >= 0)
			current = cache_tree_next(after, current);
	}
	return true;
}

bool
cache_difference_find(struct cache_difference *difference, const struct cache_tree *before,
                      const struct cache_tree *after, const struct cache_tree *touched)
{
	const struct synod_cache_node *node = NULL;

	if (touched == NULL)
		return compare_all(difference, before, after);
	while ((node = cache_tree_next(touched, node)) != NULL) {
		if (!add_if_changed(difference, cache_tree_find(before, node->path),
		                    cache_tree_find(after, node->path)))
			return false;
	}
	return true;
}
