/* /v1/txn: KV transactions, such as [{"KV": {"Verb": "set", "Key": "a", "Value": "aGk="}}]. */
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/consul/kv_txn.h"
#include "server/gateway/http/json.h"
#include "shared/base/check.h"

static const struct {
	const char *name;
	enum kv_verb verb;
	bool has_index;
} verbs[] = {
	{"set", KV_SET, false},
	{"cas", KV_SET, true},
	{"lock", KV_LOCK, false},
	{"unlock", KV_UNLOCK, false},
	{"delete", KV_DELETE, false},
	{"delete-cas", KV_DELETE, true},
	{"get", KV_GET, false},
	{"get-or-empty", KV_GET_OR_EMPTY, false},
	{"check-index", KV_CHECK_INDEX, true},
	{"check-session", KV_CHECK_SESSION, false},
	{"check-not-exists", KV_CHECK_NOT_EXISTS, false},
};

/* ---- responses ---- */

static void
add_result(struct json_writer *writer, const struct kv_op *op)
{
	const struct key_state *state = &op->state;
	struct kv_entry entry = {.key = op->key, .value = op->value};

	if (op->verb == KV_DELETE || op->verb == KV_CHECK_NOT_EXISTS)
		return;
	entry.flags = op->verb <= KV_UNLOCK ? op->flags : state->flags;
	entry.lock_index = state->lock_index + (op->verb == KV_LOCK && state->held_by == 0);
	entry.session = op->verb == KV_LOCK     ? op->session
	                : op->verb == KV_UNLOCK ? 0
	                                        : state->held_by;
	entry.created = state->created;
	entry.modified = state->modified;
	json_open(writer, NULL, '{');
	kv_write_entry(writer, "KV", &entry);
	json_close(writer, '}');
}

static void
add_errors(struct json_writer *writer, const struct kv_txn *txn)
{
	for (size_t i = 0; i < txn->count; i++) {
		if (txn->ops[i].reason[0] == '\0')
			continue;
		json_open(writer, NULL, '{');
		json_number(writer, "OpIndex", i);
		json_string(writer, "What", txn->ops[i].reason);
		json_close(writer, '}');
	}
}

static void
on_done(struct kv_txn *txn, uint64_t revision, bool is_committed)
{
	struct json_writer writer = {0};

	json_open(&writer, NULL, '{');
	if (is_committed) {
		json_open(&writer, "Results", '[');
		for (size_t i = 0; i < txn->count; i++)
			add_result(&writer, &txn->ops[i]);
		json_close(&writer, ']');
		json_string(&writer, "Errors", NULL);
	} else {
		json_string(&writer, "Results", NULL);
		json_open(&writer, "Errors", '[');
		add_errors(&writer, txn);
		json_close(&writer, ']');
	}
	json_close(&writer, '}');
	consul_set_index(txn->exchange, revision);
	exchange_answer_json(txn->exchange, is_committed ? 200 : 409, &writer);
}

/* ---- requests ---- */

static bool
decode_value(struct kv_txn *txn, struct kv_op *op, const char *text, size_t *used)
{
	size_t size;

	if (sodium_base642bin(txn->data + *used, strlen(text) + 1, text, strlen(text), NULL, &size,
	                      NULL, sodium_base64_VARIANT_ORIGINAL) != 0)
		return false;
	op->data = (struct slice){txn->data + *used, size};
	*used += size;
	return true;
}

static uint64_t
number_field(const cJSON *json, const char *name)
{
	const cJSON *value = cJSON_GetObjectItem(json, name);

	return cJSON_IsNumber(value) && value->valuedouble > 0 && value->valuedouble < 1.8e19
	               ? (uint64_t)value->valuedouble
	               : 0;
}

/* Return NULL on success, or an error message. */
static const char *
parse_op(struct kv_txn *txn, struct kv_op *op, const cJSON *json, size_t *used)
{
	const cJSON *operation = cJSON_GetObjectItem(json, "KV");
	const char *verb = consul_json_string(operation, "Verb");
	const char *session = consul_json_string(operation, "Session");

	if (!cJSON_IsObject(operation))
		return "only KV operations are supported: use {\"KV\": {...}}";
	for (size_t i = 0; i < sizeof verbs / sizeof verbs[0]; i++) {
		if (strcmp(verb, verbs[i].name) != 0)
			continue;
		op->verb = verbs[i].verb;
		op->has_index = verbs[i].has_index;
		op->key = consul_json_string(operation, "Key");
		op->flags = number_field(operation, "Flags");
		op->index = number_field(operation, "Index");
		op->session = consul_session_lease(session);
		if ((op->verb == KV_LOCK || op->verb == KV_UNLOCK) && op->session == 0)
			return "invalid session: no such session exists";
		if (!decode_value(txn, op, consul_json_string(operation, "Value"), used))
			return "Value is not valid base64";
		return NULL;
	}
	return "unknown KV verb: the supported verbs are set, cas, lock, unlock, delete, "
	       "delete-cas, get, get-or-empty, check-index, check-session and check-not-exists";
}

static void
reject_op(struct kv_txn *txn, size_t index, const char *reason)
{
	txn->ops[index].reason[0] = '\0';
	snprintf(txn->ops[index].reason, sizeof txn->ops[index].reason, "%s", reason);
	on_done(txn, 0, false);
	kv_txn_free(txn);
}

void
consul_txn(struct exchange *exchange)
{
	struct slice body = buffer_slice(&exchange->body);
	char parse_error[JSON_WHY_SIZE];
	cJSON *json = json_read(body, parse_error);
	size_t count = (size_t)cJSON_GetArraySize(json), used = 0, i = 0;
	struct kv_txn *txn;
	const char *reason = NULL;
	const cJSON *item;

	if (json == NULL) {
		consul_respond_error(exchange, 400, "Request decode failed: %s", parse_error);
		return;
	}
	if (!cJSON_IsArray(json) || count > KV_OPS_MAX) {
		cJSON_Delete(json);
		consul_respond_error(exchange, count > KV_OPS_MAX ? 413 : 400,
		                     "a transaction must be a JSON array of at most %d operations",
		                     KV_OPS_MAX);
		return;
	}
	txn = kv_txn_new(exchange, count, on_done);
	txn->json = json;
	txn->data = check_malloc(body.size + KV_OPS_MAX);
	cJSON_ArrayForEach(item, json)
	{
		reason = parse_op(txn, &txn->ops[i], item, &used);
		if (reason != NULL)
			break;
		i++;
	}
	if (reason != NULL)
		reject_op(txn, i, reason);
	else
		kv_txn_start(txn);
}
