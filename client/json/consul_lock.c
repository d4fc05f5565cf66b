/* Finds and describes the keys that Consul sessions hold. */
#include "client/json/consul_lock.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/json/node.h"
#include "shared/base/array.h"
#include "shared/base/check.h"

/* The first segment of a key may itself be called KV_LOCK_NODE. */
bool
held_keys_visit(struct held_keys *keys, const char *parent, const struct synod_node *child)
{
	const char *key = parent + strlen(KV_METADATA_PATH);
	bool is_delay = key[0] != '\0' && strcmp(child->path, KV_DELAY) == 0;

	if (!is_delay && !stat_may_have_children(&child->stat))
		return false;
	if (!is_delay && (strcmp(child->path, KV_LOCK_NODE) != 0 || key[0] == '\0'))
		return true;
	ARRAY_RESERVE(keys->paths, keys->capacity, keys->count + 1);
	keys->paths[keys->count++] = check_strdup(key);
	keys->is_sorted = false;
	return false;
}

static int
compare_paths(const void *left, const void *right)
{
	return strcmp(*(const char *const *)left, *(const char *const *)right);
}

bool
held_keys_has(struct held_keys *keys, const char *path)
{
	if (keys->count == 0)
		return false;
	if (!keys->is_sorted)
		qsort(keys->paths, keys->count, sizeof *keys->paths, compare_paths);
	keys->is_sorted = true;
	return bsearch(&path, keys->paths, keys->count, sizeof *keys->paths, compare_paths) != NULL;
}

void
held_keys_fini(struct held_keys *keys)
{
	for (size_t i = 0; i < keys->count; i++)
		free(keys->paths[i]);
	free(keys->paths);
}

void
consul_lock_path(const char *path, struct kv_text *result)
{
	kv_metadata_of(slice_of(path), result);
	kv_text_join(result, slice_of(KV_LOCK_NODE));
}

void
consul_delay_path(const char *path, struct kv_text *result)
{
	kv_metadata_of(slice_of(path), result);
	kv_text_join(result, slice_of(KV_DELAY));
}

void
consul_delay_apply(struct synod_stat *lock, uint64_t delay_ms)
{
	if (delay_ms == 0)
		return;
	if (lock->kind != SYNOD_LOCK)
		lock->mode = 1;
	lock->kind = SYNOD_LOCK;
	lock->ttl_ms = delay_ms;
}

bool
consul_lock_init(struct consul_lock *lock, const struct synod_result *listing, struct slice value)
{
	struct kv_text session;

	if (listing->child_count == 0)
		return false;
	lock->holder = listing->children[listing->child_count - 1];
	kv_session_node(lock->holder.stat.owner, &session);
	snprintf(lock->name, sizeof lock->name, "consul:%.36s",
	         session.bytes + sizeof KV_SESSIONS_PATH);
	lock->holder.path = lock->name;
	lock->holder.data = value.bytes;
	lock->holder.size = value.size;
	return lock->holder.stat.kind == SYNOD_LEASED;
}

/* A path can be too long to have metadata. */
bool
consul_lock_is_absent(int error)
{
	return error == SYNOD_NOT_FOUND || error == SYNOD_DENIED || error == SYNOD_BAD_PATH;
}
