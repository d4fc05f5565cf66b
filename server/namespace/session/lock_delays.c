/* Keeps lock delays across a DELETE. */
#include "server/namespace/session/lock_delays.h"

#include "server/namespace/collect.h"
#include "server/namespace/kv/lifecycle.h"
#include "server/namespace/kv/store.h"
#include "server/namespace/node.h"
#include "server/namespace/state.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/base/planted.h"

struct search {
	const struct namespace *namespace;
	struct buffer *saved; /* pairs of a metadata path and the end of its delay */
};

static void
save(const struct search *search, struct slice metadata, uint64_t end_ms)
{
	if (end_ms <= search->namespace->uptime_ms)
		return;
	pack_string(search->saved, metadata);
	pack_u64(search->saved, end_ms);
	CHECK(!search->saved->failed);
}

static void
save_lock(const struct search *search, struct slice path, uint64_t end_ms)
{
	struct kv_text metadata;

	kv_metadata_of(path, &metadata);
	if (!kv_shadows_metadata(path))
		save(search, kv_slice(&metadata), end_ms);
}

static bool
save_native(void *context, const struct state_item *item)
{
	const struct search *search = context;
	const struct node_stat *stat = &item->stat;

	if (stat->kind == NODE_LOCK && stat->delay_ms != 0)
		save_lock(search, item->path, stat->expires_ms);
	if (stat->kind == NODE_CONTENDER &&
	    lock_loss_starts_delay(search->namespace, stat, CAUSE_REQUEST))
		save_lock(search, path_parent(item->path),
		          due_after(search->namespace->uptime_ms, stat->delay_ms));
	return true;
}

static bool
save_metadata(void *context, const struct state_item *item)
{
	if (item->stat.kind == NODE_TTL)
		save(context, path_parent(item->path), item->stat.expires_ms);
	return true;
}

int
lock_delays_save(struct namespace *namespace, const struct operation *operation,
                 struct buffer *saved)
{
	struct search search = {namespace, saved};
	struct slice path = operation->path;
	struct kv_text metadata;
	struct node *lock;
	int error;

	if (operation->op != OP_DELETE || namespace->level < 4 || kv_path_is_internal(path) ||
	    PLANTED(DELETE_ENDS_DELAY))
		return SYNOD_OK;
	error = lock_find_node(namespace, path, &lock);
	if (error == SYNOD_OK && lock != NULL)
		save_native(&search, &(struct state_item){.path = path, .stat = lock->stat});
	if (error != SYNOD_OK || (operation->flags & OP_RECURSIVE) == 0)
		return error;
	error = namespace_each_delay(namespace, path, save_native, &search);
	if (error != SYNOD_OK)
		return error;
	kv_metadata_of(path, &metadata);
	return namespace_each_delay(namespace, kv_slice(&metadata), save_metadata, &search);
}

/* Of several delays for one path, the longest counts. */
static int
restore(struct namespace *namespace, const struct kv_text *metadata, uint64_t end_ms)
{
	struct node *delay = NULL;
	struct kv_text path;
	int error = nodes_trim(namespace);

	if (error == SYNOD_OK)
		error = kv_metadata_find(namespace, metadata, KV_DELAY, &path, &delay);
	if (error != SYNOD_OK || (delay != NULL && delay->stat.expires_ms >= end_ms))
		return error;
	return kv_delay_start(namespace, metadata, end_ms - namespace->uptime_ms);
}

int
lock_delays_restore(struct namespace *namespace, struct slice saved)
{
	struct cursor cursor;
	int error = SYNOD_OK;

	if (saved.size == 0)
		return SYNOD_OK;
	cursor_init(&cursor, saved);
	while (error == SYNOD_OK && cursor.at < cursor.end) {
		struct kv_text metadata;

		kv_text_set(&metadata, cursor_string(&cursor));
		error = restore(namespace, &metadata, cursor_u64(&cursor));
	}
	return error;
}
