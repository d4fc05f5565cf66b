/* LIST: the children of a node in the order of their names, in pages of one revision. */
#include "server/namespace/access/access.h"
#include "server/namespace/acl/check.h"
#include "server/namespace/cache.h"
#include "server/namespace/change.h"
#include "server/namespace/cut.h"
#include "server/namespace/listings.h"
#include "server/namespace/node.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/session/owner_view.h"
#include "server/namespace/sql/statement.h"
#include "server/namespace/state.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/base/planted.h"
#include "shared/protocol/path.h"

/* What was asked about, while the history is searched for something that happened to it. */
struct search {
	struct slice parent;
	uint64_t count; /* of the changes that were read, */
	uint64_t bytes; /* and their size */
	bool found;
};

static bool
is_child(struct slice path, struct slice parent)
{
	return !path_is_root(path) && slice_equal(path_parent(path), parent);
}

/* A child was written, or has other children than before: its stat is another. */
static bool
look_for_child(void *context, const struct change *change)
{
	struct search *search = context;

	search->count++;
	search->bytes += change->path.size + change->data.size;
	search->found = is_child(change->path, search->parent) ||
	                (change->kind != CHANGE_MODIFIED && !path_is_root(change->path) &&
	                 is_child(path_parent(change->path), search->parent));
	return !search->found;
}

/*
 * Is what a page shows no longer as it was at the revision of the first page?
 * Names depend on the parent alone; stat and data on every child, which the
 * history knows.  Where that has been trimmed the answer is yes, to be safe.
 */
static int
has_moved_on(struct namespace *namespace, const struct operation *operation,
             const struct node_stat *parent, bool *result)
{
	struct search search = {.parent = operation->path};
	uint64_t since = operation->as_of;
	int error;

	*result = false;
	if (since == 0 || since == namespace->revision)
		return SYNOD_OK;
	*result = since > namespace->revision || parent->created > since ||
	          parent->modified > since || parent->children_modified > since;
	if (*result || (operation->flags & (OP_WITH_STAT | OP_WITH_DATA)) == 0)
		return SYNOD_OK;
	*result = since + 1 < namespace->history.from;
	if (*result)
		return SYNOD_OK;
	/* Of a subtree that was cut off the top tells enough. */
	error = history_each_in(namespace,
	                        &(struct history_range){.from = since + 1, .is_written = true},
	                        look_for_child, &search);
	*result = search.found;
	if (error != SYNOD_OK || namespace->listings.is_standalone_read)
		return error;
	meter_charge(namespace, search.count * METER_COST_INDEX, 0);
	return meter_on_row(namespace, METER_COST_QUERY, 0,
	                    search.bytes + namespace->options.chunk_bytes);
}

/* The children in the order of their names: the current rows, merged with a snapshot's versions. */
struct scan {
	enum statement which;
	const struct listing_snapshot *snapshot; /* or NULL */
	size_t next_saved;
	bool needs_step; /* the statement's row has been used */
	bool has_row;
	/* The current child.  Without a snapshot, stat and data are read only if they are wanted.
	 */
	struct slice name;
	struct slice path;
	struct slice data;
	struct node_stat stat;
	bool needs_columns;
};

/* Advance to the next saved child or row, whichever has the lower name. */
static int
scan_step(struct namespace *namespace, struct scan *scan, bool *has_child)
{
	sqlite3_stmt *statement = statement_of(namespace, scan->which);
	const struct saved_child *saved = NULL;
	int order = -1;

	if (scan->needs_step) {
		int error = statement_step(namespace, scan->which, &scan->has_row);

		if (error != SYNOD_OK)
			return error;
	}
	if (scan->snapshot != NULL && scan->next_saved < scan->snapshot->count)
		saved = scan->snapshot->saved[scan->next_saved];
	*has_child = saved != NULL || scan->has_row;
	if (scan->has_row) {
		scan->name = column_text(statement, 0);
		order = saved != NULL ? slice_compare(saved->name, scan->name) : 1;
	}
	scan->needs_step = order >= 0;
	if (saved != NULL && order <= 0) {
		scan->next_saved++;
		scan->name = saved->name;
		scan->stat = saved->stat;
		scan->data = saved->data;
	} else if (scan->has_row && scan->needs_columns) {
		node_of_row(statement, 1, &scan->stat, &scan->data);
	}
	return SYNOD_OK;
}

static bool
is_newer_than_snapshot(const struct scan *scan)
{
	return scan->snapshot != NULL && scan->stat.created > scan->snapshot->revision &&
	       !PLANTED(LISTING_SHOWS_NEW);
}

/* Advance to the next child that the user may read. */
static int
next_child(struct namespace *namespace, const struct operation *operation, struct scan *scan,
           bool *has_child)
{
	struct buffer *room = &namespace->name;
	int error;

	do {
		error = scan_step(namespace, scan, has_child);
		if (error != SYNOD_OK || !*has_child)
			return error;
		buffer_clear(room);
		path_join(room, operation->path, scan->name);
		CHECK(!room->failed);
		scan->path = buffer_slice(room);
		error = meter_on_row(namespace, METER_COST_ROW, room->size,
		                     (operation->flags & OP_WITH_DATA) != 0 ? scan->data.size : 0);
		if (error != SYNOD_OK)
			return error;
	} while (is_newer_than_snapshot(scan) ||
	         (!access_permits(namespace, ACCESS_READ, scan->path) &&
	          !PLANTED(LISTING_UNGUARDED)));
	return SYNOD_OK;
}

/* A child that a snapshot has saved may have got another ACL since. */
static bool
may_read_data(const struct namespace *namespace, const struct scan *scan)
{
	const struct requester caller = acl_caller(namespace);

	return acl_permits(namespace, scan->stat.acl, ACL_READ) &&
	       (scan->snapshot == NULL || namespace_acl_may_read(namespace, &caller, scan->path,
	                                                         scan->snapshot->revision + 1));
}

static int
pack_child(struct namespace *namespace, const struct operation *operation, const struct scan *scan)
{
	struct buffer *out = &namespace->items;
	bool with_data = (operation->flags & OP_WITH_DATA) != 0 && may_read_data(namespace, scan);
	bool has_owner = (operation->flags & OP_WITH_STAT) != 0 &&
	                 owner_view_is_wanted(namespace, operation, &scan->stat);
	int error = SYNOD_OK;

	pack_array(out, has_owner ? 4 : 3);
	pack_string(out, scan->name);
	if ((operation->flags & OP_WITH_STAT) != 0)
		error = operation_show_stat_at(namespace, out, scan->path, &scan->stat);
	else
		pack_nil(out);
	pack_binary(out,
	            with_data ? access_show_data(scan->path, scan->data) : (struct slice){NULL, 0});
	if (has_owner)
		owner_view_show(namespace, out, scan->path, &scan->stat);
	return error;
}

static uint64_t
page_limit(const struct operation *operation)
{
	return operation->limit > 0 ? operation->limit : LIST_LIMIT_MAX;
}

/* Fill namespace->items; at least one child, however large. */
static int
gather(struct namespace *namespace, const struct operation *operation,
       const struct listing_snapshot *snapshot, uint32_t *count, bool *more)
{
	uint64_t horizon = cuts_horizon(namespace, operation->path);
	struct scan scan = {
		.which = horizon != 0 ? STATEMENT_CHILDREN_OF_ERA : STATEMENT_CHILDREN,
		.snapshot = snapshot,
		.next_saved = snapshot != NULL ? listing_seek(snapshot, operation->after) : 0,
		.needs_step = true,
		.needs_columns =
			snapshot != NULL || (operation->flags & (OP_WITH_STAT | OP_WITH_DATA)) != 0,
	};
	sqlite3_stmt *statement = statement_of(namespace, scan.which);
	struct buffer *items = &namespace->items;
	int error;

	buffer_clear(items);
	*count = 0;
	meter_charge(namespace, METER_COST_QUERY, 0);
	statement_omit_values(statement, (operation->flags & OP_WITH_DATA) == 0);
	bind_text(statement, 1, operation->path);
	bind_text(statement, 2, operation->after);
	if (horizon != 0)
		bind_u64(statement, 3, horizon);
	for (;;) {
		size_t before = items->size;

		error = next_child(namespace, operation, &scan, more);
		if (error != SYNOD_OK || !*more || *count == page_limit(operation))
			break;
		error = pack_child(namespace, operation, &scan);
		if (error != SYNOD_OK)
			break;
		if (items->size > namespace->options.page_bytes && *count > 0) {
			items->size = before;
			break;
		}
		(*count)++;
	}
	statement_reset(namespace, scan.which);
	return error;
}

static int
answer_page(struct namespace *namespace, const struct operation *operation, struct buffer *out,
            const struct node_stat *parent, uint32_t count, bool more)
{
	int error;

	pack_array(out, 3);
	error = operation_show_stat_at(namespace, out, operation->path, parent);
	pack_array(out, count);
	pack_raw(out, buffer_slice(&namespace->items));
	pack_bool(out, more);
	return error;
}

/* A new permission must not reveal what a snapshot has saved from before it was granted. */
static bool
have_permissions_changed(const struct namespace *namespace, const struct operation *operation)
{
	return namespace->listings.is_standalone_read && operation->as_of != 0 &&
	       namespace->access.since > operation->as_of &&
	       !access_permits(namespace, ACCESS_ADMIN, operation->path) &&
	       namespace_told_from(namespace, namespace->user, operation->path) >
	               operation->as_of + 1 &&
	       !PLANTED(LISTING_IGNORES_RULES);
}

/* Return the snapshot that an earlier page has opened, if its parent is still the same node. */
static struct listing_snapshot *
find_snapshot(struct namespace *namespace, const struct operation *operation,
              const struct node_stat *parent)
{
	if (!namespace->listings.is_standalone_read || parent->created > operation->as_of)
		return NULL;
	return listings_find(&namespace->listings, operation->path, operation->as_of,
	                     (operation->flags & OP_WITH_DATA) != 0);
}

/* Keep a snapshot while another page is expected: not if the caller's own limit ended this one. */
static void
update_snapshot(struct namespace *namespace, const struct operation *operation,
                struct listing_snapshot *snapshot, const struct node_stat *parent, uint32_t count,
                bool more)
{
	bool continues = more && (count < page_limit(operation) || count == LIST_LIMIT_MAX);
	bool is_current = operation->as_of == 0 || operation->as_of == namespace->revision;

	if (snapshot != NULL && !continues)
		listings_release(&namespace->listings, snapshot);
	else if (snapshot == NULL && continues && is_current &&
	         namespace->listings.is_standalone_read)
		listings_open(&namespace->listings, operation->path, namespace->revision,
		              (operation->flags & OP_WITH_DATA) != 0, parent);
}

int
op_list(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	struct listing_snapshot *snapshot;
	struct node_stat parent;
	struct node *node;
	uint32_t count;
	bool has_changed = false, more;
	int error = operation_target(namespace, operation, answer, &node);

	if (node == NULL)
		return error;
	snapshot = find_snapshot(namespace, operation, &node->stat);
	parent = snapshot != NULL ? snapshot->parent : node->stat;
	if (snapshot == NULL)
		error = has_moved_on(namespace, operation, &parent, &has_changed);
	if (error != SYNOD_OK)
		return error;
	if (has_changed || have_permissions_changed(namespace, operation) ||
	    !acl_permits(namespace, parent.acl, ACL_READ))
		return answer_error(answer, SYNOD_CONFLICT,
		                    "the listing has changed since its first page");
	error = nodes_write_back(namespace);
	if (error == SYNOD_OK)
		error = gather(namespace, operation, snapshot, &count, &more);
	if (error == SYNOD_OK)
		error = answer_page(namespace, operation, answer->result, &parent, count, more);
	if (error != SYNOD_OK)
		return error;
	update_snapshot(namespace, operation, snapshot, &parent, count, more);
	return SYNOD_OK;
}
