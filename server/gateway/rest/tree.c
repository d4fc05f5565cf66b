/* GET /v1/tree: a node's data, stat, children or subtree. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/http/subtree_reader.h"
#include "server/gateway/http/worker_pool.h"
#include "server/gateway/rest/etags.h"
#include "server/gateway/rest/rest.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/base/utf8.h"

bool
tree_check_preconditions(struct exchange *exchange, uint64_t modified)
{
	struct etags match, none;

	etags_read_if_match(&exchange->head, &match);
	etags_read_if_none_match(&exchange->head, &none);
	if (match.is_present && !etags_match(&match, modified))
		exchange_fail(exchange, SYNOD_CONFLICT, NULL);
	else if (etags_match(&none, modified))
		exchange_answer(exchange, 304, NULL, (struct slice){NULL, 0});
	else
		return true;
	return false;
}

/* The entity tag changes with the data, and a later node at the same path never reuses it. */
void
tree_send_node(struct exchange *exchange, const struct synod_node *node, uint64_t revision)
{
	struct slice data = {node->data, node->size};
	char tag[40];

	snprintf(tag, sizeof tag, "\"%llu\"", (unsigned long long)node->stat.modified);
	exchange_field(exchange, "ETag", tag);
	exchange_field_number(exchange, "Synod-Revision", revision);
	exchange_field_number(exchange, "Synod-Version", node->stat.version);
	exchange_field_number(exchange, "Synod-Modified", node->stat.modified);
	if (!tree_check_preconditions(exchange, node->stat.modified))
		return;
	if (node->data == NULL)
		exchange_answer(exchange, 204, NULL, data);
	else
		exchange_answer(exchange, 200,
		                utf8_is_valid(data) ? "text/plain; charset=utf-8"
		                                    : "application/octet-stream",
		                data);
}

static void
on_node(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;

	if (request_has_failed(exchange, result))
		return;
	exchange_field_number(exchange, "Synod-Children", result->node.stat.children);
	tree_send_node(exchange, &result->node, result->revision);
}

static void
on_stat(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	struct json_writer json = {0};

	if (request_has_failed(exchange, result) || !tree_check_preconditions(exchange, 0))
		return;
	json_open(&json, NULL, '{');
	json_string(&json, "path", request_path(exchange));
	json_number(&json, "revision", result->revision);
	json_stat(&json, &result->node);
	json_close(&json, '}');
	exchange_answer_json(exchange, 200, &json);
}

static void list(struct exchange *exchange);

static void
on_children(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	bool has_data = exchange_has(exchange, "data");
	struct json_writer json = {0};

	if (request_has_failed(exchange, result) || !tree_check_preconditions(exchange, 0))
		return;
	if (worker_is_needed(exchange, result->child_count)) {
		worker_submit(exchange, list);
		return;
	}
	json_open(&json, NULL, '{');
	json_string(&json, "path", request_path(exchange));
	json_number(&json, "revision", result->revision);
	json_open(&json, "children", '[');
	for (size_t i = 0; i < result->child_count; i++) {
		const struct synod_node *child = &result->children[i];

		json_open(&json, NULL, '{');
		json_string(&json, "name", child->path);
		if (has_data)
			json_data(&json, "data", child->data, child->size);
		json_stat(&json, child);
		json_close(&json, '}');
	}
	json_close(&json, ']');
	json_bool(&json, "more", result->more);
	json_close(&json, '}');
	exchange_answer_json(exchange, 200, &json);
}

static void
list(struct exchange *exchange)
{
	struct synod *synod = exchange_synod(exchange);
	struct synod_read_options options = {
		.call = {.done = on_children, .context = exchange},
		.with_stat = exchange_has(exchange, "stat"),
		.with_data = exchange_has(exchange, "data"),
		.after = exchange_parameter(exchange, "after"),
	};
	int error = SYNOD_NO_MEMORY;

	if (!request_read_options(exchange, &options) ||
	    !exchange_number(exchange, "limit", LIST_LIMIT_DEFAULT, &options.limit))
		return;
	exchange->repeat = list;
	options.limit = worker_read_limit(exchange, options.limit);
	if (synod != NULL)
		error = synod_list(synod, request_path(exchange), &options, NULL);
	if (error != SYNOD_OK)
		request_fail(exchange, error, NULL);
}

/* ---- a subtree, at one revision ---- */

struct subtree_response {
	struct exchange *exchange;
	struct subtree_reader *reader;
	struct json_writer json;
	uint64_t revision;
	bool has_data;
};

static void
subtree_response_free(struct subtree_response *response)
{
	subtree_reader_close(response->reader);
	json_fini(&response->json);
	free(response);
}

static void
on_subtree_gone(struct exchange *exchange)
{
	subtree_response_free(exchange->work);
	exchange_free(exchange);
}

/* A snapshot with a new revision replaces the chunks received so far. */
static void
on_state(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	struct subtree_response *response = context;
	struct json_writer *json = &response->json;
	struct exchange *exchange = response->exchange;

	(void)watch;
	if (event->kind == SYNOD_EVENT_END) {
		subtree_response_free(response);
		request_fail(exchange, event->error, event->message);
		return;
	}
	if (event->kind != SYNOD_EVENT_STATE)
		return;
	if (worker_is_needed(exchange, event->more ? UINT64_MAX : event->node_count)) {
		subtree_response_free(response);
		worker_submit(exchange, tree_get);
		return;
	}
	if (event->revision != response->revision) {
		buffer_clear(&json->text);
		json->needs_comma = false;
		json_open(json, NULL, '{');
		json_number(json, "revision", event->revision);
		json_open(json, "nodes", '[');
		response->revision = event->revision;
	}
	for (size_t i = 0; i < event->node_count; i++) {
		const struct synod_node *node = &event->nodes[i];

		json_open(json, NULL, '{');
		json_string(json, "path", node->path);
		if (response->has_data)
			json_data(json, "data", node->data, node->size);
		json_stat(json, node);
		json_close(json, '}');
	}
	if (event->more)
		return;
	json_close(json, ']');
	json_close(json, '}');
	exchange_answer_json(exchange, 200, json);
	subtree_response_free(response);
}

/* The path exists and the handle has seen every acknowledged write, so the watch sees them too.
 * This listing detects most large subtrees before their snapshot is requested. */
static void
on_subtree_root(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	struct subtree_response *response;
	int error;

	if (request_has_failed(exchange, result) || !tree_check_preconditions(exchange, 0))
		return;
	if (worker_is_needed(exchange, worker_count_nodes(result))) {
		worker_submit(exchange, tree_get);
		return;
	}
	response = check_calloc(1, sizeof *response);
	*response = (struct subtree_response){.exchange = exchange,
	                                      .has_data = exchange_has(exchange, "data")};
	error = subtree_reader_open(exchange, request_path(exchange), response->has_data, on_state,
	                            response, &response->reader);
	if (error != SYNOD_OK) {
		free(response);
		request_fail(exchange, error, NULL);
		return;
	}
	exchange->work = response;
	exchange->on_gone = on_subtree_gone;
}

void
tree_get(struct exchange *exchange)
{
	struct synod *synod = exchange_synod(exchange);
	struct synod_read_options options = {.call = {.done = on_node, .context = exchange}};
	size_t size = strlen(exchange->path);
	bool has_trailing_slash = size > 0 && exchange->path[size - 1] == '/';
	int error;

	if (exchange_has(exchange, "at")) {
		tree_get_at(exchange);
		return;
	}
	if (!request_read_options(exchange, &options) ||
	    !exchange_number(exchange, "limit", LIST_LIMIT_DEFAULT, &options.limit))
		return;
	exchange->repeat = tree_get;
	if (has_trailing_slash)
		exchange->path[size - 1] = '\0';
	if (synod == NULL) {
		error = SYNOD_NO_MEMORY;
	} else if (exchange_has(exchange, "recurse")) {
		options.call.done = on_subtree_root;
		options.with_stat = true;
		options.limit = INLINE_ITEMS_MAX + 1;
		error = synod_list(synod, request_path(exchange), &options, NULL);
	} else if (exchange_has(exchange, "list") || has_trailing_slash) {
		list(exchange);
		return;
	} else if (exchange_has(exchange, "stat")) {
		options.call.done = on_stat;
		options.with_owner = true;
		error = synod_stat(synod, request_path(exchange), &options, NULL);
	} else {
		error = synod_get(synod, request_path(exchange), &options, NULL);
	}
	if (error != SYNOD_OK)
		request_fail(exchange, error, NULL);
}
