/* The verbs of Consul's KV transactions that concern one key. */
#include "server/namespace/kv/verbs.h"

#include "server/namespace/access/permission.h"
#include "server/namespace/kv/exclusion.h"
#include "server/namespace/kv/lifecycle.h"
#include "server/namespace/kv/store.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/state.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"

void
kv_run_add(struct kv_run *run, struct kv_entry entry)
{
	if (run->is_truncated)
		return;
	entry.operation = run->position;
	kv_entry_encode(&run->entries, &entry);
	CHECK(!run->entries.failed);
	run->is_truncated = ++run->count > run->count_max || run->entries.size > run->bytes_max;
}

static int
fail(struct kv_run *run, const struct kv_key *key, enum kv_failure failure)
{
	struct kv_entry entry = key->entry;

	entry.operation = run->position;
	entry.failure = failure;
	entry.key = slice_of(""); /* the client has it, and it may be very long */
	kv_entry_encode(&run->failures, &entry);
	CHECK(!run->failures.failed);
	return SYNOD_OK;
}

/* ---- writing ---- */

/* Classify the write for a disk that is nearly full: see safety.h. */
static void
note_write(struct namespace *namespace, const struct kv_key *key, const struct kv_entry *wanted,
           size_t old_size)
{
	struct safety *safety = &namespace->safety;
	bool is_release = key->entry.session != 0 && wanted->session == 0;

	safety->added_bytes += (int64_t)wanted->value.size - (int64_t)old_size;
	safety->has_removal |= is_release;
	safety->has_other |= !is_release || wanted->value.size > old_size;
}

static int
change(struct kv_run *run, const struct kv_key *key, const struct kv_entry *wanted, size_t old_size)
{
	struct namespace *namespace = run->namespace;
	int error = kv_store_check(namespace, key, wanted, run->answer);

	if (error != SYNOD_OK || run->answer->error != SYNOD_OK)
		return error;
	note_write(namespace, key, wanted, old_size);
	error = kv_store(namespace, key, wanted);
	if (error == SYNOD_OK && (!key->has_node || wanted->value.size > old_size))
		error = kv_judge_relocated(run, kv_slice(&key->node), !key->has_node);
	return error;
}

/* Write the value and flags of OPERATION, with SESSION and LOCK_INDEX, unless KEY has them. */
static int
write_key(struct kv_run *run, const struct kv_operation *operation, struct kv_key *key,
          uint64_t session, uint64_t lock_index)
{
	const struct kv_entry wanted = {.value = operation->value,
	                                .flags = operation->flags,
	                                .lock_index = lock_index,
	                                .session = session};
	struct slice value = {NULL, 0};
	int error = kv_check_lifetime(run->namespace, key, run->answer);

	if (error == SYNOD_OK && key->exists)
		error = kv_key_value(run->namespace, key, &value);
	if (error != SYNOD_OK || run->answer->error != SYNOD_OK)
		return error;
	if (!key->exists || wanted.flags != key->entry.flags || session != key->entry.session ||
	    lock_index != key->entry.lock_index || !slice_equal(value, wanted.value)) {
		error = change(run, key, &wanted, value.size);
		if (error == SYNOD_OK)
			error = kv_key_load(run->namespace, operation->key, key);
	}
	kv_run_add(run, key->entry);
	return error;
}

/* As in Consul, a set keeps the holder but resets the lock index. */
static int
run_set(struct kv_run *run, const struct kv_operation *operation, struct kv_key *key)
{
	if (operation->has_index && operation->index != key->entry.modified)
		return fail(run, key, KV_WRONG_INDEX);
	return write_key(run, operation, key, key->entry.session, 0);
}

static bool
is_own_session(struct namespace *namespace, uint64_t id)
{
	const struct session *lease = session_find(namespace, id);

	return lease != NULL && session_is_own(namespace, lease);
}

static int
run_lock(struct kv_run *run, const struct kv_operation *operation, struct kv_key *key)
{
	enum kv_failure failure = KV_SUCCEEDED;
	struct kv_session_terms terms;
	int error = kv_session_terms(run->namespace, operation->session, &terms);

	if (error == SYNOD_OK && key->entry.session == 0)
		error = kv_check_native_lock(run->namespace, key, &failure);
	if (error != SYNOD_OK)
		return error;
	if (!terms.exists || !is_own_session(run->namespace, operation->session))
		return fail(run, key, KV_NO_SESSION);
	if (key->entry.session != 0 && key->entry.session != operation->session)
		return fail(run, key, KV_WRONG_SESSION);
	if (failure != KV_SUCCEEDED)
		return fail(run, key, failure);
	return write_key(run, operation, key, operation->session,
	                 key->entry.lock_index + (key->entry.session == 0));
}

static int
run_unlock(struct kv_run *run, const struct kv_operation *operation, struct kv_key *key)
{
	if (operation->session == 0)
		return fail(run, key, KV_NO_SESSION);
	if (key->entry.session != operation->session ||
	    (level_has(run->namespace->level, RULE_KV_UNLOCK_OWN_SESSION) &&
	     !is_own_session(run->namespace, operation->session)))
		return fail(run, key, KV_WRONG_SESSION);
	return write_key(run, operation, key, 0, key->entry.lock_index);
}

static int
run_delete(struct kv_run *run, const struct kv_operation *operation, struct kv_key *key)
{
	struct slice value;
	int error;

	if (!key->exists)
		return SYNOD_OK;
	if (operation->has_index && operation->index != key->entry.modified)
		return fail(run, key, KV_WRONG_INDEX);
	error = kv_key_value(run->namespace, key, &value);
	if (error != SYNOD_OK)
		return error;
	run->namespace->safety.has_removal = true;
	run->namespace->safety.added_bytes -= (int64_t)value.size;
	return kv_erase(run->namespace, key);
}

/* ---- reading ---- */

static int
run_get(struct kv_run *run, const struct kv_operation *operation, struct kv_key *key)
{
	int error = kv_key_index(run->namespace, key, &run->index);

	if (error != SYNOD_OK)
		return error;
	if (!key->exists && operation->verb == KV_GET)
		return fail(run, key, KV_MISSING);
	if (key->exists)
		error = kv_key_value(run->namespace, key, &key->entry.value);
	kv_run_add(run, key->entry);
	return error;
}

static int
run_check(struct kv_run *run, const struct kv_operation *operation, struct kv_key *key)
{
	if (operation->verb == KV_CHECK_NOT_EXISTS)
		return key->exists ? fail(run, key, KV_EXISTS) : SYNOD_OK;
	if (!key->exists)
		return fail(run, key, KV_MISSING);
	if (operation->verb == KV_CHECK_INDEX && key->entry.modified != operation->index)
		return fail(run, key, KV_WRONG_INDEX);
	if (operation->verb == KV_CHECK_SESSION && key->entry.session != operation->session)
		return fail(run, key, KV_WRONG_SESSION);
	kv_run_add(run, key->entry);
	return SYNOD_OK;
}

/* ---- dispatch ---- */

int
kv_verb_precheck(struct kv_run *run, const struct kv_operation *operation)
{
	bool is_tree = operation->verb == KV_DELETE_TREE || operation->verb == KV_GET_TREE;
	bool is_delayed = false;
	struct kv_key key;
	int error;

	if (is_tree || (operation->key.size > 0 && operation->verb != KV_LOCK))
		return SYNOD_OK;
	error = kv_key_load(run->namespace, operation->key, &key);
	if (error != SYNOD_OK ||
	    !permission_precheck_key(run->namespace, operation, &key, run->answer))
		return error;
	if (operation->key.size == 0)
		return fail(run, &key, KV_NO_KEY_NAME);
	error = kv_delay_is_active(run->namespace, &key, &is_delayed);
	return error == SYNOD_OK && is_delayed ? fail(run, &key, KV_DELAYED) : error;
}

int
kv_verb_run(struct kv_run *run, const struct kv_operation *operation)
{
	struct kv_key key;
	int error;

	if (operation->verb == KV_GET_TREE)
		return kv_get_tree(run, operation->key);
	if (operation->verb == KV_DELETE_TREE)
		return kv_delete_tree(run, operation->key);
	error = kv_key_load(run->namespace, operation->key, &key);
	if (error == SYNOD_OK)
		error = permission_check_key(run->namespace, operation, &key, run->answer);
	if (error != SYNOD_OK || run->answer->error != SYNOD_OK)
		return error;
	switch (operation->verb) {
	case KV_SET: return run_set(run, operation, &key);
	case KV_LOCK: return run_lock(run, operation, &key);
	case KV_UNLOCK: return run_unlock(run, operation, &key);
	case KV_DELETE: return run_delete(run, operation, &key);
	case KV_GET:
	case KV_GET_OR_EMPTY: return run_get(run, operation, &key);
	default: return run_check(run, operation, &key);
	}
}
