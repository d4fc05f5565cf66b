/* A set of directory names. */
#include "server/gateway/catalog/restrictions.h"

#include <string.h>

#include "server/gateway/catalog/table_update.h"
#include "shared/base/check.h"

struct restriction {
	struct catalog_item item;
	char name[];
};

static int
at_name(const void *name, const void *item)
{
	return strcmp(name, ((const struct restriction *)item)->name);
}

static int
by_name(const void *a, const void *b)
{
	return at_name(((const struct restriction *)a)->name, b);
}

static const struct treap_type restriction_type = CATALOG_OWNING_TREE(by_name);

bool
restrictions_update(struct treap **set, const char *name, bool is_restricted)
{
	const struct restriction *known = treap_find(*set, at_name, name);
	size_t size = strlen(name) + 1;
	struct restriction *added;

	if ((known != NULL) == is_restricted)
		return false;
	if (known != NULL) {
		catalog_tree_remove(&restriction_type, set, known);
		return true;
	}
	added = check_malloc(sizeof *added + size);
	*added = (struct restriction){.item = {1, table_item_free}};
	memcpy(added->name, name, size);
	catalog_tree_put(&restriction_type, set, added);
	return true;
}

bool
restrictions_cover(const struct treap *set, const char *service)
{
	return set != NULL && (treap_find(set, at_name, "") != NULL ||
	                       (service != NULL && treap_find(set, at_name, service) != NULL));
}

void
restrictions_release(struct treap *set)
{
	treap_release(&restriction_type, set);
}
