/* /v1/versions: lists the subtrees that keep versions, sets their size, and forgets old values. */
#include "client/json/history.h"
#include "server/gateway/rest/request_body.h"
#include "server/gateway/rest/rest.h"
#include "shared/protocol/mistakes.h"

static void
on_scopes(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	struct json_writer json = {};

	if (request_has_failed(exchange, result))
		return;
	json_open(&json, nullptr, '{');
	json_number(&json, "revision", result->revision);
	json_open(&json, "scopes", '[');
	for (size_t i = 0; i < result->past->scope_count; i++)
		json_version_scope(&json, &result->past->scopes[i]);
	json_close(&json, ']');
	json_close(&json, '}');
	exchange_answer_json(exchange, 200, &json);
}

void
versions_get(struct exchange *exchange)
{
	struct synod *synod = exchange_synod(exchange);
	struct synod_past_options options = {.call = {.done = on_scopes, .context = exchange}};
	int error = SYNOD_NO_MEMORY;

	if (!request_past_options(exchange, &options))
		return;
	if (synod != nullptr)
		error = synod_version_scopes(synod, request_path(exchange), &options, nullptr);
	if (error != SYNOD_OK)
		request_fail(exchange, error, nullptr);
}

/* Return false after responding with an error.  The library checks the range. */
static bool
read_size(struct exchange *exchange, uint64_t *bytes_max)
{
	char why[BODY_WHY_SIZE] = "bytes_max is missing";
	cJSON *body = request_body_parse(exchange, "bytes_max", why, sizeof why);

	*bytes_max = UINT64_MAX;
	bool is_valid = body != nullptr && request_body_number(body, "bytes_max", bytes_max, why) &&
	                *bytes_max != UINT64_MAX;

	cJSON_Delete(body);
	if (!is_valid)
		exchange_fail(exchange, SYNOD_BAD_ARGUMENT, why);
	return is_valid;
}

void
versions_put(struct exchange *exchange)
{
	const char *path = request_path(exchange);
	struct synod_result *result;
	uint64_t bytes_max;

	if (!read_size(exchange, &bytes_max) ||
	    (bytes_max > 0 && request_refuse_mistake(exchange, mistake_in_name(path))))
		return;
	struct synod *synod = worker_blocking_synod(exchange, WORKER_BLOCKING, versions_put);

	if (synod == nullptr)
		return;
	int error = synod_keep_versions(synod, path, bytes_max, 0, &result);

	if (result != nullptr)
		request_on_updated(exchange, result);
	else
		request_fail(exchange, error, nullptr);
	synod_result_free(result);
}

void
versions_delete(struct exchange *exchange)
{
	struct synod *synod = worker_blocking_synod(exchange, WORKER_BLOCKING, versions_delete);
	struct json_writer json = {};
	struct synod_result *result;

	if (synod == nullptr)
		return;
	int error = synod_forget_versions(synod, request_path(exchange),
	                                  exchange_has(exchange, "recurse"), 0, &result);

	if (error != SYNOD_OK) {
		request_fail(exchange, error, result != nullptr ? result->message : nullptr);
	} else {
		json_open(&json, nullptr, '{');
		json_number(&json, "revision", result->revision);
		json_number(&json, "forgotten", result->deleted);
		json_close(&json, '}');
		exchange_answer_json(exchange, 200, &json);
	}
	synod_result_free(result);
}
