/* The writes that take, claim, acknowledge and release one item of a queue. */
#include "client/recipes/queue_item.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/internal/recipe_support.h"
#include "client/recipes/recipes.h"

#define TICK "/n"

/* ---- names ---- */

const char *
queue_item_number(const char *name, const char *prefix)
{
	return strncmp(name, prefix, strlen(prefix)) == 0 ? name + strlen(prefix) : NULL;
}

/* COUNTER is the prefix of the item's counter. */
static struct queue_item *
item_new(const char *queue, size_t queue_size, const char *number, const char *counter)
{
	const char *const prefixes[] = {ITEM, ITEM_DATA, ITEM_CLAIM, ITEM_COUNT, counter};
	size_t size = queue_size + sizeof "/" ITEM_COUNT TICK + strlen(number);
	struct queue_item *item = calloc(1, sizeof *item + 5 * size);

	if (item == NULL)
		return NULL;
	for (size_t i = 0; i < 5; i++)
		snprintf(item->storage + i * size, size, "%.*s/%s%s%s", (int)queue_size, queue,
		         prefixes[i], number, i == 4 ? TICK : "");
	item->path = item->storage;
	item->data_path = item->storage + size;
	item->claim_path = item->storage + 2 * size;
	item->count_path = item->storage + 3 * size;
	item->tick = item->storage + 4 * size;
	return item;
}

struct queue_item *
queue_item_new(const char *queue, const struct queue_candidate *candidate)
{
	bool is_moved = queue_item_number(candidate->name, ITEM_DATA) != NULL;
	bool is_counter = queue_item_number(candidate->name, ITEM_COUNT) != NULL;
	const char *prefix = is_moved ? ITEM_DATA : is_counter ? ITEM_COUNT : ITEM;
	struct queue_item *item = item_new(queue, strcmp(queue, "/") != 0 ? strlen(queue) : 0,
	                                   candidate->name + strlen(prefix), prefix);

	if (item == NULL)
		return NULL;
	item->source = is_moved ? item->data_path : item->path;
	item->counter = is_moved ? item->data_path : is_counter ? item->count_path : NULL;
	item->listed = candidate->stat;
	return item;
}

uint64_t
queue_item_deliveries(const struct queue_item *item)
{
	return item->counter != NULL ? item->listed.sequence + 2 : 1;
}

/* ---- taking and claiming ---- */

/* A write with this call is executed unless the session ends, which ends its claims too. */
static const struct synod_call in_background = {cleanup_done, NULL, RECIPE_FOREVER};

int
queue_item_take(struct synod *synod, const struct queue_item *item, const struct synod_call *call,
                struct synod_result **refusal)
{
	const struct synod_condition unclaimed = {.kind = SYNOD_IF_EXISTS,
	                                          .path = item->claim_path};
	const struct synod_write_options options = {.call = *call,
	                                            .conditions = &unclaimed,
	                                            .condition_count = 1,
	                                            .want_previous = true};

	return synod_delete(synod, item->source, &options, refusal);
}

static bool
is_plain(const struct synod_stat *stat)
{
	return stat->acl_summary == 0 && stat->kind == SYNOD_PERSISTENT;
}

/* Write to OPERATIONS what records one more claim of ITEM, and return their number. */
static size_t
count_delivery(const struct queue_item *item, const struct synod_node *node,
               struct synod_operation operations[2])
{
	if (item->counter != NULL) {
		operations[0] = (struct synod_operation){.op = SYNOD_OP_CREATE, .path = item->tick};
		operations[1] = (struct synod_operation){.op = SYNOD_OP_DELETE, .path = item->tick};
		/* An operator may have given the counter an ACL that forbids children. */
		return is_plain(&item->listed) ? 2 : 0;
	}
	if (!is_plain(&node->stat)) {
		operations[0] =
			(struct synod_operation){.op = SYNOD_OP_CREATE, .path = item->count_path};
		return 1;
	}
	operations[0] = (struct synod_operation){.op = SYNOD_OP_DELETE, .path = item->path};
	operations[1] = (struct synod_operation){.op = SYNOD_OP_CREATE,
	                                         .path = item->data_path,
	                                         .data = node->data,
	                                         .size = node->size};
	return 2;
}

/* A reservation is a claim node without a delivery.  The claim replaces it. */
static int
create_claim(struct synod *synod, const struct queue_item *item, const struct synod_node *node,
             bool delivers, const struct synod_call *call, struct synod_result **refusal)
{
	const struct synod_condition same_count = {.kind = SYNOD_IF_CHILDREN_VERSION,
	                                           .path = item->counter,
	                                           .number = item->listed.children_version};
	const struct synod_condition no_count = {.kind = SYNOD_IF_EXISTS, .path = item->count_path};
	const struct synod_condition conditions[] = {
		{.kind = SYNOD_IF_MODIFIED, .number = node->stat.modified},
		{.kind = SYNOD_IF_EXISTS, .path = item->claim_path},
		item->counter != NULL ? same_count : no_count,
	};
	const struct synod_condition ours = {.kind = SYNOD_IF_CREATED, .number = item->reservation};
	const struct synod_write_options reserved = {.conditions = &ours, .condition_count = 1};
	const struct synod_write_options unchanged = {.conditions = conditions,
	                                              .condition_count = 3};
	const struct synod_write_options ephemeral = {.kind = SYNOD_EPHEMERAL};
	struct synod_operation operations[5] = {
		{.op = SYNOD_OP_DELETE, .path = item->claim_path, .write = &reserved},
		{.op = SYNOD_OP_CHECK, .path = item->source, .write = &unchanged},
		{.op = SYNOD_OP_CREATE, .path = item->claim_path, .write = &ephemeral},
	};
	size_t first = item->reservation != 0 ? 0 : 1;
	size_t end = 3 + (delivers ? count_delivery(item, node, operations + 3) : 0);
	const struct synod_transaction transaction = {.then_operations = operations + first,
	                                              .then_count = end - first};

	return synod_txn(synod, &transaction, &(struct synod_write_options){.call = *call},
	                 refusal);
}

int
queue_item_reserve(struct synod *synod, const struct queue_item *item,
                   const struct synod_node *node, const struct synod_call *call,
                   struct synod_result **refusal)
{
	return create_claim(synod, item, node, false, call, refusal);
}

int
queue_item_claim(struct synod *synod, const struct queue_item *item, const struct synod_node *node,
                 const struct synod_call *call, struct synod_result **refusal)
{
	return create_claim(synod, item, node, true, call, refusal);
}

void
queue_item_cancel_claim(struct synod *synod, const struct queue_item *item, uint64_t read_revision)
{
	uint64_t session = synod_session_id(synod);
	const struct synod_condition ours[] = {
		{.kind = SYNOD_IF_OWNER, .number = session},
		{.kind = SYNOD_IF_CREATED, .relation = SYNOD_GREATER, .number = read_revision},
	};
	const struct synod_write_options options = {
		.call = in_background, .conditions = ours, .condition_count = 2};

	if (session != 0)
		synod_delete(synod, item->claim_path, &options, NULL);
}

void
queue_item_remove_counter(struct synod *synod, const struct queue_item *item)
{
	const struct synod_condition gone = {.kind = SYNOD_IF_EXISTS, .path = item->path};
	const struct synod_write_options options = {
		.call = in_background, .conditions = &gone, .condition_count = 1};

	synod_delete(synod, item->count_path, &options, NULL);
}

/* ---- acknowledging and releasing ---- */

struct claim_end {
	struct synod *synod;
	struct queue_item *item;
	uint64_t token;
	bool acknowledges;
	struct synod_call call;
};

static void
claim_end_free(struct claim_end *end)
{
	free(end->item);
	free(end);
}

/* It carries no cancellation token, so that a cancelled worker can finish its last item. */
static int
end_claim(const struct claim_end *end, bool acknowledges, const struct synod_call *call)
{
	const struct synod_condition current = {.kind = SYNOD_IF_CREATED, .number = end->token};
	const struct synod_write_options fenced = {.conditions = &current, .condition_count = 1};
	const struct synod_operation unclaim = {
		.op = SYNOD_OP_DELETE, .path = end->item->claim_path, .write = &fenced};
	const struct synod_condition is_moved = {
		.kind = SYNOD_IF_EXISTS, .path = end->item->data_path, .number = 1};
	const struct synod_operation moved[] = {
		unclaim, {.op = SYNOD_OP_DELETE, .path = end->item->data_path}};
	const struct synod_operation in_place[] = {
		unclaim, {.op = SYNOD_OP_DELETE, .path = end->item->path}};
	const struct synod_transaction transaction = {.conditions = &is_moved,
	                                              .condition_count = 1,
	                                              .then_operations = moved,
	                                              .then_count = acknowledges ? 2 : 1,
	                                              .else_operations = in_place,
	                                              .else_count = acknowledges ? 2 : 1};
	struct synod_cancel *cancel = synod_cancel_use(NULL);
	int error = synod_txn(end->synod, &transaction,
	                      &(struct synod_write_options){.call = *call}, NULL);

	synod_cancel_use(cancel);
	return error;
}

/* A claim that stayed after a failure would hide its item for as long as the session lives. */
static void
on_claim_ended(void *context, const struct synod_result *result)
{
	struct claim_end *end = context;
	int error = result->error;
	struct synod_result outcome = {.error = error,
	                               .message = result->message,
	                               .revision = result->revision,
	                               .failed_index = -1};

	if (result->failed_index == 0 && (error == SYNOD_NOT_FOUND || error == SYNOD_CONFLICT)) {
		outcome.error = SYNOD_FENCED;
		outcome.message = "the claim on this item has ended";
	} else if (error == SYNOD_UNKNOWN || error == SYNOD_TIMEOUT || error == SYNOD_NO_QUORUM ||
	           error == SYNOD_BUSY) {
		outcome.error = SYNOD_UNKNOWN;
		end_claim(end, end->acknowledges, &in_background);
	} else if (error != SYNOD_OK) {
		end_claim(end, false, &in_background);
		if (error == SYNOD_NOT_FOUND) /* the item has expired or was deleted */
			outcome = (struct synod_result){.revision = result->revision,
			                                .failed_index = -1};
	}
	/* If this is lost, the next consumer that lists the counter removes it. */
	if (end->acknowledges && !result->then_taken && outcome.error == SYNOD_OK)
		queue_item_remove_counter(end->synod, end->item);
	end->call.done(end->call.context, &outcome);
	claim_end_free(end);
}

int
queue_end_claim_start(struct synod *synod, const char *path, uint64_t token, bool acknowledges,
                      const struct synod_call *call)
{
	const char *slash = path != NULL ? strrchr(path, '/') : NULL;
	const char *number = slash != NULL ? queue_item_number(slash + 1, ITEM) : NULL;
	struct claim_end *end;
	int error = SYNOD_NO_MEMORY;

	if (number == NULL)
		return SYNOD_BAD_ARGUMENT;
	end = malloc(sizeof *end);
	if (end == NULL)
		return SYNOD_NO_MEMORY;
	*end = (struct claim_end){synod, item_new(path, (size_t)(slash - path), number, ITEM),
	                          token, acknowledges, call != NULL ? *call : in_background};
	if (end->item != NULL)
		error = end_claim(end, acknowledges,
		                  &(struct synod_call){on_claim_ended, end, end->call.timeout_ms});
	if (error != SYNOD_OK)
		claim_end_free(end);
	return error;
}
