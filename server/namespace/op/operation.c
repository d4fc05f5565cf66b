/* The table of operations, and what several of them share. */
#include "server/namespace/op/operation.h"
#include "server/namespace/access/access.h"
#include "server/namespace/access/denial.h"
#include "server/namespace/access/permission.h"
#include "server/namespace/acl/view.h"
#include "server/namespace/discovery/brake.h"
#include "server/namespace/kv/exclusion.h"
#include "server/namespace/kv/lifecycle.h"
#include "server/namespace/legacy.h"
#include "server/namespace/lock/lock_delays.h"
#include "server/namespace/safety.h"
#include "server/namespace/session/session.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/cache.h"
#include "server/namespace/tree/node.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/check_nodes.h"
#include "shared/protocol/path.h"

static operation_function *const functions[] = {
#define OPERATION(name, word, ...) [OP_##name] = op_##word,
#define REQUEST(...)
#include "shared/protocol/ops.def"
};

static int
run_permitted(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	struct buffer delays = BUFFER_EMPTY;
	int error = lock_delays_save(namespace, operation, &delays);

	if (error == SYNOD_OK)
		error = functions[operation->op](namespace, operation, answer);
	if (error == SYNOD_OK)
		error = namespace_acl_fault(namespace);
	if (error == SYNOD_OK && answer->error == SYNOD_OK)
		error = kv_on_operation(namespace, operation);
	if (error == SYNOD_OK && answer->error == SYNOD_OK)
		error = lock_delays_restore(namespace, buffer_slice(&delays), answer);
	buffer_fini(&delays);
	return error;
}

int
operation_run(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	int error;

	CHECK(operation->op < sizeof functions / sizeof functions[0]);
	CHECK(functions[operation->op] != NULL);

	if (op_class(operation->op) == OP_CLASS_WRITE && check_is_checkers_path(operation->path) &&
	    !slice_equal(namespace->user, slice_of(ACCESS_ENSEMBLE)))
		return answer_error(answer, SYNOD_RESERVED,
		                    "/synod is reserved: only the ensemble can write there");
	settings_note(namespace, operation);
	error = nodes_trim(namespace);
	if (error == SYNOD_OK)
		error = access_refresh(namespace);
	if (error == SYNOD_OK)
		error = meter_on_operation(namespace, operation->path);
	if (error == SYNOD_OK)
		error = permission_check(namespace, operation, answer);
	if (error == SYNOD_OK && answer->error == SYNOD_OK)
		error = kv_protect_holder(namespace, operation, answer);
	if (error == SYNOD_OK && answer->error == SYNOD_OK)
		error = safety_note(namespace, operation);
	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	return run_permitted(namespace, operation, answer);
}

int
operation_run_step(struct namespace *namespace, const struct operation *step, struct answer *answer)
{
	struct answer own = {.result = &namespace->results};
	size_t size = own.result->size; /* of the results of a transaction around it */
	int error = operation_run(namespace, step, &own);

	own.result->size = size;
	if (own.error != SYNOD_OK)
		answer_error(answer, own.error, own.why);
	return error;
}

void
answer_finish(const struct namespace *namespace, struct answer *answer, size_t start)
{
	if (answer->error != SYNOD_OK && answer->result->size == start) {
		if (answer->why != NULL)
			pack_string(answer->result,
			            slice_of(legacy_wording(namespace, answer->why)));
		else
			pack_nil(answer->result);
	}
	CHECK(!answer->result->failed);
	CHECK(answer->result->size > start);
}

int
operation_check(struct namespace *namespace, const struct operation *operation,
                struct answer *answer)
{
	int verdict;
	int error = conditions_check(namespace, operation->path, operation->condition_count,
	                             operation->conditions, &verdict);

	if (error == SYNOD_OK && verdict != SYNOD_OK)
		answer_error(answer, verdict,
		             verdict == SYNOD_DENIED ? denial_last(namespace) : NULL);
	return error;
}

int
operation_target(struct namespace *namespace, const struct operation *operation,
                 struct answer *answer, struct node **node)
{
	int error = node_find(namespace, operation->path, node);

	if (error != SYNOD_OK)
		return error;
	if (*node == NULL)
		return answer_error(answer, SYNOD_NOT_FOUND, NULL);
	if (operation->condition_count == 0)
		return SYNOD_OK;
	/* Looking at the conditions' nodes may push this one out of the cache. */
	*node = NULL;
	error = operation_check(namespace, operation, answer);
	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	return node_find(namespace, operation->path, node);
}

int
operation_check_lease(struct namespace *namespace, uint64_t id, struct answer *answer)
{
	const struct session *lease = session_find(namespace, id);

	if (lease == NULL || !session_is_own(namespace, lease))
		return answer_error(answer, SYNOD_NO_LEASE, denial_of_lease(namespace, NULL));
	if (!lease->is_lease)
		return answer_error(answer, SYNOD_NO_LEASE,
		                    "this is the id of a session, not of a lease");
	return SYNOD_OK;
}

int
operation_life(struct namespace *namespace, const struct operation *operation,
               struct answer *answer, struct node_life *life)
{
	*life = (struct node_life){.kind = operation->kind, .ttl_ms = operation->ttl_ms};
	if (operation->kind == NODE_SERVICE)
		*life = brake_service_life(namespace, operation);
	if (operation->kind == NODE_EPHEMERAL)
		life->owner = namespace->session;
	if (operation->kind == NODE_EPHEMERAL && (operation->flags & OP_NO_BRAKE) != 0)
		life->mode = BRAKE_EXEMPT;
	if (operation->kind != NODE_LEASED)
		return SYNOD_OK;
	life->owner = operation->lease;
	return operation_check_lease(namespace, operation->lease, answer);
}

/* After the node is written, when it has been decided whether it is due: a container whose counter
 * comes from elsewhere still waits for its first child here. */
void
operation_count(struct namespace *namespace, const struct operation *operation, struct node *node)
{
	uint64_t least = operation->sequence_min;

	if (level_has(namespace->level, RULE_SEQUENCE_MINIMUM))
		node_count_from(namespace, node,
		                least < SEQUENCE_MIN_MAX ? least : SEQUENCE_MIN_MAX);
}

void
answer_node(const struct namespace *namespace, struct buffer *out, const struct node *node)
{
	pack_array(out, 2);
	access_show_stat(namespace, out, node_path(node), &node->stat);
	pack_binary(out, access_show_data(node_path(node), node_data(node)));
}

struct slice
previous_of(struct namespace *namespace, const struct operation *operation, const struct node *node)
{
	buffer_clear(&namespace->previous);
	if ((operation->flags & OP_PREVIOUS) != 0)
		answer_node(namespace, &namespace->previous, node);
	return buffer_slice(&namespace->previous);
}

void
answer_written(const struct namespace *namespace, struct buffer *out,
               const struct operation *operation, const struct node *node, struct slice previous)
{
	pack_array(out, 4);
	pack_u64(out, node->stat.version);
	if ((operation->flags & OP_SEQUENTIAL) != 0)
		pack_string(out, node_path(node));
	else
		pack_nil(out);
	if ((operation->flags & OP_WITH_STAT) != 0)
		access_show_stat(namespace, out, node_path(node), &node->stat);
	else
		pack_nil(out);
	if (previous.size > 0)
		pack_raw(out, previous);
	else
		pack_nil(out);
}
