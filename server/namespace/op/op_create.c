/* CREATE: a node that does not exist, perhaps under a name that the server chooses. */
#include <inttypes.h>
#include <stdio.h>

#include "server/namespace/access/permission.h"
#include "server/namespace/acl/check.h"
#include "server/namespace/discovery/discovery.h"
#include "server/namespace/lifetime.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/recipes/barrier.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/cache.h"
#include "server/namespace/tree/node.h"
#include "server/namespace/write.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"
#include "shared/protocol/recipe_nodes.h"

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

/* Write PREFIX and NUMBER to namespace->name.  recipe_nodes.h explains the letter of an item. */
static void
write_name(struct namespace *namespace, struct slice prefix, uint64_t number)
{
	struct buffer *name = &namespace->name;
	char digits[24];
	int size = snprintf(digits, sizeof digits, "%010" PRIu64, number);

	name->size = prefix.size;
	if (size > 10 && level_has(namespace->level, RULE_SORTED_ITEM_NAMES) &&
	    slice_equal(path_name(prefix), slice_of(item_prefix(ITEM_NEW))))
		buffer_append(name, &(char){(char)('a' + size - 11)}, 1);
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
	*number = parent != NULL ? parent->stat.sequence : 0;
	write_name(namespace, prefix, *number);
	if (!level_has(namespace->level, RULE_SEQUENCE_SKIPS_TAKEN))
		return SYNOD_OK;
	while ((error = node_find(namespace, buffer_slice(name), &taken)) == SYNOD_OK &&
	       taken != NULL)
		write_name(namespace, prefix, ++*number);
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
	struct slice path = operation->path;
	struct stored_data data;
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
	if (error == SYNOD_OK && answer->error == SYNOD_OK)
		error = barrier_before_create(namespace, path, &life);
	if (error == SYNOD_OK && answer->error == SYNOD_OK && (operation->flags & OP_WITH_ACL) != 0)
		life.acl = acl_retain_resolved(namespace, answer);
	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	if (number > 0)
		error = skip_numbers(namespace, path, number);
	if (error == SYNOD_OK)
		error = discovery_prepare(namespace, path, NULL, operation->data, &data);
	if (error == SYNOD_OK)
		error = create_with_parents(namespace, path, data, &life, &node);
	if (error != SYNOD_OK)
		return error;
	operation_count(namespace, operation, node);
	answer_written(namespace, answer->result, operation, node, (struct slice){NULL, 0});
	return SYNOD_OK;
}
