/* DELETE /v1/kv with ?recurse below feature level 2: deletes the keys that start with a prefix. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/consul/legacy/kv.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/protocol.h"

/* The matching keys are deleted first, then their metadata, in batches of one transaction each. */
struct deletion {
	struct exchange *exchange;
	struct kv_call *call;
	bool in_metadata;   /* the keys are deleted, and their metadata is next */
	bool is_last_batch; /* of the current tree */
	uint64_t revision;  /* of the last delete in the current tree, or 0 */
};

static void list_batch(struct deletion *deletion);
static void finish_tree(struct deletion *deletion);

static void
succeed(struct kv_call *call)
{
	struct buffer result = BUFFER_EMPTY;

	kv_result_encode(&result, &(struct kv_result){0});
	CHECK(!result.failed);
	kv_call_finish(call, buffer_slice(&result), 0);
	buffer_fini(&result);
}

static void
on_deleted(void *context, const struct synod_result *result)
{
	struct deletion *deletion = context;

	if (result->error == SYNOD_OK)
		deletion->revision = result->revision;
	/* SYNOD_NOT_FOUND means that another client deleted some of the batch. */
	if (result->error == SYNOD_OK || result->error == SYNOD_NOT_FOUND) {
		if (deletion->is_last_batch)
			finish_tree(deletion);
		else
			list_batch(deletion);
		return;
	}
	kv_call_fail_legacy(deletion->call, result->error, result->message);
	free(deletion);
}

static bool
should_delete(const struct deletion *deletion, const char *name)
{
	const char *prefix = consul_path_suffix(deletion->exchange);
	size_t parent_size = kv_parent_size(prefix);
	const char *begin = prefix + parent_size + (parent_size > 0);

	if (strncmp(name, begin, strlen(begin)) != 0)
		return false;
	if (!deletion->in_metadata)
		return parent_size > 0 || !kv_key_is_reserved(name);
	/* The prefix "a/" does not match the key "a", whose metadata has the same parent. */
	return name[0] != '!' || strcmp(name, "!folder") == 0;
}

static void
parent_path(const struct deletion *deletion, char path[CONSUL_PATH_SIZE])
{
	const char *prefix = consul_path_suffix(deletion->exchange);
	size_t parent_size = kv_parent_size(prefix);

	snprintf(path, CONSUL_PATH_SIZE, "%s%s%.*s", deletion->in_metadata ? KV_METADATA_PATH : "",
	         parent_size > 0 || !deletion->in_metadata ? "/" : "", (int)parent_size, prefix);
}

static void
finish_tree(struct deletion *deletion)
{
	char path[CONSUL_PATH_SIZE];

	if (deletion->revision != 0 && kv_parent_size(consul_path_suffix(deletion->exchange)) > 0) {
		parent_path(deletion, path);
		memcpy(path + strlen(path), "/", sizeof "/"); /* prune from this node upward */
		kv_prune_parents(deletion->exchange->user, path, deletion->revision);
	}
	if (!deletion->in_metadata) {
		deletion->in_metadata = true;
		deletion->is_last_batch = false;
		deletion->revision = 0;
		list_batch(deletion);
		return;
	}
	succeed(deletion->call);
	free(deletion);
}

static void
delete_children(struct deletion *deletion, const struct synod_result *result)
{
	struct synod_write_options recursive = {.recursive = true};
	struct synod_write_options options = {.call = {.done = on_deleted, .context = deletion}};
	struct synod_operation operations[TXN_OPERATIONS_LEGACY_MAX];
	struct synod_transaction transaction = {.then_operations = operations};
	char(*paths)[CONSUL_PATH_SIZE + SHORT_PATH_COMPONENT_MAX] =
		check_malloc(sizeof *paths * TXN_OPERATIONS_LEGACY_MAX);
	char parent_size[CONSUL_PATH_SIZE];
	size_t count = 0;
	int error = result->error == SYNOD_NOT_FOUND ? SYNOD_OK : result->error;

	parent_path(deletion, parent_size);
	for (size_t i = 0; i < result->child_count && count < TXN_OPERATIONS_LEGACY_MAX; i++) {
		if (!should_delete(deletion, result->children[i].path))
			continue;
		snprintf(paths[count], sizeof *paths, "%s/%s",
		         parent_size[1] != '\0' ? parent_size : "", result->children[i].path);
		operations[count] = (struct synod_operation){
			.op = SYNOD_OP_DELETE, .path = paths[count], .write = &recursive};
		count++;
	}
	transaction.then_count = count;
	if (error == SYNOD_OK && count > 0)
		error = synod_txn(deletion->exchange->user->client.synod, &transaction, &options,
		                  NULL);
	free(paths);
	if (error != SYNOD_OK) {
		kv_call_fail_legacy(deletion->call, error,
		                    error == result->error ? result->message : NULL);
		free(deletion);
	} else if (count == 0) {
		finish_tree(deletion);
	}
}

/* If the user may not list the parent, the prefix selects only the node with that exact name. */
static void
on_listed(void *context, const struct synod_result *result)
{
	struct deletion *deletion = context;
	const char *prefix = consul_path_suffix(deletion->exchange);
	size_t parent_size = kv_parent_size(prefix);
	struct synod_node only = {.path = prefix + parent_size + (parent_size > 0)};

	deletion->is_last_batch = result->error == SYNOD_DENIED && only.path[0] != '\0';
	if (deletion->is_last_batch)
		delete_children(deletion,
		                &(struct synod_result){.children = &only, .child_count = 1});
	else
		delete_children(deletion, result);
}

static void
list_batch(struct deletion *deletion)
{
	struct synod *synod = exchange_synod(deletion->exchange);
	struct synod_read_options options = {.call = {.done = on_listed, .context = deletion}};
	const char *prefix = consul_path_suffix(deletion->exchange);
	size_t parent_size = kv_parent_size(prefix);
	const char *begin = prefix + parent_size + (parent_size > 0);
	char path[CONSUL_PATH_SIZE], before[SHORT_PATH_COMPONENT_MAX + 8];
	int error = SYNOD_NO_MEMORY;

	parent_path(deletion, path);
	/* The matching names come first, apart from a few metadata nodes. */
	if (kv_name_before(begin, before, SHORT_PATH_COMPONENT_MAX))
		options.after = before;
	if (options.after != NULL || begin[0] == '\0')
		options.limit = TXN_OPERATIONS_LEGACY_MAX + 10;
	if (synod != NULL)
		error = synod_list(synod, path, &options, NULL);
	if (error == SYNOD_OK)
		return;
	kv_call_fail_legacy(deletion->call, error, NULL);
	free(deletion);
}

void
kv_legacy_delete_tree(struct kv_call *call)
{
	struct exchange *exchange = call->exchange;
	const char *prefix = consul_path_suffix(exchange);
	struct deletion *deletion;

	/* No key can match a prefix that is too long or reserved. */
	if (strlen(prefix) > SHORT_PATH_SIZE_MAX ||
	    (strchr(prefix, '/') != NULL && kv_key_is_reserved(prefix))) {
		succeed(call);
		return;
	}
	deletion = check_calloc(1, sizeof *deletion);
	deletion->exchange = exchange;
	deletion->call = call;
	list_batch(deletion);
}
