/* Sends responses in order, each after the watch events that it reflects. */
#include "server/executor/internal.h"
#include "shared/net/budget.h"

/* The response is still in the scratch buffer. */
static void
note_write(struct executor *executor, const struct pending *pending)
{
	flusher_touch(&executor->flusher, pending->connection);
	if (pending->client != NULL && executor->scratch.size > BUDGET_ORDINARY) {
		pending->client->reads.served_ms = pending->log.answered_us / 1000;
		transfer_queue_note_write(executor->transfers, pending->connection,
		                          executor->scratch.size);
	}
}

/* Send the packed response, unless the member does, and add the request to the next report. */
static void
send_packed(struct executor *executor, struct pending *pending)
{
	if (!pending_is_answered_by_member(pending)) {
		pending->log.answered_us = clock_now_us(executor->options.clock);
		pending_write(pending, buffer_slice(&pending->response), &executor->scratch);
		buffer_fini(&pending->response);
		note_write(executor, pending);
	}
	pending->next = executor->done;
	executor->done = pending;
}

void
respond_released(struct executor *executor)
{
	struct pending *pending = watches_released(executor->watches);

	while (pending) {
		struct pending *next = pending->next;

		send_packed(executor, pending);
		pending = next;
	}
}

static bool
must_hold(const struct executor *executor, const struct pending *pending, uint64_t revision)
{
	return pending->op != OP_WATCH && pending->op != OP_UNWATCH &&
	       watches_must_hold(executor->watches, pending, revision);
}

void
respond_relayed(struct executor *executor, struct pending *pending)
{
	if (must_hold(executor, pending, pending->wait.revision))
		watches_keep_back(executor->watches, pending, pending->wait.revision);
	else
		send_packed(executor, pending);
}

void
respond_result(struct executor *executor, struct pending *pending, int error, uint64_t revision,
               uint64_t stale_ms, struct slice result)
{
	bool is_held = must_hold(executor, pending, revision);

	pending->log.applied_us = pending->log.answered_us = clock_now_us(executor->options.clock);
	buffer_clear(&pending->response);
	if (is_held || pending_is_answered_by_member(pending)) {
		response_encode_head(&pending->response, pending->xid, error, revision, stale_ms);
		if (result.size > 0)
			pack_raw(&pending->response, result);
		else
			pack_nil(&pending->response);
		if (is_held)
			watches_keep_back(executor->watches, pending, revision);
		else
			send_packed(executor, pending);
		return;
	}
	pending_answer(pending, error, revision, stale_ms, result, &executor->scratch);
	note_write(executor, pending);
	pending->next = executor->done;
	executor->done = pending;
}

void
respond_error(struct executor *executor, struct pending *pending, int error)
{
	respond_result(executor, pending, error, 0, 0, (struct slice){0});
}
