/* The route table of the REST API, and request handling that its routes share. */
#include "server/gateway/rest/rest.h"

#include <string.h>

#include "server/gateway/rest/last_event.h"
#include "shared/protocol/path.h"

static const struct http_route routes[] = {
#define ROUTE(methods, path, is_prefix, handler, parameters, headers, statuses)                    \
	{methods, path, is_prefix, handler, parameters, headers},
#include "server/gateway/rest/routes.def"
#undef ROUTE
};

static struct tally tallies[sizeof routes / sizeof routes[0]];

static bool
is_probe(const char *path)
{
	return strcmp(path, "/livez") == 0 || strcmp(path, "/readyz") == 0;
}

/* Probes, metrics, the console's files and member status help to diagnose a blocked member. */
static bool
is_diagnostic(const char *path)
{
	return strncmp(path, "/v1/", 4) != 0 || strcmp(path, "/v1/status") == 0 ||
	       strcmp(path, "/v1/members") == 0 || strcmp(path, "/v1/openapi.json") == 0;
}

static bool
is_busy(struct user_context *user)
{
	return rest_state(user)->lock_waiters != NULL;
}

static void
tick(struct user_context *user)
{
	locks_tick(user);
	host_drains_tick(user);
}

const struct http_api rest_api = {
	.counters = HTTP_ROUTES("http", routes, tallies),
	.allows_trailing_slash = true,
	.is_probe = is_probe,
	.serve_without_certificate = console_explain_login,
	.is_diagnostic = is_diagnostic,
	.server_state_size = sizeof(struct last_event),
	.user_state_size = sizeof(struct rest_state),
	.tick = tick,
	.is_busy = is_busy,
};

const char *
request_path(const struct exchange *exchange)
{
	return exchange->path[0] != '\0' ? exchange->path : "/";
}

const void *
request_value(const struct exchange *exchange)
{
	return exchange->body.size > 0 ? (const void *)exchange->body.bytes : "";
}

void
request_fail(struct exchange *exchange, int error, const char *message)
{
	const char *why = message;

	if (error == SYNOD_BAD_PATH && why == NULL)
		path_check(slice_of(request_path(exchange)), &why);
	exchange_fail(exchange, error, why);
}

bool
request_has_failed(struct exchange *exchange, const struct synod_result *result)
{
	if (result->error == SYNOD_OK)
		return false;
	request_fail(exchange, result->error, result->message);
	return true;
}

void
request_on_updated(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	struct json_writer json = {0};

	if (result->error != SYNOD_OK) {
		exchange_fail(exchange, result->error, result->message);
		return;
	}
	json_open(&json, NULL, '{');
	json_number(&json, "revision", result->revision);
	json_close(&json, '}');
	exchange_answer_json(exchange, 200, &json);
}

bool
request_check_short_path(struct exchange *exchange)
{
	const char *why = NULL;

	if (path_check_short(slice_of(request_path(exchange)), &why) == SYNOD_OK)
		return true;
	exchange_fail(exchange, SYNOD_BAD_PATH, why);
	return false;
}

bool
request_refuse_mistake(struct exchange *exchange, const char *mistake)
{
	if (mistake == NULL || exchange_has(exchange, "force"))
		return false;
	exchange_refuse(exchange, 400, mistake,
	                "if you mean exactly this, add the parameter force");
	return true;
}

bool
request_read_options(struct exchange *exchange, struct synod_read_options *options)
{
	const char *consistency = exchange_parameter(exchange, "consistency");

	if (!exchange_number(exchange, "min_revision", 0, &options->at_least))
		return false;
	if (consistency != NULL && strcmp(consistency, "local") == 0)
		options->consistency = SYNOD_LOCAL;
	else if (consistency != NULL && strcmp(consistency, "linearizable") != 0) {
		exchange_refuse(exchange, 400, "consistency must be linearizable or local",
		                "omit it for a linearizable read");
		return false;
	}
	if (!exchange_has(exchange, "min_revision"))
		return true;
	if (consistency != NULL) {
		exchange_refuse(
			exchange, 400, "min_revision and consistency are mutually exclusive",
			"with min_revision alone, any member that has the revision can respond");
		return false;
	}
	options->consistency = SYNOD_AT_LEAST;
	return true;
}

bool
request_past_options(struct exchange *exchange, struct synod_past_options *options)
{
	struct synod_read_options read = {};

	if (!request_read_options(exchange, &read))
		return false;
	options->consistency = read.consistency;
	options->at_least = read.at_least;
	return true;
}
