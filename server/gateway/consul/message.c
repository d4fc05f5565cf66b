/* Request and response helpers for the handlers of Consul's API. */
#include <stdarg.h>
#include <stdio.h>

#include "server/gateway/consul/consul.h"
#include "server/gateway/http/json.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

/* The most node data that all responses under construction may hold together.  Their memory use
 * is a few times larger. */
#define RESPONSE_MEMORY_MAX (64u << 20)

const char *
consul_path_suffix(const struct exchange *exchange)
{
	return exchange->path[0] == '/' ? exchange->path + 1 : exchange->path;
}

const char *
consul_datacenter(const struct exchange *exchange)
{
	const char *name = exchange->user->client.options.datacenter;

	return name != NULL ? name : "dc1";
}

cJSON *
consul_parse_body(struct exchange *exchange)
{
	struct slice body = buffer_slice(&exchange->body);
	char reason[JSON_WHY_SIZE] = "the request body must be a JSON object";
	cJSON *json = body.size > 0 ? json_read(body, reason) : cJSON_CreateObject();

	if (cJSON_IsNull(json)) {
		cJSON_Delete(json);
		json = cJSON_CreateObject();
	}
	if (cJSON_IsObject(json))
		return json;
	cJSON_Delete(json);
	consul_respond_error(exchange, 400, "Request decode failed: %s", reason);
	return NULL;
}

struct synod_read_options
consul_read_options(const struct exchange *exchange, synod_done *done, void *context)
{
	return (struct synod_read_options){
		.call = {.done = done, .context = context},
		.consistency = exchange_has(exchange, "stale") ? SYNOD_LOCAL : SYNOD_LINEARIZABLE,
	};
}

bool
consul_reserve_memory(struct user_context *user, size_t *reserved, size_t size)
{
	struct consul_server_state *state = http_server_state(user, &consul_api);

	*reserved += size;
	return atomic_fetch_add(&state->reserved_bytes, size) + size <= RESPONSE_MEMORY_MAX;
}

void
consul_release_memory(struct user_context *user, size_t reserved)
{
	struct consul_server_state *state = http_server_state(user, &consul_api);

	atomic_fetch_sub(&state->reserved_bytes, reserved);
}

static bool
knows_leader(const struct exchange *exchange)
{
	const struct member_client *client = &exchange->user->client;
	const struct readiness *readiness = client->options.readiness;

	if (!exchange_has(exchange, "stale"))
		return true; /* the read was linearizable */
	return (readiness == NULL || readiness_is_in_sync(atomic_load(&readiness->state))) &&
	       (client->synod == NULL || synod_problem(client->synod, NULL, 0) == SYNOD_OK);
}

/* Clients compare X-Consul-LastContact with their own limit, so it is an upper bound. */
static void
set_leader_contact(struct exchange *exchange)
{
	struct consul_server_state *state = http_server_state(exchange->user, &consul_api);
	uint64_t now_ms = user_context_now_ms(exchange->user), seen_ms = now_ms;
	bool has_leader = knows_leader(exchange);

	if (has_leader)
		atomic_store(&state->leader_seen_ms, now_ms);
	else
		seen_ms = atomic_load(&state->leader_seen_ms);
	exchange_field(exchange, "X-Consul-KnownLeader", has_leader ? "true" : "false");
	exchange_field_number(exchange, "X-Consul-LastContact",
	                      now_ms > seen_ms ? now_ms - seen_ms : 0);
}

void
consul_set_index(struct exchange *exchange, uint64_t revision)
{
	exchange_field_number(exchange, "X-Consul-Index", revision > 0 ? revision : 1);
	set_leader_contact(exchange);
}

void
consul_respond(struct exchange *exchange, uint64_t revision, struct json_writer *writer)
{
	consul_set_index(exchange, revision);
	exchange_answer_json(exchange, 200, writer);
}

void
consul_respond_json(struct exchange *exchange, uint64_t revision, cJSON *json)
{
	char *text = json_to_text(json);

	cJSON_Delete(json);
	consul_set_index(exchange, revision);
	exchange_answer(exchange, 200, "application/json", slice_of(text));
	cJSON_free(text);
}

void
consul_respond_bool(struct exchange *exchange, bool value)
{
	exchange_answer(exchange, 200, "application/json", slice_of(value ? "true" : "false"));
}

void
consul_respond_not_found(struct exchange *exchange, uint64_t revision)
{
	consul_set_index(exchange, revision);
	exchange_answer(exchange, 404, NULL, (struct slice){NULL, 0});
}

void
consul_respond_error(struct exchange *exchange, unsigned status, const char *format, ...)
{
	char text[FAILURE_SIZE + 300];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(text, sizeof text, format, arguments);
	va_end(arguments);
	exchange_answer(exchange, status, "text/plain; charset=utf-8", slice_of(text));
}
