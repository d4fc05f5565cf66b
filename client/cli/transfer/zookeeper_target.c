/* The calls that an import from ZooKeeper makes to Synod.  Callbacks only fill in their visit. */
#include <stdlib.h>
#include <string.h>

#include "client/cli/transfer/zookeeper_import.h"
#include "client/cli/util/memory.h"
#include "client/internal/local.h"
#include "shared/protocol/acl.h"

#define ROOT_STEPS_AT_ONCE 500
#define ROOT_STEPS_MAX     10000000
#define ROOT_STEP_PATH     "/.synod-counting"

static struct synod_call
begin_call(struct zk_import *import, synod_done *done, void *context)
{
	pipeline_enter(&import->pipeline, 0);
	return (struct synod_call){.done = done, .context = context};
}

/* The library does not call back if it has refused the call with ERROR. */
static void
check_started(const struct synod_call *call, int error)
{
	struct synod_result refusal = {.error = error};

	if (error != SYNOD_OK)
		call->done(call->context, &refusal);
}

static void
end_call(struct zk_visit *visit, int *error, const struct synod_result *result)
{
	/* A refusal at once runs in the caller's thread, perhaps beside a callback. */
	pthread_mutex_lock(&visit->import->pipeline.mutex);
	if (result->error != SYNOD_OK && *error == SYNOD_OK) {
		*error = result->error;
		if (result->message != NULL && visit->message == NULL)
			visit->message = must_copy(result->message);
	}
	pthread_mutex_unlock(&visit->import->pipeline.mutex);
	pipeline_leave(&visit->import->pipeline, 0);
}

/* ---- reads ---- */

static void
on_data(void *context, const struct synod_result *result)
{
	struct zk_visit *visit = context;

	if (result->error == SYNOD_OK) {
		visit->target_stat = result->node.stat;
		zk_node_set_data(&visit->target, visit->task.path,
		                 (struct slice){result->node.data, result->node.size});
	}
	end_call(visit, &visit->target.error, result);
}

static void
on_acl(void *context, const struct synod_result *result)
{
	struct zk_visit *visit = context;

	for (size_t i = 0; result->error == SYNOD_OK && i < result->acl->count; i++) {
		const struct synod_acl_entry *entry = &result->acl->entries[i];

		zk_node_add_acl(&visit->target,
		                &(struct zk_acl){(int32_t)entry->permissions,
		                                 slice_of(entry->scheme),
		                                 slice_of(entry->id != NULL ? entry->id : "")});
	}
	end_call(visit, &visit->target.error, result);
}

static void
on_children(void *context, const struct synod_result *result)
{
	struct zk_visit *visit = context;

	for (size_t i = 0; i < result->child_count; i++)
		zk_names_add(&visit->target.children, slice_of(result->children[i].path));
	zk_names_sort(&visit->target.children);
	end_call(visit, &visit->target.error, result);
}

void
zk_target_read(struct zk_visit *visit)
{
	struct synod *synod = visit->import->cli->synod;
	struct synod_read_options options = {0};

	if (visit->task.is_new) {
		visit->target.error = SYNOD_NOT_FOUND;
		return;
	}
	options.call = begin_call(visit->import, on_data, visit);
	check_started(&options.call, synod_get(synod, visit->task.path, &options, NULL));
	options.call = begin_call(visit->import, on_acl, visit);
	check_started(&options.call, synod_get_acl(synod, visit->task.path, &options, NULL));
}

void
zk_target_list(struct zk_visit *visit)
{
	struct synod_read_options options = {.call = begin_call(visit->import, on_children, visit)};

	check_started(&options.call,
	              synod_list(visit->import->cli->synod, visit->task.path, &options, NULL));
}

/* ---- writes ---- */

/* A transaction on one path. */
struct draft {
	struct slice path;
	struct condition conditions[2]; /* for the first operation */
	uint32_t condition_count;
	struct buffer operations;
	uint32_t count;
};

static void
add(struct draft *draft, struct operation operation)
{
	operation.path = draft->path;
	operation.condition_count = draft->count++ == 0 ? draft->condition_count : 0;
	pack_array(&draft->operations, 2);
	pack_u64(&draft->operations, operation.op);
	operation_encode(&draft->operations, &operation, draft->conditions);
}

static void
require(struct draft *draft, enum condition_kind kind, uint64_t number)
{
	draft->conditions[draft->condition_count++] = (struct condition){
		.kind = (uint8_t)kind, .relation = RELATION_EQUAL, .number = number};
}

/* Send DRAFT, and free it. */
static int
send_draft(struct zk_import *import, struct draft *draft, const struct synod_call *call)
{
	struct buffer body = BUFFER_EMPTY;
	int error;

	pack_array(&body, 2);
	pack_array(&body, 0);
	pack_array(&body, draft->count);
	pack_raw(&body, buffer_slice(&draft->operations));
	must(body.failed || draft->operations.failed ? NULL : draft);
	error = handle_txn(import->cli->synod, body.bytes, body.size, call, NULL);
	buffer_fini(&draft->operations);
	buffer_fini(&body);
	return error;
}

/* Add OPERATION with the source's ACL. */
static void
add_with_acl(struct draft *draft, const struct zk_visit *visit, struct operation operation)
{
	struct jute_reader reader = jute_reader_of(buffer_slice(&visit->source.acl));
	struct buffer entries = BUFFER_EMPTY, list = BUFFER_EMPTY;
	uint32_t count = 0;

	for (; reader.at != reader.end && !reader.failed; count++) {
		struct zk_acl entry;

		jute_read_acl(&reader, &entry);
		acl_entry_encode(&entries, &(struct acl_entry){(uint32_t)entry.permissions,
		                                               entry.scheme, entry.id});
	}
	pack_array(&list, count);
	pack_raw(&list, buffer_slice(&entries));
	must(entries.failed || list.failed ? NULL : draft);
	operation.acl = buffer_slice(&list);
	if (list.size > ACL_SIZE_MAX) /* it stays invalid, but fits in a frame */
		operation.acl.size = ACL_SIZE_MAX + 1;
	add(draft, operation);
	buffer_fini(&entries);
	buffer_fini(&list);
}

static struct operation
data_write(const struct zk_visit *visit, uint8_t op, uint64_t sequence_min)
{
	return (struct operation){
		.op = op, .data = {visit->data, visit->size}, .sequence_min = sequence_min};
}

/* The counter begins lower by the children that are about to be created. */
static void
create(struct draft *draft, const struct zk_visit *visit)
{
	uint64_t counter = zk_stat_counter(&visit->source_stat);
	uint64_t children = visit->source.children.count;
	struct operation operation =
		data_write(visit, OP_CREATE, counter > children ? counter - children : 0);

	operation.kind = (uint8_t)zk_stat_kind(&visit->source_stat, &operation.ttl_ms);
	operation.flags = OP_WITH_ACL;
	add_with_acl(draft, visit, operation);
	if (zk_stat_may_set(visit))
		add(draft, zk_stat_operation(visit));
}

/* The data and the ACL change in one revision, so new data never has the old ACL.  A new ACL alone
 * may forbid setting the Stat, which is then left to its own visit. */
static void
update(struct draft *draft, const struct zk_visit *visit)
{
	bool has_new_data = !fingerprint_equal(visit->source.data, visit->target.data);

	if (has_new_data)
		add(draft, data_write(visit, OP_SET, 0));
	if (!slice_equal(buffer_slice(&visit->source.acl), buffer_slice(&visit->target.acl)))
		add_with_acl(draft, visit, (struct operation){.op = OP_SET_ACL});
	if (has_new_data && zk_stat_may_set(visit))
		add(draft, zk_stat_operation(visit));
}

static void
set_stat(struct draft *draft, const struct zk_visit *visit)
{
	struct operation operation = zk_stat_operation(visit);

	/* The root's absent data counts as empty, but is shown so only at version 0. */
	if (operation.version != 0 && visit->target_stat.has_data != (visit->data != NULL))
		add(draft, data_write(visit, OP_SET, 0));
	operation.sequence_min = zk_stat_counter(&visit->source_stat);
	add(draft, operation);
}

/* The root cannot be put, so its counter is advanced by creating and deleting a child. */
static int
count_up_root(struct draft *draft, const struct zk_visit *visit)
{
	uint64_t steps = zk_stat_counter(&visit->source_stat) - visit->target_stat.sequence;

	if (steps > ROOT_STEPS_MAX)
		return SYNOD_LIMIT;
	*draft = (struct draft){.path = slice_of(ROOT_STEP_PATH)};
	for (uint64_t i = 0; i < steps && i < ROOT_STEPS_AT_ONCE; i++) {
		add(draft, (struct operation){.op = OP_CREATE});
		add(draft, (struct operation){.op = OP_DELETE});
	}
	return SYNOD_OK;
}

static void
on_written(void *context, const struct synod_result *result)
{
	struct zk_visit *visit = context;

	end_call(visit, &visit->write_error, result);
}

void
zk_target_write(struct zk_visit *visit)
{
	struct synod_call call = begin_call(visit->import, on_written, visit);
	struct draft draft = {.path = slice_of(visit->task.path)};
	int error = SYNOD_OK;

	if (visit->write != ZK_WRITE_CREATE) {
		require(&draft, CONDITION_MODIFIED, visit->target_stat.modified);
		require(&draft, CONDITION_ACL_VERSION, visit->target_stat.access_version);
	}
	if (visit->write == ZK_WRITE_CREATE)
		create(&draft, visit);
	else if (visit->write == ZK_WRITE_UPDATE)
		update(&draft, visit);
	else if (visit->write == ZK_WRITE_STAT)
		set_stat(&draft, visit);
	else if (strcmp(visit->task.path, "/") == 0)
		error = count_up_root(&draft, visit);
	else
		add(&draft, data_write(visit, OP_PUT, zk_stat_counter(&visit->source_stat)));
	check_started(&call, error == SYNOD_OK ? send_draft(visit->import, &draft, &call) : error);
}

/* The permission is checked before the condition, which never holds. */
int
zk_target_probe(struct zk_import *import)
{
	struct draft draft = {.path = slice_of("/")};
	int error;

	require(&draft, CONDITION_EXISTS, 0);
	add(&draft, (struct operation){.op = OP_SET_STAT});
	error = send_draft(import, &draft, &(struct synod_call){0});
	return error == SYNOD_CONFLICT ? SYNOD_OK : error;
}

static void
on_removed(void *context, const struct synod_result *result)
{
	struct zk_removal *removal = context;

	removal->error = result->error;
	pipeline_leave(&removal->import->pipeline, 0);
}

void
zk_target_remove(struct zk_removal *removal)
{
	const struct synod_condition conditions[] = {
		{.kind = SYNOD_IF_MODIFIED, .number = removal->modified},
		{.kind = SYNOD_IF_ACL_VERSION, .number = removal->acl_version},
	};
	struct synod_write_options options = {
		.call = begin_call(removal->import, on_removed, removal),
		.conditions = conditions,
		.condition_count = 2,
	};

	check_started(&options.call,
	              synod_delete(removal->import->cli->synod, removal->path, &options, NULL));
}
