/*
 * Cuts: subtrees that are gone, and their rows not yet.
 *
 * A recursive delete of more than a few hundred nodes takes no longer than one of
 * a few: it deletes the top, and leaves a cut.  What was below the top then exists
 * for nobody, and its rows go in slices, with the next COLLECTs (purge.c), which the
 * leader proposes for as long as there are cuts.  All members do the same with the
 * same commands, so rows and state hashes stay alike; both have hidden rows in them.
 *
 * Which rows exist.  A cut's id grows from one to the next, and a node that is
 * made below a cut has the id of the last such cut as its *era* (0: there is none).
 * So a row below cuts exists if its era is the id of the last of them, which is the
 * horizon of its parent; the others are hidden.  Cuts are purged in their order:
 * the last one above a path is the last to be done.  Without cuts nothing is compared.
 *
 * A hidden row belongs to the first cut above it that is later than its era.  If a
 * node is made in its place, the hidden row gets another name: its own, U+0001 and
 * its era, which sorts where it was, since names have no control characters.
 *
 * The history tells each node's deletion, in the revision of the cut, children before
 * parents, as ever.  The cut leaves room for these changes: chunk ids and ordinals.
 * Purging writes them down there; until then whoever reads the history is given
 * them from the hidden rows, which have the same order.  Once the history is trimmed beyond the
 * revision nothing more is written.
 *
 * What hidden rows still count for: struct session's contender_count, and the earliest
 * time at which a node is due.  Both are looked at more closely before they matter.
 */
#include <stdlib.h>
#include <string.h>

#include "server/namespace/access/access.h"
#include "server/namespace/access/quotas.h"
#include "server/namespace/acl/table.h"
#include "server/namespace/history/change.h"
#include "server/namespace/sql/statement.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/cache.h"
#include "server/namespace/tree/cut.h"
#include "server/namespace/tree/hash.h"
#include "server/namespace/tree/node.h"
#include "shared/base/array.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"

/* Cuts that one command can leave.  It deletes further subtrees node by node. */
#define CUTS_PER_SLOT 256

/* Everybody who looks for a node passes through all cuts.  With each so many of them a subtree must
 * be larger by the least size to leave another. */
#define CUTS_STEP 16

/* So much data counts as one more node, because deleting a node by itself reads its value. */
#define WEIGHT_BYTES 8192

/* ---- the table ---- */

static struct slice
cut_path(const struct cut *cut)
{
	return (struct slice){(const uint8_t *)cut->path, cut->path_size};
}

static struct state_hash
hash_of_cut(const struct cut *cut)
{
	struct row row;

	row.size = 0;
	row_bytes(&row, slice_of("cut"));
	row_number(&row, cut->id);
	row_number(&row, cut->revision);
	row_number(&row, cut->left);
	row_bytes(&row, cut_path(cut));
	return hash_of_row(&row);
}

static struct cut *
table_add(struct cut_table *cuts, struct slice path)
{
	struct cut *cut;

	CHECK(path.size <= PATH_SIZE_MAX);

	ARRAY_RESERVE(cuts->cuts, cuts->capacity, cuts->count + 1);
	cut = &cuts->cuts[cuts->count++];
	*cut = (struct cut){.path = check_malloc(path.size), .path_size = path.size};
	memcpy(cut->path, path.bytes, path.size);
	return cut;
}

static void
clear(struct cut_table *cuts)
{
	while (cuts->count > 0)
		free(cuts->cuts[--cuts->count].path);
	cuts->read.cut = 0;
	cuts->purged.cut = 0;
}

void
cuts_fini(struct cut_table *cuts)
{
	clear(cuts);
	free(cuts->cuts);
	buffer_fini(&cuts->read.parent);
	buffer_fini(&cuts->read.name);
	buffer_fini(&cuts->purged.parent);
	buffer_fini(&cuts->purged.name);
}

int
cuts_load(struct namespace *namespace)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_CUT_EACH);
	bool has_row;
	int error;

	clear(&namespace->cuts);
	while ((error = statement_step(namespace, STATEMENT_CUT_EACH, &has_row)) == SYNOD_OK &&
	       has_row) {
		struct cut *cut = table_add(&namespace->cuts, column_text(statement, 1));

		cut->id = column_u64(statement, 0);
		cut->revision = column_u64(statement, 2);
		cut->left = column_u64(statement, 3);
		cut->ordinal = column_u64(statement, 4);
		cut->chunk = column_u64(statement, 5);
		cut->uptime_ms = column_u64(statement, 6);
	}
	return error;
}

int
cut_write(struct namespace *namespace, const struct cut *cut)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_CUT_WRITE);

	bind_u64(statement, 1, cut->id);
	bind_text(statement, 2, cut_path(cut));
	bind_u64(statement, 3, cut->revision);
	bind_u64(statement, 4, cut->left);
	bind_u64(statement, 5, cut->ordinal);
	bind_u64(statement, 6, cut->chunk);
	bind_u64(statement, 7, cut->uptime_ms);
	return statement_run(namespace, STATEMENT_CUT_WRITE);
}

int
cuts_shift(struct namespace *namespace)
{
	struct cut_table *cuts = &namespace->cuts;

	CHECK(cuts->count > 0);

	bind_u64(statement_of(namespace, STATEMENT_CUT_DELETE), 1, cuts->cuts[0].id);
	free(cuts->cuts[0].path);
	cuts->count--;
	memmove(cuts->cuts, cuts->cuts + 1, cuts->count * sizeof *cuts->cuts);
	return statement_run(namespace, STATEMENT_CUT_DELETE);
}

void
cut_begin_change(struct namespace *namespace, const struct cut *cut)
{
	hash_subtract(&namespace->hash, hash_of_cut(cut));
}

void
cut_end_change(struct namespace *namespace, const struct cut *cut)
{
	hash_add(&namespace->hash, hash_of_cut(cut));
}

void
cuts_hash(const struct namespace *namespace, struct state_hash *sum)
{
	for (size_t i = 0; i < namespace->cuts.count; i++)
		hash_add(sum, hash_of_cut(&namespace->cuts.cuts[i]));
}

/* ---- what exists ---- */

uint64_t
cuts_horizon(const struct namespace *namespace, struct slice parent)
{
	const struct cut_table *cuts = &namespace->cuts;

	for (size_t i = cuts->count; i > 0; i--)
		if (path_is_within(parent, cut_path(&cuts->cuts[i - 1])))
			return cuts->cuts[i - 1].id;
	return 0;
}

bool
cuts_hide(const struct namespace *namespace, struct slice parent, uint64_t era)
{
	uint64_t horizon;

	if (namespace->cuts.count == 0)
		return false;
	horizon = cuts_horizon(namespace, parent);
	return horizon != 0 && era != horizon;
}

uint64_t
cuts_deletion(const struct namespace *namespace, struct slice parent, uint64_t era)
{
	const struct cut_table *cuts = &namespace->cuts;

	for (size_t i = 0; i < cuts->count; i++)
		if (era < cuts->cuts[i].id && path_is_within(parent, cut_path(&cuts->cuts[i])))
			return cuts->cuts[i].revision;
	return 0;
}

static void
set(struct buffer *buffer, struct slice start, const char *last)
{
	buffer_clear(buffer);
	buffer_append(buffer, start.bytes, start.size);
	buffer_append(buffer, last, strlen(last));
	CHECK(!buffer->failed);
}

/* Parents from PATH and FIRST up to PATH and LAST are all below a cut: if AT is among them *NEXT is
 * their end, unless it is earlier; else at most their start. */
static bool
narrow(struct slice at, struct slice path, const char *first, const char *last, struct buffer *next)
{
	struct buffer start = BUFFER_EMPTY, end = BUFFER_EMPTY;
	bool is_inside;

	set(&start, path, first);
	set(&end, path, last);
	is_inside = slice_compare(at, buffer_slice(&start)) >= 0 &&
	            slice_compare(at, buffer_slice(&end)) < 0;
	if (is_inside && slice_compare(buffer_slice(&end), buffer_slice(next)) < 0)
		set(next, buffer_slice(&end), "");
	if (slice_compare(at, buffer_slice(&start)) < 0 &&
	    slice_compare(buffer_slice(&start), buffer_slice(next)) < 0)
		set(next, buffer_slice(&start), "");
	buffer_fini(&start);
	buffer_fini(&end);
	return is_inside;
}

bool
cuts_part(const struct namespace *namespace, struct slice at, struct slice end, struct buffer *next)
{
	const struct cut_table *cuts = &namespace->cuts;

	set(next, end, "");
	for (size_t i = 0; i < cuts->count; i++) {
		struct slice path = cut_path(&cuts->cuts[i]);

		if (narrow(at, path, "", "\1", next) || narrow(at, path, "/", "0", next))
			return true;
	}
	return false;
}

int
cuts_make_way(struct namespace *namespace, struct slice path)
{
	uint64_t horizon = 0;
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_NODE_RENAME);
	int error;

	if (namespace->cuts.count > 0)
		horizon = cuts_horizon(namespace, path_parent(path));
	if (horizon == 0)
		return SYNOD_OK;
	error = deferred_flush(namespace, path_parent(path), path_name(path));
	if (error != SYNOD_OK)
		return error;
	bind_text(statement, 1, path_parent(path));
	bind_text(statement, 2, path_name(path));
	bind_u64(statement, 3, horizon);
	return statement_run(namespace, STATEMENT_NODE_RENAME);
}

/* ---- cutting ---- */

uint64_t
cuts_least(const struct namespace *namespace)
{
	const struct cut_table *cuts = &namespace->cuts;
	uint64_t least = namespace->options.cut_nodes;

	if (cuts->count > 0 &&
	    (cuts->cuts[cuts->count - 1].id + 1) / CUTS_PER_SLOT > namespace->slot)
		return UINT64_MAX;
	return least + least * (cuts->count / CUTS_STEP);
}

uint64_t
cuts_weight(const struct namespace *namespace, const struct state_item *item)
{
	return !level_has(namespace->level, RULE_METERED_WRITES)
	               ? 1
	               : 1 + item->stat.data_size / WEIGHT_BYTES;
}

int
cut_count(struct namespace *namespace, const struct node *node, uint64_t *count, uint64_t *bytes)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_PARENTS);
	struct buffer first = BUFFER_EMPTY;
	struct buffer end = BUFFER_EMPTY;
	struct slice path = node_path(node);
	bool has_row;
	int error;

	/* The children of each are counted in its own row. */
	*count = node->stat.children;
	*bytes = node->child_bytes;
	buffer_append(&first, path.bytes, path.size);
	buffer_append(&end, path.bytes, path.size);
	/* Its children are below PATH itself, all others below what begins with "PATH/". */
	buffer_append(&end, "\1", 1);
	CHECK(!first.failed);
	CHECK(!end.failed);
	for (unsigned part = 0; part < 2; part++) {
		bind_text(statement, 1, buffer_slice(&first));
		bind_text(statement, 2, buffer_slice(&end));
		while ((error = statement_step(namespace, STATEMENT_PARENTS, &has_row)) ==
		               SYNOD_OK &&
		       has_row) {
			struct slice parent = column_text(statement, 0);

			error = meter_on_row(namespace, METER_COST_INDEX, parent.size, 0);
			if (error != SYNOD_OK)
				break;
			if (!cuts_hide(namespace, parent, column_u64(statement, 1))) {
				*count += column_u64(statement, 2);
				*bytes += column_u64(statement, 3);
			}
		}
		if (error != SYNOD_OK)
			break;
		buffer_append(&first, "/", part == 0);
		end.bytes[path.size] = '0';
	}
	buffer_fini(&first);
	buffer_fini(&end);
	return error;
}

int
cut_off(struct namespace *namespace, struct slice path, uint64_t count, uint64_t bytes)
{
	struct cut_table *cuts = &namespace->cuts;
	const struct cut *last = cuts->count > 0 ? &cuts->cuts[cuts->count - 1] : NULL;
	uint64_t id = namespace->slot * CUTS_PER_SLOT;
	struct cut *cut;
	int error;

	CHECK(count > 0);
	CHECK(namespace->cache.dirty_count == 0);

	if (last != NULL && last->id >= id)
		id = last->id + 1;
	CHECK(id / CUTS_PER_SLOT == namespace->slot);
	meter_charge(namespace, METER_COST_CUT, 0);
	cache_remove_below(&namespace->cache, path);
	access_note_below(namespace, path);
	versions_note_cut(namespace, path, id);
	cut = table_add(cuts, path);
	cut->id = id;
	cut->revision = revision_of_command(namespace);
	cut->left = count;
	cut->uptime_ms = namespace->uptime_ms;
	error = history_leave_room(namespace, count, &cut->chunk, &cut->ordinal);
	if (error != SYNOD_OK)
		return error;
	cut_end_change(namespace, cut);
	namespace->nodes -= count;
	quotas_cut_off(namespace, path, count, bytes);
	return cut_write(namespace, cut);
}

/* ---- the rows of a cut ---- */

static bool
owns(const struct namespace *namespace, const struct cut *cut, struct slice parent, uint64_t era)
{
	for (const struct cut *at = namespace->cuts.cuts; at != cut; at++)
		if (era < at->id && path_is_within(parent, cut_path(at)))
			return false;
	return true;
}

void
place_begin(struct cut_place *place, const struct cut *cut)
{
	place->cut = cut->id;
	place->ordinal = cut->ordinal;
	place->is_among_children = false;
	set(&place->parent, cut_path(cut), "0");
	set(&place->name, slice_of(""), "");
}

/* The rows before PLACE in one part: first what is deeper than the children, then these. */
static int
each_in_part(struct namespace *namespace, const struct cut *cut, struct cut_place *place,
             row_function *each, void *context, bool *go_on)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_CUT_ROWS);
	struct buffer first = BUFFER_EMPTY, parent = BUFFER_EMPTY, name = BUFFER_EMPTY;
	bool has_row;
	int error;

	set(&first, cut_path(cut), place->is_among_children ? "" : "/");
	set(&parent, buffer_slice(&place->parent), "");
	set(&name, buffer_slice(&place->name), "");
	bind_text(statement, 1, buffer_slice(&first));
	bind_text(statement, 2, buffer_slice(&parent));
	bind_text(statement, 3, buffer_slice(&name));
	bind_u64(statement, 4, cut->id);
	while ((error = statement_step(namespace, STATEMENT_CUT_ROWS, &has_row)) == SYNOD_OK &&
	       has_row) {
		if (!owns(namespace, cut, column_text(statement, 0),
		          column_u64(statement, 2 + NODE_ERA)))
			continue;
		*go_on = each(context, cut, statement, place->ordinal);
		if (!*go_on)
			break;
		set(&place->parent, column_text(statement, 0), "");
		set(&place->name, column_text(statement, 1), "");
		place->ordinal++;
	}
	statement_reset(namespace, STATEMENT_CUT_ROWS);
	buffer_fini(&first);
	buffer_fini(&parent);
	buffer_fini(&name);
	return error;
}

int
cut_each_row(struct namespace *namespace, const struct cut *cut, struct cut_place *place,
             row_function *each, void *context)
{
	bool go_on = true;
	int error = SYNOD_OK;

	CHECK(place->cut == cut->id);

	if (!place->is_among_children)
		error = each_in_part(namespace, cut, place, each, context, &go_on);
	if (error != SYNOD_OK || !go_on)
		return error;
	if (!place->is_among_children) {
		place->is_among_children = true;
		set(&place->parent, cut_path(cut), "\1");
		set(&place->name, slice_of(""), "");
	}
	return each_in_part(namespace, cut, place, each, context, &go_on);
}

/* ---- for the history ---- */

struct telling {
	bool (*each)(void *context, const struct change *change);
	void *context;
	struct buffer path;
	uint64_t from; /* the first ordinal that is wanted */
	bool go_on;
};

void
cut_change_of_row(const struct cut *cut, sqlite3_stmt *row, uint64_t ordinal, struct buffer *path,
                  struct change *change)
{
	buffer_clear(path);
	path_of_row(path, row);
	CHECK(!path->failed);
	*change = (struct change){
		.revision = cut->revision,
		.ordinal = ordinal,
		.path = buffer_slice(path),
		.kind = CHANGE_DELETED,
		.version = column_u64(row, 2 + NODE_VERSION),
		.owner = column_u64(row, 2 + NODE_OWNER),
		.cause = CAUSE_REQUEST,
		.acl_summary = acl_summary_of(column_u64(row, 2 + NODE_ACL)),
	};
}

static bool
tell(void *context, const struct cut *cut, sqlite3_stmt *row, uint64_t ordinal)
{
	struct telling *telling = context;
	struct change change;

	if (ordinal < telling->from)
		return true;
	cut_change_of_row(cut, row, ordinal, &telling->path, &change);
	telling->go_on = telling->each(telling->context, &change);
	return telling->go_on;
}

/* Whoever reads a large revision comes back for the next part: where that begins is remembered. */
int
cut_each_change(struct namespace *namespace, const struct cut *cut, uint64_t ordinal,
                bool (*each)(void *context, const struct change *change), void *context,
                bool *go_on)
{
	struct telling telling = {.each = each, .context = context, .from = ordinal, .go_on = true};
	struct cut_place *place = &namespace->cuts.read;
	int error = nodes_write_back(namespace);

	if (error != SYNOD_OK)
		return error;
	if (place->cut != cut->id || place->ordinal > ordinal || place->ordinal < cut->ordinal)
		place_begin(place, cut);
	error = cut_each_row(namespace, cut, place, tell, &telling);
	buffer_fini(&telling.path);
	*go_on = telling.go_on;
	return error;
}

/* ---- for watches ---- */

static int
owns_below(struct namespace *namespace, const struct cut *cut, uint64_t owner, bool *result)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_OWNED_BELOW);
	struct buffer end = BUFFER_EMPTY;
	int error;

	set(&end, cut_path(cut), "0");
	bind_u64(statement, 1, owner);
	bind_text(statement, 2, cut_path(cut));
	bind_text(statement, 3, buffer_slice(&end));
	error = statement_step(namespace, STATEMENT_OWNED_BELOW, result);
	statement_reset(namespace, STATEMENT_OWNED_BELOW);
	buffer_fini(&end);
	return error;
}

int
namespace_cut_concerns(struct namespace *namespace, uint64_t revision, struct slice path,
                       uint8_t scope, uint64_t owner, bool *result)
{
	int error = SYNOD_OK;

	*result = false;
	for (size_t i = namespace->cuts.count; i > 0 && !*result && error == SYNOD_OK; i--) {
		const struct cut *cut = &namespace->cuts.cuts[i - 1];

		if (cut->revision != revision)
			break;
		if (scope == WATCH_OWNED)
			error = owns_below(namespace, cut, owner, result);
		else if (slice_equal(path, cut_path(cut)))
			*result = scope != WATCH_NODE;
		else
			*result = path_is_within(path, cut_path(cut)) ||
			          (scope == WATCH_SUBTREE && path_is_within(cut_path(cut), path));
	}
	return error;
}
