/* The table of quotas, in memory and in the database. */
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#include "server/namespace/access/quota_table.h"
#include "server/namespace/access/quotas.h"
#include "server/namespace/sql/statement.h"
#include "server/namespace/state.h"
#include "shared/base/array.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

uint64_t
quota_percent_of(uint64_t limit, uint64_t percent)
{
	return limit / 100 * percent + limit % 100 * percent / 100;
}

struct quota *
quota_table_find(const struct quota_table *quotas, struct slice path)
{
	HASH_MAP_EACH_MATCH (entry, &quotas->by_path, hash_bytes(path)) {
		struct quota *quota = HASH_ITEM(entry, struct quota, by_path);

		if (slice_equal(quota->limits.path, path))
			return quota;
	}
	return NULL;
}

static void
quota_free(struct quota *quota)
{
	buffer_fini(&quota->parent);
	buffer_fini(&quota->name);
	free((void *)quota->limits.path.bytes);
	free(quota);
}

void
quotas_fini(struct quota_table *quotas)
{
	for (size_t i = 0; i < quotas->count; i++)
		quota_free(quotas->quotas[i]);
	hash_map_fini(&quotas->by_path);
	free(quotas->quotas);
	free(quotas->touched);
	buffer_fini(&quotas->above.parent);
	buffer_fini(&quotas->why);
	buffer_fini(&quotas->warnings);
}

/* Invalidate the cached ancestors after the set of quotas changed. */
static void
clear_ancestors(struct quota_table *quotas)
{
	buffer_clear(&quotas->above.parent);
}

void
quota_set_limits(struct quota *quota, uint64_t nodes, uint64_t bytes, uint64_t soft_percent)
{
	quota->limits.nodes = nodes;
	quota->limits.bytes = bytes;
	quota->limits.soft_percent = soft_percent;
	quota->soft_nodes =
		nodes != QUOTA_NONE ? quota_percent_of(nodes, soft_percent) : UINT64_MAX;
	quota->soft_bytes =
		bytes != QUOTA_NONE ? quota_percent_of(bytes, soft_percent) : UINT64_MAX;
}

struct quota *
quota_table_add(struct quota_table *quotas, struct slice path)
{
	struct quota *quota = check_calloc(1, sizeof *quota);
	XXH128_hash_t keys = XXH3_128bits(path.bytes, path.size);
	uint8_t *copy = check_malloc(path.size);
	size_t at = quotas->count;

	ARRAY_RESERVE(quotas->quotas, quotas->capacity, quotas->count + 1);
	ARRAY_RESERVE(quotas->touched, quotas->touched_capacity, quotas->count + 1);
	memcpy(copy, path.bytes, path.size);
	quota->limits.path = (struct slice){copy, path.size};
	quota->keys[0] = keys.low64 | 1;
	quota->keys[1] = keys.high64 | 1;
	for (; at > 0 && slice_compare(quotas->quotas[at - 1]->limits.path, path) > 0; at--)
		quotas->quotas[at] = quotas->quotas[at - 1];
	quotas->quotas[at] = quota;
	quotas->count++;
	hash_map_insert(&quotas->by_path, &quota->by_path, hash_bytes(path));
	quotas->depths |= UINT64_C(1) << path_depth(path);
	clear_ancestors(quotas);
	return quota;
}

void
quota_table_touch(struct quota_table *quotas, struct quota *quota)
{
	size_t at = quotas->touched_count;

	if (quota->is_touched)
		return;
	quota->is_touched = true;
	for (;
	     at > 0 && slice_compare(quotas->touched[at - 1]->limits.path, quota->limits.path) > 0;
	     at--)
		quotas->touched[at] = quotas->touched[at - 1];
	quotas->touched[at] = quota;
	quotas->touched_count++;
}

int
quotas_load(struct namespace *namespace)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_QUOTA_EACH);
	bool has_row;
	int error;

	while ((error = statement_step(namespace, STATEMENT_QUOTA_EACH, &has_row)) == SYNOD_OK &&
	       has_row) {
		struct quota *quota =
			quota_table_add(&namespace->quotas, column_text(statement, 0));
		struct slice parent = column_text(statement, 9);
		struct slice name = column_text(statement, 10);

		quota_set_limits(quota, column_u64(statement, 1), column_u64(statement, 2),
		                 column_u64(statement, 3));
		quota->has_warned = column_u64(statement, 4) != 0;
		quota->use.nodes = column_u64(statement, 5);
		quota->use.bytes = column_u64(statement, 6);
		quota->use.parent_bytes = column_u64(statement, 7);
		quota->use.is_counting = column_u64(statement, 8) != 0;
		quota->is_deeper = column_u64(statement, 8) == 2;
		buffer_append(&quota->parent, parent.bytes, parent.size);
		buffer_append(&quota->name, name.bytes, name.size);
		CHECK(!quota->parent.failed);
		CHECK(!quota->name.failed);
	}
	return error;
}

static int
write_row(struct namespace *namespace, const struct quota *quota)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_QUOTA_WRITE);

	bind_text(statement, 1, quota->limits.path);
	bind_u64(statement, 2, quota->limits.nodes);
	bind_u64(statement, 3, quota->limits.bytes);
	bind_u64(statement, 4, quota->limits.soft_percent);
	bind_u64(statement, 5, quota->has_warned);
	bind_u64(statement, 6, quota->use.nodes);
	bind_u64(statement, 7, quota->use.bytes);
	bind_u64(statement, 8, quota->use.parent_bytes);
	bind_u64(statement, 9, quota->use.is_counting ? 1 + quota->is_deeper : 0);
	bind_text(statement, 10, buffer_slice(&quota->parent));
	bind_text(statement, 11, buffer_slice(&quota->name));
	return statement_run(namespace, STATEMENT_QUOTA_WRITE);
}

int
quotas_write_back(struct namespace *namespace)
{
	int error = SYNOD_OK;

	for (size_t i = 0; i < namespace->quotas.count && error == SYNOD_OK; i++) {
		struct quota *quota = namespace->quotas.quotas[i];

		if (quota->is_dirty)
			error = write_row(namespace, quota);
		quota->is_dirty = false;
	}
	return error;
}

void
quotas_hash(const struct namespace *namespace, struct state_hash *sum)
{
	for (size_t i = 0; i < namespace->quotas.count; i++) {
		const struct quota *quota = namespace->quotas.quotas[i];

		sum->low += quota->use.nodes * quota->keys[0];
		sum->high += quota->use.bytes * quota->keys[1];
	}
}

static int
remove_quota(struct namespace *namespace, struct quota *quota)
{
	int error;

	hash_map_remove(&namespace->quotas.by_path, &quota->by_path);
	quota_add(namespace, quota, 0 - quota->use.nodes, 0 - quota->use.bytes);
	bind_text(statement_of(namespace, STATEMENT_QUOTA_DELETE), 1, quota->limits.path);
	error = statement_run(namespace, STATEMENT_QUOTA_DELETE);
	quota_free(quota);
	return error;
}

int
quota_table_remove_undefined(struct namespace *namespace)
{
	struct quota_table *quotas = &namespace->quotas;
	size_t count = 0;
	int error = SYNOD_OK;

	clear_ancestors(quotas);
	quotas->depths = 0;
	quotas->touched_count = 0;
	for (size_t i = 0; i < quotas->count; i++) {
		struct quota *quota = quotas->quotas[i];

		if (!quota->is_defined && error == SYNOD_OK) {
			error = remove_quota(namespace, quota);
			continue;
		}
		quota->is_touched = false;
		quota->is_defined = false;
		quotas->depths |= UINT64_C(1) << path_depth(quota->limits.path);
		quotas->quotas[count++] = quota;
	}
	quotas->count = count;
	quotas->touched_count = 0;
	return error;
}
