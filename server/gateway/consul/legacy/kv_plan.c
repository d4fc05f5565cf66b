/* Plans KV operations.  Each step carries conditions on the state that it was planned from. */
#include "server/gateway/consul/legacy/kv_plan.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "shared/base/check.h"

/* ---- steps ---- */

static struct kv_step *
add_step(struct kv_plan *plan, enum synod_op type, const char *path)
{
	struct synod_operation *operation = &plan->operations[plan->count];
	struct kv_step *step = &plan->steps[plan->count];

	if (plan->count == TXN_OPERATIONS_LEGACY_MAX)
		plan->is_full = true;
	else
		plan->count++;
	*step = (struct kv_step){0};
	snprintf(step->path, sizeof step->path, "%s", path);
	step->write.conditions = step->conditions;
	*operation =
		(struct synod_operation){.op = type, .path = step->path, .write = &step->write};
	return step;
}

static void
set_data(struct kv_plan *plan, const struct kv_step *step, struct slice data)
{
	struct synod_operation *operation = &plan->operations[step - plan->steps];

	operation->data = data.size > 0 ? (const void *)data.bytes : "";
	operation->size = data.size;
}

static void
require(struct kv_step *step, enum synod_condition_kind kind, const char *path, uint64_t number)
{
	step->conditions[step->write.condition_count++] =
		(struct synod_condition){.kind = kind, .path = path, .number = number};
}

/* Make STEP conditional on the state that was read for OP. */
static void
require_state(struct kv_step *step, const struct kv_op *op)
{
	const struct key_state *state = &op->state;

	if (state->is_predicted)
		return;
	if (!op->txn->has_read_keys) {
		require(step, SYNOD_IF_EXISTS, op->metadata, 0);
		return;
	}
	require(step, SYNOD_IF_EXISTS, op->flags_node, state->flags != 0);
	if (state->exists)
		require(step, SYNOD_IF_MODIFIED, op->node, state->modified);
	else
		require(step, SYNOD_IF_EXISTS, op->node, 0);
}

/* ---- writing ---- */

static void
plan_flags(struct kv_plan *plan, struct kv_op *op)
{
	char text[24];
	struct kv_step *step;

	if (op->flags == op->state.flags)
		return;
	if (op->flags == 0) {
		add_step(plan, SYNOD_OP_DELETE, op->flags_node);
		return;
	}
	snprintf(text, sizeof text, "%" PRIu64, op->flags);
	step = add_step(plan, SYNOD_OP_PUT, op->flags_node);
	step->write.make_parents = true;
	/* Store the text in the unused tail of the step's path buffer. */
	memcpy(step->path + CONSUL_PATH_SIZE - sizeof text, text, sizeof text);
	set_data(plan, step, slice_of(step->path + CONSUL_PATH_SIZE - sizeof text));
}

static struct kv_step *
plan_value(struct kv_plan *plan, struct kv_op *op, enum synod_op type)
{
	struct kv_step *step = add_step(plan, type, op->node);

	set_data(plan, step, op->data);
	step->write.make_parents = true;
	step->write.want_stat = true;
	step->op = op;
	plan_flags(plan, op);
	return step;
}

/* If the key was not read, the transaction's condition checks the index instead. */
static bool
index_matches(const struct kv_op *op)
{
	const struct key_state *state = &op->state;

	if (!op->has_index || !op->txn->has_read_keys)
		return true;
	return op->index == 0 ? !state->has_data : state->has_data && state->modified == op->index;
}

static void
plan_set(struct kv_plan *plan, struct kv_op *op)
{
	struct kv_step *step;

	if (!index_matches(op)) {
		op->failure = KV_WRONG_INDEX;
		return;
	}
	step = plan_value(plan, op, SYNOD_OP_PUT);
	if (!op->has_index && op->txn->has_read_keys && !op->state.is_predicted)
		require(step, SYNOD_IF_EXISTS, op->flags_node, op->state.flags != 0);
	else
		require_state(step, op);
	if (op->has_index && !op->txn->has_read_keys)
		require(step, op->index != 0 ? SYNOD_IF_MODIFIED : SYNOD_IF_EXISTS, NULL,
		        op->index);
}

static void
plan_lock(struct kv_plan *plan, struct kv_op *op)
{
	const struct key_state *state = &op->state;
	char path[CONSUL_PATH_SIZE + 4];
	struct kv_step *step;

	if (!op->session_exists) {
		op->failure = KV_NO_SESSION;
		return;
	}
	if (state->held_by != 0 && state->held_by != op->session) {
		op->failure = KV_WRONG_SESSION;
		return;
	}
	if (state->held_by == 0 && state->has_delay) {
		op->failure = KV_DELAYED;
		return;
	}
	if (state->held_by == 0) {
		snprintf(path, sizeof path, "%s/h", op->lock_node);
		step = add_step(plan, SYNOD_OP_CREATE, path);
		step->write.sequential = true;
		step->write.make_parents = true;
		step->write.kind = SYNOD_LEASED;
		step->write.lease = op->session;
		if (state->has_lock && !state->is_predicted)
			require(step, SYNOD_IF_CHILDREN_VERSION, op->lock_node,
			        state->lock_version);
		else if (!state->is_predicted)
			require(step, SYNOD_IF_EXISTS, op->lock_node, 0);
	}
	if (state->held_by == 0 && op->delay_lease != 0) {
		step = add_step(plan, SYNOD_OP_CREATE, op->delay_node);
		step->write.kind = SYNOD_LEASED;
		step->write.lease = op->delay_lease;
	}
	step = plan_value(plan, op, SYNOD_OP_PUT);
	require_state(step, op);
	if (op->session_deletes) {
		step->write.kind = SYNOD_LEASED;
		step->write.lease = op->session;
	}
}

static void
plan_unlock(struct kv_plan *plan, struct kv_op *op)
{
	const struct key_state *state = &op->state;
	char path[CONSUL_PATH_SIZE + SHORT_PATH_COMPONENT_MAX + 2];

	if (state->held_by == 0 || state->held_by != op->session || state->holder[0] == '\0') {
		op->failure = KV_WRONG_SESSION;
		return;
	}
	snprintf(path, sizeof path, "%s/%s", op->lock_node, state->holder);
	add_step(plan, SYNOD_OP_DELETE, path);
	if (state->has_delay)
		add_step(plan, SYNOD_OP_DELETE, op->delay_node);
	/* A node that is attached to the session's lease is recreated as a persistent node. */
	if (state->owner == op->session) {
		require_state(add_step(plan, SYNOD_OP_DELETE, op->node), op);
		plan_value(plan, op, SYNOD_OP_CREATE);
	} else {
		require_state(plan_value(plan, op, SYNOD_OP_PUT), op);
	}
}

/* Keys below the deleted key remain, so a node with children loses only its data. */
static void
plan_delete(struct kv_plan *plan, struct kv_op *op)
{
	const struct key_state *state = &op->state;
	bool has_read_keys = op->txn->has_read_keys;
	bool has_children = has_read_keys && state->children > 0;
	struct kv_step *step;

	if (op->has_index && has_read_keys && state->has_data && state->modified != op->index) {
		op->failure = KV_WRONG_INDEX;
		return;
	}
	if (has_read_keys && !state->has_data)
		return;
	step = add_step(plan, has_children ? SYNOD_OP_SET : SYNOD_OP_DELETE, op->node);
	require_state(step, op);
	if (!has_read_keys)
		require(step, SYNOD_IF_CHILDREN, NULL, 0);
	if (op->has_index && !has_read_keys)
		require(step, SYNOD_IF_MODIFIED, NULL, op->index);
	if (state->flags != 0)
		add_step(plan, SYNOD_OP_DELETE, op->flags_node);
	if (state->has_lock)
		add_step(plan, SYNOD_OP_DELETE, op->lock_node)->write.recursive = true;
	if (state->has_delay && state->held_by != 0)
		add_step(plan, SYNOD_OP_DELETE, op->delay_node);
}

/* ---- reads and checks ---- */

static void
plan_get(struct kv_plan *plan, struct kv_op *op)
{
	if (op->state.has_data)
		add_step(plan, SYNOD_OP_GET, op->node)->op = op;
	else if (op->verb == KV_GET)
		op->failure = KV_MISSING;
}

static void
plan_check(struct kv_plan *plan, struct kv_op *op)
{
	const struct key_state *state = &op->state;

	if (op->verb == KV_CHECK_NOT_EXISTS && state->has_data)
		op->failure = KV_EXISTS;
	else if (op->verb != KV_CHECK_NOT_EXISTS && !state->has_data)
		op->failure = KV_MISSING;
	else if (op->verb == KV_CHECK_INDEX && state->modified != op->index)
		op->failure = KV_WRONG_INDEX;
	else if (op->verb == KV_CHECK_SESSION && state->held_by != op->session)
		op->failure = KV_WRONG_SESSION;
	else if (!state->is_predicted) {
		struct kv_step *step = add_step(plan, SYNOD_OP_CHECK, op->node);

		require_state(step, op);
		if (op->verb == KV_CHECK_SESSION && state->has_lock)
			require(step, SYNOD_IF_CHILDREN_VERSION, op->lock_node,
			        state->lock_version);
	}
}

/* ---- the whole transaction ---- */

/* Predict the state of the key after OP. */
static struct key_state
state_after(const struct kv_op *op)
{
	struct key_state state = op->state;

	state.is_predicted = true;
	if (op->verb == KV_DELETE) {
		state = (struct key_state){.is_predicted = true,
		                           .has_delay = state.has_delay && state.held_by == 0,
		                           .exists = state.children > 0,
		                           .children = state.children};
	} else if (op->verb <= KV_UNLOCK) {
		state.exists = state.has_data = true;
		state.flags = op->flags;
		state.modified = 0;
	}
	if (op->verb == KV_LOCK && state.held_by == 0) {
		state.has_lock = true;
		state.has_delay = op->delay_lease != 0;
		state.held_by = op->session;
		state.holder[0] = '\0';
		state.lock_index++;
	} else if (op->verb == KV_UNLOCK) {
		state.held_by = 0;
		state.has_delay = false;
	}
	return state;
}

static void
propagate_state(struct kv_txn *txn, size_t index)
{
	struct kv_op *op = &txn->ops[index];

	if (op->verb > KV_DELETE || op->failure != KV_SUCCEEDED)
		return;
	for (size_t i = index + 1; i < txn->count; i++)
		if (strcmp(txn->ops[i].key, op->key) == 0)
			txn->ops[i].state = state_after(op);
}

struct kv_plan *
kv_plan_new(struct kv_txn *txn)
{
	static void (*const planners[])(struct kv_plan * plan, struct kv_op * op) = {
		[KV_SET] = plan_set,
		[KV_LOCK] = plan_lock,
		[KV_UNLOCK] = plan_unlock,
		[KV_DELETE] = plan_delete,
		[KV_GET] = plan_get,
		[KV_GET_OR_EMPTY] = plan_get,
		[KV_CHECK_INDEX] = plan_check,
		[KV_CHECK_SESSION] = plan_check,
		[KV_CHECK_NOT_EXISTS] = plan_check,
	};
	struct kv_plan *plan = check_calloc(1, sizeof *plan);

	plan->txn = txn;
	for (size_t i = 0; i < txn->count; i++) {
		txn->ops[i].failure = KV_SUCCEEDED;
		planners[txn->ops[i].verb](plan, &txn->ops[i]);
		propagate_state(txn, i);
	}
	return plan;
}
