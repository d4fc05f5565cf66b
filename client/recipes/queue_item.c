/* The writes that take, claim, acknowledge and release one item of a queue. */
#include "client/recipes/queue_item.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/recipes/recipes.h"

/* ---- names ---- */

static const char *
after_prefix(const char *name, const char *prefix)
{
	return strncmp(name, prefix, strlen(prefix)) == 0 ? name + strlen(prefix) : NULL;
}

static int
compare_with_claim(const void *number, const void *child)
{
	const char *name = ((const struct synod_node *)child)->path;
	const char *claimed = after_prefix(name, ITEM_CLAIM);

	return claimed != NULL ? strcmp(number, claimed) : strcmp(ITEM_CLAIM, name);
}

bool
queue_item_is_available(const struct synod_result *listing, size_t index)
{
	const char *name = listing->children[index].path;
	const char *number = after_prefix(name, ITEM_DATA);

	if (number == NULL)
		number = after_prefix(name, ITEM);
	return number != NULL && bsearch(number, listing->children, index,
	                                 sizeof *listing->children, compare_with_claim) == NULL;
}

static struct queue_item *
item_new(const char *queue, size_t queue_size, const char *number)
{
	static const char *const prefixes[] = {ITEM, ITEM_DATA, ITEM_CLAIM};
	size_t size = queue_size + sizeof "/" ITEM_CLAIM + strlen(number);
	struct queue_item *item = calloc(1, sizeof *item + 3 * size);

	if (item == NULL)
		return NULL;
	for (size_t i = 0; i < 3; i++)
		snprintf(item->storage + i * size, size, "%.*s/%s%s", (int)queue_size, queue,
		         prefixes[i], number);
	item->path = item->storage;
	item->data_path = item->storage + size;
	item->claim_path = item->storage + 2 * size;
	return item;
}

struct queue_item *
queue_item_new(const char *queue, const char *name)
{
	const char *moved = after_prefix(name, ITEM_DATA);
	struct queue_item *item = item_new(queue, strcmp(queue, "/") != 0 ? strlen(queue) : 0,
	                                   moved != NULL ? moved : name + strlen(ITEM));

	if (item != NULL)
		item->source = moved != NULL ? item->data_path : item->path;
	return item;
}

/* ---- taking and claiming ---- */

static void
ignore_result(void *context, const struct synod_result *result)
{
	(void)context;
	(void)result;
}

/* A write with this call is executed unless the session ends, which ends its claims too. */
static const struct synod_call in_background = {ignore_result, NULL, RECIPE_FOREVER};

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

int
queue_item_claim(struct synod *synod, const struct queue_item *item, const struct synod_node *node,
                 const struct synod_call *call, struct synod_result **refusal)
{
	bool stays = item->source == item->data_path || node->stat.acl_summary != 0 ||
	             node->stat.kind != SYNOD_PERSISTENT;
	const struct synod_condition conditions[] = {
		{.kind = SYNOD_IF_MODIFIED, .number = node->stat.modified},
		{.kind = SYNOD_IF_EXISTS, .path = item->claim_path},
	};
	const struct synod_write_options unchanged = {.conditions = conditions,
	                                              .condition_count = 2};
	const struct synod_write_options ephemeral = {.kind = SYNOD_EPHEMERAL};
	const struct synod_operation operations[] = {
		{.op = stays ? SYNOD_OP_CHECK : SYNOD_OP_DELETE,
	         .path = item->source,
	         .write = &unchanged},
		{.op = SYNOD_OP_CREATE, .path = item->claim_path, .write = &ephemeral},
		{.op = SYNOD_OP_CREATE,
	         .path = item->data_path,
	         .data = node->data,
	         .size = node->size},
	};
	const struct synod_transaction transaction = {.then_operations = operations,
	                                              .then_count = stays ? 2 : 3};

	return synod_txn(synod, &transaction, &(struct synod_write_options){.call = *call},
	                 refusal);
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
	end->call.done(end->call.context, &outcome);
	claim_end_free(end);
}

int
queue_end_claim_start(struct synod *synod, const char *path, uint64_t token, bool acknowledges,
                      const struct synod_call *call)
{
	const char *slash = path != NULL ? strrchr(path, '/') : NULL;
	const char *number = slash != NULL ? after_prefix(slash + 1, ITEM) : NULL;
	struct claim_end *end;
	int error = SYNOD_NO_MEMORY;

	if (number == NULL)
		return SYNOD_BAD_ARGUMENT;
	end = malloc(sizeof *end);
	if (end == NULL)
		return SYNOD_NO_MEMORY;
	*end = (struct claim_end){synod, item_new(path, (size_t)(slash - path), number), token,
	                          acknowledges, call != NULL ? *call : in_background};
	if (end->item != NULL)
		error = end_claim(end, acknowledges,
		                  &(struct synod_call){on_claim_ended, end, end->call.timeout_ms});
	if (error != SYNOD_OK)
		claim_end_free(end);
	return error;
}
