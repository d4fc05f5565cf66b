/* Builds the transactions that read and write the whole state of a node. */
#include "client/cli/node/node_state.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/util/acl_list.h"
#include "client/cli/util/memory.h"
#include "client/record/usable.h"
#include "shared/protocol/kv_key.h"

enum {
	READ_NODE,
	READ_ACL,
	READ_FLAGS,
	READ_HOLDER,
	READ_COUNT
};

void
node_state_fini(struct node_state *state)
{
	free((void *)state->data.bytes);
	acl_list_fini(&state->acl);
	*state = (struct node_state){0};
}

void
node_state_set_data(struct node_state *state, struct slice data)
{
	if (data.bytes != NULL)
		data.bytes = memcpy(must_calloc(data.size + 1, 1), data.bytes, data.size);
	free((void *)state->data.bytes);
	state->data = data;
}

bool
node_state_has_data(const struct node_state *state, struct slice data)
{
	return (state->data.bytes == NULL) == (data.bytes == NULL) &&
	       slice_equal(state->data, data);
}

/* Return the options that give a node the kind in STAT. */
static struct synod_write_options
kind_options(const struct synod_stat *stat)
{
	return (struct synod_write_options){
		.kind = stat->kind == SYNOD_LOCK ? SYNOD_PERSISTENT : stat->kind,
		.ttl_ms = stat->kind == SYNOD_TTL ? stat->ttl_ms : 0,
		.brake_percent = brake_setting_of(stat).is_explicit ? (unsigned)stat->mode : 0,
	};
}

bool
node_kinds_equal(const struct synod_stat *a, const struct synod_stat *b)
{
	const struct synod_write_options one = kind_options(a), other = kind_options(b);

	return one.kind == other.kind && one.ttl_ms == other.ttl_ms &&
	       one.brake_percent == other.brake_percent;
}

/* Compute the metadata node NAME of the key at PATH.  Return false if there can be none. */
static bool
metadata_path(const char *path, const char *name, struct kv_text *metadata)
{
	if (path_is_within(slice_of(path), slice_of(KV_METADATA_PATH)))
		kv_text_set(metadata, slice_of(path)); /* a folder key of 0.2.0 */
	else
		kv_metadata_of(slice_of(path), metadata);
	kv_text_join(metadata, slice_of(name));
	return strcmp(path, "/") != 0 && path_check(kv_slice(metadata), NULL) == SYNOD_OK;
}

/* ---- reading ---- */

int
node_state_read(struct synod *synod, const char *path, struct synod_call call,
                struct synod_result **result)
{
	struct kv_text flags, lock;
	bool is_key =
		metadata_path(path, KV_FLAGS, &flags) && metadata_path(path, KV_LOCK_NODE, &lock);
	const struct synod_operation reads[READ_COUNT] = {
		[READ_NODE] = {.op = SYNOD_OP_GET, .path = path},
		[READ_ACL] = {.op = SYNOD_OP_GET_ACL, .path = path},
		[READ_FLAGS] = {.op = SYNOD_OP_GET, .path = flags.bytes},
		[READ_HOLDER] = {.op = SYNOD_OP_STAT, .path = lock.bytes},
	};
	const struct synod_transaction transaction = {
		.then_operations = reads, .then_count = is_key ? READ_COUNT : READ_FLAGS};

	return synod_read_txn(synod, &transaction, &(struct synod_read_options){.call = call},
	                      result);
}

const struct synod_result *
node_state_parse(struct node_state *state, const struct synod_result *result)
{
	static const struct synod_result incomplete = {.error = SYNOD_BAD_MESSAGE};
	const struct synod_result *reads = result->results;

	node_state_fini(state);
	if (result->error != SYNOD_OK)
		return result;
	if (result->result_count <= READ_ACL)
		return &incomplete;
	for (size_t i = 0; i < result->result_count; i++)
		if (reads[i].error != SYNOD_OK && reads[i].error != SYNOD_NOT_FOUND)
			return &reads[i];
	state->exists = reads[READ_NODE].error == SYNOD_OK;
	state->stat = reads[READ_NODE].node.stat;
	node_state_set_data(state,
	                    (struct slice){reads[READ_NODE].node.data, reads[READ_NODE].node.size});
	if (state->stat.acl_summary != 0 && reads[READ_ACL].acl != NULL)
		acl_list_copy(&state->acl, reads[READ_ACL].acl);
	if (result->result_count < READ_COUNT)
		return NULL;
	if (reads[READ_FLAGS].node.data != NULL)
		state->flags = strtoull(reads[READ_FLAGS].node.data, NULL, 10);
	state->is_held = reads[READ_HOLDER].node.stat.children > 0;
	return NULL;
}

/* ---- writing ---- */

#define WRITES_MAX 5

struct writes {
	struct synod_operation operations[WRITES_MAX];
	struct synod_write_options options[WRITES_MAX];
	size_t count;
};

/* Append an operation, and return its options. */
static struct synod_write_options *
add(struct writes *writes, enum synod_op op, const char *path, struct slice data)
{
	struct synod_write_options *options = &writes->options[writes->count];

	writes->operations[writes->count++] = (struct synod_operation){
		.op = op, .path = path, .data = data.bytes, .size = data.size, .write = options};
	return options;
}

/* Setting the ACL fails unless the caller may see its hashes, so no masked one is written back. */
static void
add_delete(struct writes *writes, const char *path, const struct node_state *current)
{
	if (current->acl.count > 0)
		add(writes, SYNOD_OP_SET_ACL, path, (struct slice){0})->acl = &current->acl;
	add(writes, SYNOD_OP_DELETE, path, (struct slice){0});
}

static void
add_create(struct writes *writes, const char *path, const struct node_state *current,
           const struct node_state *wanted)
{
	struct synod_write_options *options = add(writes, SYNOD_OP_CREATE, path, wanted->data);

	*options = kind_options(&wanted->stat);
	options->acl = wanted->acl.count > 0 ? &wanted->acl : NULL;
	options->sequence_min = wanted->stat.sequence > current->stat.sequence
	                                ? wanted->stat.sequence
	                                : current->stat.sequence;
	options->make_parents = path_is_within(slice_of(path), slice_of(KV_METADATA_PATH));
}

static void
add_update(struct writes *writes, const char *path, const struct node_state *current,
           const struct node_state *wanted)
{
	static const struct synod_acl_entry anyone = {SYNOD_ACL_ALL, "world", "anyone"};
	static const struct synod_acl open = {&anyone, 1};
	bool is_root = strcmp(path, "/") == 0;
	struct synod_write_options *options =
		add(writes, is_root ? SYNOD_OP_SET : SYNOD_OP_PUT, path, wanted->data);

	if (!node_kinds_equal(&current->stat, &wanted->stat))
		*options = kind_options(&wanted->stat);
	options->sequence_min = is_root ? 0 : wanted->stat.sequence;
	if (!acl_list_equal(&current->acl, &wanted->acl))
		add(writes, SYNOD_OP_SET_ACL, path, (struct slice){0})->acl =
			wanted->acl.count > 0 ? &wanted->acl : &open;
}

/* A write of flags needs the permission to write their key, so it goes before the last operation if
 * that sets an ACL.  A folder key of 0.2.0 is the parent of its flags, and must exist first. */
static void
add_flags(struct writes *writes, const char *flags_path, const char *flags)
{
	struct synod_operation *last = &writes->operations[writes->count - 1], moved = *last;

	add(writes, SYNOD_OP_PUT, flags_path, slice_of(flags))->make_parents = true;
	if (moved.write->acl != nullptr &&
	    !path_is_within(slice_of(flags_path), slice_of(moved.path))) {
		last[0] = last[1];
		last[1] = moved;
	}
}

int
node_state_write(struct synod *synod, const char *path, const struct node_state *current,
                 const struct node_state *wanted, struct synod_call call,
                 struct synod_result **result)
{
	const struct synod_condition unchanged[] = {
		{.kind = SYNOD_IF_MODIFIED, .number = current->stat.modified},
		{.kind = SYNOD_IF_ACL_VERSION, .number = current->stat.access_version},
		{.kind = SYNOD_IF_CHILDREN_VERSION, .number = current->stat.children_version},
	};
	bool recreates = kind_options(&wanted->stat).kind == SYNOD_PERSISTENT &&
	                 !node_kinds_equal(&current->stat, &wanted->stat);
	bool drops_flags = recreates || wanted->data.bytes == NULL;
	char flags[sizeof "18446744073709551615"];
	struct writes writes = {0};
	struct kv_text flags_path;

	if (current->exists)
		*add(&writes, SYNOD_OP_CHECK, path, (struct slice){0}) =
			(struct synod_write_options){.conditions = unchanged,
		                                     .condition_count = recreates ? 3 : 2};
	if (recreates)
		add_delete(&writes, path, current);
	if (recreates || !current->exists)
		add_create(&writes, path, current, wanted);
	else
		add_update(&writes, path, current, wanted);
	snprintf(flags, sizeof flags, "%" PRIu64, wanted->flags);
	if (wanted->flags != (drops_flags ? 0 : current->flags) &&
	    metadata_path(path, KV_FLAGS, &flags_path))
		add_flags(&writes, flags_path.bytes, flags);
	return synod_txn(synod,
	                 &(struct synod_transaction){.then_operations = writes.operations,
	                                             .then_count = writes.count},
	                 &(struct synod_write_options){.call = call}, result);
}
