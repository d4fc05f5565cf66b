/* Reads the keys of a KV transaction, submits its plan, and retries on conflict. */
#include "server/gateway/consul/kv_txn.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/consul/kv_plan.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

#define ATTEMPTS_MAX 20

/* ---- lifecycle ---- */

struct kv_txn *
kv_txn_new(struct exchange *exchange, size_t count,
           void (*done)(struct kv_txn *txn, uint64_t revision, bool is_committed))
{
	struct kv_txn *txn = check_calloc(1, sizeof *txn);

	txn->exchange = exchange;
	txn->done = done;
	txn->count = count;
	txn->ops = check_calloc(count > 0 ? count : 1, sizeof *txn->ops);
	return txn;
}

void
kv_txn_free(struct kv_txn *txn)
{
	for (size_t i = 0; i < txn->count; i++)
		free(txn->ops[i].value);
	free(txn->ops);
	free(txn->data);
	cJSON_Delete(txn->json);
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
finish(struct kv_txn *txn, bool is_committed)
{
	if (is_committed)
		prune_deleted_keys(txn);
	txn->done(txn, txn->revision, is_committed);
	kv_txn_free(txn);
}

static void
fail(struct kv_txn *txn, int error, const char *reason)
{
	exchange_fail(txn->exchange, error, reason);
	kv_txn_free(txn);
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
		op->value = consul_base64_encode(result->node.data, result->node.size);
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
		has_failed = has_failed || txn->ops[i].reason[0] != '\0';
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
	struct synod *synod = exchange_synod(op->txn->exchange);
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

		op->state = (struct key_state){0};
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

/* Compute the operation's node paths.  If the key is invalid, respond and return false. */
static bool
resolve_paths(struct kv_op *op)
{
	struct exchange *exchange = op->txn->exchange;
	struct slice node;
	const char *reason = "too long";

	if (kv_key_is_reserved(op->key) || kv_key_names_metadata(op->key)) {
		consul_respond_error(exchange, 403,
		                     "key \"%.200s\" is reserved for services, sessions and locks: "
		                     "choose another name",
		                     op->key);
		return false;
	}
	if (kv_key_paths(op->key, op->node, op->metadata)) {
		snprintf(op->flags_node, CONSUL_PATH_SIZE, "%.*s/!flags", CONSUL_PATH_SIZE - 10,
		         op->metadata);
		snprintf(op->delay_node, CONSUL_PATH_SIZE, "%.*s/!delay", CONSUL_PATH_SIZE - 10,
		         op->metadata);
		snprintf(op->lock_node, CONSUL_PATH_SIZE, "%.*s/!lock", CONSUL_PATH_SIZE - 10,
		         op->metadata);
		node = slice_of(op->node);
		if (path_check(node, &reason) == SYNOD_OK)
			return true;
	}
	consul_respond_error(exchange, 400, "key \"%.200s\" is not a valid node path: %s", op->key,
	                     op->key[0] != '\0' ? reason : "the key is empty");
	return false;
}

void
kv_txn_start(struct kv_txn *txn)
{
	const struct kv_op *first = &txn->ops[0];

	for (size_t i = 0; i < txn->count; i++) {
		txn->ops[i].txn = txn;
		if (!resolve_paths(&txn->ops[i])) {
			kv_txn_free(txn);
			return;
		}
	}
	if (txn->count == 0)
		finish(txn, true);
	else if (txn->count == 1 && first->flags == 0 &&
	         (first->verb == KV_SET || first->verb == KV_DELETE))
		submit(txn);
	else
		read_keys(txn);
}
