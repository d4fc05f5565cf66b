/* /v1/sessions: lists and ends sessions and leases. */
#include <string.h>

#include "client/json/ensemble.h"
#include "server/gateway/rest/rest.h"

#define OWNERS_TIMEOUT_MS 1000

static int
write_sessions(const struct exchange *exchange, struct json_writer *json)
{
	struct synod *synod = exchange->user->client.synod;
	struct synod_owners *owners;
	int error = synod_owners(synod, OWNERS_TIMEOUT_MS, &owners);

	if (error != SYNOD_OK)
		return error;
	json_open(json, NULL, '[');
	for (size_t i = 0; i < owners->owner_count; i++) {
		json_open(json, NULL, '{');
		json_owner(json, &owners->owners[i]);
		json_close(json, '}');
	}
	json_close(json, ']');
	synod_owners_free(owners);
	return SYNOD_OK;
}

static void
on_owned(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	struct json_writer json = {0};

	if (result->error != SYNOD_OK) {
		exchange_fail(exchange, result->error, result->message);
		return;
	}
	json_open(&json, NULL, '{');
	json_number(&json, "revision", result->revision);
	json_child_names(&json, "nodes", result);
	json_bool(&json, "more", result->more);
	json_close(&json, '}');
	exchange_answer_json(exchange, 200, &json);
}

void
sessions_get(struct exchange *exchange)
{
	struct synod_read_options options = {.call = {.done = on_owned, .context = exchange},
	                                     .limit = LIST_LIMIT_DEFAULT};
	struct synod *synod;
	uint64_t id;
	int error = SYNOD_NO_MEMORY;

	if (exchange->path[0] == '\0' || strcmp(exchange->path, "/") == 0) {
		worker_run_blocking(exchange, WORKER_LEADER, sessions_get, NULL, write_sessions);
		return;
	}
	if (!exchange_id(exchange, &id) || !request_read_options(exchange, &options))
		return;
	synod = exchange_synod(exchange);
	if (synod != NULL)
		error = synod_owned(synod, id, &options, NULL);
	if (error != SYNOD_OK)
		exchange_fail(exchange, error, NULL);
}

static void
on_ended(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	struct json_writer json = {0};

	if (request_has_failed(exchange, result))
		return;
	json_open(&json, NULL, '{');
	json_number(&json, "revision", result->revision);
	json_number(&json, "deleted", result->deleted);
	json_close(&json, '}');
	exchange_answer_json(exchange, 200, &json);
}

static void
end_owner(struct exchange *exchange, bool is_lease)
{
	const struct synod_call call = {.done = on_ended, .context = exchange};
	struct synod *synod = exchange_synod(exchange);
	int error = SYNOD_NO_MEMORY;
	uint64_t id;

	if (!exchange_id(exchange, &id))
		return;
	if (synod != NULL)
		error = (is_lease ? synod_lease_revoke : synod_session_end)(synod, id, &call, NULL);
	if (error != SYNOD_OK)
		exchange_fail(exchange, error, NULL);
}

void
sessions_delete(struct exchange *exchange)
{
	end_owner(exchange, false);
}

void
leases_delete(struct exchange *exchange)
{
	end_owner(exchange, true);
}
