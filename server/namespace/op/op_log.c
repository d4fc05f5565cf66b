/*
 * LOG: the changes of a node or a subtree from a revision on.
 *
 * If the request has a position, the page can begin and end inside a revision.  Without one, the
 * client continues with the next revision, so a page has whole revisions.
 */
#include <inttypes.h>
#include <stdio.h>

#include "server/namespace/access/access.h"
#include "server/namespace/acl/check.h"
#include "server/namespace/history/change.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/state.h"
#include "shared/base/error.h"
#include "shared/protocol/access.h"
#include "shared/protocol/path.h"

struct page {
	const struct namespace *namespace;
	const struct operation *operation;
	struct buffer *items;
	uint64_t limit;
	uint32_t count;
	uint64_t revision;    /* of the last change taken */
	uint32_t whole_count; /* before the last place at which the page can end */
	size_t whole_size;
	bool more;
	bool is_too_large;
};

/* Only a watch can ask for CHANGE_ACL, so a log has none. */
static enum acl_view
view_of(const struct page *page, const struct change *change)
{
	const struct operation *operation = page->operation;
	const struct requester caller = acl_caller(page->namespace);
	bool is_asked_for = (operation->flags & OP_RECURSIVE) != 0
	                            ? path_is_within(change->path, operation->path)
	                            : slice_equal(change->path, operation->path);

	if (!is_asked_for || change->kind == CHANGE_ACL ||
	    !access_permits(page->namespace, ACCESS_READ, change->path))
		return ACL_VIEW_NOTHING;
	return namespace_acl_view(page->namespace, &caller, operation->path, change->path,
	                          change->revision);
}

static void
pack_change(struct page *page, const struct change *change, enum acl_view view)
{
	struct change shown = *change;

	if ((page->operation->flags & OP_WITH_DATA) == 0 || access_hides_data(change->path) ||
	    view != ACL_VIEW_ALL)
		shown.data = (struct slice){NULL, 0};
	change_encode(page->items, &shown);
	page->count++;
}

/* Leave the change or revision that did not fit to the next page, unless it is the only one. */
static bool
cut(struct page *page)
{
	if (page->whole_count == 0) {
		page->is_too_large = page->items->size > RESPONSE_SIZE_MAX - 64;
		return !page->is_too_large;
	}
	page->items->size = page->whole_size;
	page->count = page->whole_count;
	page->more = true;
	return false;
}

static bool
take(void *context, const struct change *change)
{
	struct page *page = context;
	enum acl_view view = view_of(page, change);

	if (view == ACL_VIEW_NOTHING)
		return true;
	if (change->revision != page->revision || page->operation->position != 0) {
		page->whole_count = page->count;
		page->whole_size = page->items->size;
		page->revision = change->revision;
	}
	pack_change(page, change, view);
	if (page->count > page->limit || page->items->size > LIST_PAGE_SIZE_MAX)
		return cut(page);
	return true;
}

struct search {
	const struct page *page;
	uint64_t before;
	bool has_found;
};

static bool
look_for_withheld(void *context, const struct change *change)
{
	struct search *search = context;

	if (change->revision >= search->before)
		return false;
	search->has_found = view_of(search->page, change) != ACL_VIEW_NOTHING;
	return !search->has_found;
}

/* Would PAGE begin before revision OLDEST if permissions had not changed?  Only nodes that the user
 * may read now count, so the result reveals nothing about hidden ones. */
static int
find_withheld(struct namespace *namespace, const struct page *page, uint64_t oldest,
              bool *is_withheld)
{
	const struct history_range range = {.from = namespace->history.from,
	                                    .path = page->operation->path};
	struct search search = {.page = page, .before = oldest};
	int error = history_each_in(namespace, &range, look_for_withheld, &search);

	*is_withheld = search.has_found;
	return error;
}

/* Explain to the user why the history before revision OLDEST is not shown. */
static void
pack_withheld(struct buffer *out, const struct namespace *namespace, uint64_t oldest)
{
	struct slice user = namespace->user.size > 0 ? namespace->user : slice_of(ACCESS_ANONYMOUS);
	char text[ACCESS_NAME_MAX + 200];

	snprintf(text, sizeof text,
	         "history before revision %" PRIu64 " is withheld from user '%.*s' because "
	         "permissions have changed; reading it needs the admin permission on the path",
	         oldest, (int)user.size, (const char *)user.bytes);
	pack_string(out, slice_of(text));
}

/* HAS_NOTICE: the caller appends the fourth field, pack_withheld(). */
static void
answer_page(struct buffer *out, uint32_t count, struct slice items, uint64_t oldest, bool more,
            bool has_notice)
{
	pack_array(out, has_notice ? 4 : 3);
	pack_array(out, count);
	pack_raw(out, items);
	pack_u64(out, oldest);
	pack_bool(out, more);
}

static int
refuse_revision(struct answer *answer, uint64_t revision)
{
	char text[200];

	snprintf(text, sizeof text,
	         "the changes of revision %" PRIu64 " do not fit in one response: send a position, "
	         "or continue from revision %" PRIu64,
	         revision, revision + 1);
	pack_string(answer->result, slice_of(text));
	return answer_error(answer, SYNOD_TOO_LARGE, NULL);
}

/* Return the ordinal of the first wanted change of the first revision. */
static uint64_t
first_ordinal(const struct operation *operation)
{
	if (operation->from == 0 || operation->position <= 1)
		return 0;
	return operation->position - 1;
}

int
op_log(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	uint64_t oldest = namespace_told_from(namespace, namespace->user, operation->path);
	bool is_withheld = false;
	struct page page = {
		.namespace = namespace,
		.operation = operation,
		.items = &namespace->items,
		.limit = operation->limit > 0 ? operation->limit : LIST_LIMIT_MAX,
	};
	struct history_range range = {
		.from = operation->from > oldest ? operation->from : oldest,
		.ordinal = first_ordinal(operation),
		.path = operation->path,
	};
	int error = operation_check(namespace, operation, answer);

	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	if (operation->from != 0 && operation->from < oldest) {
		if (oldest > namespace->history.from)
			pack_withheld(answer->result, namespace, oldest);
		else
			answer_page(answer->result, 0, (struct slice){NULL, 0}, oldest, false,
			            false);
		return answer_error(answer, SYNOD_COMPACTED, NULL);
	}
	buffer_clear(page.items);
	if (operation->from == 0 && oldest > namespace->history.from)
		error = find_withheld(namespace, &page, oldest, &is_withheld);
	if (error == SYNOD_OK)
		error = history_each_in(namespace, &range, take, &page);
	if (error != SYNOD_OK)
		return error;
	if (page.is_too_large)
		return refuse_revision(answer, page.revision);
	answer_page(answer->result, page.count, buffer_slice(page.items), oldest, page.more,
	            is_withheld);
	if (is_withheld)
		pack_withheld(answer->result, namespace, oldest);
	return SYNOD_OK;
}
