/* Reads the keys of a KV transaction, submits its plan, and retries on conflict. */
#include "server/gateway/consul/legacy/kv_txn.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/consul/legacy/kv_plan.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

#define ATTEMPTS_MAX 20

/* ---- lifecycle ---- */

static void
txn_free(struct kv_txn *txn)
{
	for (size_t i = 0; i < txn->count; i++)
		buffer_fini(&txn->ops[i].value);
	free(txn->ops);
	free(txn);
}

static void
prune_deleted_keys(const struct kv_txn *txn)
{
	struct user_context *user = txn->exchange->user;

	for (size_t i = 0; i < txn->count; i++) {
		const struct kv_op *op = &txn->ops[i];

		/* A delete that committed without a prior read proves that the key existed. */
		if (op->verb != KV_DELETE || (txn->has_read_keys && !op->state.has_data))
			continue;
		kv_prune_parents(user, op->node, txn->revision);
		if (op->state.flags != 0 || op->state.has_lock)
			kv_prune_parents(user, op->flags_node, txn->revision);
	}
}

static void
add_entry(struct buffer *out, const struct kv_op *op, bool is_committed)
{
	const struct key_state *state = &op->state;
	struct kv_entry entry = {
		.operation = (uint32_t)(op - op->txn->ops),
		.failure = op->failure,
		.key = slice_of(op->key),
		.value = buffer_slice(&op->value),
		.flags = op->verb <= KV_UNLOCK ? op->flags : state->flags,
		.lock_index = state->lock_index + (op->verb == KV_LOCK && state->held_by == 0),
		.session = state->held_by,
		.created = state->created,
		.modified = state->modified,
	};

	if (op->verb == KV_LOCK || op->verb == KV_UNLOCK)
		entry.session = op->verb == KV_LOCK ? op->session : 0;
	if (is_committed ? op->verb != KV_DELETE && op->verb != KV_CHECK_NOT_EXISTS
	                 : op->failure != KV_SUCCEEDED)
		kv_entry_encode(out, &entry);
}

static void
finish(struct kv_txn *txn, bool is_committed)
{
	struct buffer result = BUFFER_EMPTY;

	if (is_committed)
		prune_deleted_keys(txn);
	kv_result_encode(&result, &(struct kv_result){0});
	for (size_t i = 0; i < txn->count; i++)
		add_entry(&result, &txn->ops[i], is_committed);
	CHECK(!result.failed);
	kv_call_finish(txn->call, buffer_slice(&result), txn->revision);
	buffer_fini(&result);
	txn_free(txn);
}

static void
fail(struct kv_txn *txn, int error, const char *reason)
{
	kv_call_fail_legacy(txn->call, error, reason);
	txn_free(txn);
}

/* ---- submitting ---- */

static void read_keys(struct kv_txn *txn);

/* These errors mean that a key changed concurrently, or that the plan's assumptions were wrong. */
static bool
is_retryable(int error)
{
	return error == SYNOD_CONFLICT || error == SYNOD_NOT_FOUND || error == SYNOD_NOT_EMPTY ||
	       error == SYNOD_EXISTS;
}

static void
store_result(const struct kv_step *step, const struct synod_result *result)
{
	struct kv_op *op = step->op;

	if (op == NULL)
		return;
	op->state.created = result->node.stat.created;
	op->state.modified = result->node.stat.modified;
	if (op->verb >= KV_GET)
		buffer_append(&op->value, result->node.data, result->node.size);
	CHECK(!op->value.failed);
}

static void
on_done(void *context, const struct synod_result *result)
{
	struct kv_plan *plan = context;
	struct kv_txn *txn = plan->txn;

	for (size_t i = 0; result->error == SYNOD_OK && i < result->result_count; i++)
		store_result(&plan->steps[i], &result->results[i]);
	free(plan);
	txn->revision = result->revision;
	if (result->error == SYNOD_OK)
		finish(txn, true);
	else if (is_retryable(result->error) && ++txn->attempts < ATTEMPTS_MAX)
		read_keys(txn);
	else
		fail(txn, result->error, result->message);
}

static void
submit(struct kv_txn *txn)
{
	struct synod *synod = exchange_synod(txn->exchange);
	struct kv_plan *plan = kv_plan_new(txn);
	struct synod_transaction transaction = {.then_operations = plan->operations,
	                                        .then_count = plan->count};
	struct synod_write_options options = {.call = {.done = on_done, .context = plan}};
	bool has_failed = false, is_full = plan->is_full;
	int error = SYNOD_NO_MEMORY;

	for (size_t i = 0; i < txn->count; i++)
		has_failed = has_failed || txn->ops[i].failure != KV_SUCCEEDED;
	if (has_failed || is_full || plan->count == 0) {
		free(plan);
		if (is_full)
			fail(txn, SYNOD_TOO_LARGE,
			     "the transaction needs too many operations to store its flags and "
			     "locks: split it");
		else
			finish(txn, !has_failed);
		return;
	}
	if (synod != NULL)
		error = synod_txn(synod, &transaction, &options, NULL);
	if (error == SYNOD_OK)
		return;
	free(plan);
	fail(txn, error, NULL);
}

/* ---- reading the keys ---- */

/* Record the result's revision and any failure.  Return true if the node exists. */
static bool
accept_result(struct kv_txn *txn, const struct synod_result *result)
{
	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND)
		failure_set(&txn->failure, result->error, result->message);
	if (result->revision > txn->revision)
		txn->revision = result->revision;
	return result->error == SYNOD_OK;
}

static void
finish_read(struct kv_txn *txn)
{
	if (--txn->pending > 0)
		return;
	if (txn->failure.error != SYNOD_OK)
		fail(txn, txn->failure.error, txn->failure.why);
	else
		submit(txn);
}

static void
on_node(void *context, const struct synod_result *result)
{
	struct kv_op *op = context;
	const struct synod_stat *stat = &result->node.stat;

	if (accept_result(op->txn, result)) {
		op->state.exists = true;
		op->state.has_data = stat->has_data;
		op->state.created = stat->created;
		op->state.modified = stat->modified;
		op->state.owner = stat->owner;
		op->state.children = stat->children;
	}
	finish_read(op->txn);
}

static void
on_flags(void *context, const struct synod_result *result)
{
	struct kv_op *op = context;

	if (accept_result(op->txn, result) && result->node.data != NULL)
		op->state.flags = strtoull(result->node.data, NULL, 10);
	finish_read(op->txn);
}

static void
on_lock(void *context, const struct synod_result *result)
{
	struct kv_op *op = context;
	struct key_state *state = &op->state;

	if (accept_result(op->txn, result)) {
		state->has_lock = true;
		state->lock_version = result->node.stat.children_version;
		state->lock_index = result->node.stat.sequence;
	}
	if (result->child_count > 0) {
		snprintf(state->holder, sizeof state->holder, "%s", result->children[0].path);
		state->held_by = result->children[0].stat.owner;
	}
	finish_read(op->txn);
}

static void
on_delay(void *context, const struct synod_result *result)
{
	struct kv_op *op = context;

	op->state.has_delay = accept_result(op->txn, result);
	finish_read(op->txn);
}

static void
on_session(void *context, const struct synod_result *result)
{
	struct kv_op *op = context;

	op->session_exists = accept_result(op->txn, result) && result->node.data != NULL;
	if (op->session_exists) {
		cJSON *session = cJSON_ParseWithLength(result->node.data, result->node.size);

		op->session_deletes =
			strcmp(consul_json_string(session, "Behavior"), "delete") == 0;
		op->delay_lease =
			strtoull(consul_json_string(session, SESSION_DELAY_LEASE), NULL, 10);
		cJSON_Delete(session);
	}
	finish_read(op->txn);
}

static void
start_read(struct kv_op *op, const char *path, synod_done *done,
           int (*call)(struct synod *synod, const char *path,
                       const struct synod_read_options *options, struct synod_result **result))
{
	/* Users have no permission on the nodes of sessions.  The member checks who owns the lease.
	 */
	struct synod *synod = done == on_session
	                              ? user_context_privileged_synod(op->txn->exchange->user)
	                              : exchange_synod(op->txn->exchange);
	struct synod_read_options options = {.call = {.done = done, .context = op},
	                                     .with_stat = true};
	int error = synod != NULL ? call(synod, path, &options, NULL) : SYNOD_NO_MEMORY;

	if (error == SYNOD_OK)
		op->txn->pending++;
	else
		failure_set(&op->txn->failure, error, NULL);
}

static void
read_keys(struct kv_txn *txn)
{
	char path[sizeof SESSIONS_PATH + SESSION_ID_SIZE + 1] = SESSIONS_PATH "/";

	txn->has_read_keys = true;
	txn->pending = 1; /* released at the end of this function */
	for (size_t i = 0; i < txn->count; i++) {
		struct kv_op *op = &txn->ops[i];

		op->state = (struct key_state){.is_predicted = op->is_unstorable};
		if (op->is_unstorable)
			continue;
		start_read(op, op->node, on_node, synod_stat);
		start_read(op, op->flags_node, on_flags, synod_get);
		start_read(op, op->lock_node, on_lock, synod_list);
		start_read(op, op->delay_node, on_delay, synod_stat);
		if (op->verb != KV_LOCK)
			continue;
		consul_session_id(op->session, path + sizeof SESSIONS_PATH);
		start_read(op, path, on_session, synod_get);
	}
	finish_read(txn);
}

/* ---- starting ---- */

static void
init_op(struct kv_txn *txn, struct kv_op *op, const struct kv_operation *operation)
{
	op->txn = txn;
	op->verb = operation->verb;
	op->key = (const char *)operation->key.bytes;
	op->data = operation->value;
	op->flags = operation->flags;
	op->has_index = operation->has_index;
	op->index = operation->index;
	op->session = operation->session;
	op->is_unstorable = !kv_key_paths(op->key, op->node, op->metadata);
	snprintf(op->flags_node, CONSUL_PATH_SIZE, "%.*s/!flags", CONSUL_PATH_SIZE - 10,
	         op->metadata);
	snprintf(op->delay_node, CONSUL_PATH_SIZE, "%.*s/!delay", CONSUL_PATH_SIZE - 10,
	         op->metadata);
	snprintf(op->lock_node, CONSUL_PATH_SIZE, "%.*s/!lock", CONSUL_PATH_SIZE - 10,
	         op->metadata);
}

/* Return why OP needs feature level 2, or NULL. */
static const char *
refusal_of(const struct kv_op *op)
{
	if (op->verb == KV_DELETE_TREE || op->verb == KV_GET_TREE)
		return "a transaction that writes can have get-tree and delete-tree once every "
		       "member runs synod 0.3.0; if the feature level is held, run `synod upgrade "
		       "finalize`";
	if (op->is_unstorable && op->verb <= KV_LOCK)
		return "until every member runs synod 0.3.0, a key must be a valid node path "
		       "outside services/, consul/ and synod/; if the feature level is held, run "
		       "`synod upgrade finalize`";
	return NULL;
}

void
kv_legacy_write(struct kv_call *call)
{
	struct kv_txn *txn = check_calloc(1, sizeof *txn);
	const struct kv_op *first;
	const char *refusal = NULL;

	txn->exchange = call->exchange;
	txn->call = call;
	txn->count = call->request.count;
	first = txn->ops = check_calloc(txn->count, sizeof *txn->ops);
	for (size_t i = 0; i < txn->count && refusal == NULL; i++) {
		init_op(txn, &txn->ops[i], &call->operations[i]);
		refusal = refusal_of(&txn->ops[i]);
	}
	if (refusal != NULL)
		fail(txn, SYNOD_UNSUPPORTED, refusal);
	else if (txn->count == 1 && first->flags == 0 && !first->is_unstorable &&
	         (first->verb == KV_SET || first->verb == KV_DELETE))
		submit(txn);
	else
		read_keys(txn);
}
