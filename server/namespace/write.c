/* Joins each change of the tree with its effects on locks and service discovery. */
#include "server/namespace/write.h"

#include "server/namespace/discovery/discovery.h"
#include "server/namespace/lifetime.h"
#include "server/namespace/lock/lock.h"
#include "server/namespace/recipes/barrier.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/cut.h"
#include "server/namespace/tree/mutation.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"

void
node_create(struct namespace *namespace, struct node *parent, struct slice path,
            struct stored_data data, const struct node_life *life, struct node **result)
{
	CHECK(parent->stat.kind != NODE_SUSPECT);

	discovery_before_write(namespace, path, (struct slice){NULL, 0}, data.slice);
	mutation_create(namespace, parent, path, data.slice, life, result);
}

int
create_with_parents(struct namespace *namespace, struct slice path, struct stored_data data,
                    const struct node_life *life, struct node **node)
{
	struct slice missing[PATH_DEPTH_MAX + 1];
	struct node_life parent_life = {.kind = NODE_PERSISTENT};
	unsigned count = 0;

	if (life != NULL && life->kind == NODE_LOCK &&
	    lifetime_has_implicit_parents(namespace, path))
		parent_life.mode = NODE_IMPLICIT;
	if (life != NULL && barrier_is_participant(namespace, path, life->kind, life->owner))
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
		node_create(namespace, *node, missing[count], count == 0 ? data : NO_DATA,
		            count == 0 ? life : &parent_life, node);
	}
	return SYNOD_OK;
}

int
node_write(struct namespace *namespace, struct node *node, struct stored_data data)
{
	int error = discovery_before_rewrite(namespace, node, data.slice);

	if (error != SYNOD_OK)
		return error;
	error = mutation_write(namespace, node, data.slice);
	discovery_after_write(namespace, node);
	return error;
}

int
node_take_over(struct namespace *namespace, struct node *node, struct stored_data data,
               const struct node_life *life)
{
	CHECK(node->stat.kind != NODE_LOCK);
	CHECK(node->stat.kind != NODE_CONTENDER);

	discovery_before_write(namespace, node_path(node), node_data(node), data.slice);
	return mutation_take_over(namespace, node, data.slice, life);
}

int
node_delete(struct namespace *namespace, struct node *parent, struct node *node)
{
	int error = SYNOD_OK;

	if (node->stat.kind == NODE_CONTENDER)
		error = lock_lose(namespace, node_path(node), &node->stat, namespace->cause);
	if (error == SYNOD_OK)
		error = barrier_before_delete(namespace, parent, node);
	if (error == SYNOD_OK)
		error = discovery_before_delete(namespace, parent, node);
	if (error != SYNOD_OK)
		return error;
	mutation_delete(namespace, parent, node,
	                discovery_check_bytes(node_path(node), &node->stat));
	return SYNOD_OK;
}
