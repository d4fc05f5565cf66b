/* Mutual exclusion between Consul's locks and native locks. */
#include "server/namespace/kv/exclusion.h"

#include <inttypes.h>
#include <stdio.h>

#include "server/namespace/lifetime.h"
#include "server/namespace/lock/lock.h"
#include "server/namespace/lock/lock_delays.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/hash.h"
#include "server/namespace/tree/node.h"
#include "shared/base/error.h"

/* A release wakes native waiters at once.  Deleting the nodes below KV_METADATA_PATH does not. */
#define RECHECK_MS 10000

int
kv_holder_of(struct namespace *namespace, const struct node *node, uint64_t *session)
{
	struct kv_entry entry = {0};
	struct kv_text metadata;
	int error;

	*session = 0;
	if (!kv_node_is_key(&node->stat))
		return SYNOD_OK;
	if (path_is_within(node_path(node), slice_of(KV_METADATA_PATH)))
		kv_text_set(&metadata, node_path(node)); /* a folder key of 0.2.0 */
	else
		kv_metadata_of(node_path(node), &metadata);
	error = kv_metadata_load(namespace, &metadata, &entry);
	*session = entry.session;
	return error;
}

static int
holder_at(struct namespace *namespace, struct slice path, uint64_t *session)
{
	struct node *node;
	int error = node_find(namespace, path, &node);

	*session = 0;
	return error == SYNOD_OK && node != NULL ? kv_holder_of(namespace, node, session) : error;
}

int
kv_blocks_native_lock(struct namespace *namespace, struct slice path, uint64_t *until_ms)
{
	struct kv_text metadata, delay_path;
	struct node *delay = NULL;
	uint64_t session;
	int error;

	*until_ms = 0;
	if (!level_has(namespace->level, RULE_ONE_HOLDER_PER_PATH))
		return SYNOD_OK;
	kv_delay_metadata_of(namespace, path, &metadata);
	error = holder_at(namespace, path, &session);
	if (error == SYNOD_OK && session == 0)
		error = kv_metadata_find(namespace, &metadata, KV_DELAY, &delay_path, &delay);
	if (error != SYNOD_OK)
		return error;
	if (session != 0 || (delay != NULL && delay->stat.kind != NODE_TTL))
		*until_ms = due_after(namespace->uptime_ms, RECHECK_MS);
	else if (delay != NULL && delay->stat.expires_ms > namespace->uptime_ms)
		*until_ms = delay->stat.expires_ms;
	return SYNOD_OK;
}

/* Waiters count too, so that sessions cannot overtake the queue. */
int
kv_check_native_lock(struct namespace *namespace, const struct kv_key *key,
                     enum kv_failure *failure)
{
	struct node *lock = NULL;
	int error = SYNOD_OK;

	if (level_has(namespace->level, RULE_ONE_HOLDER_PER_PATH) && key->has_node)
		error = lock_find_node(namespace, kv_slice(&key->node), &lock);
	if (error != SYNOD_OK || lock == NULL)
		return error;
	if (lock->stat.children > 0)
		*failure = KV_WRONG_SESSION;
	else if (lock->stat.delay_ms != 0 && lock->stat.expires_ms > namespace->uptime_ms)
		*failure = KV_DELAYED;
	return SYNOD_OK;
}

/* The holder is the newest child of a KV_LOCK_NODE, so another child or counter would hide it. */
static int
changes_holder_node(struct namespace *namespace, const struct operation *operation, bool *changes)
{
	struct slice path = operation->path;
	struct node *lock;
	int error;

	while (!path_is_root(path) && !slice_equal(path_name(path), slice_of(KV_LOCK_NODE)))
		path = path_parent(path);
	if (path_is_root(path) || path_depth(path) <= path_depth(slice_of(KV_METADATA_PATH)) + 1)
		return SYNOD_OK;
	error = node_find(namespace, path, &lock);
	*changes =
		error == SYNOD_OK && lock != NULL && lock->stat.children > 0 &&
		(path.size < operation->path.size || operation->sequence_min > lock->stat.sequence);
	return error;
}

int
kv_protect_holder(struct namespace *namespace, const struct operation *operation,
                  struct answer *answer)
{
	bool changes_holder = false;
	uint64_t session = 0;
	int error = SYNOD_OK;

	if (!level_has(namespace->level, RULE_ONE_HOLDER_PER_PATH) ||
	    (op_row(operation->op)->traits & OP_HAS_DATA) == 0)
		return SYNOD_OK;
	if (path_is_within(operation->path, slice_of(KV_METADATA_PATH)))
		error = changes_holder_node(namespace, operation, &changes_holder);
	if (error == SYNOD_OK && (operation->op == OP_SET || operation->op == OP_PUT) &&
	    (operation->data.bytes == NULL || operation->kind != NODE_PERSISTENT))
		error = holder_at(namespace, operation->path, &session);
	if (error != SYNOD_OK || (session == 0 && !changes_holder))
		return error;
	return answer_error(answer, SYNOD_BAD_ARGUMENT,
	                    "a Consul session holds this key, and the write would end its lock: "
	                    "release or delete the key first");
}

/* ---- where the delay of a native lock is kept: see lock/lock_delays.h ---- */

bool
kv_delays_cover_all_paths(const struct namespace *namespace)
{
	return level_has(namespace->level, RULE_DELAY_AT_EVERY_PATH);
}

_Static_assert(sizeof KV_METADATA_PATH KV_DELAY - 1 <= SEQUENCE_DIGITS_MAX,
               "a path that is short enough for a contender is short enough for a delay");

static bool
has_delay_node(struct slice path, const struct kv_text *metadata)
{
	return !kv_shadows_metadata(path) && path_depth(kv_slice(metadata)) < PATH_DEPTH_MAX;
}

void
kv_delay_metadata_of(const struct namespace *namespace, struct slice path, struct kv_text *metadata)
{
	struct state_hash hash;

	kv_metadata_of(path, metadata);
	if (!kv_delays_cover_all_paths(namespace) || has_delay_node(path, metadata))
		return;
	hash = hash_of(path);
	metadata->size = (size_t)snprintf(metadata->bytes, sizeof metadata->bytes,
	                                  KV_METADATA_PATH LOCK_DELAYS_SUBSTITUTES "/%016" PRIx64
	                                                                           "%016" PRIx64,
	                                  hash.high, hash.low);
}
