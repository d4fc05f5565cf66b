/* Charges each change of a node to the quotas that cover it. */
#include <string.h>

#include "server/namespace/access/quota_table.h"
#include "server/namespace/access/quotas.h"
#include "server/namespace/op/undo.h"
#include "server/namespace/state.h"
#include "shared/base/check.h"

void
quota_add(struct namespace *namespace, struct quota *quota, uint64_t nodes, uint64_t bytes)
{
	const struct undo *undo = &namespace->undo;

	if (undo->is_active && quota->recorded != undo->number) {
		quota->recorded = undo->number;
		quota->before = quota->use;
	}
	quota->use.nodes += nodes;
	quota->use.bytes += bytes;
	namespace->hash.low += nodes * quota->keys[0];
	namespace->hash.high += bytes * quota->keys[1];
	quota->is_dirty = true;
	quota_table_touch(&namespace->quotas, quota);
}

bool
quota_has_counted(const struct quota *quota, struct slice parent, struct slice name)
{
	bool is_deeper = !slice_equal(parent, quota->limits.path);
	int order;

	if (!quota->use.is_counting)
		return true;
	if (is_deeper != quota->is_deeper)
		return quota->is_deeper;
	order = slice_compare(parent, buffer_slice(&quota->parent));
	return order < 0 || (order == 0 && slice_compare(name, buffer_slice(&quota->name)) <= 0);
}

static void
charge(struct namespace *namespace, struct quota *quota, struct slice path, uint64_t nodes,
       uint64_t bytes)
{
	bool is_own = path.size == quota->limits.path.size;

	if (quota->use.is_counting && !is_own &&
	    !quota_has_counted(quota, path_parent(path), path_name(path)))
		return;
	quota_add(namespace, quota, nodes, bytes);
	if (quota->use.is_counting && !is_own &&
	    slice_equal(path_parent(path), buffer_slice(&quota->parent)))
		quota->use.parent_bytes += bytes;
}

static void
add_ancestor(struct quota_table *quotas, struct slice path, unsigned depth)
{
	struct quota_above *above = &quotas->above;
	struct quota *quota =
		quota_table_has_depth(quotas, depth) ? quota_table_find(quotas, path) : NULL;

	if (quota != NULL)
		above->quotas[above->count++] = quota;
}

static void
find_ancestors(struct quota_table *quotas, struct slice parent)
{
	struct quota_above *above = &quotas->above;

	above->count = 0;
	above->depth = 0;
	add_ancestor(quotas, slice_of("/"), 0);
	for (size_t end = 1; !path_is_root(parent) && end <= parent.size; end++)
		if (end == parent.size || parent.bytes[end] == '/')
			add_ancestor(quotas, (struct slice){parent.bytes, end}, ++above->depth);
	above->parent_count = above->count;
	buffer_clear(&above->parent);
	buffer_append(&above->parent, parent.bytes, parent.size);
	CHECK(!above->parent.failed);
}

static bool
is_child(struct slice path, struct slice parent)
{
	size_t start = path_is_root(parent) ? 1 : parent.size + 1;

	return parent.size > 0 && path.size > start && path.bytes[start - 1] == '/' &&
	       memcmp(path.bytes, parent.bytes, parent.size) == 0 &&
	       memchr(path.bytes + start, '/', path.size - start) == NULL;
}

const struct quota_above *
quotas_covering(struct quota_table *quotas, struct slice path)
{
	struct quota_above *above = &quotas->above;

	if (!is_child(path, buffer_slice(&above->parent)))
		find_ancestors(quotas, path_is_root(path) ? path : path_parent(path));
	above->count = above->parent_count;
	if (!path_is_root(path))
		add_ancestor(quotas, path, above->depth + 1);
	return above;
}

/* Note a change to a definition.  Nodes below a definition are not part of it. */
static void
note_definition(struct quota_table *quotas, struct slice path)
{
	if (path_is_within(path, slice_of(QUOTAS_PATH)) && path_depth(path) <= 3)
		quotas->is_outdated = true;
}

bool
quotas_charge(struct namespace *namespace, struct slice path, uint64_t nodes, uint64_t bytes)
{
	struct quota_table *quotas = &namespace->quotas;
	const struct quota_above *found;
	bool is_below = false;

	if (path_is_reserved(path)) {
		note_definition(quotas, path);
		return false;
	}
	if (quotas->count == 0)
		return false;
	found = quotas_covering(quotas, path);
	for (unsigned i = 0; i < found->count; i++) {
		charge(namespace, found->quotas[i], path, nodes, bytes);
		is_below |= found->quotas[i]->limits.path.size < path.size;
	}
	return is_below;
}

/*
 * Return 1 if QUOTA has counted all rows below PATH, -1 if none, and 0 if it may have counted some.
 */
static int
compare_progress(const struct quota *quota, struct slice path)
{
	struct slice at = buffer_slice(&quota->parent);

	if (!quota->use.is_counting)
		return 1;
	if (slice_equal(path, quota->limits.path))
		return 0;
	if (!quota->is_deeper || slice_compare(at, path) < 0)
		return -1;
	/* Parents below PATH are PATH itself, and from "PATH/" up to "PATH0". */
	if (at.size > path.size && memcmp(at.bytes, path.bytes, path.size) == 0)
		return at.bytes[path.size] >= '0';
	return !slice_equal(at, path);
}

static void
cut_below(struct namespace *namespace, struct quota *quota, struct slice path, uint64_t nodes,
          uint64_t bytes)
{
	int progress = compare_progress(quota, path);

	if (progress > 0)
		quota_add(namespace, quota, 0 - nodes, 0 - bytes);
	if (progress == 0) {
		quota_add(namespace, quota, 0, 0);
		quota->use.begins_anew = true;
	}
}

void
quotas_cut_off(struct namespace *namespace, struct slice path, uint64_t nodes, uint64_t bytes)
{
	struct quota_table *quotas = &namespace->quotas;

	if (path_is_reserved(path)) {
		note_definition(quotas, path);
		return;
	}
	for (size_t i = 0; i < quotas->count; i++) {
		struct quota *quota = quotas->quotas[i];

		if (path_is_within(path, quota->limits.path)) {
			cut_below(namespace, quota, path, nodes, bytes);
		} else if (path_is_within(quota->limits.path, path)) {
			quota_add(namespace, quota, 0 - quota->use.nodes, 0 - quota->use.bytes);
			quota->use.is_counting = false;
		}
	}
}

void
quotas_roll_back(struct namespace *namespace)
{
	struct quota_table *quotas = &namespace->quotas;

	for (size_t i = 0; i < quotas->touched_count; i++)
		if (quotas->touched[i]->recorded == namespace->undo.number)
			quotas->touched[i]->use = quotas->touched[i]->before;
}
