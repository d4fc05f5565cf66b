/* Changes to service instances: registration, deregistration, check reports and drains. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/discovery/instance/instance_update.h"
#include "client/record/instance_id.h"
#include "client/record/json_access.h"
#include "client/record/record.h"
#include "server/gateway/http/json.h"
#include "server/gateway/rest/request_body.h"
#include "server/gateway/rest/rest.h"
#include "server/health/admission.h"
#include "shared/base/check.h"
#include "shared/net/address.h"
#include "shared/net/naming.h"
#include "shared/net/source_address.h"
#include "shared/net/wildcard.h"

#define INSTANCE_FIELDS "address port state weight zone version tags metadata checks"

#define PATH_RULE                                                                                  \
	"the path must end with SERVICE/ID; each has 1 to 63 letters, digits, '.', '_' or '-', "   \
	"and begins with a letter or a digit"

struct instance_request;

typedef int instance_action(struct instance_request *request);

struct instance_request {
	struct exchange *exchange;
	struct synod *synod;
	instance_action *action;
	char service[RECORD_NAME_MAX + 1], id[INSTANCE_ID_SIZE];
	const char *word; /* the ID in the path, until it is looked up among Consul's; or NULL */
	cJSON *body;
	struct synod_update_options options;
	char why[INSTANCE_WHY_SIZE + 32];
};

static int
invalid(struct instance_request *request, const char *field, const char *problem)
{
	snprintf(request->why, sizeof request->why, "%.100s: %s", field, problem);
	return SYNOD_BAD_ARGUMENT;
}

/* Other protocols register instances under other names, such as Dubbo's 10.0.0.7:20880. */
static bool
copy_name(char name[RECORD_NAME_MAX + 1], const char *text, size_t size, bool is_new)
{
	if (size > RECORD_NAME_MAX)
		return false;
	memcpy(name, text, size);
	name[size] = '\0';
	return is_new ? record_name_is_valid(name) : record_name_can_exist(name);
}

/* An ID of Consul's API can be any text.  If no record can have it as its name, `id` stays "". */
static int
read_path(struct instance_request *request, bool is_new)
{
	const char *service = request->exchange->path + (request->exchange->path[0] == '/');
	const char *slash = strchr(service, '/');

	if (slash != NULL &&
	    copy_name(request->service, service, (size_t)(slash - service), is_new)) {
		request->word = is_new ? NULL : slash + 1;
		if (copy_name(request->id, slash + 1, strlen(slash + 1), is_new))
			return SYNOD_OK;
		request->id[0] = '\0';
		if (!is_new && slash[1] != '\0')
			return SYNOD_OK;
	}
	snprintf(request->why, sizeof request->why, PATH_RULE);
	return SYNOD_BAD_PATH;
}

/* Leave *TEXT unchanged if the body has no FIELD. */
static int
read_string(struct instance_request *request, const char *field, const char **text)
{
	const cJSON *value = json_get(request->body, field);

	if (value == NULL)
		return SYNOD_OK;
	*text = cJSON_GetStringValue(value);
	return *text != NULL ? SYNOD_OK : invalid(request, field, "not a string");
}

static void
request_free(struct instance_request *request)
{
	cJSON_Delete(request->body);
	free(request);
}

static void
end_if_failed(struct instance_request *request, int error)
{
	if (error == SYNOD_OK)
		return;
	exchange_fail(request->exchange, error, request->why[0] != '\0' ? request->why : NULL);
	request_free(request);
}

/* Without a match, the first error stands. */
static void
on_listed(void *context, const struct synod_result *result)
{
	struct instance_request *request = context;
	int error = request->id[0] != '\0' ? SYNOD_NOT_FOUND : SYNOD_BAD_PATH;
	size_t count = 0;

	if (result->error == SYNOD_OK)
		CHECK(instance_id_find(result, request->word, request->id, &count));
	request->word = NULL;
	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND &&
	    result->error != SYNOD_DENIED) {
		error = result->error;
		request->why[0] = '\0';
	} else if (count > 1) {
		error = SYNOD_BAD_ARGUMENT;
		snprintf(request->why, sizeof request->why,
		         "%zu instances have this Consul ID: give the `id` that GET "
		         "/v1/inventory/%s shows",
		         count, request->service);
	} else if (count == 1) {
		request->why[0] = '\0';
		error = request->action(request);
	}
	end_if_failed(request, error);
}

/* WHY is the reason for which the ID is not the name of a record. */
static int
search_consul_ids(struct instance_request *request, const char *why)
{
	const struct synod_read_options options = {
		.call = {.done = on_listed, .context = request},
		.with_stat = true,
		.with_data = true,
	};
	char path[SERVICE_PATH_SIZE];

	snprintf(request->why, sizeof request->why, "%s", why != NULL ? why : "");
	record_path(path, request->service, NULL);
	return synod_list(request->synod, path, &options, NULL);
}

static void
on_updated(void *context, const struct synod_result *result)
{
	struct instance_request *request = context;

	if (result->error == SYNOD_NOT_FOUND && request->word != NULL) {
		end_if_failed(request, search_consul_ids(request, result->message));
		return;
	}
	request_on_updated(request->exchange, result);
	request_free(request);
}

static void
handle(struct exchange *exchange, const char *fields, bool is_new, instance_action *action)
{
	struct instance_request *request = check_malloc(sizeof *request);
	int error;

	*request = (struct instance_request){
		.exchange = exchange,
		.synod = exchange_synod(exchange),
		.action = action,
		.options = {.call = {.done = on_updated, .context = request},
	                    .message = request->why,
	                    .message_size = sizeof request->why},
	};
	error = read_path(request, is_new);
	if (error == SYNOD_OK) {
		request->body =
			request_body_parse(exchange, fields, request->why, sizeof request->why);
		error = request->body != NULL ? SYNOD_OK : SYNOD_BAD_ARGUMENT;
	}
	if (error == SYNOD_OK && request->synod == NULL)
		error = SYNOD_NO_MEMORY;
	if (error == SYNOD_OK)
		error = request->id[0] != '\0' ? action(request)
		                               : search_consul_ids(request, PATH_RULE);
	end_if_failed(request, error);
}

/* ---- registration ---- */

struct check_list {
	struct synod_check_definition *blocks[INSTANCE_CHECKS_MAX]; /* own the strings */
	struct synod_check_definition definitions[INSTANCE_CHECKS_MAX];
	size_t count;
};

static int
read_checks(struct instance_request *request, const cJSON *array, const char *origin,
            struct check_list *checks)
{
	char why[INSTANCE_WHY_SIZE];

	if (array != NULL && !cJSON_IsArray(array))
		return invalid(request, "checks", "not an array");
	for (const cJSON *item = array != NULL ? array->child : NULL; item; item = item->next) {
		size_t index = checks->count;
		int error;

		if (index == INSTANCE_CHECKS_MAX)
			return invalid(request, "checks", "an instance can have at most 32");
		error = check_definition_from_json(item, &checks->blocks[index], why);
		if (error == SYNOD_OK) {
			checks->definitions[checks->count++] = *checks->blocks[index];
			error = admission_check_target(checks->blocks[index], origin, why);
		}
		if (error != SYNOD_OK) {
			snprintf(request->why, sizeof request->why, "checks[%zu]: %s", index, why);
			return error;
		}
	}
	return SYNOD_OK;
}

/* Return the host of the client at ORIGIN.  On loopback, that is the member's own, in PARTS. */
static const char *
host_of_client(const struct exchange *exchange, const char *origin, struct address *parts)
{
	const struct gateway_options *options = &exchange->user->client.options;
	const char *const own[] = {options->advertise, options->member, options->peers};

	for (size_t i = 0; i < sizeof own / sizeof own[0] && source_address_is_loopback(origin);
	     i++)
		if (own[i] != NULL && address_parse(own[i], parts) == SYNOD_OK &&
		    !address_is_wildcard(parts->host) && !naming_host_is_loopback(own[i]))
			return parts->host;
	return origin;
}

/* A wildcard that stays is refused as malformed. */
static void
replace_wildcard(struct instance_request *request, const char *origin)
{
	const char *given = json_get_string(request->body, "address");
	struct address parts;
	const char *host;

	if (!address_is_wildcard(given))
		return;
	host = host_of_client(request->exchange, origin, &parts);
	if (wildcard_accepts_ipv6(given) || strchr(host, ':') == NULL)
		cJSON_ReplaceItemInObjectCaseSensitive(request->body, "address",
		                                       cJSON_CreateString(host));
}

/* Validate the body, without its checks, as resolvers validate a record. */
static int
read_record(struct instance_request *request, const char *origin, struct record **record)
{
	char *text;
	int error;

	if (json_get(request->body, "address") == NULL)
		cJSON_AddStringToObject(request->body, "address", origin);
	replace_wildcard(request, origin);
	text = json_to_text(request->body);
	error = record_read(request->id, text, strlen(text), record, request->why);
	cJSON_free(text);
	return error == SYNOD_BAD_MESSAGE ? SYNOD_BAD_ARGUMENT : error;
}

static int
register_instance(struct instance_request *request)
{
	cJSON *array = cJSON_DetachItemFromObjectCaseSensitive(request->body, "checks");
	const char *lease = exchange_parameter(request->exchange, "lease");
	struct check_list checks = {0};
	struct record *record = NULL;
	char origin[CLIENT_IP_SIZE];
	int error;

	exchange_client_ip(request->exchange, origin);
	error = read_checks(request, array, origin, &checks);
	if (error == SYNOD_OK)
		error = read_record(request, origin, &record);
	if (error == SYNOD_OK) {
		const struct synod_registration registration = {
			.instance = record->instance,
			.checks = checks.definitions,
			.check_count = checks.count,
			.lease = lease != NULL ? strtoull(lease, NULL, 10) : 0,
		};

		/* Lease 0 would silently make the instance persistent. */
		error = lease != NULL && registration.lease == 0
		                ? SYNOD_NO_LEASE
		                : instance_register_from(request->synod, request->service,
		                                         &registration, origin,
		                                         admission_check_count, &request->options);
	}
	for (size_t i = 0; i < checks.count; i++)
		free(checks.blocks[i]);
	record_release(record);
	cJSON_Delete(array);
	return error;
}

void
instance_put(struct exchange *exchange)
{
	handle(exchange, INSTANCE_FIELDS, true, register_instance);
}

static int
deregister_instance(struct instance_request *request)
{
	return synod_instance_deregister(request->synod, request->service, request->id,
	                                 &request->options);
}

void
instance_delete(struct exchange *exchange)
{
	handle(exchange, "", false, deregister_instance);
}

/* ---- reports and drains ---- */

static int
report_check(struct instance_request *request)
{
	const char *status = "passing", *output = NULL;
	int error = read_string(request, "status", &status);
	int health;

	if (error == SYNOD_OK)
		error = read_string(request, "output", &output);
	if (error != SYNOD_OK)
		return error;
	health = record_health_of(status);
	if (health != SYNOD_PASSING && health != SYNOD_WARNING && health != SYNOD_CRITICAL)
		return invalid(request, "status", "must be passing, warning or critical");
	return synod_instance_report(request->synod, request->service, request->id,
	                             exchange_parameter(request->exchange, "check"),
	                             (enum synod_health)health, output, &request->options);
}

void
report_put(struct exchange *exchange)
{
	handle(exchange, "status output", false, report_check);
}

static int
drain_instance(struct instance_request *request)
{
	const char *reason = NULL;
	int error = read_string(request, "reason", &reason);

	if (error != SYNOD_OK)
		return error;
	return synod_instance_drain(request->synod, request->service, request->id, reason,
	                            &request->options);
}

void
drain_put(struct exchange *exchange)
{
	handle(exchange, "reason", false, drain_instance);
}

static int
undrain_instance(struct instance_request *request)
{
	return synod_instance_undrain(request->synod, request->service, request->id,
	                              &request->options);
}

void
drain_delete(struct exchange *exchange)
{
	handle(exchange, "", false, undrain_instance);
}
