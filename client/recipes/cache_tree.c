/* A treap with path copying that survives allocation failures, and the snapshots that read it. */
#include "client/recipes/cache_tree.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "shared/base/hash_map.h"
#include "shared/protocol/path.h"

struct item {
	struct synod_cache_node node;
	atomic_uint references;
	char bytes[]; /* the path and the data, each followed by a zero byte */
};

struct cache_branch {
	struct cache_branch *sides[2]; /* smaller, greater */
	struct item *item;
	atomic_uint references;
	uint32_t priority; /* no branch below has a greater one */
};

/* ---- order ---- */

/* The separator sorts before every other byte, so a node's descendants directly follow it. */
static int
rank(char byte)
{
	return byte == '/' ? 1 : byte == '\0' ? 0 : (unsigned char)byte + 1;
}

int
cache_path_compare(const char *a, const char *b)
{
	while (*a != '\0' && *a == *b) {
		a++;
		b++;
	}
	return rank(*a) - rank(*b);
}

/* ---- memory ---- */

static struct item *
item_new(const struct synod_cache_node *node)
{
	size_t path_size = strlen(node->path) + 1;
	struct item *item = malloc(sizeof *item + path_size + node->size + 1);
	const char *slash;

	if (item == NULL)
		return NULL;
	item->node = *node;
	atomic_init(&item->references, 1);
	item->node.path = memcpy(item->bytes, node->path, path_size);
	slash = strrchr(item->bytes, '/');
	item->node.name = slash != NULL ? slash + 1 : item->bytes;
	if (node->data != NULL)
		item->node.data = memcpy(item->bytes + path_size, node->data, node->size);
	item->bytes[path_size + node->size] = '\0';
	return item;
}

static void
item_release(struct item *item)
{
	if (atomic_fetch_sub(&item->references, 1) == 1)
		free(item);
}

static uint64_t
item_cost(const struct item *item)
{
	return strlen(item->node.path) + item->node.size + CACHE_NODE_OVERHEAD;
}

static struct cache_branch *
branch_retain(struct cache_branch *branch)
{
	if (branch != NULL)
		atomic_fetch_add(&branch->references, 1);
	return branch;
}

static void
branch_release(struct cache_branch *branch)
{
	if (branch == NULL || atomic_fetch_sub(&branch->references, 1) > 1)
		return;
	branch_release(branch->sides[0]);
	branch_release(branch->sides[1]);
	item_release(branch->item);
	free(branch);
}

/* The branch takes a reference of its own to ITEM. */
static struct cache_branch *
branch_new(struct item *item, uint32_t priority)
{
	struct cache_branch *branch = malloc(sizeof *branch);

	if (branch == NULL)
		return NULL;
	*branch = (struct cache_branch){.item = item, .references = 1, .priority = priority};
	atomic_fetch_add(&item->references, 1);
	return branch;
}

/* Make the branch at *LINK private to this tree, as the holder of LINK already is. */
static struct cache_branch *
make_private(struct cache_branch **link)
{
	struct cache_branch *shared = *link, *copy;

	if (atomic_load(&shared->references) == 1)
		return shared;
	copy = branch_new(shared->item, shared->priority);
	if (copy == NULL)
		return NULL;
	copy->sides[0] = branch_retain(shared->sides[0]);
	copy->sides[1] = branch_retain(shared->sides[1]);
	branch_release(shared);
	*link = copy;
	return copy;
}

struct cache_tree
cache_tree_copy(const struct cache_tree *tree)
{
	branch_retain(tree->root);
	return *tree;
}

void
cache_tree_clear(struct cache_tree *tree)
{
	branch_release(tree->root);
	*tree = (struct cache_tree){0};
}

/* ---- updates ---- */

/* Priorities do not depend on the paths, so no choice of names unbalances a tree. */
static uint32_t
draw_priority(const struct item *item)
{
	static _Thread_local uint64_t count;

	return (uint32_t)hash_integer(hash_integer(++count) ^ (uintptr_t)item);
}

/* Lift the branch on SIDE above the one at *LINK.  Both are private. */
static void
lift(struct cache_branch **link, unsigned side)
{
	struct cache_branch *upper = *link, *lower = upper->sides[side];

	upper->sides[side] = lower->sides[!side];
	lower->sides[!side] = upper;
	*link = lower;
}

static bool
insert(struct cache_tree *tree, struct cache_branch **link, struct item *item)
{
	struct cache_branch *branch;
	int order;

	if (*link == NULL) {
		*link = branch_new(item, draw_priority(item));
		tree->count++;
		return *link != NULL;
	}
	branch = make_private(link);
	if (branch == NULL)
		return false;
	order = cache_path_compare(item->node.path, branch->item->node.path);
	if (order == 0) {
		tree->bytes -= item_cost(branch->item);
		item_release(branch->item);
		atomic_fetch_add(&item->references, 1);
		branch->item = item;
		return true;
	}
	if (!insert(tree, &branch->sides[order > 0], item))
		return false;
	if (branch->sides[order > 0]->priority > branch->priority)
		lift(link, order > 0);
	return true;
}

bool
cache_tree_put(struct cache_tree *tree, const struct synod_cache_node *node)
{
	struct item *item = item_new(node);
	bool is_stored;

	if (item == NULL)
		return false;
	tree->bytes += item_cost(item);
	is_stored = insert(tree, &tree->root, item);
	item_release(item);
	return is_stored;
}

/* Rotate the private branch at *LINK down until one side can take its place. */
static bool
unlink_branch(struct cache_tree *tree, struct cache_branch **link)
{
	struct cache_branch *branch = *link;

	while (branch->sides[0] != NULL && branch->sides[1] != NULL) {
		unsigned side = branch->sides[1]->priority > branch->sides[0]->priority;

		if (make_private(&branch->sides[side]) == NULL)
			return false;
		lift(link, side);
		link = &(*link)->sides[!side];
	}
	tree->count--;
	tree->bytes -= item_cost(branch->item);
	*link = branch_retain(branch->sides[branch->sides[0] == NULL]);
	branch_release(branch);
	return true;
}

bool
cache_tree_remove(struct cache_tree *tree, const char *path)
{
	for (struct cache_branch **link = &tree->root; *link != NULL;) {
		struct cache_branch *branch = make_private(link);
		int order;

		if (branch == NULL)
			return false;
		order = cache_path_compare(path, branch->item->node.path);
		if (order == 0)
			return unlink_branch(tree, link);
		link = &branch->sides[order > 0];
	}
	return true;
}

/* ---- searches ---- */

const struct synod_cache_node *
cache_tree_find(const struct cache_tree *tree, const char *path)
{
	for (const struct cache_branch *branch = tree->root; branch != NULL;) {
		int order = cache_path_compare(path, branch->item->node.path);

		if (order == 0)
			return &branch->item->node;
		branch = branch->sides[order > 0];
	}
	return NULL;
}

/* Return the first node after PATH that is not within SKIPPED, which is empty, PATH or one of its
 * ancestors. */
static const struct synod_cache_node *
seek(const struct cache_tree *tree, const char *path, struct slice skipped)
{
	const struct synod_cache_node *found = NULL;

	for (const struct cache_branch *branch = tree->root; branch != NULL;) {
		const struct synod_cache_node *node = &branch->item->node;
		bool is_after =
			cache_path_compare(node->path, path) > 0 &&
			(skipped.size == 0 || !path_is_within(slice_of(node->path), skipped));

		if (is_after)
			found = node;
		branch = branch->sides[!is_after];
	}
	return found;
}

const struct synod_cache_node *
cache_tree_next(const struct cache_tree *tree, const struct synod_cache_node *previous)
{
	return seek(tree, previous != NULL ? previous->path : "", (struct slice){NULL, 0});
}

/* ---- snapshots ---- */

uint64_t
synod_snapshot_revision(const struct synod_snapshot *snapshot)
{
	return snapshot != NULL ? snapshot->revision : 0;
}

const struct synod_cache_node *
synod_snapshot_get(const struct synod_snapshot *snapshot, const char *path)
{
	return snapshot != NULL && path != NULL ? cache_tree_find(&snapshot->tree, path) : NULL;
}

const struct synod_cache_node *
synod_snapshot_next(const struct synod_snapshot *snapshot, const struct synod_cache_node *previous)
{
	return snapshot != NULL ? cache_tree_next(&snapshot->tree, previous) : NULL;
}

const struct synod_cache_node *
synod_snapshot_next_child(const struct synod_snapshot *snapshot, const char *path,
                          const struct synod_cache_node *previous)
{
	const struct synod_cache_node *node;
	struct slice parent;

	if (snapshot == NULL || path == NULL || path[0] != '/')
		return NULL;
	parent = slice_of(path);
	node = previous != NULL ? seek(&snapshot->tree, previous->path, slice_of(previous->path))
	                        : seek(&snapshot->tree, path, (struct slice){NULL, 0});
	/* Access rules can hide a child and still show nodes below it. */
	while (node != NULL && path_is_within(slice_of(node->path), parent)) {
		struct slice above = path_parent(slice_of(node->path));

		if (above.size == parent.size)
			return node;
		node = seek(&snapshot->tree, node->path, above);
	}
	return NULL;
}

void
synod_snapshot_free(struct synod_snapshot *snapshot)
{
	if (snapshot == NULL)
		return;
	cache_tree_clear(&snapshot->tree);
	free(snapshot);
}
