/* Acknowledging and releasing a claimed item.  shared/protocol/recipe_nodes.h has its nodes. */
#include <stdlib.h>
#include <string.h>

#include "client/internal/recipe_support.h"
#include "client/recipes/recipes.h"
#include "shared/protocol/recipe_nodes.h"

/* A write with this call is executed unless the session ends, which ends its claims too. */
static const struct synod_call in_background = {cleanup_done, NULL, RECIPE_FOREVER};

struct claim_end {
	struct synod *synod;
	struct buffer paths[ITEM_NODES];
	uint64_t token;
	bool acknowledges;
	struct synod_call call;
};

static const char *
path_of(const struct claim_end *end, enum item_node node)
{
	return (const char *)end->paths[node].bytes;
}

static void
claim_end_free(struct claim_end *end)
{
	for (enum item_node node = ITEM_CLAIM; node < ITEM_NODES; node++)
		buffer_fini(&end->paths[node]);
	free(end);
}

/* If this write is lost, the next consumer that reaches the counter removes it. */
static void
remove_counter(const struct claim_end *end)
{
	const struct synod_condition gone = {.kind = SYNOD_IF_EXISTS,
	                                     .path = path_of(end, ITEM_NEW)};
	const struct synod_write_options options = {
		.call = in_background, .conditions = &gone, .condition_count = 1};

	synod_delete(end->synod, path_of(end, ITEM_COUNT), &options, NULL);
}

/* It carries no cancellation token, so that a cancelled worker can finish its last item. */
static int
end_claim(const struct claim_end *end, bool acknowledges, const struct synod_call *call)
{
	const struct synod_condition current = {.kind = SYNOD_IF_CREATED, .number = end->token};
	const struct synod_write_options fenced = {.conditions = &current, .condition_count = 1};
	const struct synod_operation unclaim = {
		.op = SYNOD_OP_DELETE, .path = path_of(end, ITEM_CLAIM), .write = &fenced};
	const struct synod_condition is_moved = {
		.kind = SYNOD_IF_EXISTS, .path = path_of(end, ITEM_DATA), .number = 1};
	const struct synod_operation moved[] = {
		unclaim, {.op = SYNOD_OP_DELETE, .path = path_of(end, ITEM_DATA)}};
	const struct synod_operation in_place[] = {
		unclaim, {.op = SYNOD_OP_DELETE, .path = path_of(end, ITEM_NEW)}};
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
	if (end->acknowledges && !result->then_taken && outcome.error == SYNOD_OK)
		remove_counter(end);
	end->call.done(end->call.context, &outcome);
	claim_end_free(end);
}

int
queue_end_claim_start(struct synod *synod, const char *path, uint64_t token, bool acknowledges,
                      const struct synod_call *call)
{
	const char *slash = path != NULL ? strrchr(path, '/') : NULL;
	struct claim_end *end;
	struct slice number;
	enum item_node node;
	int error = SYNOD_OK;

	if (slash == NULL || !item_parse_name(slice_of(slash + 1), &node, &number) ||
	    node != ITEM_NEW)
		return SYNOD_BAD_ARGUMENT;
	end = malloc(sizeof *end);
	if (end == NULL)
		return SYNOD_NO_MEMORY;
	*end = (struct claim_end){.synod = synod,
	                          .token = token,
	                          .acknowledges = acknowledges,
	                          .call = call != NULL ? *call : in_background};
	for (node = ITEM_CLAIM; node < ITEM_NODES; node++) {
		item_path(&end->paths[node],
		          (struct slice){(const uint8_t *)path,
		                         slash > path ? (size_t)(slash - path) : 1},
		          node, number);
		if (end->paths[node].failed)
			error = SYNOD_NO_MEMORY;
	}
	if (error == SYNOD_OK)
		error = end_claim(end, acknowledges,
		                  &(struct synod_call){on_claim_ended, end, end->call.timeout_ms});
	if (error != SYNOD_OK)
		claim_end_free(end);
	return error;
}
