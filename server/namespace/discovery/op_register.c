/*
 * REGISTER: writes the record of an instance together with its check nodes, from feature level 2.
 *
 * It first plans the check nodes and finds every reason to refuse, and only then changes nodes.  If
 * anything changes, the record is written too, so a condition on its revision covers the check
 * nodes.  A REGISTER that would change nothing leaves no trace in the history.
 */
#include "server/namespace/access/access.h"
#include "server/namespace/access/denial.h"
#include "server/namespace/access/permission.h"
#include "server/namespace/discovery/brake.h"
#include "server/namespace/discovery/check_tree.h"
#include "server/namespace/discovery/discovery.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/safety.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/node.h"
#include "server/namespace/write.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/check_nodes.h"
#include "shared/protocol/path.h"

/* A marker with more content than this counts as a definition for safety.h. */
#define SMALL_MARKER_MAX 512

struct plan {
	const struct operation *operation;
	struct stored_data record;
	struct buffer directory;
	struct buffer origin; /* the first line of each node that is set */
	struct check_node_change changes[CHECK_CHANGES_MAX];
	bool is_current[CHECK_CHANGES_MAX]; /* the node to set already has that data and lease */
	uint32_t change_count;
	struct buffer removed; /* packed paths */
	/* The check nodes afterwards. */
	unsigned definitions, markers;
	uint64_t bytes;
	bool has_effect;
	bool sets_definition;
};

/* ---- planning ---- */

static void
count_node(struct plan *plan, struct slice name, uint64_t size, uint64_t lease)
{
	plan->markers += lease != 0;
	plan->definitions += lease == 0;
	plan->bytes += name.size + size;
}

static bool
has_data_of(const struct plan *plan, struct slice data, const struct check_node_change *change)
{
	size_t line = plan->origin.size;

	return data.size == line + change->content.size &&
	       slice_equal((struct slice){data.bytes, line}, buffer_slice(&plan->origin)) &&
	       slice_equal((struct slice){data.bytes + line, data.size - line}, change->content);
}

static bool
plan_existing(void *context, const struct state_item *item)
{
	struct plan *plan = context;
	struct slice name = path_name(item->path);
	uint8_t action = plan->operation->replaces_checks ? CHECK_NODE_REMOVE : CHECK_NODE_KEEP;
	uint32_t i = 0;

	if (item->path.size == plan->directory.size)
		return true;
	while (i < plan->change_count && !slice_equal(plan->changes[i].name, name))
		i++;
	if (i < plan->change_count)
		action = plan->changes[i].action;
	if (action == CHECK_NODE_KEEP)
		count_node(plan, name, item->data.size, item->stat.owner);
	else if (action == CHECK_NODE_REMOVE)
		pack_string(&plan->removed, item->path);
	else
		plan->is_current[i] = item->stat.owner == plan->changes[i].lease &&
		                      has_data_of(plan, item->data, &plan->changes[i]);
	return true;
}

static int
plan_set(struct namespace *namespace, struct plan *plan, uint32_t index, struct answer *answer)
{
	const struct check_node_change *change = &plan->changes[index];

	if (plan->operation->address.size == 0)
		return answer_error(
			answer, SYNOD_DENIED,
			"only a gateway may give the origin of a check, which must be a "
			"numeric address");
	count_node(plan, change->name, plan->origin.size + change->content.size, change->lease);
	if (plan->is_current[index])
		return SYNOD_OK;
	plan->has_effect = true;
	plan->sets_definition |= change->lease == 0 || change->content.size > SMALL_MARKER_MAX;
	return change->lease != 0 ? operation_check_lease(namespace, change->lease, answer)
	                          : SYNOD_OK;
}

static int
check_limits(struct namespace *namespace, const struct plan *plan, struct answer *answer)
{
	uint64_t count = plan->definitions + plan->markers, old = 0, total = 0;
	int error;

	if (plan->definitions > CHECK_NODES_PER_KIND_MAX ||
	    plan->markers > CHECK_NODES_PER_KIND_MAX)
		return answer_error(answer, SYNOD_LIMIT, "an instance can have at most 32 checks");
	error = check_tree_count(namespace, buffer_slice(&plan->directory), &old);
	if (error == SYNOD_OK && count > old)
		error = check_tree_count(namespace, slice_of(CHECK_NODES_PATH), &total);
	if (error == SYNOD_OK && count > old && total + count - old > CHECK_NODES_MAX)
		return answer_error(answer, SYNOD_LIMIT,
		                    "the ensemble can have at most 1000000 checks: deregister "
		                    "instances that are gone");
	return error;
}

/* Fill PLAN.  A record whose check nodes have no size, HAD_BYTES, has no directory to read. */
static int
plan_checks(struct namespace *namespace, struct plan *plan, uint64_t had_bytes,
            struct answer *answer)
{
	const struct operation *operation = plan->operation;
	const char *why = NULL;
	int error =
		check_changes_decode(operation->checks, plan->changes, &plan->change_count, &why);

	CHECK(error == SYNOD_OK); /* operation_decode() has validated them */
	check_tree_path(&plan->directory, operation->path);
	check_node_encode(&plan->origin, &(struct check_node){.host = operation->address,
	                                                      .member = operation->member});
	if (had_bytes > 0)
		error = namespace_each_node(namespace, buffer_slice(&plan->directory),
		                            WATCH_CHILDREN, plan_existing, plan);
	CHECK(!plan->origin.failed);
	CHECK(!plan->removed.failed);
	plan->has_effect = plan->removed.size > 0;
	for (uint32_t i = 0; i < plan->change_count; i++)
		if (error == SYNOD_OK && answer->error == SYNOD_OK &&
		    plan->changes[i].action == CHECK_NODE_SET)
			error = plan_set(namespace, plan, i, answer);
	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	return check_limits(namespace, plan, answer);
}

/* ---- the record ---- */

static bool
changes_life(const struct operation *operation, const struct node *node,
             const struct node_life *life)
{
	return (operation->sets_kind || operation->kind != NODE_PERSISTENT) &&
	       (node->stat.kind != life->kind || node->stat.owner != life->owner);
}

static int
check_new_record(struct namespace *namespace, const struct operation *operation,
                 struct answer *answer)
{
	const struct operation with_parents = {.flags = OP_PARENTS};

	if (!permission_check_new(namespace, operation, operation->path, answer))
		return SYNOD_OK;
	return parent_check(namespace, &with_parents, operation->path, answer);
}

/* Set an error in ANSWER unless the record can be written.  *HAD_BYTES: of its check nodes. */
static int
check_record(struct namespace *namespace, const struct operation *operation, struct node_life *life,
             uint64_t *had_bytes, struct answer *answer)
{
	struct node *node = NULL;
	int error = operation_check(namespace, operation, answer);

	if (error == SYNOD_OK && answer->error == SYNOD_OK)
		error = operation_life(namespace, operation, answer, life);
	if (error == SYNOD_OK)
		error = node_find(namespace, operation->path, &node);
	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	if (node == NULL)
		return check_new_record(namespace, operation, answer);
	if (node->stat.kind == NODE_LOCK || node->stat.kind == NODE_CONTENDER)
		return answer_error(answer, SYNOD_BAD_ARGUMENT,
		                    "a lock or its contender is at the path of this instance");
	if (life->owner != 0 && !access_sees_children(namespace, operation->path))
		return answer_error(answer, SYNOD_DENIED,
		                    denial_below(namespace, ACCESS_READ, operation->path, NULL));
	if (life->owner != 0 && node->stat.children > 0)
		return answer_error(answer, SYNOD_NOT_EMPTY, NULL);
	*had_bytes = discovery_check_bytes(operation->path, &node->stat);
	return SYNOD_OK;
}

static int
create_record(struct namespace *namespace, const struct plan *plan, const struct node_life *life)
{
	const struct operation *operation = plan->operation;
	const struct node_life service = brake_service_life(namespace, operation);
	struct slice parent = path_parent(operation->path);
	struct node *node;
	int error = node_find(namespace, parent, &node);

	if (error == SYNOD_OK && node == NULL)
		error = create_with_parents(namespace, parent, NO_DATA, &service, &node);
	if (error != SYNOD_OK)
		return error;
	return create_with_parents(namespace, operation->path, plan->record, life, &node);
}

static int
write_record(struct namespace *namespace, const struct plan *plan, const struct node_life *life)
{
	const struct operation *operation = plan->operation;
	struct node *node;
	int error = node_find(namespace, operation->path, &node);

	if (error != SYNOD_OK)
		return error;
	if (node == NULL)
		return create_record(namespace, plan, life);
	if (changes_life(operation, node, life))
		return node_take_over(namespace, node, plan->record, life);
	if (!plan->has_effect && node->stat.has_data == (plan->record.slice.bytes != NULL) &&
	    slice_equal(node_data(node), plan->record.slice))
		return SYNOD_OK;
	return node_write(namespace, node, plan->record);
}

/* ---- the check nodes ---- */

static int
write_check_node(struct namespace *namespace, struct slice path, struct stored_data data,
                 uint64_t lease)
{
	const struct node_life life = {.kind = lease != 0 ? NODE_LEASED : NODE_PERSISTENT,
	                               .owner = lease};
	struct node *node;
	int error = node_find(namespace, path, &node);

	if (error != SYNOD_OK)
		return error;
	return node != NULL ? node_take_over(namespace, node, data, &life)
	                    : create_with_parents(namespace, path, data, &life, &node);
}

static int
set_check_node(struct namespace *namespace, const struct plan *plan,
               const struct check_node_change *change)
{
	struct buffer path = BUFFER_EMPTY, data = BUFFER_EMPTY;
	int error;

	path_join(&path, buffer_slice(&plan->directory), change->name);
	buffer_append(&data, plan->origin.bytes, plan->origin.size);
	buffer_append(&data, change->content.bytes, change->content.size);
	CHECK(!path.failed);
	CHECK(!data.failed);
	error = write_check_node(namespace, buffer_slice(&path),
	                         stored_verbatim(buffer_slice(&data)), change->lease);
	buffer_fini(&path);
	buffer_fini(&data);
	return error;
}

static int
write_checks(struct namespace *namespace, const struct plan *plan)
{
	struct cursor removed;
	int error = SYNOD_OK;

	cursor_init(&removed, buffer_slice(&plan->removed));
	while (error == SYNOD_OK && removed.at < removed.end)
		error = check_tree_delete(namespace, cursor_string(&removed));
	for (uint32_t i = 0; i < plan->change_count && error == SYNOD_OK; i++)
		if (plan->changes[i].action == CHECK_NODE_SET && !plan->is_current[i])
			error = set_check_node(namespace, plan, &plan->changes[i]);
	if (error != SYNOD_OK)
		return error;
	return check_tree_set_count(namespace, buffer_slice(&plan->directory),
	                            plan->definitions + plan->markers);
}

static int
run(struct namespace *namespace, struct plan *plan, struct answer *answer)
{
	const struct operation *operation = plan->operation;
	struct node_life life = {0};
	struct node *record = NULL;
	uint64_t had_bytes = 0;
	int error = check_record(namespace, operation, &life, &had_bytes, answer);

	if (error == SYNOD_OK && answer->error == SYNOD_OK)
		error = plan_checks(namespace, plan, had_bytes, answer);
	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	if (plan->sets_definition && plan->bytes > had_bytes)
		safety_note_growth(namespace);
	error = write_record(namespace, plan, &life);
	if (error == SYNOD_OK)
		error = write_checks(namespace, plan);
	if (error == SYNOD_OK)
		error = node_find(namespace, operation->path, &record);
	if (error == SYNOD_OK && plan->bytes != had_bytes)
		error = check_tree_set_bytes(namespace, record, plan->bytes);
	if (error == SYNOD_OK)
		answer_written(namespace, answer->result, operation, record,
		               (struct slice){NULL, 0});
	return error;
}

int
op_register(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	struct plan plan = {.operation = operation};
	const char *why = NULL;
	int error;

	if (!level_has_op(namespace->level, OP_REGISTER))
		return answer_error(answer, SYNOD_UNSUPPORTED, NULL);
	/* The paths of the check nodes are longer, and must stay within PATH_SIZE_MAX. */
	if (path_check_short(operation->path, &why) != SYNOD_OK)
		return answer_error(answer, SYNOD_BAD_PATH, why);
	error = discovery_prepare_registration(namespace, operation->path, operation->data,
	                                       &plan.record);
	if (error == SYNOD_OK)
		error = run(namespace, &plan, answer);
	buffer_fini(&plan.directory);
	buffer_fini(&plan.origin);
	buffer_fini(&plan.removed);
	return error;
}
