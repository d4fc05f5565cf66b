/* GET /v1/log: the change history of a node or subtree. */
#include "server/gateway/rest/rest.h"

void
changes_write(struct json_writer *json, const struct synod_change *changes, size_t count)
{
	json_open(json, "changes", '[');
	for (size_t i = 0; i < count; i++) {
		json_open(json, NULL, '{');
		json_change(json, &changes[i]);
		json_close(json, '}');
	}
	json_close(json, ']');
}

static void
on_log(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	struct json_writer json = {0};

	if (request_has_failed(exchange, result))
		return;
	if (worker_is_needed(exchange, result->change_count)) {
		worker_submit(exchange, changes_get);
		return;
	}
	json_open(&json, NULL, '{');
	json_string(&json, "path", request_path(exchange));
	json_number(&json, "revision", result->revision);
	json_number(&json, "oldest_revision", result->oldest_revision);
	if (result->message != NULL && result->message[0] != '\0')
		json_string(&json, "withheld", result->message);
	changes_write(&json, result->changes, result->change_count);
	json_bool(&json, "more", result->more);
	json_close(&json, '}');
	exchange_answer_json(exchange, 200, &json);
}

void
changes_get(struct exchange *exchange)
{
	struct synod *synod = exchange_synod(exchange);
	struct synod_read_options options = {
		.call = {.done = on_log, .context = exchange},
		.recursive = exchange_has(exchange, "recurse"),
		.with_data = exchange_has(exchange, "data"),
	};
	int error = SYNOD_NO_MEMORY;

	if (!request_read_options(exchange, &options) ||
	    !exchange_number(exchange, "from", 0, &options.from) ||
	    !exchange_number(exchange, "limit", LIST_LIMIT_DEFAULT, &options.limit))
		return;
	options.limit = worker_read_limit(exchange, options.limit);
	if (synod != NULL)
		error = synod_log(synod, request_path(exchange), &options, NULL);
	if (error != SYNOD_OK)
		request_fail(exchange, error, NULL);
}
