/* Keeps lock delays across a DELETE. */
#include "server/namespace/lock/lock_delays.h"

#include "server/namespace/kv/exclusion.h"
#include "server/namespace/kv/lifecycle.h"
#include "server/namespace/kv/store.h"
#include "server/namespace/lifetime.h"
#include "server/namespace/lock/lock.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/node.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/refusals.h"

struct search {
	const struct namespace *namespace;
	struct buffer *saved; /* pairs of a metadata path and the end of its delay */
};

/* Every write of a key may delete these nodes, without looking for locks in them. */
void
lock_delays_check(const struct namespace *namespace, const struct operation *operation,
                  struct answer *answer)
{
	if (kv_delays_cover_all_paths(namespace) && operation->delay_ms != 0 &&
	    path_is_within(operation->path, slice_of(KV_METADATA_PATH)) &&
	    kv_shadows_metadata(operation->path))
		answer_error(
			answer, SYNOD_BAD_PATH,
			"a lock with a delay cannot be in the flags, lock or delay of a Consul "
			"key: use a path outside " KV_METADATA_PATH);
}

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

	kv_delay_metadata_of(search->namespace, path, &metadata);
	if (kv_delays_cover_all_paths(search->namespace) || !kv_shadows_metadata(path))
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
	if (item->stat.kind == NODE_TTL && path_is_within(item->path, slice_of(KV_METADATA_PATH)))
		save(context, path_parent(item->path), item->stat.expires_ms);
	return true;
}

/* The deleted subtree can contain metadata, and its metadata can contain native locks. */
static bool
save_any(void *context, const struct state_item *item)
{
	return save_native(context, item) && save_metadata(context, item);
}

static int
save_if_lock(struct namespace *namespace, struct slice path, struct search *search)
{
	struct node *lock;
	int error = lock_find_node(namespace, path, &lock);

	if (error == SYNOD_OK && lock != NULL)
		save_native(search, &(struct state_item){.path = path, .stat = lock->stat});
	return error;
}

int
lock_delays_save(struct namespace *namespace, const struct operation *operation,
                 struct buffer *saved)
{
	struct search search = {namespace, saved};
	struct slice path = operation->path;
	bool is_complete = kv_delays_cover_all_paths(namespace);
	struct kv_text metadata;
	int error;

	if (operation->op != OP_DELETE || !level_has(namespace->level, RULE_DELAY_AFTER_ANY_LOSS) ||
	    (!is_complete && kv_path_is_internal(path)))
		return SYNOD_OK;
	error = save_if_lock(namespace, path, &search);
	if (error != SYNOD_OK || (operation->flags & OP_RECURSIVE) == 0)
		return error;
	error = namespace_each_delay(namespace, path, is_complete ? save_any : save_native,
	                             &search);
	kv_metadata_of(path, &metadata);
	if (error == SYNOD_OK && is_complete)
		error = save_if_lock(namespace, kv_slice(&metadata), &search);
	if (error != SYNOD_OK)
		return error;
	return namespace_each_delay(namespace, kv_slice(&metadata),
	                            is_complete ? save_any : save_metadata, &search);
}

/* Of several delays for one path, the longest counts. */
static int
restore(struct namespace *namespace, const struct kv_text *metadata, uint64_t end_ms,
        struct answer *answer)
{
	struct node *delay = NULL;
	struct kv_text path;
	int error = nodes_trim(namespace);

	if (error == SYNOD_OK)
		error = kv_metadata_find(namespace, metadata, KV_DELAY, &path, &delay);
	if (error != SYNOD_OK || (delay != NULL && delay->stat.expires_ms >= end_ms))
		return error;
	error = kv_delay_start(namespace, metadata, end_ms - namespace->uptime_ms);
	if (error != SYNOD_OK || !kv_delays_cover_all_paths(namespace))
		return error;
	error = node_find(namespace, kv_slice(&path), &delay);
	if (error != SYNOD_OK || delay != NULL)
		return error;
	return answer_error(answer, SYNOD_HELD, REFUSAL_LOCK_DELAY);
}

int
lock_delays_restore(struct namespace *namespace, struct slice saved, struct answer *answer)
{
	struct cursor cursor;
	int error = SYNOD_OK;

	if (saved.size == 0)
		return SYNOD_OK;
	cursor_init(&cursor, saved);
	while (error == SYNOD_OK && answer->error == SYNOD_OK && cursor.at < cursor.end) {
		struct kv_text metadata;

		kv_text_set(&metadata, cursor_string(&cursor));
		error = restore(namespace, &metadata, cursor_u64(&cursor), answer);
	}
	return error;
}
