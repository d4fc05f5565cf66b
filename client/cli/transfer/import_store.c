/* Stores the entries of a directory tree in batches: reads their nodes, and writes what differs. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/node/expiry.h"
#include "client/cli/node/node_state.h"
#include "client/cli/transfer/consul_flags.h"
#include "client/cli/transfer/export_losses.h"
#include "client/cli/transfer/import.h"
#include "client/cli/util/acl_list.h"
#include "client/cli/util/memory.h"
#include "shared/protocol/check_nodes.h"

struct import_write {
	struct import *import;
	struct import_entry entry;
	bool is_known;          /* the node exists and could be read */
	struct synod_stat stat; /* of the node, if it is known or was written */
	bool has_same_node, has_same_acl, has_same_flags;
	char *flags_path;       /* NULL unless the entry has flags */
	struct node_state kept; /* the node's data, if it must be written back */
	bool is_unreadable;
	bool has_failed;
};

/* ---- reading ---- */

/* A write renews a TTL, so it is never redundant.  An entry without a kind keeps that of its node.
 */
static bool
has_same_metadata(const struct synod_stat *node, const struct synod_stat *about)
{
	struct synod_stat wanted = *about;

	if (wanted.kind == SYNOD_SERVICE)
		wanted.ttl_ms = wanted.mode != 0; /* the threshold is explicit */
	return node->kind != SYNOD_TTL && node->sequence >= wanted.sequence &&
	       (wanted.kind == SYNOD_PERSISTENT || node_kinds_equal(node, &wanted));
}

static void
on_node(void *context, const struct synod_result *result)
{
	struct import_write *write = context;
	const struct import_entry *entry = &write->entry;
	const struct node_state node = {.data = {result->node.data, result->node.size}};

	if (result->error == SYNOD_OK) {
		write->is_known = true;
		write->stat = result->node.stat;
		write->has_same_node =
			has_same_metadata(&write->stat, &entry->about) &&
			(entry->bytes == NULL ||
		         node_state_has_data(&node, (struct slice){entry->bytes, entry->size}));
		if (entry->bytes == NULL && !write->has_same_node)
			node_state_set_data(&write->kept, node.data);
		import_note_revision(write->import, result->revision);
	} else if (result->error == SYNOD_DENIED) {
		write->is_unreadable = true;
	} else if (result->error != SYNOD_NOT_FOUND) {
		write->has_failed = true;
		import_note_error(write->import, entry, result);
	}
	pipeline_leave(&write->import->pipeline, 0);
}

static void
on_acl(void *context, const struct synod_result *result)
{
	struct import_write *write = context;

	write->has_same_acl =
		result->error == SYNOD_OK && acl_list_equal(result->acl, &write->entry.acl);
	pipeline_leave(&write->import->pipeline, 0);
}

static void
on_flags(void *context, const struct synod_result *result)
{
	struct import_write *write = context;

	write->has_same_flags = flags_parse(result->node.data) == write->entry.flags;
	pipeline_leave(&write->import->pipeline, 0);
}

static void
start_read(struct import_write *write, typeof(synod_get) *read, const char *path,
           typeof(on_node) *done)
{
	const struct synod_read_options options = {.call = {.done = done, .context = write}};
	int error;

	pipeline_enter(&write->import->pipeline, 0);
	error = read(write->import->cli->synod, path, &options, NULL);
	if (error != SYNOD_OK)
		done(write, &(struct synod_result){.error = error});
}

static bool
is_unchanged(const struct import_write *write)
{
	return write->has_same_node && (write->entry.acl.count == 0 || write->has_same_acl) &&
	       (write->entry.flags == 0 || write->has_same_flags);
}

/* ---- writing ---- */

/* A user with only the write permission cannot find out.  If it is missing, its children fail. */
static bool
directory_may_exist(const struct import_write *write, int error)
{
	return error == SYNOD_EXISTS ||
	       (error == SYNOD_DENIED && write->is_unreadable && write->entry.has_children);
}

static void
on_written(void *context, const struct synod_result *result)
{
	struct import_write *write = context;

	if (result->error == SYNOD_OK) {
		write->stat = (result->result_count > 0 ? result->results : result)->node.stat;
		import_note_revision(write->import, result->revision);
	} else if (!directory_may_exist(write, result->error)) {
		write->has_failed = true;
		import_note_error(write->import, &write->entry, result);
	}
	pipeline_leave(&write->import->pipeline, 0);
}

/* If the entry has an ACL, its placeholder has created the node.  Flags come only with data. */
static int
put_with_metadata(struct synod *synod, const struct import_write *write,
                  const struct synod_write_options *put)
{
	const struct import_entry *entry = &write->entry;
	const struct synod_write_options set_acl = {.acl = &entry->acl};
	const struct synod_write_options with_parents = {.make_parents = true};
	char *flags = must_format("%" PRIu64, entry->flags);
	struct synod_operation operations[3];
	struct synod_transaction all = {.then_operations = operations};
	int error;

	if (entry->bytes != NULL)
		operations[all.then_count++] = (struct synod_operation){.op = SYNOD_OP_PUT,
		                                                        .path = entry->path,
		                                                        .data = entry->bytes,
		                                                        .size = entry->size,
		                                                        .write = put};
	if (entry->flags != 0 && !write->has_same_flags)
		operations[all.then_count++] = (struct synod_operation){.op = SYNOD_OP_PUT,
		                                                        .path = write->flags_path,
		                                                        .data = flags,
		                                                        .size = strlen(flags),
		                                                        .write = &with_parents};
	if (entry->acl.count > 0)
		operations[all.then_count++] = (struct synod_operation){
			.op = SYNOD_OP_SET_ACL, .path = entry->path, .write = &set_acl};
	error = synod_txn(synod, &all, put, NULL);
	free(flags);
	return error;
}

static int
send_write(struct import_write *write)
{
	const struct import_entry *entry = &write->entry;
	struct synod *synod = write->import->cli->synod;
	const struct synod_condition unchanged = {.kind = SYNOD_IF_MODIFIED,
	                                          .number = write->stat.modified};
	struct synod_write_options options = {
		.call = {.done = on_written, .context = write},
		.make_parents = entry->is_top,
		.want_stat = true,
		.kind = entry->about.kind,
		.ttl_ms = entry->about.ttl_ms,
		.brake_percent = (unsigned)entry->about.mode,
		.sequence_min = entry->about.sequence,
	};

	if (entry->acl.count > 0 || entry->flags != 0)
		return put_with_metadata(synod, write, &options);
	if (entry->bytes != NULL)
		return synod_put(synod, entry->path, entry->bytes, entry->size, &options, NULL);
	/* A directory without a data file leaves the value of its node alone. */
	if (!write->is_known)
		return synod_create(synod, entry->path, NULL, 0, &options, NULL);
	options.conditions = &unchanged;
	options.condition_count = 1;
	return synod_put(synod, entry->path, write->kept.data.bytes, write->kept.data.size,
	                 &options, NULL);
}

static void
start_write(struct import_write *write)
{
	int error;

	write->has_failed |= write->import->stop_error != SYNOD_OK;
	if (write->has_failed || is_unchanged(write))
		return;
	pipeline_enter(&write->import->pipeline, 0);
	error = send_write(write);
	if (error != SYNOD_OK)
		on_written(write, &(struct synod_result){.error = error});
}

/* ---- results ---- */

/* A record that replaces an instance in this ensemble keeps the definitions of that instance. */
static void
check_definitions(struct import *import, const struct import_entry *entry)
{
	size_t probes = export_count_probes(entry->path, (struct slice){entry->bytes, entry->size});
	struct synod_result *result = NULL;
	char *path;

	if (probes == 0)
		return;
	path = must_format(CHECK_NODES_PATH "%s", entry->path + strlen(SERVICES_PATH));
	if ((synod_stat(import->cli->synod, path, NULL, &result) != SYNOD_OK ||
	     result->node.stat.children < probes) &&
	    ++import->without_definitions <= IMPORT_PROBLEMS_NAMED)
		cli_warn(entry->path, "an export has no definitions of HTTP, TCP and gRPC checks: "
		                      "register the instance again");
	synod_result_free(result);
	free(path);
}

/* Make the batch's nodes persistent if they would expire against their entries, or warn of them. */
static void
handle_expiry(struct import *import)
{
	bool removes =
		import->cli->options.given[OPTION_PERSISTENT] && import->stop_error == SYNOD_OK;
	const char *paths[IMPORT_CALLS_MAX];
	uint64_t revision = 0;
	size_t count = 0;

	for (size_t i = 0; i < import->batch_count; i++) {
		const struct import_write *write = &import->batch[i];

		if (write->has_failed || write->entry.is_placeholder ||
		    write->entry.about.kind != SYNOD_PERSISTENT || !expiry_applies(&write->stat))
			continue;
		if (removes)
			paths[count++] = write->entry.path;
		else if (++import->expiring <= IMPORT_PROBLEMS_NAMED)
			expiry_warn(write->entry.path, &write->stat);
	}
	import->refused += expiry_remove_all(import->cli, paths, count, &revision);
	import_note_revision(import, revision);
}

static void
finish(struct import *import, struct import_write *write)
{
	if (!write->has_failed && !write->entry.is_placeholder) {
		import->nodes++;
		import->bytes += write->entry.size;
		import->unchanged += is_unchanged(write);
		check_definitions(import, &write->entry);
	}
	free(write->flags_path);
	node_state_fini(&write->kept);
	import_entry_fini(&write->entry);
}

void
import_flush(struct import *import)
{
	pipeline_drain(&import->pipeline);
	for (size_t i = 0; i < import->batch_count; i++)
		start_write(&import->batch[i]);
	pipeline_drain(&import->pipeline);
	handle_expiry(import);
	for (size_t i = 0; i < import->batch_count; i++)
		finish(import, &import->batch[i]);
	free(import->batch);
	import->batch = NULL;
	import->batch_count = import->batch_bytes = 0;
}

void
import_store(struct import *import, struct import_entry *entry)
{
	struct import_write *write;

	if (import->batch == NULL)
		import->batch = must_calloc(IMPORT_CALLS_MAX, sizeof *import->batch);
	write = &import->batch[import->batch_count++];
	*write = (struct import_write){.import = import, .entry = *entry};
	start_read(write, synod_get, entry->path, on_node);
	if (entry->acl.count > 0)
		start_read(write, synod_get_acl, entry->path, on_acl);
	if (entry->flags != 0) {
		write->flags_path = flags_path_of(entry->path);
		start_read(write, synod_get, write->flags_path, on_flags);
	}
	import->batch_bytes += entry->size;
	if (import->batch_count == IMPORT_CALLS_MAX || import->batch_bytes >= IMPORT_BYTES_MAX)
		import_flush(import);
}
