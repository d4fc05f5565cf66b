/*
 * Acknowledging and releasing a claimed item.
 *
 * ACK and NACK are sent inside a transaction.  Alone they would be refused before the log at
 * feature level 8, and such a refusal of a write that was resent blocks all later writes.
 */
#include <stdlib.h>
#include <string.h>

#include "client/internal/local.h"
#include "client/internal/recipe_support.h"
#include "client/recipes/recipes.h"
#include "shared/protocol/level.h"
#include "shared/protocol/path.h"
#include "shared/protocol/protocol.h"
#include "shared/protocol/recipe_nodes.h"

/* A write with this call is executed unless the session ends, which ends its claims too. */
static const struct synod_call in_background = {cleanup_done, NULL, RECIPE_FOREVER};

struct claim_end {
	struct synod *synod;
	uint64_t token;
	enum claim_outcome outcome;
	bool is_at_level_8;
	struct synod_call call;
	char path[];
};

static bool
parse_item(const char *path, struct slice *number)
{
	const char *slash = path != NULL ? strrchr(path, '/') : NULL;
	enum item_node node;

	return slash != NULL && item_parse_name(slice_of(slash + 1), &node, number) &&
	       node == ITEM_NEW;
}

static int
send_operation(const struct claim_end *end, const struct synod_call *call)
{
	const struct operation operation = {.op = end->outcome == CLAIM_ACKED ? OP_ACK : OP_NACK,
	                                    .path = slice_of(end->path),
	                                    .token = end->token,
	                                    .is_unseen = end->outcome == CLAIM_UNSEEN};
	struct buffer body = BUFFER_EMPTY;
	int error = SYNOD_NO_MEMORY;

	pack_array(&body, 2); /* no conditions, and one branch */
	pack_array(&body, 0);
	pack_array(&body, 1);
	pack_array(&body, 2);
	pack_u64(&body, operation.op);
	operation_encode(&body, &operation, NULL);
	if (!body.failed)
		error = handle_txn(end->synod, body.bytes, body.size, call, NULL);
	buffer_fini(&body);
	return error;
}

/* ---- without ACK and NACK ---- */

static_assert(LEVEL_FLOOR < 9, "remove send_deletions(), and send ACK and NACK alone");

/* The next consumer removes the counter of an item that has kept its name. */
static int
delete_nodes(const struct claim_end *end, const char *const paths[ITEM_NODES],
             const struct synod_call *call)
{
	const struct synod_condition current = {.kind = SYNOD_IF_CREATED, .number = end->token};
	const struct synod_write_options fenced = {.conditions = &current, .condition_count = 1};
	const struct synod_operation unclaim = {
		.op = SYNOD_OP_DELETE, .path = paths[ITEM_CLAIM], .write = &fenced};
	const struct synod_condition is_moved = {
		.kind = SYNOD_IF_EXISTS, .path = paths[ITEM_DATA], .number = 1};
	const struct synod_operation moved[] = {unclaim,
	                                        {.op = SYNOD_OP_DELETE, .path = paths[ITEM_DATA]}};
	const struct synod_operation in_place[] = {
		unclaim, {.op = SYNOD_OP_DELETE, .path = paths[ITEM_NEW]}};
	const size_t count = end->outcome == CLAIM_ACKED ? 2 : 1;
	const struct synod_transaction transaction = {.conditions = &is_moved,
	                                              .condition_count = 1,
	                                              .then_operations = moved,
	                                              .then_count = count,
	                                              .else_operations = in_place,
	                                              .else_count = count};

	return synod_txn(end->synod, &transaction, &(struct synod_write_options){.call = *call},
	                 NULL);
}

static int
send_deletions(const struct claim_end *end, const struct synod_call *call)
{
	struct buffer buffers[ITEM_NODES] = {};
	const char *paths[ITEM_NODES];
	struct slice number = {};
	int error = SYNOD_OK;

	parse_item(end->path, &number);
	for (enum item_node node = ITEM_CLAIM; node < ITEM_NODES; node++) {
		item_path(&buffers[node], path_parent(slice_of(end->path)), node, number);
		paths[node] = (const char *)buffers[node].bytes;
		if (buffers[node].failed)
			error = SYNOD_NO_MEMORY;
	}
	if (error == SYNOD_OK)
		error = delete_nodes(end, paths, call);
	for (enum item_node node = ITEM_CLAIM; node < ITEM_NODES; node++)
		buffer_fini(&buffers[node]);
	return error;
}

/* ---- ending a claim ---- */

/* It carries no cancellation token, so that a cancelled worker can finish its last item. */
static int
send_end(const struct claim_end *end, const struct synod_call *call)
{
	struct synod_cancel *cancel = synod_cancel_use(NULL);
	int error = end->is_at_level_8 ? send_deletions(end, call) : send_operation(end, call);

	synod_cancel_use(cancel);
	return error;
}

/* Nobody sees the response, so both forms are sent.  Only one can find the claim. */
static int
end_in_background(struct claim_end *end)
{
	int error = end->is_at_level_8 ? SYNOD_OK : send_end(end, &in_background);

	end->is_at_level_8 = true;
	return error == SYNOD_OK ? send_end(end, &in_background) : error;
}

/* A claim that stayed after a failure would hide its item for as long as the session lives. */
static void
on_claim_ended(void *context, const struct synod_result *result)
{
	struct claim_end *end = context;
	const struct synod_call again = {on_claim_ended, end, end->call.timeout_ms};
	int error = result->error;
	struct synod_result outcome = {
		.message = result->message, .revision = result->revision, .failed_index = -1};

	if (error == SYNOD_UNSUPPORTED && !end->is_at_level_8) {
		end->is_at_level_8 = true;
		error = send_end(end, &again);
		if (error == SYNOD_OK)
			return;
		outcome.message = NULL;
	}
	if (error == SYNOD_FENCED ||
	    (result->failed_index == 0 && (error == SYNOD_NOT_FOUND || error == SYNOD_CONFLICT))) {
		outcome.error = SYNOD_FENCED;
		outcome.message = "the claim on this item has ended";
	} else if (error == SYNOD_UNKNOWN || error == SYNOD_TIMEOUT || error == SYNOD_NO_QUORUM ||
	           error == SYNOD_BUSY) {
		outcome.error = SYNOD_UNKNOWN;
		end_in_background(end);
	} else if (error != SYNOD_OK) {
		if (end->outcome == CLAIM_ACKED)
			end->outcome = CLAIM_RELEASED;
		end_in_background(end);
		if (error == SYNOD_NOT_FOUND) /* the item has expired or was deleted */
			outcome.message = NULL;
		else
			outcome.error = error;
	}
	end->call.done(end->call.context, &outcome);
	free(end);
}

int
queue_end_claim_start(struct synod *synod, const char *path, uint64_t token,
                      enum claim_outcome outcome, const struct synod_call *call)
{
	struct claim_end *end;
	struct slice number;
	int error;

	if (!parse_item(path, &number))
		return SYNOD_BAD_ARGUMENT;
	end = malloc(sizeof *end + strlen(path) + 1);
	if (end == NULL)
		return SYNOD_NO_MEMORY;
	*end = (struct claim_end){.synod = synod,
	                          .token = token,
	                          .outcome = outcome,
	                          .call = call != NULL ? *call : in_background};
	memcpy(end->path, path, strlen(path) + 1);
	error = send_end(end, &(struct synod_call){on_claim_ended, end, end->call.timeout_ms});
	if (error != SYNOD_OK)
		free(end);
	return error;
}
