/*
 * Records versions and trims them.
 *
 * While a command runs, the state of each node is only noted before its first change, so an undo
 * just drops notes.  At the end, each note is compared with the node and becomes a row.
 */
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "server/namespace/acl/table.h"
#include "server/namespace/session/client_record.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/node.h"
#include "server/namespace/versions/row.h"
#include "server/namespace/versions/scopes.h"
#include "shared/base/array.h"
#include "shared/protocol/kv_key.h"
#include "shared/protocol/path.h"

/* One path may have so many rows, and this fraction of its scope's size. */
constexpr uint64_t PATH_ROWS_MAX = 100;
constexpr uint64_t PATH_SHARE = 4;
/* Small writes check those limits only once in so many. */
constexpr uint64_t PATH_CHECK_INTERVAL = 16;

/* One command trims so much of each scope, and COLLECT continues. */
constexpr unsigned TRIM_ROWS = 500;
constexpr uint64_t TRIM_BYTES = 4 << 20;

struct version_note {
	size_t order;
	uint64_t cut; /* not 0: the note is about this tombstone */
	uint64_t gap; /* not 0: a TTL node, a container or flags, created in this revision */
	bool was_versioned, is_restricted;
	struct version_state state;
	struct slice path;
	uint8_t bytes[]; /* the path and the data */
};

/* ---- notes ---- */

static bool
is_flags(struct slice path)
{
	return path_is_within(path, slice_of(KV_METADATA_PATH)) &&
	       slice_equal(path_name(path), slice_of(KV_FLAGS));
}

/* Return PATH or, if it has Consul flags, the path of their key. */
static struct slice
subject_of(struct slice path)
{
	return is_flags(path) ? kv_governing_path(path_parent(path)) : path;
}

/* Return true if the ACL of an existing node at or above PATH denies READ to some user. */
static bool
is_hidden_by_acl(struct namespace *namespace, struct slice path)
{
	if (namespace->versions.has_replaced_acl)
		return true;
	for (; namespace->acls->used_hiding_count > 0; path = path_parent(path)) {
		struct node *node;
		int error = node_find(namespace, path, &node);

		/* An exceeded budget undoes the command anyway. */
		if (error != SYNOD_OK && error != METER_EXCEEDED) {
			namespace->versions.fault = error;
		}
		if (node != nullptr && !acl_gives_world(node->stat.acl, ACL_READ))
			return true;
		if (path_is_root(path))
			break;
	}
	return false;
}

static struct version_note *
add_note(struct namespace *namespace, struct slice path, struct version_state state)
{
	struct versions *versions = &namespace->versions;
	size_t size = sizeof(struct version_note) + path.size + state.data.size;
	struct version_note *note = check_malloc(size);

	*note = (struct version_note){.order = versions->note_count,
	                              .is_restricted =
	                                      is_hidden_by_acl(namespace, subject_of(path)),
	                              .state = state,
	                              .path = {note->bytes, path.size}};
	memcpy(note->bytes, path.bytes, path.size);
	if (state.data.bytes != nullptr)
		note->state.data.bytes =
			memcpy(note->bytes + path.size, state.data.bytes, state.data.size);
	ARRAY_RESERVE(versions->notes, versions->note_capacity, versions->note_count + 1);
	versions->notes[versions->note_count++] = note;
	meter_on_row(namespace, METER_COST_CHANGE, path.size, state.data.size);
	meter_charge(namespace, 0, path.size + state.data.size);
	return note;
}

void
versions_note(struct namespace *namespace, const struct node *node)
{
	if (scope_covering(namespace, subject_of(node_path(node))) == nullptr ||
	    (node->exists && node->stat.modified == revision_of_command(namespace)))
		return;
	bool is_versioned = node->exists && scope_admits(namespace, &node->stat);
	struct version_state state = is_versioned ? version_state_of(&node->stat, node_data(node))
	                                          : (struct version_state){};
	struct version_note *note = add_note(namespace, node_path(node), state);

	note->was_versioned = is_versioned;
	if (is_flags(note->path))
		note->gap = node->exists ? node->stat.created : revision_of_command(namespace);
	else if (node->exists && scope_omits(&node->stat))
		note->gap = node->stat.created;
}

void
versions_note_cut(struct namespace *namespace, struct slice path, uint64_t id)
{
	uint64_t floor;

	if (scopes_overlap(namespace, kv_governing_path(path), &floor))
		add_note(namespace, path, (struct version_state){})->cut = id;
}

void
versions_drop_notes(struct versions *versions, size_t count)
{
	while (versions->note_count > count)
		free(versions->notes[--versions->note_count]);
}

/* ---- trimming ---- */

/* Remove the rows of PATH that exceed its limits.  Its newest row stays, and so does its first if
 * that is a creation: it shows that there was no node before. */
static int
limit_path(struct namespace *namespace, struct slice path, uint64_t size_max)
{
	struct version_scan scan = {.node = path, .is_backward = true, .at = {UINT64_MAX, 0}};
	struct version_row row = {};
	uint64_t *ids = nullptr, rows = 0, size = 0;
	size_t count = 0, capacity = 0;
	int error;

	while ((error = version_scan_step(namespace, &scan)) == SYNOD_OK && scan.id != 0) {
		size += scan.size;
		if (++rows == 1 || (rows <= PATH_ROWS_MAX && size <= size_max))
			continue;
		ARRAY_RESERVE(ids, capacity, count + 1);
		ids[count++] = scan.id;
	}
	if (count > 0 && scan.kind == VERSION_CREATED)
		count--;
	for (size_t i = 0; i < count && error == SYNOD_OK; i++) {
		error = version_row_read(namespace, ids[i], false, &row);
		if (error == SYNOD_OK)
			error = version_row_delete(namespace, &row);
	}
	free(ids);
	buffer_fini(&row.storage);
	return error;
}

static int
trim_scope(struct namespace *namespace, struct version_scope *scope, size_t rows_max)
{
	uint64_t first = scope->number << SCOPE_SERIAL_BITS, bytes = 0;
	struct version_row row = {};
	int error = SYNOD_OK;

	for (size_t i = 0; i < rows_max && bytes < TRIM_BYTES && scope->size > scope->size_max &&
	                   error == SYNOD_OK;
	     i++) {
		error = version_row_find(namespace, first, first + scope->serial, false, &row);
		if (error == SYNOD_OK && row.id == 0)
			error = fault_corrupt(namespace, "stored versions are missing");
		if (error != SYNOD_OK)
			break;
		if (row.revision > scope->floor) {
			scope_begin_change(namespace, scope);
			scope->floor = row.revision;
			scope->floor_ms = row.author.time_ms;
			scope_end_change(namespace, scope);
		}
		bytes += row.size;
		error = version_row_delete(namespace, &row);
	}
	buffer_fini(&row.storage);
	return error;
}

static int
trim(struct namespace *namespace, size_t rows_max)
{
	struct versions *versions = &namespace->versions;
	bool has_more = false;
	int error = SYNOD_OK;

	for (size_t i = 0; i < versions->scope_count && error == SYNOD_OK; i++) {
		error = trim_scope(namespace, &versions->scopes[i], rows_max);
		has_more |= versions->scopes[i].size > versions->scopes[i].size_max;
	}
	versions->needs_trimming = has_more;
	return error == SYNOD_OK ? scopes_remove_unused(namespace) : error;
}

/* ---- rows ---- */

/* A value that exceeds the whole scope is not kept, because it would only push out all others. */
static int
append(struct namespace *namespace, struct version_scope *scope, struct version_row *row)
{
	if (row->replaced.data.size > scope->size_max) {
		row->replaced.data = (struct slice){};
		row->is_forgotten = true;
	}
	scope_begin_change(namespace, scope);
	row->id = scope->number << SCOPE_SERIAL_BITS | scope->serial++;
	scope_end_change(namespace, scope);
	return version_row_insert(namespace, row);
}

/* Replace the gap of PATH by one that also covers the revisions from CREATED to that of ROW. */
static int
record_gap(struct namespace *namespace, struct slice path, uint64_t created, struct version_row row)
{
	struct version_row old = {};
	int error = version_row_find_gap(namespace, path, 0, &old);

	row.kind = VERSION_GAP;
	row.path = path;
	row.author = (struct version_author){.time_ms = row.author.time_ms};
	row.replaced = (struct version_state){.created = created};
	if (error == SYNOD_OK && old.id != 0) {
		row.revision = MAX(row.revision, old.revision);
		row.author.time_ms = MAX(row.author.time_ms, old.author.time_ms);
		row.replaced.created = MIN(created, old.replaced.created);
		row.is_restricted |= old.is_restricted;
		error = version_row_delete(namespace, &old);
	}
	buffer_fini(&old.storage);
	return error == SYNOD_OK ? append(namespace, scope_covering(namespace, path), &row) : error;
}

static struct version_author
author_of_command(struct namespace *namespace)
{
	const struct session *session = session_find(namespace, namespace->session);
	struct version_author author = {.time_ms = namespace->wall_ms};
	struct slice caller;

	if (namespace->session != 0)
		author.user =
			namespace->user.size > 0 ? namespace->user : slice_of(ACCESS_ANONYMOUS);
	if (session != nullptr) {
		struct client_info client = client_record_of(session).info;

		author.client = client.name;
		author.address = client.address;
	}
	if (acl_identities_find(namespace->identities, ACL_CALLER, &caller) &&
	    caller.size <= CLIENT_ADDRESS_MAX)
		author.address = caller;
	return author;
}

/* Could the path of ROW, which now has the node with AFTER, be well beyond its limits? */
static bool
needs_limiting(const struct version_row *row, const struct node_stat *after, uint64_t size_max)
{
	uint64_t before = row->replaced.version;

	if (row->kind == VERSION_CREATED)
		return row->replaced.modified != 0;
	return row->size > size_max / PATH_CHECK_INTERVAL / 4 ||
	       (after != nullptr &&
	        (after->version <= before ||
	         after->version / PATH_CHECK_INTERVAL != before / PATH_CHECK_INTERVAL));
}

/* ROW has the fields that all changes of the command share. */
static int
record_change(struct namespace *namespace, const struct version_note *note, struct version_row row)
{
	if (is_flags(note->path))
		return record_gap(namespace, subject_of(note->path), note->gap, row);
	struct version_scope *scope = scope_covering(namespace, note->path);
	uint64_t share = scope->size_max / PATH_SHARE;
	struct node *node;
	int error = node_find(namespace, note->path, &node);
	bool is_versioned = node != nullptr && scope_admits(namespace, &node->stat);

	if (error == SYNOD_OK && note->gap != 0 &&
	    (node == nullptr || !scope_omits(&node->stat) || node->stat.created != note->gap))
		error = record_gap(namespace, note->path, note->gap, row);
	if (error != SYNOD_OK || (!is_versioned && !note->was_versioned))
		return error;
	row.path = note->path;
	row.replaced = note->state;
	row.kind = is_versioned ? VERSION_WRITTEN : VERSION_DELETED;
	if (!note->was_versioned) {
		struct version_scan last = {
			.node = note->path, .is_backward = true, .at = {UINT64_MAX, 0}};

		error = version_scan_next(namespace, &last);
		row.kind = VERSION_CREATED;
		row.replaced.modified = last.id != 0 ? last.at.revision : 0;
	}
	if (error == SYNOD_OK)
		error = append(namespace, scope, &row);
	if (error == SYNOD_OK && needs_limiting(&row, is_versioned ? &node->stat : nullptr, share))
		error = limit_path(namespace, note->path, share);
	return error == SYNOD_OK ? nodes_trim(namespace) : error;
}

static int
compare_notes(const void *a, const void *b)
{
	const struct version_note *left = *(const struct version_note *const *)a;
	const struct version_note *right = *(const struct version_note *const *)b;
	int order = slice_compare(left->path, right->path);

	return order != 0 ? order : (left->order > right->order) - (left->order < right->order);
}

static int
record_notes(struct namespace *namespace)
{
	struct versions *versions = &namespace->versions;
	const struct version_author author = author_of_command(namespace);
	struct slice previous = {};
	int error = SYNOD_OK;

	qsort((void *)versions->notes, versions->note_count, sizeof *versions->notes,
	      compare_notes);
	for (size_t i = 0; i < versions->note_count && error == SYNOD_OK; i++) {
		const struct version_note *note = versions->notes[i];
		struct version_row row = {.revision = revision_of_command(namespace),
		                          .is_restricted = note->is_restricted,
		                          .author = author};

		if (note->cut != 0) {
			row.id = version_id_of_cut(note->cut);
			row.path = slice_of("/");
			error = version_row_insert(namespace, &row);
		} else if (!slice_equal(note->path, previous)) {
			previous = note->path;
			error = record_change(namespace, note, row);
		}
	}
	return error;
}

int
versions_settle(struct namespace *namespace)
{
	struct versions *versions = &namespace->versions;
	size_t count = versions->note_count;
	int error = versions->fault;

	if (error == SYNOD_OK && count > 0)
		error = record_notes(namespace);
	versions_drop_notes(versions, 0);
	versions->has_replaced_acl = false;
	return error == SYNOD_OK && versions->needs_trimming ? trim(namespace, TRIM_ROWS + count)
	                                                     : error;
}

/* ---- tombstones ---- */

/* Has a row at PATH, or between it and the top of CUT, an ACL that withholds READ?  Descendants are
 * purged first, so those rows still exist.  Later nodes at the same paths count too. */
static int
find_hiding_row(struct namespace *namespace, const struct cut *cut, struct slice path,
                bool *is_hidden)
{
	int error = SYNOD_OK;

	for (; namespace->acls->used_hiding_count > 0 && path.size > cut->path_size &&
	       error == SYNOD_OK;
	     path = path_parent(path)) {
		sqlite3_stmt *statement = statement_of(namespace, STATEMENT_ACL_AT_PATH);
		bool has_row;

		bind_text(statement, 1, path_parent(path));
		bind_text(statement, 2, path_name(path));
		while ((error = statement_step(namespace, STATEMENT_ACL_AT_PATH, &has_row)) ==
		               SYNOD_OK &&
		       has_row)
			*is_hidden |= !acl_gives_world(column_u64(statement, 0), ACL_READ);
	}
	return error;
}

/* If PATH was created again since the deletion in REVISION, that row could not know of it. */
static int
correct_successor(struct namespace *namespace, struct slice path, uint64_t revision)
{
	struct version_scan next = {.node = path, .at = {revision, 0}};
	struct version_row row = {};
	int error = version_scan_next(namespace, &next);

	if (error != SYNOD_OK || next.id == 0 || next.kind != VERSION_CREATED)
		return error;
	error = version_row_read(namespace, next.id, false, &row);
	if (error == SYNOD_OK && row.replaced.modified < revision) {
		error = version_row_delete(namespace, &row);
		row.replaced.modified = revision;
		if (error == SYNOD_OK)
			error = version_row_insert(namespace, &row);
	}
	buffer_fini(&row.storage);
	return error;
}

/* A tombstone above all flags has no row. */
static int
record_purged_gap(struct namespace *namespace, const struct cut *cut, const struct state_item *node)
{
	uint64_t id = version_id_of_cut(cut->id);
	struct version_row row = {};
	int error = version_row_find(namespace, id, id, false, &row);

	if (error == SYNOD_OK && row.id != 0)
		error = find_hiding_row(namespace, cut, node->path, &row.is_restricted);
	if (error == SYNOD_OK && row.id != 0)
		error = record_gap(namespace, subject_of(node->path), node->stat.created, row);
	buffer_fini(&row.storage);
	return error;
}

int
versions_on_purge(struct namespace *namespace, const struct cut *cut, const struct state_item *node)
{
	struct version_scope *scope = scope_covering(namespace, subject_of(node->path));
	struct version_row row = {};

	if (scope == nullptr || cut->revision <= scope->floor)
		return SYNOD_OK;
	if (is_flags(node->path) || scope_omits(&node->stat))
		return record_purged_gap(namespace, cut, node);
	/* A node that the command of the cut had changed has its row already. */
	if (node->stat.modified == cut->revision || !scope_admits(namespace, &node->stat))
		return SYNOD_OK;
	int error = version_row_read(namespace, version_id_of_cut(cut->id), false, &row);

	row.kind = VERSION_DELETED;
	row.path = node->path;
	row.replaced = version_state_of(&node->stat, node->data);
	if (error == SYNOD_OK)
		error = find_hiding_row(namespace, cut, node->path, &row.is_restricted);
	if (error == SYNOD_OK)
		error = correct_successor(namespace, node->path, cut->revision);
	if (error == SYNOD_OK)
		error = append(namespace, scope, &row);
	buffer_fini(&row.storage);
	return error;
}

int
versions_end_cut(struct namespace *namespace, const struct cut *cut)
{
	uint64_t id = version_id_of_cut(cut->id);
	struct version_row row = {};
	int error = version_row_find(namespace, id, id, false, &row);

	if (error == SYNOD_OK && row.id != 0)
		error = version_row_delete(namespace, &row);
	buffer_fini(&row.storage);
	return error;
}
