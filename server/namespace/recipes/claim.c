/*
 * ACK and NACK, which end a claim, and the test of a claim's token.
 *
 * Like CLAIM, they change nodes only through CREATE and DELETE.  A pause takes the name of the
 * claim that it follows, so every consumer skips the item until the pause's TTL has passed.  It
 * needs no more space or quota than the claim did.
 */
#include "server/namespace/recipes/claim.h"

#include <sys/param.h>

#include "server/namespace/access/access.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/tree/node.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"
#include "shared/protocol/recipe_nodes.h"

#define PAUSE_MIN_MS  UINT64_C(100)
#define PAUSE_MAX_MS  UINT64_C(60000)
#define DOUBLINGS_MAX 10 /* enough to reach PAUSE_MAX_MS */

struct item {
	struct namespace *namespace;
	struct slice queue, number;
	struct buffer path;
};

/* Return false if PATH is not one that CLAIM returns.  ITEM holds no memory until path_of(). */
static bool
item_init(struct item *item, struct namespace *namespace, struct slice path)
{
	enum item_node node = ITEM_NODES;

	*item = (struct item){.namespace = namespace};
	if (path_is_root(path))
		return false;
	item->queue = path_parent(path);
	return item_parse_name(path_name(path), &node, &item->number) && node == ITEM_NEW;
}

/* The result is valid until the next call. */
static struct slice
path_of(struct item *item, enum item_node node)
{
	struct slice path = item_path(&item->path, item->queue, node, item->number);

	CHECK(!item->path.failed);
	return path;
}

int
claim_is_current(struct namespace *namespace, struct slice path, uint64_t token, bool *is_current)
{
	struct node *node = nullptr;
	const char *why = nullptr;
	struct item item;
	int error = SYNOD_OK;

	*is_current = false;
	if (!item_init(&item, namespace, path))
		return SYNOD_OK;
	path = path_of(&item, ITEM_CLAIM);
	if (path_check(path, &why) == SYNOD_OK && access_permits(namespace, ACCESS_READ, path))
		error = node_find(namespace, path, &node);
	if (error == SYNOD_OK && node != nullptr)
		*is_current = node->stat.kind == NODE_EPHEMERAL && node->stat.created == token;
	buffer_fini(&item.path);
	return error;
}

/* Delete NODE if it exists, and set *WAS_THERE.  DELETE decides that, so a hidden node that exists
 * and one that does not get the same denial. */
static int
delete_node(struct item *item, enum item_node node, struct answer *answer, bool *was_there)
{
	const struct operation step = {.op = OP_DELETE, .path = path_of(item, node)};
	struct answer own = {};
	int error = operation_run_step(item->namespace, &step, &own);

	*was_there = own.error != SYNOD_NOT_FOUND;
	if (*was_there && own.error != SYNOD_OK)
		answer_error(answer, own.error, own.why);
	return error;
}

/* An item at ITEM_DATA is its own counter, and an ITEM_NEW with its number is another item. */
static int
delete_item(struct item *item, struct answer *answer)
{
	bool was_there = false;
	int error = delete_node(item, ITEM_DATA, answer, &was_there);

	if (error != SYNOD_OK || was_there)
		return error;
	error = delete_node(item, ITEM_NEW, answer, &was_there);
	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	return delete_node(item, ITEM_COUNT, answer, &was_there);
}

/* A user who may not create the pause has still ended the claim, so that error is dropped. */
static int
pause_item(struct item *item)
{
	struct operation step = {.op = OP_CREATE, .kind = NODE_TTL};
	struct node *counter = nullptr;
	int error = node_find(item->namespace, path_of(item, ITEM_DATA), &counter);

	if (error == SYNOD_OK && counter == nullptr)
		error = node_find(item->namespace, path_of(item, ITEM_COUNT), &counter);
	if (error != SYNOD_OK || counter == nullptr || counter->stat.sequence == 0)
		return error;
	step.ttl_ms =
		MIN(PAUSE_MIN_MS << MIN(counter->stat.sequence - 1, DOUBLINGS_MAX), PAUSE_MAX_MS);
	step.path = path_of(item, ITEM_CLAIM);
	return operation_run_step(item->namespace, &step, &(struct answer){});
}

static int
end_claim(struct item *item, const struct operation *operation, struct answer *answer)
{
	bool exists = false;
	int error = claim_is_current(item->namespace, operation->path, operation->token, &exists);

	if (error != SYNOD_OK)
		return error;
	if (!exists)
		return answer_error(answer, SYNOD_FENCED, "the claim on this item has ended");
	error = operation_check(item->namespace, operation, answer);
	if (error == SYNOD_OK && answer->error == SYNOD_OK)
		error = delete_node(item, ITEM_CLAIM, answer, &exists);
	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	if (operation->op == OP_ACK)
		return delete_item(item, answer);
	return operation->is_unseen ? SYNOD_OK : pause_item(item);
}

int
op_ack(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	struct item item;
	int error = SYNOD_OK;

	if (!item_init(&item, namespace, operation->path))
		return answer_error(answer, SYNOD_BAD_ARGUMENT,
		                    "the path of a claimed item must be QUEUE/item-NUMBER");
	error = end_claim(&item, operation, answer);
	buffer_fini(&item.path);
	if (error == SYNOD_OK && answer->error == SYNOD_OK)
		pack_array(answer->result, 0);
	return error;
}

int
op_nack(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	return op_ack(namespace, operation, answer);
}
