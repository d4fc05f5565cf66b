/* /v1/kv: get, put and delete of a single key. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/consul/kv_txn.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

/* Metadata nodes sort before the keys below them, so a short listing includes them all. */
#define METADATA_NODES_MAX 16

void
kv_write_entry(struct json_writer *writer, const char *name, const struct kv_entry *entry)
{
	char session[SESSION_ID_SIZE];

	json_open(writer, name, '{');
	json_number(writer, "LockIndex", entry->lock_index);
	json_string(writer, "Key", entry->key);
	json_number(writer, "Flags", entry->flags);
	json_string(writer, "Value",
	            entry->value != NULL && entry->value[0] != '\0' ? entry->value : NULL);
	if (entry->session != 0) {
		consul_session_id(entry->session, session);
		json_string(writer, "Session", session);
	}
	json_number(writer, "CreateIndex", entry->created);
	json_number(writer, "ModifyIndex", entry->modified);
	json_close(writer, '}');
}

/* ---- reading ---- */

/* A key and its metadata are read separately.  The response's index is the lowest revision of
 * those reads, so a blocking query that starts from it misses no change. */
struct lookup {
	struct exchange *exchange;
	char metadata[CONSUL_PATH_SIZE];
	struct kv_entry entry;
	unsigned pending;
	uint64_t revision;
	struct failure failure;
};

static bool
accept_result(struct lookup *lookup, const struct synod_result *result)
{
	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND)
		failure_set(&lookup->failure, result->error, result->message);
	if (lookup->revision == 0 || result->revision < lookup->revision)
		lookup->revision = result->revision;
	return result->error == SYNOD_OK;
}

static void
finish_read(struct lookup *lookup)
{
	struct exchange *exchange = lookup->exchange;
	struct json_writer writer = {0};

	if (--lookup->pending > 0)
		return;
	if (lookup->failure.error != SYNOD_OK) {
		exchange_fail(exchange, lookup->failure.error, lookup->failure.why);
	} else if (lookup->entry.value == NULL) {
		consul_respond_not_found(exchange, lookup->revision);
	} else {
		json_open(&writer, NULL, '[');
		kv_write_entry(&writer, NULL, &lookup->entry);
		json_close(&writer, ']');
		consul_respond(exchange, lookup->revision, &writer);
	}
	free(lookup->entry.value);
	free(lookup);
}

typedef int read_function(struct synod *synod, const char *path,
                          const struct synod_read_options *options, struct synod_result **result);

static void
start_read(struct lookup *lookup, read_function *read, const char *path, synod_done *done)
{
	struct synod_read_options options = consul_read_options(lookup->exchange, done, lookup);
	int error;

	options.with_stat = true;
	options.with_data = read == synod_list;
	options.limit = read == synod_list ? METADATA_NODES_MAX : 0;
	error = read(lookup->exchange->user->client.synod, path, &options, NULL);
	if (error == SYNOD_OK)
		lookup->pending++;
	else
		failure_set(&lookup->failure, error, NULL);
}

static void
on_holder(void *context, const struct synod_result *result)
{
	struct lookup *lookup = context;

	accept_result(lookup, result);
	if (result->child_count > 0)
		lookup->entry.session = result->children[0].stat.owner;
	finish_read(lookup);
}

/* Most keys have no metadata nodes. */
static void
on_metadata(void *context, const struct synod_result *result)
{
	struct lookup *lookup = context;
	char path[CONSUL_PATH_SIZE + 8];

	accept_result(lookup, result);
	for (size_t i = 0; i < result->child_count; i++) {
		const struct synod_node *child = &result->children[i];

		if (strcmp(child->path, "!flags") == 0 && child->data != NULL)
			lookup->entry.flags = strtoull(child->data, NULL, 10);
		if (strcmp(child->path, "!lock") != 0)
			continue;
		lookup->entry.lock_index = child->stat.sequence;
		snprintf(path, sizeof path, "%s/!lock", lookup->metadata);
		if (child->stat.children > 0)
			start_read(lookup, synod_list, path, on_holder);
	}
	finish_read(lookup);
}

static void
on_node(void *context, const struct synod_result *result)
{
	struct lookup *lookup = context;
	const struct synod_node *node = &result->node;

	if (accept_result(lookup, result) && node->data != NULL) {
		lookup->entry.value = consul_base64_encode(node->data, node->size);
		lookup->entry.created = node->stat.created;
		lookup->entry.modified = node->stat.modified;
	}
	finish_read(lookup);
}

static void
on_raw(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	struct slice data = {result->node.data, result->node.size};

	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND) {
		exchange_fail(exchange, result->error, result->message);
	} else if (data.bytes == NULL) {
		consul_respond_not_found(exchange, result->revision);
	} else {
		consul_set_index(exchange, result->revision);
		exchange_answer(exchange, 200, "text/plain; charset=utf-8", data);
	}
}

static void
get_key(struct exchange *exchange, const char *node, const char *metadata)
{
	struct lookup *lookup = check_calloc(1, sizeof *lookup);

	lookup->exchange = exchange;
	lookup->entry.key = consul_path_suffix(exchange);
	lookup->pending = 1; /* released at the end of this function */
	snprintf(lookup->metadata, sizeof lookup->metadata, "%s", metadata);
	start_read(lookup, synod_get, node, on_node);
	start_read(lookup, synod_list, metadata, on_metadata);
	finish_read(lookup);
}

void
consul_kv_get(struct exchange *exchange)
{
	struct synod *synod = exchange_synod(exchange);
	const char *key = consul_path_suffix(exchange);
	struct synod_read_options options = consul_read_options(exchange, on_raw, exchange);
	char node[CONSUL_PATH_SIZE], metadata[CONSUL_PATH_SIZE];
	int error = SYNOD_NO_MEMORY;

	if (exchange_has(exchange, "recurse") || exchange_has(exchange, "keys")) {
		kv_list_prefix(exchange);
	} else if (key[0] == '\0') {
		consul_respond_error(exchange, 400, "Missing key name");
	} else if (!kv_key_paths(key, node, metadata) || kv_key_is_reserved(key) ||
	           path_check(slice_of(node), NULL) != SYNOD_OK) {
		consul_respond_not_found(exchange, 0); /* no such key can exist */
	} else {
		if (synod != NULL && exchange_has(exchange, "raw"))
			error = synod_get(synod, node, &options, NULL);
		else if (synod != NULL)
			get_key(exchange, node, metadata), error = SYNOD_OK;
		if (error != SYNOD_OK)
			exchange_fail(exchange, error, NULL);
	}
}

/* ---- writing ---- */

static void
on_written(struct kv_txn *txn, uint64_t revision, bool is_committed)
{
	const struct kv_op *op = &txn->ops[0];

	(void)revision;
	if (op->is_invalid)
		consul_respond_error(txn->exchange, 500, "%s", op->reason);
	else
		consul_respond_bool(txn->exchange, is_committed);
}

/* Parse the optional parameter NAME.  If it is invalid, respond and return false. */
static bool
parse_number(struct exchange *exchange, const char *name, uint64_t *number)
{
	const char *text = exchange_parameter(exchange, name);
	char *end;

	if (text == NULL)
		return true;
	*number = strtoull(text, &end, 10);
	if (text[0] >= '0' && text[0] <= '9' && *end == '\0')
		return true;
	consul_respond_error(exchange, 400, "%s must be a non-negative integer", name);
	return false;
}

static bool
parse_session(struct exchange *exchange, const char *name, enum kv_verb verb, struct kv_op *op)
{
	const char *text = exchange_parameter(exchange, name);

	if (text == NULL)
		return true;
	op->verb = verb;
	op->session = consul_session_lease(text);
	if (op->session != 0)
		return true;
	consul_respond_error(exchange, 500,
	                     "invalid session \"%.60s\": create one with PUT /v1/session/create",
	                     text);
	return false;
}

static void
write_key(struct exchange *exchange, enum kv_verb verb)
{
	struct kv_txn *txn = kv_txn_new(exchange, 1, on_written);
	struct kv_op *op = &txn->ops[0];

	op->verb = verb;
	op->key = consul_path_suffix(exchange);
	op->data = buffer_slice(&exchange->body);
	op->has_index = exchange_has(exchange, "cas");
	if (parse_number(exchange, "flags", &op->flags) &&
	    parse_number(exchange, "cas", &op->index) &&
	    parse_session(exchange, "acquire", KV_LOCK, op) &&
	    parse_session(exchange, "release", KV_UNLOCK, op))
		kv_txn_start(txn);
	else
		kv_txn_free(txn);
}

void
consul_kv_put(struct exchange *exchange)
{
	write_key(exchange, KV_SET);
}

void
consul_kv_delete(struct exchange *exchange)
{
	if (exchange_has(exchange, "recurse"))
		kv_delete_prefix(exchange);
	else
		write_key(exchange, KV_DELETE);
}
