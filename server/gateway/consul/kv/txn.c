/* /v1/txn: KV transactions.  One that only reads is not logged. */
#include <string.h>

#include "server/gateway/consul/kv/txn_request.h"
#include "shared/base/check.h"
#include "shared/protocol/protocol.h"

/* ---- responses ---- */

static void
write_error(struct json_writer *writer, uint32_t position, struct buffer *text)
{
	CHECK(!text->failed);
	json_open(writer, NULL, '{');
	json_number(writer, "OpIndex", position);
	json_string_slice(writer, "What", buffer_slice(text));
	json_close(writer, '}');
	buffer_fini(text);
}

static void
write_item(struct json_writer *writer, const struct kv_call *call, const struct kv_entry *entry)
{
	struct buffer text = BUFFER_EMPTY;

	CHECK(entry->operation < call->request.count);

	if (entry->failure == KV_SUCCEEDED) {
		json_open(writer, NULL, '{');
		kv_write_entry(writer, "KV", entry);
		json_close(writer, '}');
		return;
	}
	kv_explain_failure(
		&text, &call->operations[entry->operation],
		txn_string(cJSON_GetArrayItem(call->json, (int)entry->operation), "Session"),
		entry);
	write_error(writer, entry->operation, &text);
}

/* Begin the list of results, or of errors. */
static void
begin_response(struct json_writer *writer, bool has_failed)
{
	json_open(writer, NULL, '{');
	if (has_failed)
		json_string(writer, "Results", NULL);
	json_open(writer, has_failed ? "Errors" : "Results", '[');
}

static void
end_response(struct kv_call *call, struct json_writer *writer, bool has_failed, uint64_t revision)
{
	json_close(writer, ']');
	if (!has_failed)
		json_string(writer, "Errors", NULL);
	if (!kv_call_writes(call)) { /* Consul's metadata of a query */
		json_number(writer, "Index", 0);
		json_number(writer, "LastContact", 0);
		json_bool(writer, "KnownLeader", true);
		json_string(writer, "ConsistencyLevel", "");
	}
	json_close(writer, '}');
	consul_set_index(call->exchange, revision);
	exchange_answer_json(call->exchange, has_failed ? 409 : 200, writer);
}

static void
on_done(struct kv_call *call, struct kv_result *result, uint64_t revision)
{
	struct json_writer writer = {0};
	struct kv_entry entry;
	bool has_entry = kv_entry_next(&result->entries, &entry);
	bool has_failed = has_entry && entry.failure != KV_SUCCEEDED;

	begin_response(&writer, has_failed);
	for (; has_entry; has_entry = kv_entry_next(&result->entries, &entry))
		write_item(&writer, call, &entry);
	end_response(call, &writer, has_failed, revision);
}

/* ---- requests ---- */

static void
reject_operation(struct kv_call *call, uint32_t position, enum txn_problem problem)
{
	const char *reason = problem == TXN_UNKNOWN_VERB
	                             ? "unknown KV verb "
	                             : "only KV operations are supported: register nodes, services "
	                               "and checks with /v1/catalog/register";
	struct json_writer writer = {0};
	struct buffer text = BUFFER_EMPTY;

	buffer_append(&text, reason, strlen(reason));
	if (problem == TXN_UNKNOWN_VERB)
		kv_append_quoted(&text,
		                 slice_of(txn_string(cJSON_GetArrayItem(call->json, (int)position),
		                                     "Verb")));
	begin_response(&writer, true);
	write_error(&writer, position, &text);
	end_response(call, &writer, true, 0);
}

/* Fill in the operations of CALL.  If one is invalid, respond and return false. */
static bool
parse_operations(struct kv_call *call)
{
	enum txn_problem first_problem = TXN_VALID;
	const cJSON *item = call->json->child;
	uint8_t *values = call->values;
	uint32_t first = 0;

	for (uint32_t i = 0; i < call->request.count; i++, item = item->next) {
		struct kv_operation *operation = &call->operations[i];
		const char *field;
		enum txn_problem problem = txn_parse_operation(item, operation, &values, &field);

		if (problem == TXN_MALFORMED) {
			consul_respond_error(call->exchange, 400,
			                     "Failed to parse body: invalid %s in operation %u",
			                     field, i);
			return false;
		}
		if (operation->value.size > DATA_SIZE_MAX) {
			consul_respond_error(call->exchange, 413,
			                     "Value of operation %u is too large (%zu > %u bytes)",
			                     i, operation->value.size, DATA_SIZE_MAX);
			return false;
		}
		if (first_problem == TXN_VALID) {
			first_problem = problem;
			first = i;
		}
	}
	if (first_problem != TXN_VALID)
		reject_operation(call, first, first_problem);
	return first_problem == TXN_VALID;
}

/* Parse the body.  If it is not a list of operations, respond and return NULL. */
static cJSON *
parse_body(struct exchange *exchange)
{
	char why[JSON_WHY_SIZE] = "a transaction must be a JSON array";
	cJSON *json = txn_read_json(buffer_slice(&exchange->body), why);

	if (!cJSON_IsArray(json) && !cJSON_IsNull(json))
		consul_respond_error(exchange, 400, "Failed to parse body: %s",
		                     exchange->body.size > 0 ? why : "EOF");
	else if (cJSON_GetArraySize(json) > KV_OPS_MAX)
		consul_respond_error(exchange, 413,
		                     "Transaction contains too many operations (%d > %d)",
		                     cJSON_GetArraySize(json), KV_OPS_MAX);
	else
		return json;
	cJSON_Delete(json);
	return NULL;
}

void
consul_txn(struct exchange *exchange)
{
	cJSON *json = parse_body(exchange);
	struct kv_call *call;

	if (json == NULL)
		return;
	call = kv_call_new(exchange, (uint32_t)cJSON_GetArraySize(json), consul_txn, on_done);
	call->json = json;
	call->values = check_malloc(exchange->body.size);
	if (parse_operations(call))
		kv_call_start(call);
	else
		kv_call_free(call);
}
