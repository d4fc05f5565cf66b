/* Converts the description of a session between requests, its node and responses. */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/record/json_access.h"
#include "client/record/json_text.h"
#include "server/gateway/consul/session/session.h"
#include "shared/protocol/protocol.h"

#define NS_PER_MS             UINT64_C(1000000)
#define NS_PER_S              UINT64_C(1000000000)
#define TTL_MIN_DEFAULT_S     10
#define TTL_MAX_NS            (86400 * NS_PER_S)

#define LOCK_DELAY_DEFAULT_NS (15 * NS_PER_S)
/* A longer delay is reported as this one, because cJSON would print it with an exponent. */
#define LOCK_DELAY_SHOWN_MAX_NS 999999999999999.0

static const char *const list_names[] = {"Checks", "NodeChecks", "ServiceChecks"};
#define LIST_COUNT (sizeof list_names / sizeof list_names[0])

__attribute__((format(printf, 3, 4))) static bool
refuse(struct session_refusal *refusal, unsigned status, const char *format, ...)
{
	va_list arguments;

	refusal->status = status;
	va_start(arguments, format);
	vsnprintf(refusal->text, sizeof refusal->text, format, arguments);
	va_end(arguments);
	return false;
}

/* ---- requests ---- */

static bool
is_check(const cJSON *item, bool is_object)
{
	const char *namespace = consul_json_string(item, "Namespace");

	if (!is_object)
		return cJSON_IsString(item);
	return cJSON_IsString(consul_json_field(item, "ID")) &&
	       (namespace[0] == '\0' || strcmp(namespace, "default") == 0);
}

static bool
check_lists(const cJSON *request, struct session_refusal *refusal)
{
	size_t count = 0;

	for (size_t i = 0; i < LIST_COUNT; i++) {
		const cJSON *list = consul_json_field(request, list_names[i]), *item;
		bool has_objects = strcmp(list_names[i], "ServiceChecks") == 0;
		bool is_valid = json_is_absent(list) || cJSON_IsArray(list);

		cJSON_ArrayForEach(item, list)
		{
			is_valid = is_valid && is_check(item, has_objects);
			count++;
		}
		if (!is_valid)
			return refuse(
				refusal, 400, "Request decode failed: %s must be an array of %s",
				list_names[i],
				has_objects ? "objects with an ID and no Namespace" : "strings");
	}
	return count <= SESSION_CHECKS_MAX ||
	       refuse(refusal, 400, "A session can have at most %d checks", SESSION_CHECKS_MAX);
}

static bool
check_strings(const cJSON *request, struct session_refusal *refusal)
{
	static const char *const names[] = {"Name", "Node", "Behavior", "TTL"};
	static const char *const scopes[] = {"Namespace", "Partition"};

	for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
		const cJSON *value = consul_json_field(request, names[i]);

		if (!json_is_absent(value) && !cJSON_IsString(value))
			return refuse(refusal, 400, "Request decode failed: %s must be a string",
			              names[i]);
	}
	for (size_t i = 0; i < sizeof scopes / sizeof scopes[0]; i++) {
		const char *value = consul_json_string(request, scopes[i]);

		if (value[0] != '\0' && strcmp(value, "default") != 0)
			return refuse(refusal, 400,
			              "Request decode failed: Synod has only the %s \"default\"",
			              scopes[i]);
	}
	return true;
}

/* Patroni recognizes the second message and its status. */
static bool
check_ttl(const char *text, unsigned min_s, struct session_refusal *refusal)
{
	bool is_negative = text[0] == '-';
	uint64_t ttl_ns = 0;

	if (text[0] != '\0' && !consul_parse_duration_ns(text + is_negative, &ttl_ns))
		return refuse(
			refusal, 500, "Session TTL '%.40s' invalid: time: %s duration %.40s", text,
			text[strspn(text, "0123456789")] == '\0' ? "missing unit in" : "invalid",
			text);
	if (ttl_ns != 0 && (is_negative || ttl_ns < min_s * NS_PER_S || ttl_ns > TTL_MAX_NS))
		return refuse(refusal, 500,
		              "Invalid Session TTL '%s%" PRIu64 "', must be between [%us=24h0m0s]",
		              is_negative ? "-" : "", ttl_ns, min_s);
	return true;
}

static bool
check_behavior(const char *text, struct session_refusal *refusal)
{
	return text[0] == '\0' || strcmp(text, "release") == 0 || strcmp(text, "delete") == 0 ||
	       refuse(refusal, 500, "Invalid Behavior setting '%.40s'", text);
}

/* LockDelay is a duration, or a number of nanoseconds.  Less than 1000 of them mean seconds. */
static bool
parse_lock_delay(const cJSON *value, double *delay_ns, struct session_refusal *refusal)
{
	const char *text = cJSON_GetStringValue(value);
	uint64_t parsed = 0;

	if (json_is_absent(value) || (text != NULL && text[0] == '\0'))
		*delay_ns = (double)LOCK_DELAY_DEFAULT_NS;
	else if (cJSON_IsNumber(value))
		*delay_ns = value->valuedouble > 0 ? value->valuedouble : 0;
	else if (text != NULL && consul_parse_duration_ns(text + (text[0] == '-'), &parsed))
		*delay_ns = text[0] == '-' ? 0 : (double)parsed;
	else
		return refuse(refusal, 400, "Request decode failed: time: invalid duration %.40s",
		              text != NULL ? text : "in LockDelay");
	if (*delay_ns < 1000)
		*delay_ns *= (double)NS_PER_S;
	*delay_ns = *delay_ns < LOCK_DELAY_SHOWN_MAX_NS ? (double)(uint64_t)*delay_ns
	                                                : LOCK_DELAY_SHOWN_MAX_NS;
	return true;
}

static bool
is_only_serf(const cJSON *list)
{
	const cJSON *first = list->child;

	return first != NULL && first->next == NULL && strcmp(first->valuestring, SERF_CHECK) == 0;
}

/* Checks is the older name of NodeChecks, and both default to SERF_CHECK.  As in Consul, an empty
 * list under either name empties both. */
static void
add_checks(cJSON *session, const cJSON *request)
{
	const cJSON *old = consul_json_field(request, "Checks");
	const cJSON *node = consul_json_field(request, "NodeChecks");
	const cJSON *service = consul_json_field(request, "ServiceChecks"), *item;
	cJSON *list;

	if (old != NULL && old->child == NULL)
		list = cJSON_CreateArray();
	else if (node != NULL)
		list = cJSON_Duplicate(node, true);
	else
		list = cJSON_CreateStringArray((const char *const[]){SERF_CHECK}, 1);
	cJSON_AddItemToObject(session, "NodeChecks", list);
	if (old != NULL && !is_only_serf(old) && cJSON_GetArraySize(list) > 0)
		cJSON_AddItemToObject(session, "Checks", cJSON_Duplicate(old, true));
	list = json_is_absent(service) ? cJSON_CreateNull() : cJSON_CreateArray();
	cJSON_AddItemToObject(session, "ServiceChecks", list);
	cJSON_ArrayForEach(item, service)
	{
		cJSON *check = cJSON_CreateObject();

		cJSON_AddStringToObject(check, "ID", consul_json_string(item, "ID"));
		cJSON_AddItemToArray(list, check);
	}
}

cJSON *
session_from_request(const cJSON *request, const char *default_node, unsigned ttl_min_s,
                     struct session_refusal *refusal)
{
	const char *ttl = consul_json_string(request, "TTL");
	const char *behavior = consul_json_string(request, "Behavior");
	const char *node = consul_json_string(request, "Node");
	double delay_ns = 0;
	cJSON *session;

	if (!check_strings(request, refusal) || !check_lists(request, refusal) ||
	    !parse_lock_delay(consul_json_field(request, "LockDelay"), &delay_ns, refusal) ||
	    !check_behavior(behavior, refusal) ||
	    !check_ttl(ttl, ttl_min_s > 0 ? ttl_min_s : TTL_MIN_DEFAULT_S, refusal))
		return NULL;
	session = cJSON_CreateObject();
	cJSON_AddStringToObject(session, "Name", consul_json_string(request, "Name"));
	cJSON_AddStringToObject(session, "Node", node[0] != '\0' ? node : default_node);
	cJSON_AddNumberToObject(session, "LockDelay", delay_ns);
	cJSON_AddStringToObject(session, "Behavior", behavior[0] != '\0' ? behavior : "release");
	cJSON_AddStringToObject(session, "TTL", ttl + (ttl[0] == '+'));
	add_checks(session, request);
	return session;
}

/* ---- nodes ---- */

void
session_path(uint64_t lease, char path[SESSION_PATH_SIZE])
{
	memcpy(path, SESSIONS_PATH "/", sizeof SESSIONS_PATH);
	consul_session_id(lease, path + sizeof SESSIONS_PATH);
}

cJSON *
session_parse_node(const struct synod_node *node)
{
	const char *slash = strrchr(node->path, '/');
	uint64_t lease = consul_session_lease(slash != NULL ? slash + 1 : node->path);
	cJSON *session;

	if (node->data == NULL || lease == 0 || lease != node->stat.owner)
		return NULL;
	session = json_text_salvage((struct slice){node->data, node->size});
	if (cJSON_IsObject(session))
		return session;
	cJSON_Delete(session);
	return NULL;
}

cJSON *
session_from_node(const struct synod_node *node)
{
	cJSON *session = session_parse_node(node);

	if (!cJSON_HasObjectItem(session, HOST_LEASE_OF))
		return session;
	cJSON_Delete(session);
	return NULL;
}

uint64_t
session_get_lease(const cJSON *session, const char *field)
{
	return strtoull(consul_json_string(session, field), NULL, 10);
}

void
session_add_lease(cJSON *session, const char *field, uint64_t lease)
{
	char id[24];

	snprintf(id, sizeof id, "%" PRIu64, lease);
	cJSON_AddStringToObject(session, field, id);
}

bool
session_is_watched(const cJSON *session)
{
	return cJSON_HasObjectItem(session, SESSION_HOST);
}

uint64_t
session_ttl_ms(const cJSON *session)
{
	uint64_t ttl_ns = 0;

	consul_parse_duration_ns(consul_json_string(session, "TTL"), &ttl_ns);
	return (ttl_ns < TTL_MAX_NS ? ttl_ns : TTL_MAX_NS) / NS_PER_MS;
}

uint64_t
session_lease_ttl_ms(const cJSON *session)
{
	uint64_t ttl_ms = session_ttl_ms(session);

	if (ttl_ms > 0)
		return 2 * ttl_ms;
	return session_is_watched(session) ? HOST_TIMEOUT_MS : LEASE_TTL_MAX_MS;
}

static uint64_t
lock_delay_ns(const cJSON *session)
{
	double delay_ns = cJSON_GetNumberValue(cJSON_GetObjectItem(session, "LockDelay"));

	return delay_ns >= 0 && delay_ns <= LOCK_DELAY_SHOWN_MAX_NS ? (uint64_t)delay_ns : 0;
}

static const char *
id_of(const cJSON *check)
{
	return cJSON_IsString(check) ? check->valuestring : consul_json_string(check, "ID");
}

size_t
session_check_ids(const cJSON *session, const char *ids[SESSION_CHECKS_MAX])
{
	const cJSON *check;
	size_t count = 0;

	for (size_t i = 0; i < LIST_COUNT; i++)
		cJSON_ArrayForEach(check, cJSON_GetObjectItem(session, list_names[i]))
		{
			if (strcmp(id_of(check), SERF_CHECK) != 0 && count < SESSION_CHECKS_MAX)
				ids[count++] = id_of(check);
		}
	return count;
}

bool
session_lists_serf(const cJSON *session)
{
	const cJSON *check;

	for (size_t i = 0; i < LIST_COUNT; i++)
		cJSON_ArrayForEach(check, cJSON_GetObjectItem(session, list_names[i]))
		{
			if (strcmp(id_of(check), SERF_CHECK) == 0)
				return true;
		}
	return false;
}

/* ---- responses ---- */

static void
write_checks(struct json_writer *writer, const cJSON *session, const char *name, bool as_objects)
{
	const cJSON *list = cJSON_GetObjectItem(session, name), *check;

	if (!cJSON_IsArray(list)) {
		json_string(writer, name, NULL);
		return;
	}
	json_open(writer, name, '[');
	cJSON_ArrayForEach(check, list)
	{
		if (strcmp(id_of(check), SERF_CHECK) == 0 && !session_is_watched(session))
			continue;
		if (!as_objects) {
			json_string(writer, NULL, id_of(check));
			continue;
		}
		json_open(writer, NULL, '{');
		json_string(writer, "ID", id_of(check));
		json_string(writer, "Namespace", "");
		json_close(writer, '}');
	}
	json_close(writer, ']');
}

/* Each field gets its type here: one malformed session must not break clients that list all. */
void
session_write(struct json_writer *writer, const cJSON *session, const struct synod_stat *stat)
{
	char id[SESSION_ID_SIZE];

	consul_session_id(stat->owner, id);
	json_open(writer, NULL, '{');
	json_string(writer, "ID", id);
	json_string(writer, "Name", consul_json_string(session, "Name"));
	json_string(writer, "Node", consul_json_string(session, "Node"));
	json_number(writer, "LockDelay", lock_delay_ns(session));
	json_string(writer, "Behavior", consul_json_string(session, "Behavior"));
	json_string(writer, "TTL", consul_json_string(session, "TTL"));
	write_checks(writer, session, "NodeChecks", false);
	write_checks(writer, session, "ServiceChecks", true);
	if (cJSON_HasObjectItem(session, "Checks"))
		write_checks(writer, session, "Checks", false);
	json_number(writer, "CreateIndex", stat->created);
	json_number(writer, "ModifyIndex", stat->modified);
	json_close(writer, '}');
}
