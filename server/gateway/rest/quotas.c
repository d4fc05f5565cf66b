/* /v1/quotas: lists, sets and removes quotas. */
#include <stdio.h>

#include "client/json/quota.h"
#include "server/gateway/rest/request_body.h"
#include "server/gateway/rest/rest.h"
#include "shared/base/check.h"
#include "shared/protocol/mistakes.h"
#include "shared/protocol/quota.h"

/* ---- listing ---- */

static void
on_quotas(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	struct json_writer json = {0};

	if (request_has_failed(exchange, result))
		return;
	json_open(&json, NULL, '{');
	json_number(&json, "revision", result->revision);
	json_open(&json, "quotas", '[');
	for (size_t i = 0; i < result->quota_count; i++)
		json_quota(&json, &result->quotas[i]);
	json_close(&json, ']');
	json_close(&json, '}');
	exchange_answer_json(exchange, 200, &json);
}

void
quotas_get(struct exchange *exchange)
{
	struct synod *synod = exchange_synod(exchange);
	struct synod_read_options options = {.call = {.done = on_quotas, .context = exchange}};
	int error = SYNOD_NO_MEMORY;

	if (!request_read_options(exchange, &options))
		return;
	if (synod != NULL)
		error = synod_quotas(synod, request_path(exchange), &options, NULL);
	if (error != SYNOD_OK)
		request_fail(exchange, error, NULL);
}

/* ---- changes ---- */

/* Return false after responding with an error.  The member validates the values. */
static bool
read_limits(struct exchange *exchange, struct quota_limits *limits)
{
	char why[BODY_WHY_SIZE] = "a limit is missing: give nodes_max, bytes_max or both";
	cJSON *body =
		request_body_parse(exchange, "nodes_max bytes_max soft_percent", why, sizeof why);
	bool is_valid = body != NULL &&
	                request_body_number(body, "nodes_max", &limits->nodes, why) &&
	                request_body_number(body, "bytes_max", &limits->bytes, why) &&
	                request_body_number(body, "soft_percent", &limits->soft_percent, why) &&
	                (limits->nodes != QUOTA_NONE || limits->bytes != QUOTA_NONE);

	cJSON_Delete(body);
	if (!is_valid)
		exchange_fail(exchange, SYNOD_BAD_ARGUMENT, why);
	return is_valid;
}

static void
on_changed(void *context, const struct synod_result *result)
{
	if (result->error == SYNOD_NOT_FOUND)
		exchange_fail(context, result->error, "this path has no quota");
	else if (result->error == SYNOD_DENIED)
		exchange_fail(context, result->error,
		              "changing a quota requires the admin permission on /");
	else
		request_on_updated(context, result);
}

/* Write DEFINITION to the node of the quota, or delete that node if it is NULL. */
static void
change_quota(struct exchange *exchange, const struct buffer *definition)
{
	struct synod *synod = exchange_synod(exchange);
	struct synod_write_options options = {.call = {.done = on_changed, .context = exchange},
	                                      .make_parents = definition != NULL,
	                                      .recursive = definition == NULL};
	struct buffer node = BUFFER_EMPTY;
	int error = SYNOD_NO_MEMORY;

	quota_path(&node, slice_of(request_path(exchange)));
	buffer_append(&node, "", 1);
	CHECK(!node.failed);
	if (synod != NULL && definition != NULL)
		error = synod_put(synod, (const char *)node.bytes, definition->bytes,
		                  definition->size, &options, NULL);
	else if (synod != NULL)
		error = synod_delete(synod, (const char *)node.bytes, &options, NULL);
	buffer_fini(&node);
	if (error != SYNOD_OK)
		exchange_fail(exchange, error, NULL);
}

void
quota_put(struct exchange *exchange)
{
	struct quota_limits limits = {.path = slice_of(request_path(exchange)),
	                              .nodes = QUOTA_NONE,
	                              .bytes = QUOTA_NONE,
	                              .soft_percent = QUOTA_SOFT_PERCENT};
	struct buffer definition = BUFFER_EMPTY;

	if (!request_check_short_path(exchange) || !read_limits(exchange, &limits) ||
	    request_refuse_mistake(exchange, mistake_in_name(request_path(exchange))))
		return;
	quota_format(&definition, &limits);
	CHECK(!definition.failed);
	change_quota(exchange, &definition);
	buffer_fini(&definition);
}

void
quota_delete(struct exchange *exchange)
{
	if (request_check_short_path(exchange))
		change_quota(exchange, NULL);
}
