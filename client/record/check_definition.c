/* Validates and copies check definitions, and sets their defaults. */
#include "client/record/check_definition.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include <xxhash.h>

#include "client/record/instance_error.h"
#include "shared/base/utf8.h"
#include "shared/net/address.h"
#include "shared/protocol/legacy_limits.h"
#include "shared/protocol/protocol.h"

#define METHOD_MAX        32
#define DEREGISTER_MAX_MS NODE_TTL_LEGACY_MAX_MS

#define ALPHANUMERIC      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

static const char *const kind_names[] = {
	[SYNOD_CHECK_HTTP] = "http",         [SYNOD_CHECK_TCP] = "tcp",
	[SYNOD_CHECK_COMMAND] = "command",   [SYNOD_CHECK_FUNCTION] = "function",
	[SYNOD_CHECK_GRPC] = "grpc",         [SYNOD_CHECK_TTL] = "ttl",
	[SYNOD_CHECK_EXTERNAL] = "external",
};

const char *
synod_check_kind_name(enum synod_check_kind kind)
{
	return kind >= SYNOD_CHECK_HTTP && kind <= SYNOD_CHECK_EXTERNAL ? kind_names[kind]
	                                                                : "unknown";
}

bool
check_kind_is_probe(enum synod_check_kind kind)
{
	return kind == SYNOD_CHECK_HTTP || kind == SYNOD_CHECK_TCP || kind == SYNOD_CHECK_GRPC;
}

static bool
is_ensemble_kind(enum synod_check_kind kind)
{
	return check_kind_is_probe(kind) || kind == SYNOD_CHECK_TTL || kind == SYNOD_CHECK_EXTERNAL;
}

enum synod_check_kind
check_kind_of(const char *name)
{
	for (int kind = SYNOD_CHECK_HTTP; kind <= SYNOD_CHECK_EXTERNAL; kind++)
		if (is_ensemble_kind(kind) && strcmp(name, kind_names[kind]) == 0)
			return kind;
	return 0;
}

void
check_node_name(const char *id, char name[CHECK_NODE_NAME_SIZE])
{
	XXH128_hash_t hash = XXH3_128bits(id, strlen(id));

	snprintf(name, CHECK_NODE_NAME_SIZE, "%016" PRIx64 "%016" PRIx64, (uint64_t)hash.high64,
	         (uint64_t)hash.low64);
}

/* ---- validation: each function returns a problem or NULL, and never quotes a credential ---- */

static bool
is_set(const char *text)
{
	return text != NULL && text[0] != '\0';
}

static bool
is_text(const char *text, size_t max)
{
	return text == NULL || (strnlen(text, max + 1) <= max && utf8_is_valid(slice_of(text)));
}

static bool
has_control(const char *text)
{
	for (; *text != '\0'; text++)
		if (((uint8_t)*text < ' ' && *text != '\t') || *text == 0x7f)
			return true;
	return false;
}

static bool
consists_of(const char *text, const char *characters)
{
	return is_set(text) && text[strspn(text, characters)] == '\0';
}

/* RFC 9110, 5.6.2. */
static bool
is_token(const char *text)
{
	return consists_of(text, ALPHANUMERIC "!#$%&'*+-.^_`|~");
}

static const char *
common_problem(const struct synod_check_definition *check)
{
	if (check->kind == SYNOD_CHECK_COMMAND || check->kind == SYNOD_CHECK_FUNCTION)
		return "the ensemble never runs commands or functions: use a ttl check";
	if (!is_ensemble_kind(check->kind))
		return "the kind must be http, tcp, grpc, ttl or external";
	if (!is_text(check->id, CHECK_ID_MAX) || !is_text(check->name, CHECK_ID_MAX))
		return "the id and the name must each be at most 512 bytes of UTF-8";
	if (!is_text(check->notes, CHECK_NOTES_MAX))
		return "the notes must be at most 4096 bytes of UTF-8";
	if (check->has_status && check->status != SYNOD_PASSING && check->status != SYNOD_WARNING &&
	    check->status != SYNOD_CRITICAL)
		return "the status must be passing, warning or critical";
	if (check->deregister_after_ms != 0 &&
	    (check->deregister_after_ms < CHECK_DEREGISTER_MIN_MS ||
	     check->deregister_after_ms > DEREGISTER_MAX_MS))
		return "the time until deregistration must be between 1 second and 10 years";
	if (check->kind == SYNOD_CHECK_TTL &&
	    (check->ttl_ms < LEASE_TTL_MIN_MS || check->ttl_ms > LEASE_TTL_MAX_MS))
		return "the TTL must be between 1 second and 7 days";
	return NULL;
}

static const char *
misplaced_field_problem(const struct synod_check_definition *check)
{
	if (check->kind != SYNOD_CHECK_TTL && check->ttl_ms != 0)
		return "a TTL applies only to ttl checks";
	if (check->kind != SYNOD_CHECK_HTTP && (is_set(check->method) || check->header_count > 0 ||
	                                        is_set(check->body) || check->disable_redirects))
		return "a method, headers, a body and redirects apply only to http checks";
	if (check->kind == SYNOD_CHECK_HTTP && check->use_tls)
		return "an http check uses TLS if its URL begins with https://";
	if (check_kind_is_probe(check->kind))
		return NULL;
	if (is_set(check->target) || check->interval_ms != 0 || check->timeout_ms != 0 ||
	    check->successes_before_passing != 0 || check->failures_before_warning != 0 ||
	    check->failures_before_critical != 0 || check->use_tls || check->tls_skip_verify ||
	    is_set(check->tls_server_name))
		return "a target, an interval, a timeout, thresholds and TLS options apply only to "
		       "http, tcp and grpc checks";
	return NULL;
}

static bool
is_host_and_port(const char *text, size_t size)
{
	char copy[ADDRESS_HOST_MAX + ADDRESS_PORT_MAX + sizeof "[]:"];
	struct address address;

	if (size >= sizeof copy)
		return false;
	memcpy(copy, text, size);
	copy[size] = '\0';
	return address_parse(copy, &address) == SYNOD_OK && strtoul(address.port, NULL, 10) != 0 &&
	       (address.is_number || consists_of(address.host, ALPHANUMERIC "._-"));
}

static bool
is_url(const char *text)
{
	size_t scheme = strncasecmp(text, "https://", 8) == 0  ? 8
	                : strncasecmp(text, "http://", 7) == 0 ? 7
	                                                       : 0;

	return scheme > 0 && strcspn(text + scheme, "/?#") > 0;
}

static const char *
target_problem(enum synod_check_kind kind, const char *target)
{
	if (!is_set(target))
		return "the target is missing";
	if (!is_text(target, CHECK_TARGET_MAX) || has_control(target))
		return "the target must be at most 2048 bytes of UTF-8 without control characters";
	if (kind == SYNOD_CHECK_HTTP && !is_url(target))
		return "the target must be an http:// or https:// URL with a host";
	if (kind == SYNOD_CHECK_TCP && !is_host_and_port(target, strlen(target)))
		return "the target must be HOST:PORT";
	if (kind == SYNOD_CHECK_GRPC && !is_host_and_port(target, strcspn(target, "/")))
		return "the target must be HOST:PORT or HOST:PORT/SERVICE";
	return NULL;
}

static const char *
schedule_problem(const struct synod_check_definition *check)
{
	unsigned critical =
		check->failures_before_critical > 0 ? check->failures_before_critical : 1;

	if (check->interval_ms != 0 && (check->interval_ms < CHECK_INTERVAL_MIN_MS ||
	                                check->interval_ms > CHECK_INTERVAL_MAX_MS))
		return "the interval must be between 1 second and 24 hours";
	if (check->timeout_ms > CHECK_INTERVAL_MAX_MS)
		return "the timeout must be at most 24 hours";
	if (check->successes_before_passing > CHECK_THRESHOLD_MAX || critical > CHECK_THRESHOLD_MAX)
		return "a threshold must be at most 65535";
	if (check->failures_before_warning > critical)
		return "the failures before warning must not exceed the failures before critical";
	return NULL;
}

static const char *
headers_problem(const struct synod_pair *headers, size_t count)
{
	size_t size = 0;

	if (count > CHECK_HEADERS_MAX)
		return "a check can have at most 64 headers";
	for (size_t i = 0; i < count; i++) {
		if (headers == NULL || !is_token(headers[i].name))
			return "a header name is empty or has a character that HTTP does not allow";
		if (headers[i].value == NULL || !utf8_is_valid(slice_of(headers[i].value)) ||
		    has_control(headers[i].value))
			return "a header value must be UTF-8 without control characters";
		size += strlen(headers[i].name) + strlen(headers[i].value);
	}
	return size > CHECK_HEADERS_SIZE_MAX ? "the headers are larger than 8 KiB" : NULL;
}

static const char *
request_problem(const struct synod_check_definition *check)
{
	if (is_set(check->method) &&
	    (!is_token(check->method) || strlen(check->method) > METHOD_MAX))
		return "the method must be one word, such as GET or POST";
	if (!is_text(check->body, CHECK_BODY_MAX))
		return "the body must be at most 16 KiB of UTF-8";
	if (is_set(check->tls_server_name) &&
	    (!consists_of(check->tls_server_name, ALPHANUMERIC "._-") ||
	     strlen(check->tls_server_name) > ADDRESS_HOST_MAX))
		return "the TLS server name must be a host name";
	return headers_problem(check->headers, check->header_count);
}

static const char *
probe_problem(const struct synod_check_definition *check)
{
	const char *problem = target_problem(check->kind, check->target);

	if (problem == NULL)
		problem = schedule_problem(check);
	return problem != NULL ? problem : request_problem(check);
}

int
check_definition_validate(const struct synod_check_definition *definition, char *why)
{
	const char *problem = common_problem(definition);

	if (problem == NULL)
		problem = misplaced_field_problem(definition);
	if (problem == NULL && check_kind_is_probe(definition->kind))
		problem = probe_problem(definition);
	if (problem == NULL)
		return SYNOD_OK;
	if (!is_set(definition->id))
		return instance_error(why, SYNOD_BAD_ARGUMENT, "invalid check: %s", problem);
	return instance_error(why, SYNOD_BAD_ARGUMENT, "invalid check '%.100s': %s", definition->id,
	                      problem);
}

void
check_definition_set_defaults(struct synod_check_definition *definition)
{
	if (!check_kind_is_probe(definition->kind))
		return;
	if (definition->interval_ms == 0)
		definition->interval_ms = CHECK_INTERVAL_MS;
	if (definition->timeout_ms == 0)
		definition->timeout_ms = CHECK_TIMEOUT_MS;
	if (definition->successes_before_passing == 0)
		definition->successes_before_passing = 1;
	if (definition->failures_before_critical == 0)
		definition->failures_before_critical = 1;
	if (definition->failures_before_warning == 0)
		definition->failures_before_warning = definition->failures_before_critical;
	if (definition->kind == SYNOD_CHECK_HTTP && !is_set(definition->method))
		definition->method = "GET";
}

/* ---- copying ---- */

/* Copy *TEXT to BLOCK + USED unless BLOCK is NULL, and return the bytes used afterwards. */
static size_t
move_text(const char **text, char *block, size_t used)
{
	size_t size = *text != NULL ? strlen(*text) + 1 : 0;

	if (block != NULL && size > 0)
		*text = memcpy(block + used, *text, size);
	return used + size;
}

static size_t
move_texts(struct synod_check_definition *check, struct synod_pair *headers, char *block)
{
	const char **texts[] = {&check->id,     &check->name,           &check->notes,
	                        &check->target, &check->method,         &check->body,
	                        &check->output, &check->tls_server_name};
	size_t used = sizeof *check + check->header_count * sizeof *headers;

	for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
		used = move_text(texts[i], block, used);
	for (size_t i = 0; i < check->header_count; i++) {
		used = move_text(&headers[i].name, block, used);
		used = move_text(&headers[i].value, block, used);
	}
	return used;
}

struct synod_check_definition *
check_definition_copy(const struct synod_check_definition *source)
{
	struct synod_check_definition check = *source, *copy;
	struct synod_pair headers[CHECK_HEADERS_MAX];

	for (size_t i = 0; i < check.header_count; i++)
		headers[i] = source->headers[i];
	copy = malloc(move_texts(&check, headers, NULL));
	if (copy == NULL)
		return NULL;
	move_texts(&check, headers, (char *)copy);
	check.headers = memcpy(copy + 1, headers, check.header_count * sizeof *headers);
	*copy = check;
	return copy;
}
