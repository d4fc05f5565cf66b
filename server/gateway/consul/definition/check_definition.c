/* Parses definitions of checks. */
#include <ctype.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>

#include "server/gateway/consul/consul.h"
#include "server/gateway/consul/definition/fields.h"
#include "server/gateway/consul_format/typed_objects.h"
#include "server/gateway/http/percent.h"
#include "shared/base/array.h"
#include "shared/base/error.h"
#include "shared/protocol/legacy_limits.h"
#include "shared/protocol/protocol.h"

#define DEREGISTER_MIN_MS  60000 /* Consul raises shorter periods to this */
#define REQUEST_CHECKS_MAX 1024
#define NO_TTL_TEXT        "Invalid check: TTL must be > 0 for TTL checks"

bool
consul_parse_status(const char *text, enum synod_health *status)
{
	static const enum synod_health all[] = {SYNOD_PASSING, SYNOD_WARNING, SYNOD_CRITICAL};

	for (size_t i = 0; i < sizeof all / sizeof all[0]; i++)
		if (strcmp(text, synod_health_name(all[i])) == 0) {
			*status = all[i];
			return true;
		}
	return false;
}

void
consul_checks_fini(struct consul_checks *checks)
{
	for (size_t i = 0; i < checks->count; i++) {
		free(checks->items[i]->target);
		free(checks->items[i]->authorization);
		free(checks->items[i]);
	}
	free(checks->items);
	*checks = (struct consul_checks){0};
}

static struct consul_check *
add_check(struct consul_checks *checks, const char *service_id)
{
	struct consul_check *check = check_calloc(1, sizeof *check);

	check->service_id = service_id;
	ARRAY_RESERVE(checks->items, checks->capacity, checks->count + 1);
	checks->items[checks->count++] = check;
	return check;
}

/* Return the string NAME, or NULL if it is empty. */
static const char *
optional_string(const cJSON *json, const char *name, struct definition_error *error)
{
	const char *text = definition_string(json, name, error);

	return text[0] != '\0' ? text : NULL;
}

static uint64_t
clamp(uint64_t value, uint64_t low, uint64_t high)
{
	return MIN(MAX(value, low), high);
}

/* ---- probes ---- */

static void
refuse_unsupported(const cJSON *json, bool is_script, struct definition_error *error)
{
	static const char *const commands[] = {"Script", "Args", "ScriptArgs", "DockerContainerID",
	                                       "OSService"};
	static const char *const others[] = {"UDP",          "H2PING",    "AliasNode",
	                                     "AliasService", "ProxyHTTP", "ProxyGRPC"};

	for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++)
		if (!definition_is_zero(definition_field(json, commands[i])) &&
		    !(is_script && strcmp(commands[i], "Args") == 0))
			definition_fail(error, 400,
			                "%s checks are not supported, because members run no "
			                "commands: use an HTTP, TCP, gRPC or TTL check, or run the "
			                "command next to the service with 'synod run --check'",
			                commands[i]);
	for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
		if (!definition_is_zero(definition_field(json, others[i])))
			definition_fail(
				error, 400,
				"%s checks are not supported: use an HTTP, TCP, gRPC or TTL check",
				others[i]);
}

/* VALUE is NULL if it is not a string. */
static void
add_header(struct consul_check *check, const char *name, const char *value,
           struct definition_error *error)
{
	if (value == NULL)
		definition_fail(
			error, 400,
			"Request decode failed: Header must map names to arrays of strings");
	else if (check->definition.header_count == CHECK_HEADERS_MAX)
		definition_fail(error, 400, "Invalid check: more than %d headers",
		                CHECK_HEADERS_MAX);
	else
		check->headers[check->definition.header_count++] = (struct synod_pair){name, value};
}

/* Return the Basic credentials (RFC 7617) for the percent-encoded USER[:PASSWORD] in TEXT. */
static char *
basic_credentials(const char *text, size_t size)
{
	char *plain = check_malloc(size + 1), *encoded, *header;
	size_t length = size;

	memcpy(plain, text, size);
	percent_decode(plain, &length);
	if (memchr(text, ':', size) == NULL)
		plain[length++] = ':';
	encoded = consul_base64_encode(plain, length);
	header = check_malloc(strlen(encoded) + sizeof "Basic ");
	sprintf(header, "Basic %s", encoded);
	free(encoded);
	free(plain);
	return header;
}

/* Consul sends the user and password of a URL as an Authorization header, unless there is one. */
static void
move_credentials(struct consul_check *check, struct definition_error *error)
{
	char *authority = strstr(check->target, "://"), *at;
	bool has_header = false;

	if (authority == NULL)
		return;
	authority += 3;
	at = memrchr(authority, '@', strcspn(authority, "/?#"));
	if (at == NULL)
		return;
	for (size_t i = 0; i < check->definition.header_count; i++)
		has_header |= strcasecmp(check->headers[i].name, "Authorization") == 0;
	if (!has_header) {
		check->authorization = basic_credentials(authority, (size_t)(at - authority));
		add_header(check, "Authorization", check->authorization, error);
	}
	memmove(authority, at + 1, strlen(at + 1) + 1);
}

/* Replace the name of a service after COLON, which may be NULL, by its port. */
static void
resolve_port(char *colon)
{
	struct servent entry, *found = NULL;
	char scratch[1024];

	if (colon != NULL && isalpha((unsigned char)colon[1]) &&
	    getservbyname_r(colon + 1, "tcp", &entry, scratch, sizeof scratch, &found) == 0 &&
	    found != NULL)
		snprintf(colon, sizeof ":65535", ":%hu", ntohs((uint16_t)found->s_port));
}

/*
 * Return a copy of the target without the forms that only Go's libraries accept: an empty host
 * becomes localhost, a named port a number, and spaces and non-ASCII bytes after a URL's host are
 * percent-encoded.
 */
static char *
normalize_target(const struct synod_check_definition *definition)
{
	const char *text = definition->target, *host = text, *rest = text + strlen(text);
	const char *separator = strstr(text, "://");
	struct buffer target = BUFFER_EMPTY;

	if (definition->kind == SYNOD_CHECK_HTTP && separator != NULL) {
		host = separator + 3;
		rest = host + strcspn(host, "/?#");
		for (const char *c = host; c < rest; c++)
			if (*c == '@')
				host = c + 1;
	}
	for (; *text != '\0'; text++) {
		if (text == host && *text == ':')
			buffer_append(&target, "localhost", 9);
		if (text >= rest && (*text == ' ' || (uint8_t)*text >= 0x80))
			percent_encode(&target, (struct slice){(const uint8_t *)text, 1}, "");
		else
			buffer_append(&target, text, 1);
	}
	buffer_append(&target, (char[sizeof ":65535"]){0}, sizeof ":65535"); /* space for a port */
	CHECK(!target.failed);
	if (definition->kind == SYNOD_CHECK_TCP)
		resolve_port(strrchr((char *)target.bytes, ':'));
	return (char *)target.bytes;
}

static void
parse_http(const cJSON *json, struct consul_check *check, struct definition_error *error)
{
	const cJSON *headers = definition_object(json, "Header", error), *header, *value;

	check->definition.method = optional_string(json, "Method", error);
	check->definition.body = optional_string(json, "Body", error);
	check->definition.disable_redirects = definition_bool(json, "DisableRedirects", error);
	check->definition.headers = check->headers;
	cJSON_ArrayForEach(header, headers)
	{
		if (!cJSON_IsArray(header) && !cJSON_IsNull(header))
			add_header(check, header->string, cJSON_GetStringValue(header), error);
		cJSON_ArrayForEach(value, header)
		{
			add_header(check, header->string, definition_text(value), error);
		}
	}
	move_credentials(check, error);
}

static unsigned
parse_threshold(const cJSON *json, const char *name, struct definition_error *error)
{
	int64_t count = definition_integer(json, name, error);

	return count > 0 ? (unsigned)MIN(count, CHECK_THRESHOLD_MAX) : 0;
}

/* Options of other kinds of check have no effect, in Consul too. */
static void
parse_probe(const cJSON *json, uint64_t interval_ms, struct consul_check *check,
            struct definition_error *error)
{
	struct synod_check_definition *definition = &check->definition;

	check->target = definition->target != NULL ? normalize_target(definition) : NULL;
	definition->target = check->target;
	definition->interval_ms = clamp(interval_ms, CHECK_INTERVAL_MIN_MS, CHECK_INTERVAL_MAX_MS);
	definition->timeout_ms =
		clamp(definition_duration_ms(json, "Timeout", error), 0, CHECK_INTERVAL_MAX_MS);
	definition->successes_before_passing = parse_threshold(json, "SuccessBeforePassing", error);
	definition->failures_before_warning = parse_threshold(json, "FailuresBeforeWarning", error);
	definition->failures_before_critical =
		parse_threshold(json, "FailuresBeforeCritical", error);
	if (definition->failures_before_warning > definition->failures_before_critical)
		definition_fail(error, 400,
		                "Invalid check: FailuresBeforeWarning can't be higher than "
		                "FailuresBeforeCritical");
	if (definition->kind == SYNOD_CHECK_HTTP)
		parse_http(json, check, error);
	else
		definition->use_tls = definition_bool(
			json, definition->kind == SYNOD_CHECK_TCP ? "TCPUseTLS" : "GRPCUseTLS",
			error);
	if (definition->kind == SYNOD_CHECK_HTTP || definition->use_tls) {
		definition->tls_skip_verify = definition_bool(json, "TLSSkipVerify", error);
		definition->tls_server_name = optional_string(json, "TLSServerName", error);
	}
}

/* Set the kind and the target of a probe.  Of several targets, Consul uses the first of these. */
static void
parse_target(const cJSON *json, struct synod_check_definition *definition,
             struct definition_error *error)
{
	static const struct {
		const char *field;
		enum synod_check_kind kind;
	} probes[] = {
		{"HTTP", SYNOD_CHECK_HTTP}, {"TCP", SYNOD_CHECK_TCP}, {"GRPC", SYNOD_CHECK_GRPC}};

	for (size_t i = 0; i < sizeof probes / sizeof probes[0]; i++) {
		const char *target = optional_string(json, probes[i].field, error);

		if (target != NULL && definition->target == NULL) {
			definition->kind = probes[i].kind;
			definition->target = target;
		}
	}
}

/* ---- checks of the agent ---- */

/* Parse the kind of a check and its options.  The status must be parsed already. */
static void
parse_kind(const cJSON *json, bool allows_script, struct consul_check *check,
           struct definition_error *error)
{
	struct synod_check_definition *definition = &check->definition;
	uint64_t interval_ms = definition_duration_ms(json, "Interval", error);
	uint64_t ttl_ms = definition_duration_ms(json, "TTL", error);
	uint64_t after_ms = definition_duration_ms(json, "DeregisterCriticalServiceAfter", error);
	bool is_script =
		allows_script && cJSON_GetArraySize(definition_array(json, "Args", error)) > 0;

	refuse_unsupported(json, is_script, error);
	if (is_script)
		definition->kind = SYNOD_CHECK_COMMAND;
	parse_target(json, definition, error);
	if (after_ms > 0 && check->service_id[0] != '\0')
		definition->deregister_after_ms =
			clamp(after_ms, DEREGISTER_MIN_MS, NODE_TTL_LEGACY_MAX_MS);
	if (interval_ms > 0 && ttl_ms > 0) {
		definition_fail(error, 400,
		                "Invalid check: Interval and TTL cannot both be specified");
	} else if (definition->kind != 0 && interval_ms == 0) {
		definition_fail(
			error, 400,
			"Invalid check: Interval must be > 0 for Script, HTTP, or TCP checks");
	} else if (definition->kind != 0) {
		parse_probe(json, interval_ms, check, error);
	} else if (ttl_ms > 0) {
		definition->kind = SYNOD_CHECK_TTL;
		definition->ttl_ms = clamp(ttl_ms, LEASE_TTL_MIN_MS, LEASE_TTL_MAX_MS);
		check->extra_ttl_ms = ttl_ms - MIN(ttl_ms, definition->ttl_ms);
	} else if (definition->has_status) {
		/* Consul refuses this; a member stores the status. */
		definition->kind = SYNOD_CHECK_EXTERNAL;
		definition->deregister_after_ms = 0;
	} else {
		definition_fail(error, 400, NO_TTL_TEXT);
	}
	if (definition_integer(json, "OutputMaxSize", error) < 0)
		definition_fail(error, 400, "Invalid check: MaxOutputMaxSize must be positive");
}

/* Parse what all checks have.  BAD_STATUS is the message for an invalid status. */
static void
parse_common(const cJSON *json, const char *bad_status, struct consul_check *check,
             struct definition_error *error)
{
	struct synod_check_definition *definition = &check->definition;
	const char *status = optional_string(json, "Status", error);

	if (!cJSON_IsObject(json))
		definition_fail(error, 400, "Request decode failed: a check must be an object");
	check->json = json;
	definition->id = optional_string(json, "CheckID", error);
	if (definition->id == NULL)
		definition->id = optional_string(json, "ID", error);
	definition->name = optional_string(json, "Name", error);
	definition->notes = optional_string(json, "Notes", error);
	definition->has_status = status != NULL;
	if (status != NULL && !consul_parse_status(status, &definition->status))
		definition_fail(error, 400, "%s", bad_status);
	definition_refuse_scopes(json, error);
}

struct synod_check_definition
consul_check_as_external(const struct consul_check *check)
{
	return (struct synod_check_definition){
		.kind = SYNOD_CHECK_EXTERNAL,
		.id = check->definition.id,
		.name = check->definition.name,
		.notes = check->definition.notes,
		.deregister_after_ms = check->definition.deregister_after_ms,
		.has_status = check->definition.has_status,
		.status = check->definition.status,
	};
}

static bool
validate(const struct consul_check *check, struct definition_error *error)
{
	const struct synod_check_definition definition =
		check->definition.kind == SYNOD_CHECK_COMMAND ? consul_check_as_external(check)
							      : check->definition;
	const char *id = definition.id;
	char why[INSTANCE_WHY_SIZE];

	if (error->status != 0 || id == NULL)
		return false;
	if (strncmp(id, SERVICE_MAINTENANCE_PREFIX, strlen(SERVICE_MAINTENANCE_PREFIX)) == 0 ||
	    strcmp(id, NODE_MAINTENANCE_ID) == 0)
		return definition_fail(error, 400,
		                       "Invalid check: the ID is reserved for maintenance mode");
	return check_definition_validate(&definition, why) == SYNOD_OK ||
	       definition_fail(error, 400, "Invalid check: %s", why);
}

/* NUMBER is the check's position, from 1, or 0 if it is the only one. */
static void
set_defaults(struct consul_check *check, const struct consul_service *service, size_t number)
{
	if (number > 0)
		snprintf(check->default_id, sizeof check->default_id, "service:%s:%zu", service->id,
		         number);
	else
		snprintf(check->default_id, sizeof check->default_id, "service:%s", service->id);
	snprintf(check->default_name, sizeof check->default_name, "Service '%s' check",
	         service->name);
	if (check->definition.id == NULL)
		check->definition.id = check->default_id;
	if (check->definition.name == NULL)
		check->definition.name = check->default_name;
}

/* Go's client sends an unset check with zero values, and other clients send "0s". */
static bool
is_empty(const cJSON *json)
{
	const cJSON *item;

	if (!cJSON_IsObject(json))
		return json == NULL || cJSON_IsNull(json);
	cJSON_ArrayForEach(item, json)
	{
		if (!definition_is_zero(item) &&
		    !(cJSON_IsString(item) && strcmp(item->valuestring, "0s") == 0))
			return false;
	}
	return true;
}

/* Store the checks in the fields Check and Checks of JSON that are not empty, and count them. */
static size_t
collect(const cJSON *json, const cJSON **found, size_t count_max, struct definition_error *error)
{
	const cJSON *first = definition_object(json, "Check", error);
	const cJSON *others = definition_array(json, "Checks", error), *item;
	size_t count = 0;

	if (!is_empty(first))
		found[count++] = first;
	cJSON_ArrayForEach(item, others)
	{
		if (is_empty(item))
			continue;
		if (count < count_max)
			found[count++] = item;
		else
			definition_fail(error, 400, "the request has more than %zu checks",
			                count_max);
	}
	return count;
}

bool
definition_service_checks(const cJSON *json, const struct consul_service *service,
                          struct consul_checks *checks, struct definition_error *error)
{
	const cJSON *found[INSTANCE_CHECKS_MAX];
	size_t count = collect(json, found, INSTANCE_CHECKS_MAX, error);

	for (size_t i = 0; i < count && error->status == 0; i++) {
		struct consul_check *check = add_check(checks, service->id);

		parse_common(found[i], "Status for checks must 'passing', 'warning', 'critical'",
		             check, error);
		parse_kind(found[i], checks->is_for_agent, check, error);
		set_defaults(check, service, count > 1 ? i + 1 : 0);
		validate(check, error);
	}
	return error->status == 0;
}

bool
consul_parse_check(const cJSON *json, struct consul_checks *checks, struct definition_error *error)
{
	struct consul_check *check;

	error->status = 0;
	check = add_check(checks, definition_string(json, "ServiceID", error));
	/* The check of a service needs only an ID. */
	if (optional_string(json, "Name", error) == NULL &&
	    (check->service_id[0] == '\0' || (optional_string(json, "ID", error) == NULL &&
	                                      optional_string(json, "CheckID", error) == NULL)))
		return definition_fail(error, 400, "Missing check name");
	parse_common(json, "Bad check status", check, error);
	parse_kind(json, checks->is_for_agent, check, error);
	if (check->definition.kind == SYNOD_CHECK_EXTERNAL && check->service_id[0] == '\0')
		definition_fail(error, 400, NO_TTL_TEXT);
	if (check->definition.id == NULL)
		check->definition.id = check->definition.name;
	return validate(check, error);
}

/* ---- checks of the catalog ---- */

/* Return the field Definition of JSON, or NULL if it is empty. */
static const cJSON *
parse_catalog_definition(const cJSON *json, struct definition_error *error)
{
	const cJSON *definition = definition_object(json, "Definition", error);
	const char *invalid;

	cJSON_Delete(consul_typed_definition(definition, &invalid));
	if (invalid != NULL)
		definition_fail(error, 400, "Request decode failed: invalid %s in Definition",
		                invalid);
	return is_empty(definition) ? NULL : definition;
}

static void
parse_catalog_check(const cJSON *json, const struct node_definition *node,
                    const struct consul_service *service, struct consul_check *check,
                    struct definition_error *error)
{
	struct synod_check_definition *definition = &check->definition;
	const char *check_node = optional_string(json, "Node", error);

	parse_common(json, "invalid check status: must be passing, warning or critical", check,
	             error);
	if (check_node != NULL && strcasecmp(check_node, node->name) != 0)
		definition_fail(error, 500, "check node \"%.200s\" does not match node \"%.200s\"",
		                check_node, node->name);
	if (definition->id == NULL)
		definition->id = definition->name;
	/* A check without an ID belongs to the service of the request. */
	if (definition->id == NULL && service->name != NULL) {
		check->service_id = service->id;
		set_defaults(check, service, 0);
	} else if (definition->id == NULL) {
		definition_fail(error, 500, "failed inserting check: it has no CheckID or Name");
	}
	if (!definition->has_status)
		definition->status = SYNOD_CRITICAL;
	definition->has_status = true;
	definition->output = optional_string(json, "Output", error);
	check->catalog_definition = parse_catalog_definition(json, error);
	parse_kind(json, false, check, error);
	validate(check, error);
}

bool
definition_catalog_checks(const cJSON *json, const struct node_definition *node,
                          const struct consul_service *service, struct consul_checks *checks,
                          struct definition_error *error)
{
	const cJSON *found[REQUEST_CHECKS_MAX];
	size_t count = collect(json, found, REQUEST_CHECKS_MAX, error);

	for (size_t i = 0; i < count && error->status == 0; i++)
		parse_catalog_check(
			found[i], node, service,
			add_check(checks, definition_string(found[i], "ServiceID", error)), error);
	return error->status == 0;
}
