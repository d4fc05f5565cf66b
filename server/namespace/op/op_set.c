/* SET and PUT: the data of a node that exists, or of one that need not. */
#include "server/namespace/access/access.h"
#include "server/namespace/access/denial.h"
#include "server/namespace/access/permission.h"
#include "server/namespace/discovery/discovery.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/tree/cache.h"
#include "server/namespace/tree/node.h"
#include "server/namespace/write.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"

int
op_set(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	struct stored_data data;
	struct slice previous;
	struct node *node;
	int error = operation_target(namespace, operation, answer, &node);

	if (node == NULL)
		return error;
	previous = previous_of(namespace, operation, node);
	error = discovery_prepare(namespace, operation->path, node, operation->data, &data);
	if (error == SYNOD_OK)
		error = node_write(namespace, node, data);
	if (error != SYNOD_OK)
		return error;
	operation_count(namespace, operation, node);
	answer_written(namespace, answer->result, operation, node, previous);
	return SYNOD_OK;
}

/* May NODE become one of another kind? */
static void
check_take_over(struct namespace *namespace, const struct node *node, const struct node_life *life,
                struct answer *answer)
{
	if (node->stat.kind == NODE_LOCK || node->stat.kind == NODE_CONTENDER)
		answer_error(answer, SYNOD_BAD_ARGUMENT,
		             "cannot change the kind of a lock or of its contenders");
	else if (life->owner != 0 && !access_sees_children(namespace, node_path(node)))
		answer_error(answer, SYNOD_DENIED,
		             denial_below(namespace, ACCESS_READ, node_path(node),
		                          "it may have children that this user may not see"));
	else if (life->owner != 0 && node->stat.children > 0)
		answer_error(answer, SYNOD_NOT_EMPTY, NULL);
}

static int
put_over(struct namespace *namespace, const struct operation *operation, struct stored_data data,
         struct answer *answer)
{
	struct node_life life;
	struct slice previous;
	struct node *node;
	int error = operation_target(namespace, operation, answer, &node);

	if (node == NULL)
		return error;
	error = operation_life(namespace, operation, answer, &life);
	if (error == SYNOD_OK && answer->error == SYNOD_OK)
		check_take_over(namespace, node, &life, answer);
	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	previous = previous_of(namespace, operation, node);
	error = node_take_over(namespace, node, data, &life);
	if (error != SYNOD_OK)
		return error;
	operation_count(namespace, operation, node);
	answer_written(namespace, answer->result, operation, node, previous);
	return SYNOD_OK;
}

/* PUT of a node that is missing: its conditions can still be about that, or about other nodes. */
static int
put_new(struct namespace *namespace, const struct operation *operation, struct stored_data data,
        struct answer *answer)
{
	struct node_life life;
	struct node *node;
	int error;

	if (!path_is_reserved(operation->path) &&
	    !permission_check_new(namespace, operation, operation->path, answer))
		return SYNOD_OK;
	error = parent_check(namespace, operation, operation->path, answer);
	if (error == SYNOD_OK && answer->error == SYNOD_OK)
		error = operation_check(namespace, operation, answer);
	if (error == SYNOD_OK && answer->error == SYNOD_OK)
		error = operation_life(namespace, operation, answer, &life);
	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	error = create_with_parents(namespace, operation->path, data, &life, &node);
	if (error != SYNOD_OK)
		return error;
	operation_count(namespace, operation, node);
	answer_written(namespace, answer->result, operation, node, (struct slice){NULL, 0});
	return SYNOD_OK;
}

int
op_put(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	struct stored_data data;
	struct node *node;
	int error = node_find(namespace, operation->path, &node);

	if (error != SYNOD_OK)
		return error;
	if (node != NULL && operation->kind == NODE_PERSISTENT)
		return op_set(namespace, operation, answer);
	if (node != NULL && operation->kind == NODE_EPHEMERAL)
		error = discovery_prepare_takeover(namespace, node, operation->data, &data);
	else
		error = discovery_prepare_registration(namespace, operation->path, operation->data,
		                                       &data);
	if (error != SYNOD_OK)
		return error;
	return node == NULL ? put_new(namespace, operation, data, answer)
	                    : put_over(namespace, operation, data, answer);
}
