/* GET /v1/tree?at=: a node or a subtree as it was at a revision or a time. */
#include <string.h>

#include "server/gateway/rest/moment.h"
#include "server/gateway/rest/rest.h"

static void
on_old_node(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;

	if (request_has_failed(exchange, result))
		return;
	const struct synod_old_node *old = &result->past->nodes[0];
	const struct synod_node node = {
		.data = old->data,
		.size = old->size,
		.stat = {.modified = old->modified, .version = old->version}};

	/* A cache must not hold a value that an administrator may forget. */
	exchange_field(exchange, "Cache-Control", "no-store");
	tree_send_node(exchange, &node, exchange->snapshot_revision);
}

static void
write_node(struct json_writer *json, const struct synod_old_node *node, bool has_data)
{
	json_open(json, nullptr, '{');
	json_string(json, "path", node->path);
	if (node->state == SYNOD_OLD_GONE) {
		json_bool(json, "gone", true);
	} else {
		json_number(json, "version", node->version);
		json_number(json, "modified", node->modified);
		json_number(json, "modified_ms", node->modified_ms);
		if (has_data)
			json_data(json, "data", node->data, node->size);
	}
	json_close(json, '}');
}

static void
on_old_subtree(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	const struct synod_past *past = result->past;
	struct json_writer json = {};

	if (request_has_failed(exchange, result) || !tree_check_preconditions(exchange, 0))
		return;
	if (worker_is_needed(exchange, past->node_count)) {
		worker_submit(exchange, tree_get_at);
		return;
	}
	json_open(&json, nullptr, '{');
	json_number(&json, "revision", exchange->snapshot_revision);
	json_open(&json, "old_nodes", '[');
	for (size_t i = 0; i < past->node_count; i++)
		write_node(&json, &past->nodes[i], exchange_has(exchange, "data"));
	json_close(&json, ']');
	json_bool(&json, "partial", past->is_partial);
	json_bool(&json, "more", result->more);
	if (result->more)
		json_string(&json, "next", past->next);
	json_close(&json, '}');
	exchange_field(exchange, "Cache-Control", "no-store");
	exchange_answer_json(exchange, 200, &json);
}

static void
read_at(struct exchange *exchange, uint64_t revision)
{
	struct synod_past_options options = {.call = {.done = on_old_node, .context = exchange},
	                                     .with_data = true};

	if (!request_past_options(exchange, &options))
		return;
	if (exchange_has(exchange, "recurse")) {
		if (!exchange_number(exchange, "limit", LIST_LIMIT_DEFAULT, &options.limit))
			return;
		options.call.done = on_old_subtree;
		options.recursive = true;
		options.with_data = exchange_has(exchange, "data");
		options.after = exchange_parameter(exchange, "after");
		options.limit = worker_read_limit(exchange, options.limit);
	}
	exchange->snapshot_revision = revision;
	int error = synod_read_at(exchange_synod(exchange), request_path(exchange), revision,
	                          &options, nullptr);

	if (error != SYNOD_OK)
		request_fail(exchange, error, nullptr);
}

static void
on_revision(void *context, const struct synod_result *result)
{
	if (!request_has_failed(context, result))
		read_at(context, result->past->revision);
}

void
tree_get_at(struct exchange *exchange)
{
	struct synod *synod = exchange_synod(exchange);
	struct synod_past_options options = {.call = {.done = on_revision, .context = exchange}};
	size_t size = strlen(exchange->path);
	struct moment moment;
	int error = SYNOD_OK;

	if (exchange_has(exchange, "stat") || exchange_has(exchange, "list") ||
	    (size > 0 && exchange->path[size - 1] == '/' && !exchange_has(exchange, "recurse"))) {
		exchange_refuse(exchange, 400, "at cannot be combined with stat or a listing",
		                "use at with recurse");
		return;
	}
	if (!request_moment(exchange, "at", &moment) || !request_past_options(exchange, &options))
		return;
	if (size > 0 && exchange->path[size - 1] == '/')
		exchange->path[size - 1] = '\0';
	exchange->repeat = tree_get_at;
	if (synod == nullptr)
		error = SYNOD_NO_MEMORY;
	else if (moment.is_time)
		error = synod_revision_at(synod, request_path(exchange), moment.value, &options,
		                          nullptr);
	else
		read_at(exchange, moment.value);
	if (error != SYNOD_OK)
		request_fail(exchange, error, nullptr);
}
