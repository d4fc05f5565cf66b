/* Listings that use the member's own state: its snapshots and history keep their pages at one
 * revision, and its cache repeats names. */
#include "server/namespace/acl/check.h"
#include "server/namespace/op/op_list.h"
#include "server/namespace/state.h"
#include "shared/base/check.h"
#include "shared/protocol/fields.h"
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
	if (error != SYNOD_OK || namespace->is_standalone_read)
		return error;
	meter_charge(namespace, search.count * METER_COST_INDEX, 0);
	return meter_on_row(namespace, METER_COST_QUERY, 0,
	                    search.bytes + namespace->options.chunk_bytes);
}

/* A new permission must not reveal what a snapshot has saved from before it was granted. */
static bool
have_permissions_changed(const struct namespace *namespace, const struct operation *operation)
{
	return namespace->is_standalone_read && operation->as_of != 0 &&
	       namespace->access.since > operation->as_of &&
	       !access_permits(namespace, ACCESS_ADMIN, operation->path) &&
	       namespace_told_from(namespace, namespace->user, operation->path) >
	               operation->as_of + 1;
}

/* Return the snapshot that an earlier page has opened, if its parent is still the same node. */
static struct listing_snapshot *
find_snapshot(struct namespace *namespace, const struct operation *operation,
              const struct node_stat *parent)
{
	if (!namespace->is_standalone_read || parent->created > operation->as_of)
		return NULL;
	return listings_find(&namespace->listings, operation->path, operation->as_of,
	                     (operation->flags & OP_WITH_DATA) != 0);
}

/* Keep a snapshot while another page is expected. */
static void
update_snapshot(struct namespace *namespace, const struct operation *operation,
                const struct list_page *page)
{
	bool is_current = operation->as_of == 0 || operation->as_of == namespace->revision;

	if (page->snapshot != NULL && !page->is_continued)
		listings_release(&namespace->listings, page->snapshot);
	else if (page->snapshot == NULL && page->is_continued && is_current &&
	         namespace->is_standalone_read)
		listings_open(&namespace->listings, operation->path, namespace->revision,
		              (operation->flags & OP_WITH_DATA) != 0, &page->parent);
}

static bool
wants_all_names(const struct namespace *namespace, const struct operation *operation,
                const struct node_stat *parent)
{
	return namespace->is_standalone_read && operation->as_of == 0 &&
	       operation->after.size == 0 &&
	       (operation->flags & (OP_WITH_STAT | OP_WITH_DATA)) == 0 &&
	       (operation->limit == 0 || operation->limit >= parent->children);
}

/* The cache is shared by all users. */
static bool
may_read_names(struct namespace *namespace, struct slice parent, const struct buffer *items)
{
	struct buffer *path = &namespace->name;
	struct cursor cursor;

	cursor_init(&cursor, buffer_slice(items));
	while (namespace->access.is_closed && cursor.at < cursor.end) {
		struct fields child = fields_enter(&cursor, 1);

		buffer_clear(path);
		path_join(path, parent, field_string(&child));
		fields_leave(&child);
		CHECK(!cursor.failed);
		CHECK(!path->failed);
		if (!access_permits(namespace, ACCESS_READ, buffer_slice(path)))
			return false;
	}
	return true;
}

static int
answer_names(struct namespace *namespace, const struct operation *operation, struct list_page *page,
             struct answer *answer)
{
	const struct buffer *items =
		name_cache_find(&namespace->names, operation->path, &page->parent);
	int error;

	if (items != NULL && may_read_names(namespace, operation->path, items)) {
		page->count = (uint32_t)page->parent.children;
		return list_answer_items(namespace, operation, page, buffer_slice(items), false,
		                         answer);
	}
	error = list_answer_page(namespace, operation, page, answer);
	if (error == SYNOD_OK && page->count == page->parent.children)
		name_cache_add(&namespace->names, operation->path, &page->parent,
		               buffer_slice(&namespace->items));
	return error;
}

int
list_answer_series(struct namespace *namespace, const struct operation *operation,
                   struct list_page *page, struct answer *answer)
{
	bool has_changed = false;
	int error = SYNOD_OK;

	page->snapshot = find_snapshot(namespace, operation, &page->parent);
	if (page->snapshot != NULL)
		page->parent = page->snapshot->parent;
	else
		error = has_moved_on(namespace, operation, &page->parent, &has_changed);
	if (error != SYNOD_OK)
		return error;
	if (has_changed || have_permissions_changed(namespace, operation) ||
	    !acl_permits(namespace, page->parent.acl, ACL_READ))
		return answer_error(answer, SYNOD_CONFLICT,
		                    "the listing has changed since its first page");
	if (wants_all_names(namespace, operation, &page->parent))
		error = answer_names(namespace, operation, page, answer);
	else
		error = list_answer_page(namespace, operation, page, answer);
	if (error == SYNOD_OK)
		update_snapshot(namespace, operation, page);
	return error;
}
