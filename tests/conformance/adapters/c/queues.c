/* Operations on queues, claims and counters. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "tests/conformance/adapters/c/adapter.h"

static int
counter_add(struct request *request)
{
	int64_t sum = 0;
	char text[24];
	int error = synod_counter_add(request->on->synod, argument_text(request, "path"),
	                              strtoll(argument_text(request, "delta"), nullptr, 10), &sum);

	snprintf(text, sizeof text, "%" PRId64, sum);
	add_text(request->response, "value", text);
	return error;
}

static int
queue_put(struct request *request)
{
	return synod_queue_put(request->on->synod, argument_text(request, "path"),
	                       argument_text(request, "data"), argument_size(request, "data"));
}

static int
receive(struct request *request, typeof(synod_queue_take) *call, struct synod_result **item)
{
	int error = call(request->on->synod, argument_text(request, "path"),
	                 argument_flag(request, "try") ? 0 : request->timeout_ms, item);

	if (error == SYNOD_OK) {
		add_text(request->response, "path", (*item)->node.path);
		add_text(request->response, "data", (*item)->node.data);
	}
	return error;
}

static int
queue_take(struct request *request)
{
	struct synod_result *item = nullptr;
	int error = receive(request, synod_queue_take, &item);

	return finish_call(request, error, item);
}

/* The result is the claim's handle. */
static int
claim_open(struct request *request)
{
	struct synod_result *item = nullptr;
	int error = receive(request, synod_queue_claim, &item);

	if (error != SYNOD_OK)
		return finish_call(request, error, item);
	request->created->handle = item;
	add_number(request->response, "token", item->token);
	add_number(request->response, "deliveries", item->deliveries);
	return SYNOD_OK;
}

static int
claim_close(struct request *request)
{
	const struct synod_result *item = request->on->handle;

	return synod_queue_release(request->on->synod, item->node.path, item->token,
	                           request->timeout_ms);
}

/* A failed transaction leaves the item claimed. */
static int
store_result(struct request *request, const struct synod_result *item)
{
	const struct synod_operation operations[] = {
		{.op = SYNOD_OP_ACK, .path = item->node.path, .token = item->token},
		{.op = SYNOD_OP_CREATE,
	         .path = argument_text(request, "path"),
	         .data = argument_text(request, "data"),
	         .size = argument_size(request, "data"),
	         .write = &(struct synod_write_options){.make_parents = true}}};
	const struct synod_transaction transaction = {.then_operations = operations,
	                                              .then_count = 2};
	const struct synod_write_options options = {.call.timeout_ms = request->timeout_ms};
	int error = synod_txn(request->on->synod, &transaction, &options, nullptr);

	if (error != SYNOD_OK)
		claim_close(request);
	return error;
}

static int
claim_ack(struct request *request)
{
	const struct synod_result *item = request->on->handle;

	if (argument_text(request, "path") != nullptr)
		return store_result(request, item);
	return synod_queue_ack(request->on->synod, item->node.path, item->token,
	                       request->timeout_ms);
}

const struct operation queue_operations[] = {
	{"add", KIND_CLIENT, KIND_NONE, counter_add},
	{"enqueue", KIND_CLIENT, KIND_NONE, queue_put},
	{"take", KIND_CLIENT, KIND_NONE, queue_take},
	{"claim", KIND_CLIENT, KIND_CLAIM, claim_open},
	{"ack", KIND_CLAIM, KIND_NONE, claim_ack},
	{"close", KIND_CLAIM, KIND_NONE, claim_close},
	{0},
};
