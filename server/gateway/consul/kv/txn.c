/* /v1/txn, and its KV operations.  A transaction that only reads is not logged. */
#include "server/gateway/consul/kv/txn.h"

#include <string.h>

#include "client/record/json_access.h"
#include "server/gateway/consul/kv/txn_request.h"
#include "shared/base/check.h"
#include "shared/protocol/protocol.h"

bool
txn_is_of_key(const cJSON *item)
{
	return !cJSON_IsObject(item) || !json_is_absent(consul_json_field(item, "KV"));
}

/* Return the position in the body of the KV operation with this INDEX. */
static uint32_t
position_of(const struct kv_call *call, uint32_t index)
{
	uint32_t position = 0;

	for (const cJSON *item = call->json->child; !txn_is_of_key(item) || index-- > 0;
	     item = item->next)
		position++;
	return position;
}

/* ---- responses ---- */

void
txn_write_error(struct json_writer *writer, uint32_t position, struct slice text)
{
	json_open(writer, NULL, '{');
	json_number(writer, "OpIndex", position);
	json_string_slice(writer, "What", text);
	json_close(writer, '}');
}

static void
write_error(struct json_writer *writer, uint32_t position, struct buffer *text)
{
	CHECK(!text->failed);
	txn_write_error(writer, position, buffer_slice(text));
	buffer_fini(text);
}

static void
write_item(struct json_writer *writer, const struct kv_call *call, const struct kv_entry *entry)
{
	struct buffer text = BUFFER_EMPTY;
	uint32_t position;

	CHECK(entry->operation < call->request.count);

	if (entry->failure == KV_SUCCEEDED) {
		json_open(writer, NULL, '{');
		kv_write_entry(writer, "KV", entry);
		json_close(writer, '}');
		return;
	}
	position = position_of(call, entry->operation);
	kv_explain_failure(&text, &call->operations[entry->operation],
	                   txn_string(cJSON_GetArrayItem(call->json, (int)position), "Session"),
	                   entry);
	write_error(writer, position, &text);
}

void
txn_begin_response(struct json_writer *writer, bool has_failed)
{
	json_open(writer, NULL, '{');
	if (has_failed)
		json_string(writer, "Results", NULL);
	json_open(writer, has_failed ? "Errors" : "Results", '[');
}

void
txn_end_response(struct exchange *exchange, struct json_writer *writer, bool has_failed,
                 bool writes, uint64_t revision)
{
	json_close(writer, ']');
	if (!has_failed)
		json_string(writer, "Errors", NULL);
	if (!writes) { /* Consul's metadata of a query */
		json_number(writer, "Index", 0);
		json_number(writer, "LastContact", 0);
		json_bool(writer, "KnownLeader", true);
		json_string(writer, "ConsistencyLevel", "");
	}
	json_close(writer, '}');
	consul_set_index(exchange, revision);
	exchange_answer_json(exchange, has_failed ? 409 : 200, writer);
}

/* Return the texts of the results in ENTRIES by position.  A write has at most one. */
static cJSON *
results_by_position(const struct kv_call *call, struct kv_result *result)
{
	cJSON *texts = cJSON_CreateArray();
	struct kv_entry entry;

	while (kv_entry_next(&result->entries, &entry)) {
		struct json_writer writer = {0};

		write_item(&writer, call, &entry);
		buffer_append(&writer.text, "", 1);
		CHECK(!writer.text.failed);
		while ((uint32_t)cJSON_GetArraySize(texts) < position_of(call, entry.operation))
			cJSON_AddItemToArray(texts, cJSON_CreateNull());
		cJSON_AddItemToArray(texts, cJSON_CreateString((const char *)writer.text.bytes));
		buffer_fini(&writer.text);
	}
	return texts;
}

static void
on_done(struct kv_call *call, struct kv_result *result, uint64_t revision)
{
	struct kv_result unread = *result;
	struct json_writer writer = {0};
	struct kv_entry entry;
	bool has_entry = kv_entry_next(&result->entries, &entry);
	bool has_failed = has_entry && entry.failure != KV_SUCCEEDED;

	if (!has_failed && txn_has_catalog_operations(call->json)) {
		txn_run_catalog(call->exchange, results_by_position(call, &unread));
		return;
	}
	txn_begin_response(&writer, has_failed);
	for (; has_entry; has_entry = kv_entry_next(&result->entries, &entry))
		write_item(&writer, call, &entry);
	txn_end_response(call->exchange, &writer, has_failed, kv_call_writes(call), revision);
}

/* ---- requests ---- */

static void
reject_operation(struct kv_call *call, uint32_t position, enum txn_problem problem)
{
	const char *reason = problem == TXN_UNKNOWN_VERB
	                             ? "unknown KV verb "
	                             : "a transaction with Node, Service or Check operations can "
	                               "only set and delete keys: use a separate one for the verb ";
	struct json_writer writer = {0};
	struct buffer text = BUFFER_EMPTY;

	buffer_append(&text, reason, strlen(reason));
	kv_append_quoted(
		&text, slice_of(txn_string(cJSON_GetArrayItem(call->json, (int)position), "Verb")));
	txn_begin_response(&writer, true);
	write_error(&writer, position, &text);
	txn_end_response(call->exchange, &writer, true, kv_call_writes(call), 0);
}

/* Fill in the operations of CALL.  If one is invalid, respond and return false. */
static bool
parse_operations(struct kv_call *call)
{
	bool is_mixed = txn_has_catalog_operations(call->json);
	enum txn_problem first_problem = TXN_VALID;
	struct kv_operation *operation = call->operations;
	uint8_t *values = call->values;
	uint32_t first = 0, i = 0;

	for (const cJSON *item = call->json->child; item != NULL; item = item->next, i++) {
		enum txn_problem problem;
		const char *field;

		if (!txn_is_of_key(item))
			continue;
		problem = txn_parse_operation(item, operation, &values, &field);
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
		if (problem == TXN_VALID && is_mixed && operation->verb != KV_SET &&
		    operation->verb != KV_DELETE)
			problem = TXN_NOT_ALONE;
		if (first_problem == TXN_VALID) {
			first_problem = problem;
			first = i;
		}
		operation++;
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

static void
run_keys(struct exchange *exchange, cJSON *json)
{
	uint32_t count = 0;
	struct kv_call *call;

	for (const cJSON *item = json->child; item != NULL; item = item->next)
		count += txn_is_of_key(item);
	call = kv_call_new(exchange, count, consul_txn, on_done);
	call->json = json;
	call->values = check_malloc(exchange->body.size);
	if (parse_operations(call))
		kv_call_start(call);
	else
		kv_call_free(call);
}

void
txn_run_keys(struct exchange *exchange)
{
	cJSON *json = parse_body(exchange);

	if (json != NULL)
		run_keys(exchange, json);
}

void
consul_txn(struct exchange *exchange)
{
	cJSON *json = parse_body(exchange);

	if (json == NULL)
		return;
	if (txn_has_catalog_operations(json)) {
		cJSON_Delete(json);
		txn_run_catalog(exchange, NULL);
	} else {
		run_keys(exchange, json);
	}
}
