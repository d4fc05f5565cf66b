/*
 * TAKE and CLAIM: the first free item of a queue.
 *
 * They change nodes only through CREATE and DELETE, so permissions, quotas and watches see what a
 * transaction of those would show them.  An empty queue is a result, because an error would undo
 * the removal of the counters whose items have vanished.
 */
#include "server/namespace/acl/check.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/recipes/queue_index.h"
#include "server/namespace/tree/node.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"

/* The child that a claim creates and deletes below a counter. */
#define TICK "/n"

/* Counters without an item that one command removes. */
#define ORPHANS_MAX 64

struct take {
	struct namespace *namespace;
	struct slice queue;
	struct answer *answer;
	struct queue_front front;
	struct buffer path;
	int fault; /* after this or an error in the answer, further steps do nothing */
};

static bool
has_failed(const struct take *take)
{
	return take->fault != SYNOD_OK || take->answer->error != SYNOD_OK;
}

/* The result is valid until the next call. */
static struct slice
path_of(struct take *take, enum item_node node, const char *suffix)
{
	struct slice tail = slice_of(suffix);

	item_path(&take->path, take->queue, node, buffer_slice(&take->front.number));
	buffer_append(&take->path, tail.bytes, tail.size);
	CHECK(!take->path.failed);
	return buffer_slice(&take->path);
}

static void
run_step(struct take *take, struct operation step)
{
	const char *why = NULL;
	int refusal = path_check(step.path, &why);

	if (has_failed(take))
		return;
	if (refusal != SYNOD_OK)
		answer_error(take->answer, refusal, why);
	else
		take->fault = operation_run_step(take->namespace, &step, take->answer);
}

static void
delete_node(struct take *take, enum item_node node, const char *suffix)
{
	run_step(take, (struct operation){.op = OP_DELETE, .path = path_of(take, node, suffix)});
}

/* Return NULL after a failure.  The index has said that the node exists. */
static const struct node *
find_node(struct take *take, enum item_node which)
{
	struct node *node = NULL;

	if (!has_failed(take))
		take->fault = node_find(take->namespace, path_of(take, which, ""), &node);
	CHECK(node != NULL || has_failed(take));
	return node;
}

static bool
is_plain(const struct node_stat *stat)
{
	return stat->acl == 0 && stat->kind == NODE_PERSISTENT;
}

/* Return true if the front of the queue is a counter whose item has vanished. */
static bool
is_orphan(struct take *take)
{
	struct node *node;

	if (has_failed(take) || !take->front.has_item || take->front.has_data)
		return false;
	take->fault = node_find(take->namespace, path_of(take, ITEM_NEW, ""), &node);
	return take->fault == SYNOD_OK && node == NULL;
}

/* Record a claim after the first at COUNTER, and return the number of claims. */
static uint64_t
count_again(struct take *take, enum item_node counter)
{
	const struct node *node = find_node(take, counter);
	uint64_t deliveries = node != NULL ? node->stat.sequence + 2 : 0;

	/* An operator may have given the counter an ACL that forbids children. */
	if (node == NULL || !is_plain(&node->stat))
		return deliveries;
	run_step(take, (struct operation){.op = OP_CREATE, .path = path_of(take, counter, TICK)});
	delete_node(take, counter, TICK);
	return deliveries;
}

/* Claim the item with DATA, and return the number of its claims. */
static uint64_t
claim_item(struct take *take, bool can_move, struct slice data)
{
	struct operation create = {.op = OP_CREATE, .kind = NODE_EPHEMERAL};
	const struct queue_front *front = &take->front;

	create.path = path_of(take, ITEM_CLAIM, "");
	run_step(take, create);
	if (front->has_data || front->has_count)
		return count_again(take, front->has_data ? ITEM_DATA : ITEM_COUNT);
	if (can_move) {
		delete_node(take, ITEM_NEW, "");
		create.data = data;
	}
	create.kind = NODE_PERSISTENT;
	create.path = path_of(take, can_move ? ITEM_DATA : ITEM_COUNT, "");
	run_step(take, create);
	return 1;
}

static void
deliver_item(struct take *take, bool claims)
{
	enum item_node source = take->front.has_data ? ITEM_DATA : ITEM_NEW;
	struct buffer *out = take->answer->result;
	const struct node *node;
	struct slice data;
	uint64_t deliveries = 0;

	take->fault =
		acl_require(take->namespace, path_of(take, source, ""), ACL_READ, take->answer);
	node = find_node(take, source);
	if (node == NULL)
		return;
	pack_array(out, 4);
	pack_string(out, path_of(take, ITEM_NEW, ""));
	answer_node(take->namespace, out, node);
	CHECK(!out->failed);
	/* The node may go, so use the copy of its data with which the result now ends. */
	data = node_data(node);
	if (data.bytes != NULL)
		data.bytes = out->bytes + out->size - data.size;
	if (claims)
		deliveries = claim_item(take, is_plain(&node->stat), data);
	else
		delete_node(take, source, "");
	if (!claims && source == ITEM_NEW && take->front.has_count)
		delete_node(take, ITEM_COUNT, "");
	pack_u64(out, deliveries);
	pack_u64(out, 0);
}

static void
answer_no_item(struct buffer *out, enum queue_retry retry)
{
	pack_array(out, 4);
	pack_nil(out);
	pack_nil(out);
	pack_u64(out, 0);
	pack_u64(out, retry);
}

static void
take_first(struct take *take, bool claims)
{
	const struct queue_front *front = &take->front;

	for (unsigned removed = 0; !has_failed(take); removed++) {
		if (removed == ORPHANS_MAX) {
			answer_no_item(take->answer->result, QUEUE_RETRY_NOW);
			return;
		}
		take->fault = queue_index_find(take->namespace, take->queue, &take->front);
		if (!is_orphan(take))
			break;
		delete_node(take, ITEM_COUNT, "");
	}
	if (has_failed(take))
		return;
	if (front->has_item)
		deliver_item(take, claims);
	else
		answer_no_item(take->answer->result,
		               front->has_twins ? QUEUE_RETRY_ON_CHANGE : QUEUE_RETRY_ON_ITEM);
}

int
op_take(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	struct take take = {.namespace = namespace, .queue = operation->path, .answer = answer};

	take.fault = operation_check(namespace, operation, answer);
	take_first(&take, operation->op == OP_CLAIM);
	buffer_fini(&take.front.number);
	buffer_fini(&take.path);
	return take.fault;
}

int
op_claim(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	return op_take(namespace, operation, answer);
}
