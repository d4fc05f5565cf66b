/* Writes and deletes one key of Consul's KV store, together with its metadata nodes. */
#include "server/namespace/kv/store.h"

#include <inttypes.h>
#include <stdio.h>

#include "server/namespace/access/permission.h"
#include "server/namespace/kv/exclusion.h"
#include "server/namespace/lifetime.h"
#include "server/namespace/lock/lock.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/node.h"
#include "server/namespace/write.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

static const struct node_life persistent;
static const struct operation with_parents = {.flags = OP_PARENTS};

/* A modification with the cause EXPIRED would mean that the node became suspect. */
static int
modify(struct namespace *namespace, struct node *node, struct slice data)
{
	enum change_cause cause = namespace->cause;
	int error;

	namespace->cause = CAUSE_REQUEST;
	error = node_write(namespace, node, stored_verbatim(data));
	namespace->cause = cause;
	return error;
}

/* ---- removing nodes ---- */

int
kv_remove_subtree(struct namespace *namespace, struct slice path)
{
	const struct operation operation = {.op = OP_DELETE, .flags = OP_RECURSIVE, .path = path};
	struct buffer result = BUFFER_EMPTY;
	struct answer answer = {.result = &result};
	int error = op_delete(namespace, &operation, &answer);

	buffer_fini(&result);
	return error;
}

/* The same, but faster for a node without children. */
static int
remove_leaf(struct namespace *namespace, struct slice path)
{
	struct node *node, *parent;
	int error = node_find(namespace, path, &node);

	if (error != SYNOD_OK || node == NULL)
		return error;
	if (node->stat.children > 0)
		return kv_remove_subtree(namespace, path);
	error = node_find_with_parent(namespace, path, &node, &parent);
	return error == SYNOD_OK ? node_delete(namespace, parent, node) : error;
}

static bool
is_prunable(const struct node_stat *stat)
{
	return stat->kind == NODE_PERSISTENT && stat->children == 0 && !lifetime_has_content(stat);
}

int
kv_prune(struct namespace *namespace, struct slice path)
{
	int error = SYNOD_OK;

	/* The internal roots stay, because they carry the index of the keys deleted below them. */
	for (; error == SYNOD_OK && !path_is_root(path) &&
	       !slice_equal(path, slice_of(KV_METADATA_PATH)) &&
	       !slice_equal(path, slice_of(KV_RELOCATED_PATH));
	     path = path_parent(path)) {
		struct answer denial = {0};
		struct node *node;

		error = node_find(namespace, path, &node);
		if (error != SYNOD_OK || node == NULL)
			continue;
		if (!is_prunable(&node->stat))
			break;
		error = permission_check_pruning(namespace, path, &denial);
		if (error != SYNOD_OK || denial.error != SYNOD_OK)
			break;
		error = remove_leaf(namespace, path);
	}
	return error;
}

/* ---- metadata ---- */

/* Write DATA to the metadata node at PATH, and give it LIFE if it is new.  If an administrator has
 * put something in its way, do nothing. */
static int
put_node(struct namespace *namespace, struct slice path, struct slice data,
         const struct node_life *life)
{
	struct answer answer = {0};
	struct node *node;
	int error = node_find(namespace, path, &node);

	if (error != SYNOD_OK)
		return error;
	if (node != NULL)
		return modify(namespace, node, data);
	error = parent_check(namespace, &with_parents, path, &answer);
	if (error != SYNOD_OK || answer.error != SYNOD_OK ||
	    !kv_layout_allows(kv_layout_of(namespace), path))
		return error;
	return create_with_parents(namespace, path, stored_verbatim(data), life, &node);
}

static int
put_number(struct namespace *namespace, struct slice path, uint64_t number)
{
	char text[SEQUENCE_DIGITS_MAX + 1];

	snprintf(text, sizeof text, "%" PRIu64, number);
	return put_node(namespace, path, slice_of(text), &persistent);
}

/* CREATED is 0 if the key is as old as its node. */
static int
store_flags(struct namespace *namespace, const struct kv_text *metadata, uint64_t flags,
            uint64_t created)
{
	char text[2 * (SEQUENCE_DIGITS_MAX + 1)];
	struct kv_text path;

	kv_text_set(&path, kv_slice(metadata));
	kv_text_join(&path, slice_of(KV_FLAGS));
	if (created == 0)
		return flags != 0 ? put_number(namespace, kv_slice(&path), flags)
		                  : remove_leaf(namespace, kv_slice(&path));
	snprintf(text, sizeof text, "%" PRIu64 " %" PRIu64, flags, created);
	return put_node(namespace, kv_slice(&path), slice_of(text), &persistent);
}

/* Delete the holder of the lock below METADATA, and the lock delay that 0.2.0 prepared for it. */
static int
remove_holder(struct namespace *namespace, const struct kv_text *metadata)
{
	struct kv_text path;
	struct node *node;
	int error = kv_metadata_find(namespace, metadata, KV_LOCK_NODE, &path, &node);

	if (error != SYNOD_OK || node == NULL || node->stat.children == 0)
		return error;
	kv_holder_path(&path, node->stat.sequence - 1);
	error = remove_leaf(namespace, kv_slice(&path));
	if (error == SYNOD_OK && level_has(namespace->level, RULE_ONE_HOLDER_PER_PATH))
		error = lock_wake(namespace,
		                  slice_of(metadata->bytes + sizeof KV_METADATA_PATH - 1));
	if (error == SYNOD_OK)
		error = kv_metadata_find(namespace, metadata, KV_DELAY, &path, &node);
	if (error != SYNOD_OK || node == NULL || node->stat.kind == NODE_TTL)
		return error;
	return remove_leaf(namespace, kv_slice(&path));
}

static int
add_holder(struct namespace *namespace, const struct kv_text *metadata, uint64_t session)
{
	const struct node_life life = {.kind = NODE_LEASED, .owner = session};
	struct kv_text path;
	struct node *lock;
	int error = kv_metadata_find(namespace, metadata, KV_LOCK_NODE, &path, &lock);

	if (error != SYNOD_OK)
		return error;
	kv_holder_path(&path, lock != NULL ? lock->stat.sequence : 0);
	return put_node(namespace, kv_slice(&path), (struct slice){NULL, 0}, &life);
}

static int
store_lock(struct namespace *namespace, const struct kv_key *key, const struct kv_entry *wanted)
{
	struct kv_text path;
	struct node *lock;
	int error = SYNOD_OK;

	if (wanted->session != key->entry.session)
		error = wanted->session != 0
		                ? add_holder(namespace, &key->metadata, wanted->session)
		                : remove_holder(namespace, &key->metadata);
	if (error == SYNOD_OK)
		error = kv_metadata_find(namespace, &key->metadata, KV_LOCK_NODE, &path, &lock);
	if (error != SYNOD_OK || lock == NULL)
		return error;
	if (wanted->session == 0 && wanted->lock_index == 0)
		return remove_leaf(namespace, kv_slice(&path));
	if (lock->stat.has_data ? wanted->lock_index == key->entry.lock_index
	                        : wanted->lock_index == lock->stat.sequence)
		return SYNOD_OK;
	return put_number(namespace, kv_slice(&path), wanted->lock_index);
}

int
kv_metadata_remove(struct namespace *namespace, const struct kv_text *metadata)
{
	struct kv_text path;
	struct node *node;
	int error = node_find(namespace, kv_slice(metadata), &node);

	if (error != SYNOD_OK || node == NULL)
		return error;
	error = store_flags(namespace, metadata, 0, 0);
	if (error == SYNOD_OK)
		error = remove_holder(namespace, metadata);
	kv_text_set(&path, kv_slice(metadata));
	kv_text_join(&path, slice_of(KV_LOCK_NODE));
	if (error == SYNOD_OK)
		error = remove_leaf(namespace, kv_slice(&path));
	return error == SYNOD_OK ? kv_prune(namespace, kv_slice(metadata)) : error;
}

int
kv_delay_start(struct namespace *namespace, const struct kv_text *metadata, uint64_t delay_ms)
{
	const struct node_life life = {.kind = NODE_TTL, .ttl_ms = delay_ms};
	struct kv_text path;
	int error;

	kv_text_set(&path, kv_slice(metadata));
	kv_text_join(&path, slice_of(KV_DELAY));
	error = remove_leaf(namespace, kv_slice(&path));
	return error == SYNOD_OK
	               ? put_node(namespace, kv_slice(&path), (struct slice){NULL, 0}, &life)
	               : error;
}

/* The delay ends on time, also if its node has not been collected yet. */
int
kv_delay_is_active(struct namespace *namespace, const struct kv_key *key, bool *is_active)
{
	struct kv_text path;
	struct node *delay = NULL;
	int error = SYNOD_OK;

	if (key->is_storable && key->entry.session == 0)
		error = kv_metadata_find(namespace, &key->metadata, KV_DELAY, &path, &delay);
	*is_active =
		error == SYNOD_OK && delay != NULL &&
		(delay->stat.kind != NODE_TTL || delay->stat.expires_ms > namespace->uptime_ms);
	return error;
}

/* ---- keys ---- */

static int
make_persistent(struct namespace *namespace, struct node *node)
{
	enum change_cause cause = namespace->cause;
	struct buffer value = BUFFER_EMPTY;
	int error;

	buffer_append(&value, node_data(node).bytes, node_data(node).size);
	CHECK(!value.failed);
	namespace->cause = level_has(namespace->level, RULE_KV_HELD_KEYS_PERSIST)
	                           ? CAUSE_REQUEST
	                           : cause; /* see modify() */
	error = node_take_over(
		namespace, node,
		stored_verbatim(value.size > 0 ? buffer_slice(&value) : slice_of("")), &persistent);
	namespace->cause = cause;
	buffer_fini(&value);
	return error;
}

/* Release 0.2.0 attached a key to the lease of a holder with the Behavior "delete", and such a node
 * cannot have children.  Detach NODE if it is one of these; the end of the session deletes it. */
static int
detach_if_held(struct namespace *namespace, struct node *node)
{
	uint64_t session;
	int error;

	if (node->stat.kind != NODE_LEASED)
		return SYNOD_OK;
	error = kv_holder_of(namespace, node, &session);
	return error == SYNOD_OK && session == node->stat.owner ? make_persistent(namespace, node)
	                                                        : error;
}

int
kv_keep_if_held(struct namespace *namespace, struct node *node, bool *is_kept)
{
	uint64_t session = 0;
	int error = SYNOD_OK;

	if (level_has(namespace->level, RULE_KV_HELD_KEYS_PERSIST) &&
	    lifetime_is_limited(&node->stat))
		error = kv_holder_of(namespace, node, &session);
	*is_kept = error == SYNOD_OK && session != 0 && session != node->stat.owner;
	return *is_kept ? make_persistent(namespace, node) : error;
}

int
kv_check_lifetime(struct namespace *namespace, const struct kv_key *key, struct answer *answer)
{
	struct node *node = NULL;
	int error = SYNOD_OK;

	if (level_has(namespace->level, RULE_KV_HELD_KEYS_PERSIST) && key->has_node &&
	    key->entry.session == 0)
		error = node_find(namespace, kv_slice(&key->node), &node);
	if (error != SYNOD_OK || node == NULL || !lifetime_is_limited(&node->stat))
		return error;
	return answer_error(answer, SYNOD_BAD_ARGUMENT,
	                    "the key names a node that expires or belongs to a session or a lease, "
	                    "so the value would be lost: delete the node, or use another key");
}

static int
check_new_node(struct namespace *namespace, struct slice path, struct answer *answer)
{
	struct slice above = path;
	struct node *ancestor = NULL;
	int error = SYNOD_OK;

	while (error == SYNOD_OK && ancestor == NULL) {
		above = path_parent(above);
		error = node_find(namespace, above, &ancestor);
	}
	if (error == SYNOD_OK)
		error = detach_if_held(namespace, ancestor);
	return error == SYNOD_OK ? parent_check(namespace, &with_parents, path, answer) : error;
}

static int
check_metadata(struct namespace *namespace, const struct kv_key *key, bool is_held,
               struct answer *answer)
{
	struct kv_text path;

	kv_text_set(&path, kv_slice(&key->metadata));
	kv_text_join(&path, slice_of(is_held ? KV_LOCK_NODE : KV_FLAGS));
	if (is_held)
		kv_holder_path(&path, 0);
	if (!kv_layout_allows(kv_layout_of(namespace), kv_slice(&path)))
		return answer_error(
			answer, SYNOD_BAD_PATH,
			"the key is too long, or has too many segments, to have flags or "
			"a lock");
	return parent_check(namespace, &with_parents, kv_slice(&path), answer);
}

int
kv_store_check(struct namespace *namespace, const struct kv_key *key, const struct kv_entry *wanted,
               struct answer *answer)
{
	struct node *node;
	bool is_kept;
	int error;

	if (!key->is_storable)
		return answer_error(
			answer, SYNOD_BAD_PATH,
			level_has(namespace->level, RULE_KV_LONG_KEYS)
				? "the key is too long or has too many segments: the path of its "
				  "node can have 4096 bytes and 256 components"
				: "the key is too long or has too many segments: the path of its "
				  "node can have 1024 bytes and 32 components");
	error = node_find(namespace, kv_slice(&key->node), &node);
	if (error != SYNOD_OK)
		return error;
	if (node != NULL && node->stat.kind == NODE_CONTENDER)
		return answer_error(answer, SYNOD_BAD_ARGUMENT,
		                    "the key names a contender of a native lock");
	if (node == NULL)
		error = check_new_node(namespace, kv_slice(&key->node), answer);
	else if (wanted->session != key->entry.session)
		error = detach_if_held(namespace, node);
	if (error == SYNOD_OK && node != NULL)
		error = kv_keep_if_held(namespace, node, &is_kept);
	if (error != SYNOD_OK || answer->error != SYNOD_OK ||
	    (wanted->flags == 0 && wanted->session == 0))
		return error;
	return check_metadata(namespace, key, wanted->session != 0, answer);
}

int
kv_store(struct namespace *namespace, const struct kv_key *key, const struct kv_entry *wanted)
{
	bool has_new_lock = wanted->session != key->entry.session ||
	                    wanted->lock_index != key->entry.lock_index;
	uint64_t created = key->exists ? key->entry.created : revision_of_command(namespace);
	bool has_older_node = key->has_node && key->node_created != created;
	bool has_new_flags = wanted->flags != key->entry.flags || (has_older_node && !key->exists);
	int error = SYNOD_OK;

	if (!key->exists) /* earlier releases left metadata behind */
		error = kv_metadata_remove(namespace, &key->metadata);
	if (error == SYNOD_OK)
		error = put_node(namespace, kv_slice(&key->node), wanted->value, &persistent);
	if (error == SYNOD_OK && has_new_flags)
		error = store_flags(namespace, &key->metadata, wanted->flags,
		                    has_older_node ? created : 0);
	if (error == SYNOD_OK && has_new_lock)
		error = store_lock(namespace, key, wanted);
	if (error == SYNOD_OK && (has_new_flags || has_new_lock))
		error = kv_prune(namespace, kv_slice(&key->metadata));
	return error;
}

/* The index of a prefix ignores KV_METADATA_PATH.  So when a folder key of 0.2.0 is deleted, create
 * the node that it would have today, and prune that again. */
static int
record_deletion(struct namespace *namespace, const struct kv_key *key)
{
	struct kv_text path;
	int error;

	if (!kv_key_to_node(key->entry.key, &path))
		return SYNOD_OK;
	namespace->cause = CAUSE_REQUEST;
	error = put_node(namespace, kv_slice(&path), (struct slice){NULL, 0}, &persistent);
	return error == SYNOD_OK ? kv_prune(namespace, kv_slice(&path)) : error;
}

int
kv_erase(struct namespace *namespace, const struct kv_key *key)
{
	struct slice path = kv_slice(&key->node);
	struct node *node;
	int error = kv_metadata_remove(namespace, &key->metadata);

	if (error == SYNOD_OK)
		error = node_find(namespace, path, &node);
	if (error != SYNOD_OK)
		return error;
	CHECK(node != NULL);
	if (node->stat.children > 0 || node->stat.kind == NODE_LOCK)
		error = modify(namespace, node, (struct slice){NULL, 0});
	else
		error = remove_leaf(namespace, path);
	if (error == SYNOD_OK)
		error = kv_prune(namespace, path);
	return error == SYNOD_OK && key->is_old_folder ? record_deletion(namespace, key) : error;
}
