/* The lifetimes of a barrier's nodes; barrier.h has the rules. */
#include "server/namespace/recipes/barrier.h"

#include <inttypes.h>
#include <stdio.h>

#include "server/namespace/lifetime.h"
#include "server/namespace/state.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"
#include "shared/protocol/recipe_nodes.h"

constexpr size_t PARTICIPANT_NAME_SIZE = sizeof BARRIER_PARTICIPANT + 16;

static struct slice
participant_name(char name[PARTICIPANT_NAME_SIZE], uint64_t session)
{
	snprintf(name, PARTICIPANT_NAME_SIZE, BARRIER_PARTICIPANT "%016" PRIx64, session);
	return slice_of(name);
}

static int
find_sibling(struct namespace *namespace, struct slice path, struct slice name, struct node **node)
{
	struct buffer sibling = BUFFER_EMPTY;
	int error = SYNOD_OK;

	*node = nullptr;
	path_join(&sibling, path_parent(path), name);
	CHECK(!sibling.failed);
	if (sibling.size <= PATH_SIZE_MAX)
		error = node_find(namespace, buffer_slice(&sibling), node);
	buffer_fini(&sibling);
	return error;
}

bool
barrier_is_participant(const struct namespace *namespace, struct slice path, uint8_t kind,
                       uint64_t owner)
{
	char name[PARTICIPANT_NAME_SIZE];

	return kind == NODE_EPHEMERAL && level_has(namespace->level, RULE_AUTOMATIC_BARRIERS) &&
	       path_name(path).size == sizeof name - 1 &&
	       slice_equal(path_name(path), participant_name(name, owner)) &&
	       lifetime_has_implicit_parents(namespace, path);
}

int
barrier_before_create(struct namespace *namespace, struct slice path, struct node_life *life)
{
	char name[PARTICIPANT_NAME_SIZE];
	struct node *own;
	int error;

	if (life->kind != NODE_PERSISTENT ||
	    !level_has(namespace->level, RULE_AUTOMATIC_BARRIERS) ||
	    !slice_equal(path_name(path), slice_of(BARRIER_READY)))
		return SYNOD_OK;
	error = find_sibling(namespace, path, participant_name(name, namespace->session), &own);
	if (own != nullptr &&
	    barrier_is_participant(namespace, node_path(own), own->stat.kind, own->stat.owner))
		life->mode = NODE_IMPLICIT;
	return error;
}

int
barrier_before_delete(struct namespace *namespace, const struct node *parent,
                      const struct node *node)
{
	struct node *ready;
	int error;

	if (parent->stat.children != 2 ||
	    !barrier_is_participant(namespace, node_path(node), node->stat.kind, node->stat.owner))
		return SYNOD_OK;
	error = find_sibling(namespace, node_path(node), slice_of(BARRIER_READY), &ready);
	if (ready == nullptr || ready->stat.kind != NODE_PERSISTENT ||
	    ready->stat.mode != NODE_IMPLICIT || ready->stat.sequence > 0)
		return error;
	node_begin_change(namespace, ready);
	ready->stat.sequence = 1; /* an implicit node is collected only once it has had a child */
	node_set_due(namespace, ready);
	node_end_change(namespace, ready);
	return SYNOD_OK;
}
