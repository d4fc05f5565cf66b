/* PUT, POST and DELETE on /v1/tree: conditional writes to nodes. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/internal/local.h"
#include "server/gateway/http/percent.h"
#include "server/gateway/rest/etags.h"
#include "server/gateway/rest/rest.h"
#include "shared/base/check.h"

#define REQUEST_CONDITIONS_MAX (ETAGS_MAX + 3)
#define NO_REVISION            INT64_MAX /* no node has this revision */

struct write_request {
	struct synod_write_options options;
	struct synod_condition conditions[REQUEST_CONDITIONS_MAX];
};

static void
add_condition(struct write_request *request, enum synod_condition_kind kind, uint64_t number)
{
	request->conditions[request->options.condition_count++] =
		(struct synod_condition){.kind = kind, .number = number};
}

static void
on_looked_up(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;

	if (result->error != SYNOD_NOT_FOUND && request_has_failed(exchange, result))
		return;
	exchange->is_looked_up = true;
	exchange->modified = result->error == SYNOD_OK ? result->node.stat.modified : 0;
	handle_use_trace(&exchange->trace);
	if (exchange->head.method == METHOD_PUT)
		tree_put(exchange);
	else if (exchange->head.method == METHOD_POST)
		tree_post(exchange);
	else
		tree_delete(exchange);
	synod_trace_use(NULL);
}

/* The conditions of a write cannot express "or".  Look up which alternative holds and run the
 * handler again, so that the write depends on that one. */
static void
look_up(struct exchange *exchange)
{
	struct synod *synod = exchange_synod(exchange);
	const struct synod_read_options options = {
		.call = {.done = on_looked_up, .context = exchange}};
	int error = synod != NULL ? synod_stat(synod, request_path(exchange), &options, NULL)
	                          : SYNOD_NO_MEMORY;

	if (error != SYNOD_OK)
		request_fail(exchange, error, NULL);
}

static void
add_if_match(const struct exchange *exchange, struct write_request *request,
             const struct etags *match)
{
	if (match->is_any)
		add_condition(request, SYNOD_IF_EXISTS, 1);
	else if (match->count == 1)
		add_condition(request, SYNOD_IF_MODIFIED, match->revisions[0]);
	else if (match->is_present)
		add_condition(request, SYNOD_IF_MODIFIED,
		              etags_match(match, exchange->modified) ? exchange->modified
		                                                     : NO_REVISION);
}

static void
add_if_none_match(const struct exchange *exchange, struct write_request *request,
                  const struct etags *none)
{
	if (none->is_any || (none->count > 0 && exchange->modified == 0)) {
		add_condition(request, SYNOD_IF_EXISTS, 0);
		return;
	}
	for (unsigned i = 0; i < none->count; i++) {
		add_condition(request, SYNOD_IF_MODIFIED, none->revisions[i]);
		request->conditions[request->options.condition_count - 1].relation =
			SYNOD_NOT_EQUAL;
	}
}

static bool
is_well_formed(struct exchange *exchange, const char *name, const char *fault)
{
	char why[120];

	if (fault == NULL)
		return true;
	snprintf(why, sizeof why, "%s %s", name, fault);
	exchange_refuse(exchange, 400, why,
	                "send the ETag of an earlier response, including its quotes, or *");
	return false;
}

/* Return false after responding, or if the handler will be called again. */
static bool
read_preconditions(struct exchange *exchange, struct write_request *request)
{
	struct etags match, none;

	if (!is_well_formed(exchange, "If-Match", etags_read_if_match(&exchange->head, &match)) ||
	    !is_well_formed(exchange, "If-None-Match",
	                    etags_read_if_none_match(&exchange->head, &none)))
		return false;
	if (match.is_present && none.is_any) {
		exchange_refuse(
			exchange, 400, "If-Match cannot be combined with If-None-Match: *",
			"the first requires the node to exist, and the second requires it not to");
		return false;
	}
	if ((match.count > 1 || none.count > 0) && !exchange->is_looked_up) {
		look_up(exchange);
		return false;
	}
	add_if_match(exchange, request, &match);
	add_if_none_match(exchange, request, &none);
	return true;
}

/* Parse the conditions that every write accepts.  Return false if the caller must stop. */
static bool
read_conditions(struct exchange *exchange, struct write_request *request)
{
	uint64_t version;

	request->options.conditions = request->conditions;
	if (!read_preconditions(exchange, request))
		return false;
	if (!exchange_number(exchange, "if_version", 0, &version) ||
	    !exchange_number(exchange, "token", 0, &request->options.guard.token))
		return false;
	if (exchange_has(exchange, "if_version"))
		add_condition(request, SYNOD_IF_VERSION, version);
	request->options.guard.lock = exchange_parameter(exchange, "lock");
	if (exchange_has(exchange, "lock") == exchange_has(exchange, "token"))
		return true;
	exchange_refuse(
		exchange, 400, "lock and token must be given together",
		"pass the path of the lock and the fencing token that acquiring it returned");
	return false;
}

/* Parse the parameters that set the lifetime of a new node. */
static bool
read_lifetime(struct exchange *exchange, struct write_request *request)
{
	request->options.make_parents = exchange_has(exchange, "parents");
	if (exchange_has(exchange, "container"))
		request->options.kind = SYNOD_CONTAINER;
	if (!exchange_number(exchange, "lease", 0, &request->options.lease))
		return false;
	if (exchange_has(exchange, "lease"))
		request->options.kind = SYNOD_LEASED;
	if (exchange_has(exchange, "ttl"))
		request->options.kind = SYNOD_TTL;
	if (exchange_has(exchange, "container") + exchange_has(exchange, "lease") +
	            exchange_has(exchange, "ttl") >
	    1) {
		exchange_refuse(exchange, 400, "container, lease and ttl are mutually exclusive",
		                "each sets when the node is deleted automatically; use only one");
		return false;
	}
	if (!exchange_has(exchange, "ttl") ||
	    exchange_seconds(exchange, "ttl", &request->options.ttl_ms))
		return true;
	exchange_refuse(exchange, 400, "ttl must be a number of seconds",
	                "for example, ?ttl=30 deletes the node 30 seconds after its last write");
	return false;
}

static void
respond_with_path(struct exchange *exchange, unsigned status, const char *path,
                  const struct synod_result *result, bool has_version)
{
	struct json_writer json = {0};

	exchange_field_number(exchange, "Synod-Revision", result->revision);
	json_open(&json, NULL, '{');
	json_string(&json, "path", path);
	json_number(&json, "revision", result->revision);
	if (has_version)
		json_number(&json, "version", result->node.stat.version);
	json_close(&json, '}');
	exchange_answer_json(exchange, status, &json);
}

static void
on_put(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	char tag[40];

	if (request_has_failed(exchange, result))
		return;
	snprintf(tag, sizeof tag, "\"%llu\"", (unsigned long long)result->revision);
	exchange_field(exchange, "ETag", tag);
	respond_with_path(exchange, result->node.stat.version == 0 ? 201 : 200,
	                  request_path(exchange), result, true);
}

void
tree_put(struct exchange *exchange)
{
	struct synod *synod = exchange_synod(exchange);
	struct write_request request = {.options.call = {.done = on_put, .context = exchange}};
	int error = SYNOD_NO_MEMORY;

	if (!read_conditions(exchange, &request) || !read_lifetime(exchange, &request))
		return;
	if (synod != NULL)
		error = synod_put(synod, request_path(exchange), request_value(exchange),
		                  exchange->body.size, &request.options, NULL);
	if (error != SYNOD_OK)
		request_fail(exchange, error, NULL);
}

/* Add the percent-encoded URL of the new node. */
static void
add_location(struct exchange *exchange, const char *path)
{
	struct buffer text = BUFFER_EMPTY;

	buffer_append(&text, "/v1/tree", 8);
	percent_encode(&text, slice_of(path), "/-._~");
	exchange_field(exchange, "Location", (const char *)text.bytes);
	buffer_fini(&text);
}

/* A repeated request has the revision of the first one only in its stat. */
static void
on_created(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	const struct synod_result created = {
		.revision = result->node.has_stat ? result->node.stat.created : result->revision};

	if (request_has_failed(exchange, result))
		return;
	add_location(exchange, result->node.path);
	respond_with_path(exchange, 201, result->node.path, &created, false);
}

void
tree_post(struct exchange *exchange)
{
	struct synod *synod = exchange_synod(exchange);
	struct write_request request = {
		.options = {.call = {.done = on_created, .context = exchange}, .sequential = true}};
	struct slice key = exchange_header(exchange, "Idempotency-Key");
	char *key_text = nullptr;
	int error = SYNOD_NO_MEMORY;

	if (!read_conditions(exchange, &request) || !read_lifetime(exchange, &request))
		return;
	if (key.size > 0) {
		key_text = memcpy(check_calloc(1, key.size + 1), key.bytes, key.size);
		request.options.idempotency_key = key_text;
		request.options.want_stat = true;
	}
	if (synod != NULL)
		error = synod_create(synod, request_path(exchange), request_value(exchange),
		                     exchange->body.size, &request.options, NULL);
	free(key_text);
	if (error != SYNOD_OK)
		request_fail(exchange, error, NULL);
}

static void
on_deleted(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	struct json_writer json = {0};

	if (request_has_failed(exchange, result))
		return;
	json_open(&json, NULL, '{');
	json_string(&json, "path", request_path(exchange));
	json_number(&json, "revision", result->revision);
	json_number(&json, "deleted", result->deleted);
	json_close(&json, '}');
	exchange_answer_json(exchange, 200, &json);
}

void
tree_delete(struct exchange *exchange)
{
	struct synod *synod = exchange_synod(exchange);
	struct write_request request = {
		.options = {.call = {.done = on_deleted, .context = exchange},
	                    .recursive = exchange_has(exchange, "recurse")}};
	int error = SYNOD_NO_MEMORY;

	if (!read_conditions(exchange, &request))
		return;
	if (synod != NULL)
		error = synod_delete(synod, request_path(exchange), &request.options, NULL);
	if (error != SYNOD_OK)
		request_fail(exchange, error, NULL);
}
