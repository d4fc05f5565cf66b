/* Compares the entries of a directory tree, many calls at a time, and counts errors. */
#include <stdlib.h>
#include <string.h>

#include "client/cli/transfer/consul_flags.h"
#include "client/cli/transfer/import.h"
#include "client/cli/transfer/node_file.h"
#include "client/cli/util/acl_list.h"
#include "client/cli/util/files.h"
#include "client/cli/util/memory.h"
#include "shared/base/error.h"
#include "shared/protocol/kv_key.h"

struct import_call {
	struct import *import;
	struct import_entry entry;
};

static struct import_call *
call_start(struct import *import, const struct import_entry *entry)
{
	struct import_call *call = must_calloc(1, sizeof *call);

	call->import = import;
	call->entry = *entry;
	pipeline_enter(&import->pipeline, entry->size);
	return call;
}

void
import_entry_fini(struct import_entry *entry)
{
	free(entry->path);
	free(entry->bytes);
	for (size_t i = 0; i < entry->name_count; i++)
		free(entry->names[i]);
	free(entry->names);
	acl_list_fini(&entry->acl);
}

static void
call_end(struct import_call *call)
{
	struct import *import = call->import;
	size_t size = call->entry.size;

	import_entry_fini(&call->entry);
	free(call);
	pipeline_leave(&import->pipeline, size);
}

/* Remember the newest revision, for a reader who must see all of it. */
void
import_note_revision(struct import *import, uint64_t revision)
{
	uint64_t seen = import->revision;

	while (revision > seen && !atomic_compare_exchange_weak(&import->revision, &seen, revision))
		;
}

/* Errors that concern one node, and say nothing about the next. */
static bool
concerns_one_node(int error)
{
	return error == SYNOD_BAD_PATH || error == SYNOD_RESERVED || error == SYNOD_TOO_LARGE ||
	       error == SYNOD_NO_PARENT || error == SYNOD_NO_CHILDREN ||
	       error == SYNOD_BAD_ARGUMENT || error == SYNOD_QUOTA || error == SYNOD_CONFLICT;
}

void
import_note_error(struct import *import, const struct import_entry *entry,
                  const struct synod_result *result)
{
	bool has_reason = result->message && result->message[0];
	int none = SYNOD_OK, error = result->error;

	/* What is wrong with the path of the top is wrong with all below it. */
	if (entry->is_top || !concerns_one_node(error)) {
		if (atomic_compare_exchange_strong(&import->stop_error, &none, error))
			cli_fail(import->cli, entry->path, error, result);
		return;
	}
	if (error == SYNOD_BAD_PATH)
		import->bad_paths++;
	else
		import->refused++;
	if (import->bad_paths + import->refused <= IMPORT_PROBLEMS_NAMED)
		cli_warn(entry->path, "%s%s%s (%s)", error_text(error), has_reason ? ": " : "",
		         has_reason ? result->message : "", error_name(error));
}

static void
note_difference(struct import *import, const char *path, const char *text)
{
	if (++import->differences <= IMPORT_PROBLEMS_NAMED)
		cli_warn(path, "%s", text);
}

/* ---- comparing ---- */

int
import_compare_names(const void *a, const void *b)
{
	return strcmp(*(char *const *)a, *(char *const *)b);
}

/* The system's own node, the list of a sync, and what lives with its owner, are in no export.
 * The metadata of Consul's keys is compared with the keys. */
static bool
needs_a_file(const struct import_entry *directory, const struct synod_node *child)
{
	if (strcmp(directory->path, "/") == 0 && strcmp(child->path, "synod") == 0)
		return false;
	if (path_is_within(slice_of(directory->path), slice_of(KV_METADATA_PATH)) ||
	    (strcmp(directory->path, "/consul") == 0 && strcmp(child->path, "keys") == 0))
		return false;
	return strcmp(child->path, FILES_SYNC_NAME) != 0 && !node_file_is_living(&child->stat);
}

static bool
has_name(const struct import_entry *directory, const char *name)
{
	return directory->name_count > 0 && bsearch(&name, directory->names, directory->name_count,
	                                            sizeof *directory->names, import_compare_names);
}

/* For a long name, the names of DIRECTORY may have its hash. */
static bool
has_a_file(const struct import_entry *directory, const char *name)
{
	char *file = files_name_of_node(name);
	bool has = has_name(directory, name) || has_name(directory, files_name_of_file(file));

	free(file);
	return has;
}

static void
list_done(void *context, const struct synod_result *result)
{
	struct import_call *call = context;
	const struct import_entry *entry = &call->entry;

	/* What concerns this node is reported by the comparison of its data. */
	if (result->error && result->error != SYNOD_NOT_FOUND && !concerns_one_node(result->error))
		import_note_error(call->import, entry, result);
	for (size_t i = 0; !result->error && i < result->child_count; i++) {
		const char *name = result->children[i].path;

		if (!needs_a_file(entry, &result->children[i]))
			continue;
		if (!has_a_file(entry, name)) {
			char *path = files_join(entry->path, name);

			note_difference(call->import, path, "this node has no file");
			free(path);
		}
	}
	call_end(call);
}

/* See whether the node has children that are not in its directory. */
static void
compare_listing(struct import *import, const struct import_entry *entry)
{
	struct import_entry listing = {
		.path = must_copy(entry->path),
		.names = entry->names,
		.name_count = entry->name_count,
	};
	struct import_call *call = call_start(import, &listing);
	struct synod_read_options options = import->read;
	int error;

	options.call = (struct synod_call){.done = list_done, .context = call};
	options.with_stat = true;
	error = synod_list(import->cli->synod, listing.path, &options, NULL);
	if (error)
		list_done(call, &(struct synod_result){.error = error});
}

static void
acl_done(void *context, const struct synod_result *result)
{
	struct import_call *call = context;

	if (result->error == SYNOD_OK) {
		char *stored = acl_list_format(result->acl, "\n");
		char *saved = acl_list_format(&call->entry.acl, "\n");

		if (strcmp(stored, saved) != 0)
			note_difference(call->import, call->entry.path,
			                "the node and the file differ in their ACL");
		free(stored);
		free(saved);
	} else if (result->error != SYNOD_NOT_FOUND && !concerns_one_node(result->error)) {
		import_note_error(call->import, &call->entry, result);
	}
	call_end(call);
}

static void
compare_acl(struct import *import, const struct import_entry *entry)
{
	const struct import_entry saved = {.path = must_copy(entry->path), .acl = entry->acl};
	struct import_call *call = call_start(import, &saved);
	struct synod_read_options options = import->read;
	int error;

	options.call = (struct synod_call){.done = acl_done, .context = call};
	error = synod_get_acl(import->cli->synod, saved.path, &options, NULL);
	if (error)
		acl_done(call, &(struct synod_result){.error = error});
}

static void
flags_done(void *context, const struct synod_result *result)
{
	struct import_call *call = context;

	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND)
		import_note_error(call->import, &call->entry, result);
	else if (flags_parse(result->node.data) != call->entry.flags)
		note_difference(call->import, call->entry.path,
		                "the node and the file differ in their Consul flags");
	call_end(call);
}

static void
compare_flags(struct import *import, const struct import_entry *entry)
{
	const struct import_entry saved = {.path = must_copy(entry->path), .flags = entry->flags};
	struct import_call *call = call_start(import, &saved);
	struct synod_read_options options = import->read;
	char *path = flags_path_of(entry->path);
	int error;

	options.call = (struct synod_call){.done = flags_done, .context = call};
	error = synod_get(import->cli->synod, path, &options, NULL);
	if (error)
		flags_done(call, &(struct synod_result){.error = error});
	free(path);
}

static void
compare_data(struct import *import, const struct import_entry *entry, const struct synod_node *node)
{
	if (!node->data && entry->bytes)
		note_difference(import, entry->path, "the file has data, but the node has none");
	else if (node->data && !entry->bytes)
		note_difference(import, entry->path,
		                "the node has data, but the directory has none");
	else if (node->size != entry->size)
		note_difference(import, entry->path, "the node and the file differ in size");
	else if (node->size > 0 && memcmp(node->data, entry->bytes, node->size) != 0)
		note_difference(import, entry->path, "the node and the file differ");
	else if (node->stat.acl_summary != 0 && entry->about.acl_summary == 0)
		note_difference(import, entry->path, "the node has an ACL, but the file has none");
}

static void
compare_done(void *context, const struct synod_result *result)
{
	struct import_call *call = context;
	struct import *import = call->import;

	if (result->error == SYNOD_NOT_FOUND) {
		note_difference(import, call->entry.path, "this file has no node");
	} else if (result->error) {
		import_note_error(import, &call->entry, result);
	} else {
		import->nodes++;
		import->bytes += result->node.size;
		import_note_revision(import, result->revision);
		compare_data(import, &call->entry, &result->node);
	}
	call_end(call);
}

void
import_compare(struct import *import, struct import_entry *entry)
{
	struct synod_read_options options = import->read;
	struct import_call *call;
	int error;

	if (entry->is_directory) {
		compare_listing(import, entry);
		entry->names = NULL;
		entry->name_count = 0;
	}
	if (entry->flags != 0)
		compare_flags(import, entry);
	if (entry->acl.count > 0) {
		compare_acl(import, entry);
		entry->acl = (struct synod_acl){0};
		entry->about.acl_summary = SYNOD_ACL_CUSTOM;
	}
	call = call_start(import, entry);
	options.call = (struct synod_call){.done = compare_done, .context = call};
	error = synod_get(import->cli->synod, entry->path, &options, NULL);
	if (error)
		compare_done(call, &(struct synod_result){.error = error});
}
