/*
 * /v1/session: Consul sessions, implemented with leases.
 *
 * A session is a lease and a node below SESSIONS_PATH that is attached to it.  The node holds the
 * session's JSON description.  The session's locks are attached to the same lease (see kv.h).
 *
 * A session with a LockDelay has a second lease, which lasts longer by that delay and keeps the
 * session's keys unavailable after it expires.  Destroying the session revokes that lease first, so
 * the keys are available at once.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/consul/consul.h"
#include "server/gateway/http/lease_renewal.h"
#include "server/gateway/http/worker_pool.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

#define TTL_MIN_MS            10000
#define TTL_MAX_MS            86400000
#define NO_TTL_MS             604740000 /* the longest lease, minus the longest lock delay */
#define LOCK_DELAY_DEFAULT_MS 15000
#define LOCK_DELAY_MAX_MS     60000

struct creation {
	struct exchange *exchange;
	cJSON *json;
	char id[SESSION_ID_SIZE];
	uint64_t lease, delay_lease; /* 0 until granted */
};

static uint64_t
delay_of(const cJSON *session)
{
	const cJSON *delay = cJSON_GetObjectItem(session, "LockDelay");

	return cJSON_IsNumber(delay) ? (uint64_t)(delay->valuedouble / 1e6) : 0;
}

static uint64_t
ttl_of(const cJSON *session)
{
	uint64_t ttl_ms = NO_TTL_MS;
	const char *ttl = consul_json_string(session, "TTL");

	if (ttl[0] != '\0')
		consul_parse_duration(ttl, &ttl_ms);
	return ttl_ms;
}

static void
session_path(const char *id, char path[CONSUL_PATH_SIZE])
{
	snprintf(path, CONSUL_PATH_SIZE, "%s/%s", SESSIONS_PATH, id);
}

/* ---- create ---- */

static void
on_discarded(void *context, const struct synod_result *result)
{
	(void)context;
	(void)result;
}

/* The lease of a session that could not be created would count against its user's limit. */
static void
discard(struct creation *creation, uint64_t lease)
{
	const struct synod_call call = {.done = on_discarded};

	if (lease != 0)
		synod_lease_revoke(creation->exchange->user->client.synod, lease, &call, NULL);
}

static void
finish_creation(struct creation *creation, int error, const char *reason)
{
	struct exchange *exchange = creation->exchange;
	struct json_writer writer = {0};

	if (error != SYNOD_OK) {
		discard(creation, creation->lease);
		discard(creation, creation->delay_lease);
		exchange_fail(exchange, error, reason);
	} else {
		json_open(&writer, NULL, '{');
		json_string(&writer, "ID", creation->id);
		json_close(&writer, '}');
		exchange_answer_json(exchange, 200, &writer);
	}
	cJSON_Delete(creation->json);
	free(creation);
}

static void
on_stored(void *context, const struct synod_result *result)
{
	finish_creation(context, result->error, result->message);
}

static void
on_granted(void *context, const struct synod_result *result)
{
	struct creation *creation = context;
	struct synod_write_options options = {.call = {.done = on_stored, .context = creation},
	                                      .make_parents = true,
	                                      .kind = SYNOD_LEASED,
	                                      .lease = result->id};
	char path[CONSUL_PATH_SIZE];
	char *text;
	int error;

	if (result->error != SYNOD_OK) {
		finish_creation(creation, result->error, result->message);
		return;
	}
	creation->lease = result->id;
	consul_session_id(result->id, creation->id);
	session_path(creation->id, path);
	cJSON_AddStringToObject(creation->json, "ID", creation->id);
	text = cJSON_PrintUnformatted(creation->json);
	CHECK(text != NULL);
	error = synod_put(creation->exchange->user->client.synod, path, text, strlen(text),
	                  &options, NULL);
	cJSON_free(text);
	if (error != SYNOD_OK)
		finish_creation(creation, error, NULL);
}

/* LockDelay is a duration such as "15s", or a number: seconds below 1000, otherwise nanoseconds,
 * as in Consul. */
static bool
parse_lock_delay(const cJSON *json, uint64_t *delay_ms)
{
	const cJSON *value = cJSON_GetObjectItem(json, "LockDelay");

	*delay_ms = LOCK_DELAY_DEFAULT_MS;
	if (cJSON_IsNumber(value) && value->valuedouble > LOCK_DELAY_MAX_MS * 1e7)
		return false; /* the conversion below could overflow */
	if (cJSON_IsNumber(value) && value->valuedouble >= 0)
		*delay_ms = (uint64_t)(value->valuedouble < 1000 ? value->valuedouble * 1000
		                                                 : value->valuedouble / 1e6);
	else if (cJSON_IsString(value) && value->valuestring[0] != '\0' &&
	         !consul_parse_duration(value->valuestring, delay_ms))
		return false;
	return *delay_ms <= LOCK_DELAY_MAX_MS;
}

/* Build the session's description.  If the request is invalid, respond and return NULL. */
static cJSON *
session_from_request(struct exchange *exchange, const cJSON *json)
{
	const char *ttl = consul_json_string(json, "TTL"),
		   *behavior = consul_json_string(json, "Behavior");
	const char *node = consul_json_string(json, "Node");
	uint64_t delay_ms, ttl_ms;
	cJSON *session;

	if (ttl[0] != '\0' &&
	    (!consul_parse_duration(ttl, &ttl_ms) || ttl_ms < TTL_MIN_MS || ttl_ms > TTL_MAX_MS)) {
		consul_respond_error(exchange, 400,
		                     "Invalid Session TTL '%.40s', must be between [10s=24h0m0s]",
		                     ttl);
		return NULL;
	}
	if (behavior[0] != '\0' && strcmp(behavior, "release") != 0 &&
	    strcmp(behavior, "delete") != 0) {
		consul_respond_error(exchange, 400,
		                     "Invalid Behavior setting '%.40s': must be release or delete",
		                     behavior);
		return NULL;
	}
	if (!parse_lock_delay(json, &delay_ms)) {
		consul_respond_error(exchange, 400,
		                     "Invalid LockDelay: must be between 0s and 60s");
		return NULL;
	}
	session = cJSON_CreateObject();
	cJSON_AddStringToObject(session, "Name", consul_json_string(json, "Name"));
	cJSON_AddStringToObject(session, "Node",
	                        node[0] ? node : exchange->user->client.options.name);
	cJSON_AddNumberToObject(session, "LockDelay", (double)delay_ms * 1e6);
	cJSON_AddStringToObject(session, "Behavior", behavior[0] ? behavior : "release");
	cJSON_AddStringToObject(session, "TTL", ttl);
	cJSON_AddArrayToObject(session, "NodeChecks");
	cJSON_AddNullToObject(session, "ServiceChecks");
	return session;
}

static void
grant(struct creation *creation, uint64_t ttl_ms, synod_done *done)
{
	struct synod *synod = exchange_synod(creation->exchange);
	struct synod_call call = {.done = done, .context = creation};
	int error = synod != NULL ? synod_lease_grant(synod, ttl_ms, &call, NULL) : SYNOD_NO_MEMORY;

	if (error != SYNOD_OK)
		finish_creation(creation, error, NULL);
}

static void
on_delay_lease_granted(void *context, const struct synod_result *result)
{
	struct creation *creation = context;
	char id[24];

	if (result->error != SYNOD_OK) {
		finish_creation(creation, result->error, result->message);
		return;
	}
	creation->delay_lease = result->id;
	snprintf(id, sizeof id, "%" PRIu64, result->id);
	cJSON_AddStringToObject(creation->json, SESSION_DELAY_LEASE, id);
	grant(creation, ttl_of(creation->json), on_granted);
}

void
consul_session_create(struct exchange *exchange)
{
	cJSON *json = consul_parse_body(exchange), *session;
	struct creation *creation;

	session = json != NULL ? session_from_request(exchange, json) : NULL;
	cJSON_Delete(json);
	if (session == NULL)
		return;
	creation = check_calloc(1, sizeof *creation);
	*creation = (struct creation){.exchange = exchange, .json = session};
	if (delay_of(session) > 0)
		grant(creation, ttl_of(session) + delay_of(session), on_delay_lease_granted);
	else
		grant(creation, ttl_of(session), on_granted);
}

/* ---- info and list ---- */

static void
add_session(cJSON *list, const struct synod_node *node, const char *wanted_node)
{
	cJSON *session = node->data != NULL ? cJSON_ParseWithLength(node->data, node->size) : NULL;

	if (!cJSON_IsObject(session) ||
	    (wanted_node != NULL &&
	     strcmp(consul_json_string(session, "Node"), wanted_node) != 0)) {
		cJSON_Delete(session);
		return;
	}
	cJSON_DeleteItemFromObjectCaseSensitive(session, SESSION_DELAY_LEASE);
	cJSON_AddNumberToObject(session, "CreateIndex", (double)node->stat.created);
	cJSON_AddNumberToObject(session, "ModifyIndex", (double)node->stat.modified);
	cJSON_AddItemToArray(list, session);
}

static void
respond_sessions(struct exchange *exchange, const struct synod_result *result, const char *node)
{
	cJSON *list;

	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND) {
		exchange_fail(exchange, result->error, result->message);
		return;
	}
	if (worker_is_needed(exchange, result->child_count)) {
		worker_submit(exchange, node != NULL ? consul_session_node : consul_session_list);
		return;
	}
	list = cJSON_CreateArray();
	if (result->node.data != NULL)
		add_session(list, &result->node, node);
	for (size_t i = 0; i < result->child_count; i++)
		add_session(list, &result->children[i], node);
	consul_respond_json(exchange, result->revision, list);
}

static void
on_sessions(void *context, const struct synod_result *result)
{
	respond_sessions(context, result, NULL);
}

static void
on_sessions_of_node(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;

	respond_sessions(exchange, result, consul_path_suffix(exchange));
}

static void
list_sessions(struct exchange *exchange, synod_done *done)
{
	struct synod *synod = exchange_synod(exchange);
	struct synod_read_options options = consul_read_options(exchange, done, exchange);
	int error = SYNOD_NO_MEMORY;

	options.with_stat = options.with_data = true;
	options.limit = worker_read_limit(exchange, 0);
	if (synod != NULL)
		error = synod_list(synod, SESSIONS_PATH, &options, NULL);
	if (error != SYNOD_OK)
		exchange_fail(exchange, error, NULL);
}

void
consul_session_list(struct exchange *exchange)
{
	list_sessions(exchange, on_sessions);
}

void
consul_session_node(struct exchange *exchange)
{
	list_sessions(exchange, on_sessions_of_node);
}

/* Read the node of the session that the path names. */
static int
get_session(struct exchange *exchange, const struct synod_read_options *options)
{
	struct synod *synod = exchange_synod(exchange);
	char path[CONSUL_PATH_SIZE], id[SESSION_ID_SIZE];

	consul_session_id(consul_session_lease(consul_path_suffix(exchange)), id);
	session_path(id, path);
	return synod != NULL ? synod_get(synod, path, options, NULL) : SYNOD_NO_MEMORY;
}

/* An unknown ID yields an empty list. */
void
consul_session_info(struct exchange *exchange)
{
	struct synod_read_options options = consul_read_options(exchange, on_sessions, exchange);
	int error = get_session(exchange, &options);

	if (error != SYNOD_OK)
		exchange_fail(exchange, error, NULL);
}

/* ---- renew and destroy ---- */

/* A renew or destroy request.  It acts on the lock-delay lease first, then on the main lease. */
struct session_change {
	struct exchange *exchange;
	cJSON *list; /* the response: an array with this session */
	uint64_t revision;
	uint64_t lease, delay_lease;
	uint64_t ttl_ms, delay_ms;
};

static void
finish_renew(struct session_change *change, int error, const char *reason)
{
	struct exchange *exchange = change->exchange;
	cJSON *list = change->list;
	uint64_t revision = change->revision;

	free(change);
	if (error == SYNOD_OK) {
		consul_respond_json(exchange, revision, list);
		return;
	}
	cJSON_Delete(list);
	if (error == SYNOD_NO_LEASE)
		consul_respond_error(exchange, 404, "Session id '%.60s' not found",
		                     consul_path_suffix(exchange));
	else
		exchange_fail(exchange, error, reason);
}

/* Return SYNOD_NO_LEASE if the session does not exist. */
static int
load_session(struct session_change *change, const struct synod_result *result)
{
	cJSON *session;

	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND)
		return result->error;
	if (result->node.data == NULL)
		return SYNOD_NO_LEASE;
	session = cJSON_ParseWithLength(result->node.data, result->node.size);
	change->delay_lease = strtoull(consul_json_string(session, SESSION_DELAY_LEASE), NULL, 10);
	change->ttl_ms = ttl_of(session);
	change->delay_ms = delay_of(session);
	change->revision = result->revision;
	change->list = cJSON_CreateArray();
	cJSON_Delete(session);
	add_session(change->list, &result->node, NULL);
	return SYNOD_OK;
}

static void
start_change(struct exchange *exchange, synod_done *done)
{
	struct session_change *change = check_calloc(1, sizeof *change);
	struct synod_read_options options = {.call = {.done = done, .context = change}};
	int error;

	change->exchange = exchange;
	change->lease = consul_session_lease(consul_path_suffix(exchange));
	error = get_session(exchange, &options);
	if (error != SYNOD_OK)
		finish_renew(change, error, NULL);
}

static void
on_renewed(void *context, int error, uint64_t lease, unsigned remaining_ms)
{
	(void)lease;
	(void)remaining_ms;
	finish_renew(context, error, NULL);
}

static void
on_delay_lease_renewed(void *context, int error, uint64_t lease, unsigned remaining_ms)
{
	struct session_change *change = context;

	(void)lease;
	(void)remaining_ms;
	if (error == SYNOD_OK)
		error = lease_renew_once(change->exchange->user, change->lease, change->ttl_ms,
		                         on_renewed, change, NULL);
	if (error != SYNOD_OK)
		finish_renew(change, error, NULL);
}

static void
on_loaded_for_renew(void *context, const struct synod_result *result)
{
	struct session_change *change = context;
	int error = load_session(change, result);

	if (error == SYNOD_OK && change->delay_lease != 0)
		error = lease_renew_once(change->exchange->user, change->delay_lease,
		                         change->ttl_ms + change->delay_ms, on_delay_lease_renewed,
		                         change, NULL);
	else if (error == SYNOD_OK)
		on_delay_lease_renewed(change, SYNOD_OK, 0, 0);
	if (error != SYNOD_OK)
		finish_renew(change, error, error == result->error ? result->message : NULL);
}

void
consul_session_renew(struct exchange *exchange)
{
	start_change(exchange, on_loaded_for_renew);
}

/* Destroying an unknown or expired session succeeds. */
static void
finish_destroy(struct session_change *change, int error, const char *reason)
{
	struct exchange *exchange = change->exchange;

	cJSON_Delete(change->list);
	free(change);
	if (error == SYNOD_OK || error == SYNOD_NO_LEASE)
		consul_respond_bool(exchange, true);
	else
		exchange_fail(exchange, error, reason);
}

static void
on_revoked(void *context, const struct synod_result *result)
{
	finish_destroy(context, result->error, result->message);
}

static void
revoke(struct session_change *change, uint64_t lease, synod_done *done)
{
	struct synod_call call = {.done = done, .context = change};
	int error = synod_lease_revoke(change->exchange->user->client.synod, lease, &call, NULL);

	if (error != SYNOD_OK)
		finish_destroy(change, error, NULL);
}

static void
on_delay_lease_revoked(void *context, const struct synod_result *result)
{
	struct session_change *change = context;

	if (result->error != SYNOD_OK && result->error != SYNOD_NO_LEASE)
		finish_destroy(change, result->error, result->message);
	else
		revoke(change, change->lease, on_revoked);
}

static void
on_loaded_for_destroy(void *context, const struct synod_result *result)
{
	struct session_change *change = context;
	int error = load_session(change, result);

	if (error != SYNOD_OK)
		finish_destroy(change, error, result->message);
	else if (change->delay_lease != 0)
		revoke(change, change->delay_lease, on_delay_lease_revoked);
	else
		revoke(change, change->lease, on_revoked);
}

void
consul_session_destroy(struct exchange *exchange)
{
	start_change(exchange, on_loaded_for_destroy);
}
