/* The calls that an import from ZooKeeper makes to Synod.  Callbacks only fill in their visit. */
#include <stdlib.h>
#include <string.h>

#include "client/cli/transfer/zookeeper_import.h"
#include "client/cli/util/memory.h"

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

/* The source's ACL for the library.  The entries point into `texts`. */
struct acl_copy {
	struct synod_acl acl;
	struct synod_acl_entry *entries;
	struct zk_names texts;
};

static const char *
keep_text(struct acl_copy *copy, struct slice text)
{
	zk_names_add(&copy->texts, text);
	return copy->texts.items[copy->texts.count - 1];
}

static void
copy_acl(struct acl_copy *copy, const struct buffer *acl)
{
	struct jute_reader reader = jute_reader_of(buffer_slice(acl));
	size_t count = 0;

	/* An entry has a number and two lengths. */
	*copy = (struct acl_copy){.entries =
	                                  must_calloc(acl->size / 12 + 1, sizeof *copy->entries)};
	for (; reader.at != reader.end && !reader.failed; count++) {
		struct zk_acl entry;

		jute_read_acl(&reader, &entry);
		copy->entries[count].permissions = (unsigned)entry.permissions;
		copy->entries[count].scheme = keep_text(copy, entry.scheme);
		copy->entries[count].id = keep_text(copy, entry.id);
	}
	copy->acl = (struct synod_acl){copy->entries, count};
}

static void
set_unchanged(struct synod_condition conditions[2], uint64_t modified, uint64_t acl_version)
{
	conditions[0] = (struct synod_condition){.kind = SYNOD_IF_MODIFIED, .number = modified};
	conditions[1] =
		(struct synod_condition){.kind = SYNOD_IF_ACL_VERSION, .number = acl_version};
}

static void
on_written(void *context, const struct synod_result *result)
{
	struct zk_visit *visit = context;

	end_call(visit, &visit->write_error, result);
}

/* The counter begins lower by the children that are about to be created. */
static int
create(const struct zk_visit *visit, const struct synod_acl *acl,
       struct synod_write_options options)
{
	uint64_t counter = zk_stat_counter(&visit->source_stat);
	uint64_t children = visit->source.children.count;

	options.kind = zk_stat_kind(&visit->source_stat, &options.ttl_ms);
	options.sequence_min = counter > children ? counter - children : 0;
	options.acl = zk_acl_is_open(&visit->source.acl) ? NULL : acl;
	return synod_create(visit->import->cli->synod, visit->task.path, visit->data, visit->size,
	                    &options, NULL);
}

/* The data and the ACL change in one revision, so new data never has the old ACL. */
static int
update(const struct zk_visit *visit, const struct synod_acl *acl,
       struct synod_write_options options)
{
	struct synod_condition conditions[2];
	struct synod_write_options how[2] = {{.conditions = conditions, .condition_count = 2}};
	struct synod_operation operations[2];
	struct synod_transaction transaction = {.then_operations = operations};
	bool is_counter = visit->write == ZK_WRITE_COUNTER; /* only a put can raise it */
	size_t count = 0;

	set_unchanged(conditions, visit->target_stat.modified, visit->target_stat.access_version);
	if (is_counter)
		how[0].sequence_min = zk_stat_counter(&visit->source_stat);
	if (is_counter || !fingerprint_equal(visit->source.data, visit->target.data))
		operations[count++] =
			(struct synod_operation){.op = is_counter ? SYNOD_OP_PUT : SYNOD_OP_SET,
		                                 .path = visit->task.path,
		                                 .data = visit->data,
		                                 .size = visit->size,
		                                 .write = &how[0]};
	if (!slice_equal(buffer_slice(&visit->source.acl), buffer_slice(&visit->target.acl))) {
		how[count].acl = acl;
		operations[count] = (struct synod_operation){
			.op = SYNOD_OP_SET_ACL, .path = visit->task.path, .write = &how[count]};
		count++;
	}
	transaction.then_count = count;
	return synod_txn(visit->import->cli->synod, &transaction, &options, NULL);
}

/* The root cannot be put, so its counter is advanced by creating and deleting a child. */
static int
count_up_root(const struct zk_visit *visit, struct synod_write_options options)
{
	uint64_t steps = zk_stat_counter(&visit->source_stat) - visit->target_stat.sequence;
	size_t count = 2 * (steps < ROOT_STEPS_AT_ONCE ? steps : ROOT_STEPS_AT_ONCE);
	struct synod_operation *operations = must_calloc(count, sizeof *operations);
	struct synod_transaction transaction = {.then_operations = operations, .then_count = count};
	int error = SYNOD_LIMIT;

	for (size_t i = 0; i < count; i++)
		operations[i] = (struct synod_operation){
			.op = i % 2 ? SYNOD_OP_DELETE : SYNOD_OP_CREATE, .path = ROOT_STEP_PATH};
	if (steps <= ROOT_STEPS_MAX)
		error = synod_txn(visit->import->cli->synod, &transaction, &options, NULL);
	free(operations);
	return error;
}

void
zk_target_write(struct zk_visit *visit)
{
	struct synod_write_options options = {.call = begin_call(visit->import, on_written, visit)};
	struct acl_copy copy;
	int error;

	copy_acl(&copy, &visit->source.acl);
	if (visit->write == ZK_WRITE_CREATE)
		error = create(visit, &copy.acl, options);
	else if (visit->write == ZK_WRITE_COUNTER && strcmp(visit->task.path, "/") == 0)
		error = count_up_root(visit, options);
	else
		error = update(visit, &copy.acl, options);
	check_started(&options.call, error);
	zk_names_fini(&copy.texts);
	free(copy.entries);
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
	struct synod_condition conditions[2];
	struct synod_write_options options = {
		.call = begin_call(removal->import, on_removed, removal),
		.conditions = conditions,
		.condition_count = 2,
	};

	set_unchanged(conditions, removal->modified, removal->acl_version);
	check_started(&options.call,
	              synod_delete(removal->import->cli->synod, removal->path, &options, NULL));
}
