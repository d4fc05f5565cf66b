/*
 * READ_AT: a node or a subtree at a past revision.  REVISION_AT: the revision for a time.
 *
 * A subtree is the merge of the live nodes with the paths that have versions, by parent and name.
 * Its pages need no snapshot, because a later write only moves a state into a row.
 */
#include "server/namespace/op/operation.h"
#include "server/namespace/revision.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/node.h"
#include "server/namespace/versions/query.h"
#include "server/namespace/versions/scopes.h"
#include "shared/base/check.h"
#include "shared/protocol/path.h"

struct walk {
	struct namespace *namespace;
	const struct operation *operation;
	struct query_page page;
	struct old_node node;
	struct version_row gap;
	struct buffer parent, name, path; /* the current one */
	struct buffer last;               /* the last path that was visited and may be shown */
	bool is_full;
};

static void
set(struct buffer *buffer, struct slice text, const char *suffix)
{
	buffer_clear(buffer);
	buffer_append(buffer, text.bytes, text.size);
	buffer_append(buffer, suffix, slice_of(suffix).size);
	CHECK(!buffer->failed);
}

static bool
differs_from_present(const struct namespace *namespace, const struct old_node *node)
{
	bool is_versioned = node->live != nullptr && scope_admits(namespace, &node->live->stat);

	if (node->state != OLD_EXISTS)
		return node->state == OLD_GONE || is_versioned;
	if (node->row.id == 0)
		return false;
	return !is_versioned || node->value.has_data != node->live->stat.has_data ||
	       !slice_equal(node->value.data, node_data(node->live));
}

/* Has a TTL node, a container or Consul flags at PATH changed?  What began later matters only if
 * it is still there, or may be the flags of a node that is restored. */
static int
find_unversioned(struct walk *walk, struct slice path, bool *has_changed)
{
	const struct node *live = walk->node.live;
	uint64_t revision = walk->operation->as_of;
	int error = version_row_find_gap(walk->namespace, path, revision, &walk->gap);

	*has_changed =
		(live != nullptr && scope_omits(&live->stat) && live->stat.modified > revision) ||
		(walk->gap.id != 0 &&
	         (walk->gap.replaced.created <= revision || walk->node.state == OLD_EXISTS));
	return error == SYNOD_OK ? meter_charge(walk->namespace, METER_COST_QUERY, 0) : error;
}

static void
pack_node(const struct walk *walk, struct slice path, const struct old_node *node)
{
	struct buffer *out = &walk->namespace->items;
	struct version_state value =
		node->state == OLD_EXISTS ? node->value : (struct version_state){};

	pack_array(out, 9);
	pack_string(out, path);
	pack_u64(out, node->state);
	pack_binary(out,
	            (walk->operation->flags & OP_WITH_DATA) != 0 ? value.data : (struct slice){});
	pack_u64(out, value.created);
	pack_u64(out, value.modified);
	pack_u64(out, value.version);
	pack_u64(out, value.modified_ms);
	pack_bool(out, node->row.id != 0 && (node->row.is_restricted ||
	                                     (value.has_acl && node->live == nullptr)));
	if (node->live != nullptr)
		access_show_stat(walk->namespace, out, path, &node->live->stat);
	else
		pack_nil(out);
}

/* The position of the next page reveals a path, so a page ends only after one that may be shown. */
static int
visit(struct walk *walk, struct slice path)
{
	struct namespace *namespace = walk->namespace;
	const struct operation *operation = walk->operation;
	bool needs_data = (operation->flags & OP_WITH_DATA) != 0 || operation->only_differences;
	bool is_wanted = false, is_unversioned = false, may_see;
	size_t start = namespace->items.size;
	int error = query_may_see(namespace, operation->path, path, &may_see);

	if (error == SYNOD_OK && scope_covering(namespace, path) != nullptr) {
		error = query_node_at(namespace, path, operation->as_of, needs_data, &walk->node);
		is_wanted =
			error == SYNOD_OK &&
			(operation->only_differences ? differs_from_present(namespace, &walk->node)
		                                     : walk->node.state != OLD_ABSENT);
		if (error == SYNOD_OK && operation->only_differences)
			error = find_unversioned(walk, path, &is_unversioned);
	}
	if (error != SYNOD_OK || !may_see) {
		walk->page.is_partial |= is_wanted || is_unversioned;
		return error;
	}
	if (is_wanted)
		pack_node(walk, path, &walk->node);
	if (is_unversioned)
		pack_node(walk, path,
		          &(struct old_node){.state = OLD_UNVERSIONED, .live = walk->node.live});
	if (is_wanted || is_unversioned)
		walk->is_full = !query_page_add(namespace, operation, &walk->page, start);
	walk->page.count += is_wanted && is_unversioned && !walk->is_full;
	if (!walk->is_full)
		set(&walk->last, path, "");
	walk->is_full |= query_has_worked_enough(namespace);
	return SYNOD_OK;
}

/* Advance the statement to the next live node. */
static int
step_live(struct namespace *namespace, bool *has_row)
{
	sqlite3_stmt *live = statement_of(namespace, STATEMENT_QUOTA_ROWS);
	int error;

	do {
		error = statement_step(namespace, STATEMENT_QUOTA_ROWS, has_row);
		if (*has_row)
			error = meter_on_row(namespace, METER_COST_ROW, column_text(live, 0).size,
			                     0);
	} while (error == SYNOD_OK && *has_row &&
	         cuts_hide(namespace, column_text(live, 0), column_u64(live, 2)));
	return error;
}

static int
compare_keys(sqlite3_stmt *left, sqlite3_stmt *right)
{
	int order = slice_compare(column_text(left, 0), column_text(right, 0));

	return order != 0 ? order : slice_compare(column_text(left, 1), column_text(right, 1));
}

/* Advance WALK to the next path with a parent below END; an empty one if there is none. */
static int
advance(struct walk *walk, struct slice end, bool has_live, bool *has_used_live)
{
	struct namespace *namespace = walk->namespace;
	sqlite3_stmt *live = statement_of(namespace, STATEMENT_QUOTA_ROWS);
	sqlite3_stmt *stored = statement_of(namespace, STATEMENT_VERSIONED_PATH);
	bool has_stored;

	bind_text(stored, 1, buffer_slice(&walk->parent));
	bind_text(stored, 2, buffer_slice(&walk->name));
	bind_text(stored, 3, end);
	int error = statement_step(namespace, STATEMENT_VERSIONED_PATH, &has_stored);

	*has_used_live = has_live && (!has_stored || compare_keys(live, stored) <= 0);
	buffer_clear(&walk->path);
	if (has_live || has_stored)
		path_of_row(&walk->path, *has_used_live ? live : stored);
	CHECK(!walk->path.failed);
	statement_reset(namespace, STATEMENT_VERSIONED_PATH);
	if (walk->path.size > 0) {
		set(&walk->parent, path_parent(buffer_slice(&walk->path)), "");
		set(&walk->name, path_name(buffer_slice(&walk->path)), "");
	}
	return error == SYNOD_OK ? meter_charge(namespace, METER_COST_QUERY, 0) : error;
}

/* Visit the paths after the current one whose parents are from TOP and FIRST up to TOP and LAST. */
static int
visit_range(struct walk *walk, struct slice top, const char *first, const char *last)
{
	struct namespace *namespace = walk->namespace;
	sqlite3_stmt *live = statement_of(namespace, STATEMENT_QUOTA_ROWS);
	struct buffer parent = {}, name = {}, end = {};
	bool has_live = false, needs_step = true;
	int error = SYNOD_OK;

	set(&parent, top, first);
	set(&end, top, last);
	if (slice_compare(buffer_slice(&walk->parent), buffer_slice(&parent)) < 0) {
		set(&walk->parent, top, first);
		buffer_clear(&walk->name);
	}
	set(&parent, buffer_slice(&walk->parent), "");
	set(&name, buffer_slice(&walk->name), "");
	bind_text(live, 1, buffer_slice(&parent));
	bind_text(live, 2, buffer_slice(&name));
	bind_text(live, 3, buffer_slice(&end));
	while (error == SYNOD_OK && !walk->is_full) {
		if (needs_step)
			error = step_live(namespace, &has_live);
		if (error == SYNOD_OK)
			error = advance(walk, buffer_slice(&end), has_live, &needs_step);
		if (error != SYNOD_OK || walk->path.size == 0)
			break;
		error = visit(walk, buffer_slice(&walk->path));
	}
	statement_reset(namespace, STATEMENT_QUOTA_ROWS);
	buffer_fini(&parent);
	buffer_fini(&name);
	buffer_fini(&end);
	return error;
}

static int
visit_subtree(struct walk *walk)
{
	struct slice top = walk->operation->path, after = walk->operation->after;
	int error = nodes_write_back(walk->namespace);

	if (error == SYNOD_OK && after.bytes == nullptr)
		error = visit(walk, top);
	if (after.size > top.size) {
		set(&walk->parent, path_parent(after), "");
		set(&walk->name, path_name(after), "");
	}
	if (error == SYNOD_OK && !path_is_root(top))
		error = visit_range(walk, top, "", "\1");
	return error == SYNOD_OK
	               ? visit_range(walk, path_is_root(top) ? slice_of("") : top, "/", "0")
	               : error;
}

static int
read_one(struct walk *walk, struct answer *answer)
{
	const struct operation *operation = walk->operation;
	int error = query_node_at(walk->namespace, operation->path, operation->as_of,
	                          (operation->flags & OP_WITH_DATA) != 0, &walk->node);

	if (error != SYNOD_OK)
		return error;
	if (walk->node.state == OLD_ABSENT)
		return answer_error(answer, SYNOD_NOT_FOUND,
		                    "there was no versioned node at this path in that revision");
	if (walk->node.state == OLD_GONE)
		return answer_error(answer, SYNOD_COMPACTED,
		                    "the state of this node in that revision is not kept");
	pack_node(walk, operation->path, &walk->node);
	walk->page.count = 1;
	return SYNOD_OK;
}

int
op_read_at(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	bool is_recursive = (operation->flags & OP_RECURSIVE) != 0;
	struct walk walk = {.namespace = namespace, .operation = operation};
	int error = query_begin_reading(namespace, operation, answer);

	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	const struct version_scope *scope = scope_covering(namespace, operation->path);

	if (scope == nullptr)
		return query_refuse_uncovered(answer);
	if (operation->as_of > namespace_applied_revision(namespace))
		return answer_error(answer, SYNOD_BAD_ARGUMENT, "the revision is in the future");
	if (operation->after.bytes != nullptr && !path_is_within(operation->after, operation->path))
		return answer_error(answer, SYNOD_BAD_ARGUMENT,
		                    "the position is outside the subtree");
	uint64_t floor = scope->floor;

	if (is_recursive && scopes_overlap(namespace, operation->path, &floor) &&
	    operation->as_of < floor)
		return query_refuse_below(answer, floor);
	walk.page = query_page_begin(namespace, operation);
	error = is_recursive ? visit_subtree(&walk) : read_one(&walk, answer);
	if (error == SYNOD_OK && answer->error == SYNOD_OK)
		query_page_answer(namespace, &walk.page,
		                  walk.is_full ? buffer_slice(&walk.last) : (struct slice){}, floor,
		                  answer);
	buffer_fini(&walk.node.row.storage);
	buffer_fini(&walk.gap.storage);
	buffer_fini(&walk.parent);
	buffer_fini(&walk.name);
	buffer_fini(&walk.path);
	buffer_fini(&walk.last);
	return error;
}

/* Raise *REVISION to that of the last row up to TIME_MS.  If a clock went back, it is one of the
 * rows after which the times first exceed TIME_MS. */
static int
search_time(struct namespace *namespace, uint64_t time_ms, uint64_t *revision)
{
	struct version_scan scan = {};
	struct version_row row = {};
	uint64_t end = namespace->revision;
	int error = SYNOD_OK;

	while (*revision < end && error == SYNOD_OK) {
		uint64_t middle = *revision + ((end - *revision) / 2);

		scan.at = (struct version_position){middle, VERSION_PLACE_END};
		error = version_scan_next(namespace, &scan);
		if (scan.id != 0)
			error = version_row_read(namespace, scan.id, false, &row);
		if (scan.id != 0 && row.author.time_ms <= time_ms)
			*revision = row.revision;
		else
			end = middle;
	}
	buffer_fini(&scan.path);
	buffer_fini(&row.storage);
	return error;
}

int
op_revision_at(struct namespace *namespace, const struct operation *operation,
               struct answer *answer)
{
	uint64_t revision = 0, floor;
	int error = query_check(namespace, operation, ACCESS_HISTORY, answer);

	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	if (!scopes_overlap(namespace, operation->path, &floor))
		return query_refuse_uncovered(answer);
	for (size_t i = 0; i < namespace->versions.scope_count; i++) {
		const struct version_scope *scope = &namespace->versions.scopes[i];

		if (scope->floor_ms <= operation->time_ms && scope->floor > revision)
			revision = scope->floor;
	}
	error = search_time(namespace, operation->time_ms, &revision);
	if (error != SYNOD_OK)
		return error;
	if (revision == 0)
		return answer_error(answer, SYNOD_COMPACTED,
		                    "the versions of this subtree begin after that time");
	pack_array(answer->result, 1);
	pack_u64(answer->result, revision);
	return SYNOD_OK;
}
