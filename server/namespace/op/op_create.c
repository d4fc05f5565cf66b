/* CREATE: a node that does not exist, perhaps under a name that the server chooses. */
#include <inttypes.h>
#include <stdio.h>

#include "server/namespace/access/permission.h"
#include "server/namespace/acl/check.h"
#include "server/namespace/discovery/drain.h"
#include "server/namespace/discovery/host_drain.h"
#include "server/namespace/lifetime.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/cache.h"
#include "server/namespace/tree/cut.h"
#include "server/namespace/tree/node.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/base/planted.h"
#include "shared/protocol/path.h"

/* The nearest ancestor of PATH that exists; the root always does. */
static int
find_ancestor(struct namespace *namespace, struct slice path, struct node **node)
{
	int error;

	do {
		path = path_parent(path);
		error = node_find(namespace, path, node);
	} while (error == SYNOD_OK && *node == NULL);
	return error;
}

int
parent_check(struct namespace *namespace, const struct operation *operation, struct slice path,
             struct answer *answer)
{
	struct node *parent;
	int error;

	if ((operation->flags & OP_PARENTS) != 0)
		error = find_ancestor(namespace, path, &parent);
	else
		error = node_find(namespace, path_parent(path), &parent);
	if (error != SYNOD_OK)
		return error;
	if (parent == NULL)
		return answer_error(answer, SYNOD_NO_PARENT, NULL);
	if (parent->stat.owner != 0 || parent->stat.kind == NODE_SUSPECT)
		return answer_error(answer, SYNOD_NO_CHILDREN, NULL);
	if (lifetime_is_unused_lock(namespace, &parent->stat) &&
	    lifetime_has_implicit_parents(namespace, path))
		return SYNOD_OK;
	if (parent->stat.kind == NODE_LOCK)
		return answer_error(answer, SYNOD_BAD_ARGUMENT,
		                    "cannot create a node below a lock: acquire the lock instead");
	return SYNOD_OK;
}

int
create_with_parents(struct namespace *namespace, struct slice path, struct slice data,
                    const struct node_life *life, struct node **node)
{
	struct slice missing[PATH_DEPTH_MAX + 1];
	struct node_life parent_life = {.kind = NODE_PERSISTENT};
	unsigned count = 0;

	if (life != NULL && life->kind == NODE_LOCK &&
	    lifetime_has_implicit_parents(namespace, path))
		parent_life.mode = NODE_IMPLICIT;
	/* Up to the first that is there; the root always is. */
	for (;;) {
		int error;

		CHECK(count <= PATH_DEPTH_MAX);
		missing[count++] = path;
		path = path_parent(path);
		error = node_find(namespace, path, node);
		if (error != SYNOD_OK)
			return error;
		if (*node != NULL)
			break;
	}
	if (lifetime_is_unused_lock(namespace, &(*node)->stat)) {
		node_begin_change(namespace, *node);
		lifetime_end_lock(&(*node)->stat);
		node_end_change(namespace, *node);
	}
	while (count-- > 0) {
		int error = cuts_make_way(namespace, missing[count]);

		if (error != SYNOD_OK)
			return error;
		node_create(namespace, *node, missing[count],
		            count == 0 ? data : (struct slice){NULL, 0},
		            count == 0 ? life : &parent_life, node);
	}
	return SYNOD_OK;
}

static void
append_number(struct buffer *name, size_t prefix_size, uint64_t number)
{
	char digits[24];
	int size = snprintf(digits, sizeof digits, "%010" PRIu64, number);

	name->size = prefix_size;
	buffer_append(name, digits, (size_t)size);
	CHECK(!name->failed);
}

/*
 * The prefix and a number: in namespace->name.  *NUMBER is the parent's counter,
 * which says how many children were created under it before.  Somebody may have
 * made a node of that name by hand: then it is the next free one, since the
 * counter stands still while nothing is created.
 */
static int
choose_name(struct namespace *namespace, struct slice prefix, uint64_t *number)
{
	struct buffer *name = &namespace->name;
	struct node *parent, *taken;
	int error;

	buffer_clear(name);
	buffer_append(name, prefix.bytes, prefix.size);
	buffer_append(name, "0", 1); /* the prefix may end in '/' */
	error = node_find(namespace, path_parent(buffer_slice(name)), &parent);
	if (error != SYNOD_OK)
		return error;
	*number = 0;
	if (parent != NULL)
		*number = PLANTED(SEQUENCE_FROM_CHILDREN) ? parent->stat.children
		                                          : parent->stat.sequence;
	append_number(name, prefix.size, *number);
	if (!level_has(namespace->level, RULE_SEQUENCE_SKIPS_TAKEN) ||
	    PLANTED(SEQUENCE_FROM_CHILDREN))
		return SYNOD_OK;
	while ((error = node_find(namespace, buffer_slice(name), &taken)) == SYNOD_OK &&
	       taken != NULL)
		append_number(name, prefix.size, ++*number);
	return error;
}

/* Numbers that were passed over are not looked at again. */
static int
skip_numbers(struct namespace *namespace, struct slice path, uint64_t number)
{
	struct node *parent;
	int error = node_find(namespace, path_parent(path), &parent);

	if (error == SYNOD_OK && parent != NULL)
		node_count_from(namespace, parent, number);
	return error;
}

/* Is PATH free to be created? */
static int
check_absent(struct namespace *namespace, const struct operation *operation, struct slice path,
             struct answer *answer)
{
	struct node *node;
	int error;

	if ((operation->flags & OP_SEQUENTIAL) != 0 &&
	    !permission_check_new(namespace, operation, path, answer))
		return SYNOD_OK;
	error = parent_check(namespace, operation, path, answer);
	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	error = node_find(namespace, path, &node);
	if (error != SYNOD_OK)
		return error;
	if (node != NULL)
		return answer_error(answer, SYNOD_EXISTS, NULL);
	return operation_check(namespace, operation, answer);
}

int
op_create(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	struct slice path = operation->path, data = operation->data;
	struct buffer merged = BUFFER_EMPTY, drained = BUFFER_EMPTY;
	struct node_life life;
	struct node *node;
	uint64_t number = 0;
	int error = SYNOD_OK;

	if ((operation->flags & OP_SEQUENTIAL) != 0) {
		error = choose_name(namespace, operation->path, &number);
		path = buffer_slice(&namespace->name);
	}
	if (error == SYNOD_OK)
		error = check_absent(namespace, operation, path, answer);
	if (error == SYNOD_OK && answer->error == SYNOD_OK)
		error = operation_life(namespace, operation, answer, &life);
	if (error == SYNOD_OK && answer->error == SYNOD_OK && (operation->flags & OP_WITH_ACL) != 0)
		life.acl = acl_retain_resolved(namespace, answer);
	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	if (number > 0)
		error = skip_numbers(namespace, path, number);
	if (error == SYNOD_OK)
		error = drain_on_create(namespace, path, &data, &merged);
	if (error == SYNOD_OK)
		error = host_drain_apply(namespace, path, &data, &drained);
	if (error == SYNOD_OK)
		error = create_with_parents(namespace, path, data, &life, &node);
	buffer_fini(&merged);
	buffer_fini(&drained);
	if (error != SYNOD_OK)
		return error;
	operation_count(namespace, operation, node);
	answer_written(namespace, answer->result, operation, node, (struct slice){NULL, 0});
	return SYNOD_OK;
}
