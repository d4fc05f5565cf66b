/*
 * /v1/session: leases with a name.
 *
 * A session is a lease, and a node at SESSIONS_PLACE that hangs on it, whose data is what
 * Consul's clients are told of it.  The keys that it holds hang on it, too: see consul.h.
 *
 * With a LockDelay it has a second lease, its shadow, which lasts longer by that.  So what the
 * session held stays out of reach for as long when its time runs out, and is free at once when it
 * is ended: then the shadow goes first.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/consul/offer.h"
#include "server/gateway/http/annex.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

#define TTL_MIN_MS   10000
#define TTL_MAX_MS   86400000
#define ENDLESS_MS   604740000 /* without a TTL: as long as leases can be, and a delay */
#define DELAY_MS     15000
#define DELAY_MAX_MS 60000

struct opening {
	struct exchange *exchange;
	cJSON *json;
	char id[SESSION_SIZE];
	uint64_t lease, shadow; /* 0: not granted */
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
	uint64_t ttl_ms = ENDLESS_MS;
	const char *ttl = offer_text(session, "TTL");

	if (ttl[0] != '\0')
		consul_duration(ttl, &ttl_ms);
	return ttl_ms;
}

static void
session_path(const char *id, char path[PLACE_SIZE])
{
	snprintf(path, PLACE_SIZE, "%s/%s", SESSIONS_PLACE, id);
}

/* ---- opening ---- */

static void
on_discarded(void *context, const struct synod_result *result)
{
	(void)context;
	(void)result;
}

/* The lease of a session that could not be created would count against its user's limit. */
static void
discard(struct opening *opening, uint64_t lease)
{
	const struct synod_call call = {.done = on_discarded};

	if (lease != 0)
		synod_lease_revoke(opening->exchange->door->gate.synod, lease, &call, NULL);
}

static void
end_opening(struct opening *opening, int error, const char *why)
{
	struct exchange *exchange = opening->exchange;
	struct json_writer document = {0};

	if (error != SYNOD_OK) {
		discard(opening, opening->lease);
		discard(opening, opening->shadow);
		exchange_fail(exchange, error, why);
	} else {
		json_open(&document, NULL, '{');
		json_string(&document, "ID", opening->id);
		json_close(&document, '}');
		answer_document(exchange, 200, &document);
	}
	cJSON_Delete(opening->json);
	free(opening);
}

static void
on_named(void *context, const struct synod_result *result)
{
	end_opening(context, result->error, result->message);
}

static void
on_granted(void *context, const struct synod_result *result)
{
	struct opening *opening = context;
	struct synod_write_options options = {.call = {.done = on_named, .context = opening},
	                                      .make_parents = true,
	                                      .kind = SYNOD_LEASED,
	                                      .lease = result->id};
	char path[PLACE_SIZE];
	char *text;
	int error;

	if (result->error != SYNOD_OK) {
		end_opening(opening, result->error, result->message);
		return;
	}
	opening->lease = result->id;
	consul_session_name(result->id, opening->id);
	session_path(opening->id, path);
	cJSON_AddStringToObject(opening->json, "ID", opening->id);
	text = cJSON_PrintUnformatted(opening->json);
	CHECK(text != NULL);
	error = synod_put(opening->exchange->door->gate.synod, path, text, strlen(text), &options,
	                  NULL);
	cJSON_free(text);
	if (error != SYNOD_OK)
		end_opening(opening, error, NULL);
}

/* "15s", or a number: of seconds if it is small, else of nanoseconds, as in Consul. */
static bool
read_delay(const cJSON *json, uint64_t *delay_ms)
{
	const cJSON *value = cJSON_GetObjectItem(json, "LockDelay");

	*delay_ms = DELAY_MS;
	if (cJSON_IsNumber(value) && value->valuedouble > DELAY_MAX_MS * 1e7)
		return false; /* it may not even fit an integer */
	if (cJSON_IsNumber(value) && value->valuedouble >= 0)
		*delay_ms = (uint64_t)(value->valuedouble < 1000 ? value->valuedouble * 1000
		                                                 : value->valuedouble / 1e6);
	else if (cJSON_IsString(value) && value->valuestring[0] != '\0' &&
	         !consul_duration(value->valuestring, delay_ms))
		return false;
	return *delay_ms <= DELAY_MAX_MS;
}

/* NULL: the exchange was answered. */
static cJSON *
describe(struct exchange *exchange, const cJSON *json)
{
	const char *ttl = offer_text(json, "TTL"), *behavior = offer_text(json, "Behavior");
	const char *node = offer_text(json, "Node");
	uint64_t delay_ms, ttl_ms;
	cJSON *session;

	if (ttl[0] != '\0' &&
	    (!consul_duration(ttl, &ttl_ms) || ttl_ms < TTL_MIN_MS || ttl_ms > TTL_MAX_MS)) {
		consul_refuse(exchange, 400,
		              "Invalid Session TTL '%.40s', must be between [10s=24h0m0s]", ttl);
		return NULL;
	}
	if (behavior[0] != '\0' && strcmp(behavior, "release") != 0 &&
	    strcmp(behavior, "delete") != 0) {
		consul_refuse(exchange, 400, "Invalid Behavior setting '%.40s': release or delete",
		              behavior);
		return NULL;
	}
	if (!read_delay(json, &delay_ms)) {
		consul_refuse(exchange, 400, "Invalid LockDelay: from 0s to 60s");
		return NULL;
	}
	session = cJSON_CreateObject();
	cJSON_AddStringToObject(session, "Name", offer_text(json, "Name"));
	cJSON_AddStringToObject(session, "Node",
	                        node[0] ? node : exchange->door->gate.options.name);
	cJSON_AddNumberToObject(session, "LockDelay", (double)delay_ms * 1e6);
	cJSON_AddStringToObject(session, "Behavior", behavior[0] ? behavior : "release");
	cJSON_AddStringToObject(session, "TTL", ttl);
	cJSON_AddArrayToObject(session, "NodeChecks");
	cJSON_AddNullToObject(session, "ServiceChecks");
	return session;
}

static void
grant(struct opening *opening, uint64_t ttl_ms, synod_done *done)
{
	struct synod *synod = gate_synod(&opening->exchange->door->gate);
	struct synod_call call = {.done = done, .context = opening};
	int error = synod != NULL ? synod_lease_grant(synod, ttl_ms, &call, NULL) : SYNOD_NO_MEMORY;

	if (error != SYNOD_OK)
		end_opening(opening, error, NULL);
}

static void
on_shadow(void *context, const struct synod_result *result)
{
	struct opening *opening = context;
	char id[24];

	if (result->error != SYNOD_OK) {
		end_opening(opening, result->error, result->message);
		return;
	}
	opening->shadow = result->id;
	snprintf(id, sizeof id, "%" PRIu64, result->id);
	cJSON_AddStringToObject(opening->json, SESSION_SHADOW, id);
	grant(opening, ttl_of(opening->json), on_granted);
}

void
consul_session_create(struct exchange *exchange)
{
	cJSON *json = consul_body(exchange), *session;
	struct opening *opening;

	session = json != NULL ? describe(exchange, json) : NULL;
	cJSON_Delete(json);
	if (session == NULL)
		return;
	opening = check_calloc(1, sizeof *opening);
	*opening = (struct opening){.exchange = exchange, .json = session};
	if (delay_of(session) > 0)
		grant(opening, ttl_of(session) + delay_of(session), on_shadow);
	else
		grant(opening, ttl_of(session), on_granted);
}

/* ---- reading ---- */

static void
add_session(cJSON *list, const struct synod_node *node, const char *wanted_node)
{
	cJSON *session = node->data != NULL ? cJSON_ParseWithLength(node->data, node->size) : NULL;

	if (!cJSON_IsObject(session) ||
	    (wanted_node != NULL && strcmp(offer_text(session, "Node"), wanted_node) != 0)) {
		cJSON_Delete(session);
		return;
	}
	cJSON_DeleteItemFromObjectCaseSensitive(session, SESSION_SHADOW);
	cJSON_AddNumberToObject(session, "CreateIndex", (double)node->stat.created);
	cJSON_AddNumberToObject(session, "ModifyIndex", (double)node->stat.modified);
	cJSON_AddItemToArray(list, session);
}

static void
answer_sessions(struct exchange *exchange, const struct synod_result *result, const char *node)
{
	cJSON *list;

	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND) {
		exchange_fail(exchange, result->error, result->message);
		return;
	}
	if (annex_is_for(exchange, result->child_count)) {
		annex_send(exchange, node != NULL ? consul_session_node : consul_session_list);
		return;
	}
	list = cJSON_CreateArray();
	if (result->node.data != NULL)
		add_session(list, &result->node, node);
	for (size_t i = 0; i < result->child_count; i++)
		add_session(list, &result->children[i], node);
	consul_answer_json(exchange, result->revision, list);
}

static void
on_sessions(void *context, const struct synod_result *result)
{
	answer_sessions(context, result, NULL);
}

static void
on_sessions_of_node(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;

	answer_sessions(exchange, result, consul_rest(exchange));
}

static void
list_sessions(struct exchange *exchange, synod_done *done)
{
	struct synod *synod = gate_synod(&exchange->door->gate);
	struct synod_read_options options = consul_reading(exchange, done, exchange);
	int error = SYNOD_NO_MEMORY;

	options.with_stat = options.with_data = true;
	options.limit = annex_limit(exchange, 0);
	if (synod != NULL)
		error = synod_list(synod, SESSIONS_PLACE, &options, NULL);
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

static void
get_session(struct exchange *exchange, synod_done *done)
{
	struct synod *synod = gate_synod(&exchange->door->gate);
	struct synod_read_options options = consul_reading(exchange, done, exchange);
	char path[PLACE_SIZE], id[SESSION_SIZE];
	int error = SYNOD_NO_MEMORY;

	consul_session_name(consul_session_lease(consul_rest(exchange)), id);
	session_path(id, path);
	if (synod != NULL)
		error = synod_get(synod, path, &options, NULL);
	if (error != SYNOD_OK)
		exchange_fail(exchange, error, NULL);
}

void
consul_session_info(struct exchange *exchange)
{
	get_session(exchange, on_sessions); /* an unknown one is an empty list */
}

/* ---- keeping and ending ---- */

/* What is done to both leases of a session, to its shadow first. */
struct care {
	struct exchange *exchange;
	cJSON *list; /* of the session alone */
	uint64_t revision;
	uint64_t lease, shadow;
	uint64_t ttl_ms, delay_ms;
};

static void
end_care(struct care *care, int error, const char *why)
{
	struct exchange *exchange = care->exchange;
	cJSON *list = care->list;
	uint64_t revision = care->revision;

	free(care);
	if (error == SYNOD_OK) {
		consul_answer_json(exchange, revision, list);
		return;
	}
	cJSON_Delete(list);
	if (error == SYNOD_NO_LEASE)
		consul_refuse(exchange, 404, "Session id '%.60s' not found", consul_rest(exchange));
	else
		exchange_fail(exchange, error, why);
}

/* SYNOD_OK, or NO_LEASE: there is no such session. */
static int
take_session(struct care *care, const struct synod_result *result)
{
	cJSON *session;

	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND)
		return result->error;
	if (result->node.data == NULL)
		return SYNOD_NO_LEASE;
	session = cJSON_ParseWithLength(result->node.data, result->node.size);
	care->shadow = strtoull(offer_text(session, SESSION_SHADOW), NULL, 10);
	care->ttl_ms = ttl_of(session);
	care->delay_ms = delay_of(session);
	care->revision = result->revision;
	care->list = cJSON_CreateArray();
	cJSON_Delete(session);
	add_session(care->list, &result->node, NULL);
	return SYNOD_OK;
}

static void
begin_care(struct exchange *exchange, synod_done *done)
{
	struct synod *synod = gate_synod(&exchange->door->gate);
	struct care *care = check_calloc(1, sizeof *care);
	struct synod_read_options options = {.call = {.done = done, .context = care}};
	char path[PLACE_SIZE], id[SESSION_SIZE];
	int error = SYNOD_NO_MEMORY;

	care->exchange = exchange;
	care->lease = consul_session_lease(consul_rest(exchange));
	consul_session_name(care->lease, id);
	session_path(id, path);
	if (synod != NULL)
		error = synod_get(synod, path, &options, NULL);
	if (error != SYNOD_OK)
		end_care(care, error, NULL);
}

static void
on_kept(void *context, int error, uint64_t lease, unsigned remaining_ms)
{
	(void)lease;
	(void)remaining_ms;
	end_care(context, error, NULL);
}

static void
on_shadow_kept(void *context, int error, uint64_t lease, unsigned remaining_ms)
{
	struct care *care = context;

	(void)lease;
	(void)remaining_ms;
	if (error == SYNOD_OK)
		error = lease_keep_once(care->exchange->door, care->lease, care->ttl_ms, on_kept,
		                        care, NULL);
	if (error != SYNOD_OK)
		end_care(care, error, NULL);
}

static void
on_to_keep(void *context, const struct synod_result *result)
{
	struct care *care = context;
	int error = take_session(care, result);

	if (error == SYNOD_OK && care->shadow != 0)
		error = lease_keep_once(care->exchange->door, care->shadow,
		                        care->ttl_ms + care->delay_ms, on_shadow_kept, care, NULL);
	else if (error == SYNOD_OK)
		on_shadow_kept(care, SYNOD_OK, 0, 0);
	if (error != SYNOD_OK)
		end_care(care, error, error == result->error ? result->message : NULL);
}

void
consul_session_renew(struct exchange *exchange)
{
	begin_care(exchange, on_to_keep);
}

/* What has ended already, or never was, is no error. */
static void
end_session(struct care *care, int error, const char *why)
{
	struct exchange *exchange = care->exchange;

	cJSON_Delete(care->list);
	free(care);
	if (error == SYNOD_OK || error == SYNOD_NO_LEASE)
		consul_answer_truth(exchange, true);
	else
		exchange_fail(exchange, error, why);
}

static void
on_ended(void *context, const struct synod_result *result)
{
	end_session(context, result->error, result->message);
}

static void
revoke(struct care *care, uint64_t lease, synod_done *done)
{
	struct synod_call call = {.done = done, .context = care};
	int error = synod_lease_revoke(care->exchange->door->gate.synod, lease, &call, NULL);

	if (error != SYNOD_OK)
		end_session(care, error, NULL);
}

static void
on_shadow_ended(void *context, const struct synod_result *result)
{
	struct care *care = context;

	if (result->error != SYNOD_OK && result->error != SYNOD_NO_LEASE)
		end_session(care, result->error, result->message);
	else
		revoke(care, care->lease, on_ended);
}

static void
on_to_end(void *context, const struct synod_result *result)
{
	struct care *care = context;
	int error = take_session(care, result);

	if (error != SYNOD_OK)
		end_session(care, error, result->message);
	else if (care->shadow != 0)
		revoke(care, care->shadow, on_shadow_ended);
	else
		revoke(care, care->lease, on_ended);
}

void
consul_session_destroy(struct exchange *exchange)
{
	begin_care(exchange, on_to_end);
}
