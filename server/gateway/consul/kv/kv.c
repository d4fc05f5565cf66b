/* /v1/kv: get, put and delete of a key, or of the keys that start with a prefix. */
#include "server/gateway/consul/kv/kv.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/consul/blocking_query.h"
#include "server/gateway/http/percent.h"
#include "shared/base/check.h"
#include "shared/protocol/protocol.h"

/* Return a call with one operation on the request's key.  If that is missing, respond and return
 * NULL. */
static struct kv_call *
new_call(struct exchange *exchange, enum kv_verb verb, kv_call_done *done)
{
	const char *key = consul_path_suffix(exchange);
	struct kv_call *call;

	if (key[0] == '\0' && verb != KV_GET_TREE && verb != KV_DELETE_TREE) {
		consul_respond_error(exchange, 400, "Missing key name");
		return NULL;
	}
	call = kv_call_new(exchange, 1, consul_kv_get, done);
	call->operations[0] = (struct kv_operation){.verb = verb, .key = slice_of(key)};
	return call;
}

static void
respond_text(struct exchange *exchange, unsigned status, struct buffer *text)
{
	CHECK(!text->failed);
	exchange_answer_text(exchange, status, "text/plain; charset=utf-8", text);
}

/* ---- reading ---- */

static void
respond_entries(struct kv_call *call, struct kv_result *result, struct kv_entry *entry,
                bool has_entry)
{
	struct json_writer writer = {0};

	/* This is enough unless the values are very short, and saves copying a growing text. */
	buffer_reserve(&writer.text, 2 * (size_t)(result->entries.end - result->entries.at));
	json_open(&writer, NULL, '[');
	for (; has_entry; has_entry = kv_entry_next(&result->entries, entry)) {
		if (call->request.keys_only)
			json_string_slice(&writer, NULL, entry->key);
		else
			kv_write_entry(&writer, NULL, entry);
	}
	json_close(&writer, ']');
	consul_respond(call->exchange, result->index, &writer);
}

static void start_read(struct exchange *exchange, uint64_t known_index);

static void
on_read(struct kv_call *call, struct kv_result *result, uint64_t revision)
{
	struct exchange *exchange = call->exchange;
	const struct kv_operation *operation = &call->operations[0];
	struct kv_entry entry;
	bool has_entry = kv_entry_next(&result->entries, &entry) && entry.failure == KV_SUCCEEDED;
	bool is_empty = result->index == KV_INDEX_STILL_EMPTY;

	exchange->blocking.watch = is_empty ? watch_missing_keys : watch_keys;
	if (blocking_query_wait(exchange, result->index, revision))
		return;
	/* The entries were omitted, but the request no longer waits. */
	if (call->request.known_index > 0 && result->index <= call->request.known_index) {
		start_read(exchange, 0);
		return;
	}
	if (!has_entry && (!call->request.keys_only || operation->key.size > 0)) {
		consul_respond_not_found(exchange, result->index);
	} else if (operation->verb == KV_GET && exchange_has(exchange, "raw")) {
		consul_set_index(exchange, result->index);
		exchange_answer(exchange, 200, "text/plain; charset=utf-8", entry.value);
	} else {
		respond_entries(call, result, &entry, has_entry);
	}
}

static void
start_read(struct exchange *exchange, uint64_t known_index)
{
	bool keys_only = exchange_has(exchange, "keys");
	bool is_prefix = keys_only || exchange_has(exchange, "recurse");
	const char *separator = exchange_parameter(exchange, "separator");
	struct kv_call *call = new_call(exchange, is_prefix ? KV_GET_TREE : KV_GET, on_read);

	if (call == NULL)
		return;
	if (separator == NULL)
		separator = exchange_parameter(exchange, "seperator"); /* Consul's old spelling */
	call->request.keys_only = keys_only;
	call->request.separator = slice_of(separator != NULL ? separator : "");
	call->request.known_index = known_index;
	kv_call_start(call);
}

void
consul_kv_get(struct exchange *exchange)
{
	exchange->repeat = consul_kv_get;
	start_read(exchange, blocking_query_index(exchange));
}

/* ---- writing ---- */

static const char *
session_parameter(const struct exchange *exchange)
{
	const char *id = exchange_parameter(exchange, "acquire");

	return id != NULL ? id : exchange_parameter(exchange, "release");
}

static void
on_written(struct kv_call *call, struct kv_result *result, uint64_t revision)
{
	struct buffer text = BUFFER_EMPTY;
	struct kv_entry entry;
	bool has_failed = kv_entry_next(&result->entries, &entry) && entry.failure != KV_SUCCEEDED;

	(void)revision;
	if (!has_failed || entry.failure != KV_NO_SESSION) {
		consul_respond_bool(call->exchange, !has_failed);
		return;
	}
	kv_explain_failure(&text, &call->operations[0], session_parameter(call->exchange), &entry);
	respond_text(call->exchange, 500, &text);
}

/* Parse the optional parameter NAME.  If it is invalid, respond as Consul does and return false. */
static bool
parse_number(struct exchange *exchange, const char *name, uint64_t *number)
{
	const char *text = exchange_parameter(exchange, name);
	struct buffer quoted = BUFFER_EMPTY;
	bool is_number;

	if (text == NULL)
		return true;
	is_number = text[0] != '\0' && strspn(text, "0123456789") == strlen(text);
	errno = 0;
	*number = strtoull(text, NULL, 10);
	if (is_number && errno == 0)
		return true;
	kv_append_quoted(&quoted, slice_of(text));
	CHECK(!quoted.failed);
	consul_respond_error(exchange, 500, "strconv.ParseUint: parsing %.*s: %s", (int)quoted.size,
	                     (const char *)quoted.bytes,
	                     is_number ? "value out of range" : "invalid syntax");
	buffer_fini(&quoted);
	return false;
}

/* Append TEXT as it appears in a URL's query. */
static void
append_escaped(struct buffer *out, const char *text)
{
	size_t at = out->size;

	percent_encode(out, slice_of(text), "-._~ ");
	for (; at < out->size; at++)
		if (out->bytes[at] == ' ')
			out->bytes[at] = '+';
}

/* If the request has more than one of the parameters NAMES, respond and return true. */
static bool
has_conflict(struct exchange *exchange, const char *const *names)
{
	static const char *const shown[] = {"acquire", "cas", "flags", "recurse", "release"};
	struct buffer text = BUFFER_EMPTY;
	unsigned count = 0;

	for (; *names != NULL; names++)
		count += exchange_has(exchange, *names);
	if (count < 2)
		return false;
	for (size_t i = 0; i < sizeof shown / sizeof shown[0]; i++) {
		const char *value = exchange_parameter(exchange, shown[i]);
		const char *before = text.size == 0 ? "Conflicting flags: " : "&";

		if (value == NULL)
			continue;
		buffer_append(&text, before, strlen(before));
		append_escaped(&text, shown[i]);
		buffer_append(&text, "=", 1);
		append_escaped(&text, value);
	}
	respond_text(exchange, 400, &text);
	return true;
}

static bool
is_too_large(struct exchange *exchange)
{
	if (exchange->body.size <= DATA_SIZE_MAX)
		return false;
	consul_respond_error(exchange, 413, "Request body(%zu bytes) too large, max size: %u bytes",
	                     exchange->body.size, DATA_SIZE_MAX);
	return true;
}

void
consul_kv_put(struct exchange *exchange)
{
	static const char *const exclusive[] = {"cas", "acquire", "release", NULL};
	const char *session = session_parameter(exchange);
	struct kv_call *call = new_call(exchange, KV_SET, on_written);
	struct kv_operation *operation;

	if (call == NULL)
		return;
	operation = &call->operations[0];
	operation->value = buffer_slice(&exchange->body);
	operation->has_index = exchange_has(exchange, "cas");
	if (session != NULL) {
		operation->verb = exchange_has(exchange, "acquire") ? KV_LOCK : KV_UNLOCK;
		operation->session = kv_session_of(session);
	}
	if (!has_conflict(exchange, exclusive) &&
	    parse_number(exchange, "flags", &operation->flags) &&
	    parse_number(exchange, "cas", &operation->index) && !is_too_large(exchange))
		kv_call_start(call);
	else
		kv_call_free(call);
}

void
consul_kv_delete(struct exchange *exchange)
{
	static const char *const exclusive[] = {"recurse", "cas", NULL};
	enum kv_verb verb = exchange_has(exchange, "recurse") ? KV_DELETE_TREE : KV_DELETE;
	struct kv_call *call =
		has_conflict(exchange, exclusive) ? NULL : new_call(exchange, verb, on_written);

	if (call == NULL)
		return;
	call->operations[0].has_index = exchange_has(exchange, "cas");
	if (parse_number(exchange, "cas", &call->operations[0].index))
		kv_call_start(call);
	else
		kv_call_free(call);
}
