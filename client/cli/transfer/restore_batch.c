/* Decides what to do with each node of a batch, and writes it. */
#include <stdlib.h>
#include <string.h>

#include "client/cli/transfer/node_file.h"
#include "client/cli/transfer/restore.h"
#include "client/cli/util/acl_list.h"
#include "client/cli/util/files.h"
#include "client/cli/util/memory.h"
#include "client/internal/register_call.h"
#include "shared/protocol/path.h"
#include "shared/protocol/recipe_nodes.h"

#define ATTEMPTS_MAX 5 /* for a node that other clients change meanwhile */

/*
 * The backup does not know which sequence numbers were issued after it.  So a counter skips one
 * number for each revision since then, and a margin for transactions that took several.  The limit
 * applies when revisions have jumped, because ZooKeeper's clients parse 31 bits.
 */
#define COUNTER_MARGIN        1000000
#define COUNTER_REVISIONS_MAX 100000000

/* ---- deciding ---- */

void
restore_set_counter_gap(struct restore *restore, uint64_t revision)
{
	uint64_t since = revision - restore->revision; /* wraps in an unrelated ensemble */

	restore->counter_gap =
		COUNTER_MARGIN + (since < COUNTER_REVISIONS_MAX ? since : COUNTER_REVISIONS_MAX);
}

/* The counter of a queue's item is its number of deliveries, and names no children. */
static bool
counts_deliveries(const char *path)
{
	enum item_node node;
	struct slice number;

	return item_parse_name(path_name(slice_of(path)), &node, &number) && node != ITEM_NEW;
}

static uint64_t
higher_counter(const struct restore_entry *entry)
{
	uint64_t counter = entry->saved.stat.sequence + entry->restore->counter_gap;

	if (counts_deliveries(entry->path))
		return entry->saved.stat.sequence;
	if (node_file_counter_is_unused(&entry->saved.stat))
		return counter + NODE_FILE_UNUSED_STEP - counter % NODE_FILE_UNUSED_STEP;
	return counter;
}

/* A node that a client has created again counts from 0, but a mere value is not rewritten for that.
 * A container that waits for its first child would be deleted if its counter rose. */
static bool
needs_higher_counter(const struct restore_entry *entry)
{
	const struct synod_stat *saved = &entry->saved.stat, *current = &entry->current.stat;

	if (saved->sequence == 0 && saved->kind == SYNOD_CONTAINER)
		return false;
	if (!entry->current.exists)
		return true;
	if (counts_deliveries(entry->path) ||
	    (node_file_counter_is_unused(saved) && entry->saved.data.size > 0))
		return false;
	return current->created != saved->created && current->owner == 0 &&
	       current->kind != SYNOD_LOCK && current->sequence < saved->sequence + COUNTER_MARGIN;
}

static unsigned
find_differences(const struct restore_entry *entry)
{
	const struct node_state *saved = &entry->saved, *current = &entry->current;
	unsigned differences = 0;

	if (!node_state_has_data(saved, current->data) && !restore_has_record(entry, current->data))
		differences |= DIFFERS_IN_VALUE;
	if (!acl_list_equal(&current->acl, &saved->acl))
		differences |= DIFFERS_IN_ACL;
	if (current->flags != saved->flags)
		differences |= DIFFERS_IN_FLAGS;
	if (!node_kinds_equal(&current->stat, &saved->stat))
		differences |= DIFFERS_IN_KIND;
	if (entry->restore->overwrites && entry->check_count > 0 &&
	    current->stat.modified != saved->stat.modified)
		differences |= DIFFERS_IN_CHECKS;
	return differences;
}

/* Return why even --overwrite leaves the node alone, or NULL. */
static const char *
protected_because(const struct restore_entry *entry)
{
	const struct synod_stat *current = &entry->current.stat;

	if (current->owner != 0 || current->kind == SYNOD_SUSPECT || entry->current.is_held)
		return "a session or lease owns it now";
	if (current->kind == SYNOD_LOCK && current->children > 0)
		return "it is locked now";
	if ((entry->differences & DIFFERS_IN_KIND) != 0 && current->children > 0 &&
	    entry->saved.stat.kind == SYNOD_PERSISTENT)
		return "a node with children cannot become persistent";
	return NULL;
}

static enum restore_action
decide(struct restore_entry *entry)
{
	entry->raises_counter = needs_higher_counter(entry);
	if (!entry->current.exists)
		return RESTORE_CREATE;
	if (entry->is_ancestor) {
		entry->raises_counter = false;
		return RESTORE_UNCHANGED;
	}
	entry->differences = find_differences(entry);
	if (entry->differences == 0)
		return entry->raises_counter ? RESTORE_UPDATE : RESTORE_UNCHANGED;
	/* An older list would make the next sync forget the nodes that were added since. */
	if (slice_equal(path_name(slice_of(entry->path)), slice_of(FILES_SYNC_NAME))) {
		entry->differences = 0;
		entry->raises_counter = false;
		entry->reason = "the list of the last sync stays";
		return RESTORE_SKIP;
	}
	entry->reason = protected_because(entry);
	if (entry->reason != NULL)
		return RESTORE_KEEP;
	/* Consul's delete leaves a node without data if the key has others below it. */
	if (entry->current.data.bytes == NULL &&
	    (entry->differences & (DIFFERS_IN_ACL | DIFFERS_IN_KIND)) == 0)
		return RESTORE_UPDATE;
	return entry->restore->overwrites ? RESTORE_REPLACE : RESTORE_KEEP;
}

/* Return true if the node gets its saved state, and not just a higher counter. */
static bool
writes_saved_state(const struct restore_entry *entry)
{
	return entry->action == RESTORE_CREATE ||
	       (entry->action != RESTORE_KEEP && entry->differences != 0);
}

/* ---- reading ---- */

static void
note_failure(struct restore_entry *entry, const struct synod_result *result)
{
	entry->action = RESTORE_FAIL;
	entry->error = result->error;
	free(entry->message);
	entry->message = must_copy(result->message != NULL ? result->message : "");
}

static void
on_read(void *context, const struct synod_result *result)
{
	struct restore_entry *entry = context;
	const struct synod_result *failure = node_state_parse(&entry->current, result);

	entry->differences = 0;
	entry->raises_counter = false;
	entry->reason = NULL;
	if (failure == NULL)
		entry->action = decide(entry);
	else if (entry->is_ancestor && failure->error == SYNOD_DENIED)
		entry->action = RESTORE_UNCHANGED; /* the user needs only the subtree */
	else
		note_failure(entry, failure);
	entry->is_done =
		entry->restore->is_dry_run || !(writes_saved_state(entry) || entry->raises_counter);
	/* Values that will not be written back do not count for the size of the batch. */
	if (entry->is_done ||
	    (writes_saved_state(entry) && (entry->differences & DIFFERS_IN_VALUE) != 0))
		node_state_set_data(&entry->current, (struct slice){0});
	pipeline_leave(&entry->restore->pipeline, 0);
}

static void
start_read(struct restore_entry *entry)
{
	const struct synod_call call = {.done = on_read, .context = entry};
	int error = node_state_read(entry->restore->cli->synod, entry->path, call, NULL);

	if (error != SYNOD_OK)
		on_read(entry, &(struct synod_result){.error = error});
}

static void
on_claimed_item(void *context, const struct synod_result *result)
{
	struct restore_entry *entry = context;

	if (result->error == SYNOD_OK) {
		entry->action = RESTORE_SKIP;
		entry->reason = "the item is still in its queue, and has been claimed";
		entry->raises_counter = false;
	} else if (result->error != SYNOD_NOT_FOUND) {
		note_failure(entry, result);
	}
	entry->is_done = result->error != SYNOD_NOT_FOUND || entry->restore->is_dry_run;
	pipeline_leave(&entry->restore->pipeline, 0);
}

/* The first claim renames an item, so one that seems to be missing may still be in its queue. */
static void
find_claimed_item(struct restore_entry *entry)
{
	const struct synod_read_options options = {
		.call = {.done = on_claimed_item, .context = entry}};
	struct slice path = slice_of(entry->path), number;
	struct buffer claimed = BUFFER_EMPTY;
	enum item_node node;
	int error;

	if (entry->action != RESTORE_CREATE || !item_parse_name(path_name(path), &node, &number) ||
	    node != ITEM_NEW)
		return;
	item_path(&claimed, path_parent(path), ITEM_DATA, number);
	must(claimed.failed ? NULL : &claimed);
	pipeline_enter(&entry->restore->pipeline, 0);
	error = synod_stat(entry->restore->cli->synod, (const char *)buffer_slice(&claimed).bytes,
	                   &options, NULL);
	if (error != SYNOD_OK)
		on_claimed_item(entry, &(struct synod_result){.error = error});
	buffer_fini(&claimed);
}

/* ---- writing ---- */

/* An instance whose record is the same keeps the current results of its checks. */
static struct slice
value_to_write(const struct restore_entry *entry)
{
	return entry->current.exists && (entry->differences & DIFFERS_IN_VALUE) == 0
	               ? entry->current.data
	               : entry->saved.data;
}

static void
on_written(void *context, const struct synod_result *result)
{
	struct restore_entry *entry = context;
	int error = result->error;

	if (error != SYNOD_OK)
		note_failure(entry, result);
	entry->is_done =
		error != SYNOD_CONFLICT && error != SYNOD_EXISTS && error != SYNOD_NOT_FOUND;
	pipeline_leave(&entry->restore->pipeline, 0);
}

/* REGISTER takes no ACL and cannot be in a transaction, so it follows the write of the node. */
static void
on_record_prepared(void *context, const struct synod_result *result)
{
	struct restore_entry *entry = context;
	const struct synod_condition unchanged = {.kind = SYNOD_IF_MODIFIED,
	                                          .number = result->revision};
	const struct synod_write_options options = {
		.call = {.done = on_written, .context = entry},
		.conditions = &unchanged,
		.condition_count = 1,
	};
	const struct register_request request = {
		.path = entry->path,
		.data = value_to_write(entry).bytes,
		.size = value_to_write(entry).size,
		.checks = entry->checks,
		.check_count = entry->check_count,
		.replaces_checks = (entry->differences & DIFFERS_IN_VALUE) != 0,
	};
	int error = result->error;

	if (error == SYNOD_OK)
		error = register_call(entry->restore->cli->synod, &request, &options, NULL);
	if (error != SYNOD_OK)
		on_written(entry,
		           &(struct synod_result){.error = error, .message = result->message});
}

static void
start_write(struct restore_entry *entry)
{
	struct synod_call call = {.done = on_written, .context = entry};
	struct node_state wanted = entry->current;
	int error;

	if (writes_saved_state(entry)) {
		wanted = entry->saved;
		wanted.data = value_to_write(entry);
		if (entry->check_count > 0)
			call.done = on_record_prepared;
		/* A new record appears only with its definitions, also after an interruption. */
		if (entry->check_count > 0 && !entry->current.stat.has_data)
			wanted.data = (struct slice){0};
	}
	wanted.stat.sequence = entry->raises_counter ? higher_counter(entry) : 0;
	error = node_state_write(entry->restore->cli->synod, entry->path, &entry->current, &wanted,
	                         call, NULL);
	if (error != SYNOD_OK)
		on_written(entry, &(struct synod_result){.error = error});
}

/* ---- the batch ---- */

/* The writes of one handle are applied in order, so parents are created before their children. */
static void
run_step(struct restore *restore, void (*start)(struct restore_entry *))
{
	for (size_t i = 0; i < restore->batch_count; i++) {
		if (restore->batch[i].is_done)
			continue;
		pipeline_enter(&restore->pipeline, 0);
		start(&restore->batch[i]);
	}
	pipeline_drain(&restore->pipeline);
}

static void
find_claimed_items(struct restore *restore)
{
	for (size_t i = 0; i < restore->batch_count; i++)
		find_claimed_item(&restore->batch[i]);
	pipeline_drain(&restore->pipeline);
}

static void
entry_fini(struct restore_entry *entry)
{
	for (size_t i = 0; i < entry->check_count; i++) {
		free((void *)entry->checks[i].name.bytes);
		free((void *)entry->checks[i].content.bytes);
	}
	free(entry->checks);
	free(entry->check_host);
	node_state_fini(&entry->saved);
	node_state_fini(&entry->current);
	free(entry->message);
	free(entry->path);
}

void
restore_flush(struct restore *restore)
{
	for (int i = 0; i < ATTEMPTS_MAX; i++) {
		run_step(restore, start_read);
		if (i == 0)
			find_claimed_items(restore);
		run_step(restore, start_write);
	}
	for (size_t i = 0; i < restore->batch_count; i++) {
		restore_report_entry(&restore->batch[i]);
		entry_fini(&restore->batch[i]);
	}
	fflush(stdout);
	restore->batch_count = restore->batch_bytes = 0;
}
