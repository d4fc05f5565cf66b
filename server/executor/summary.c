/* Summarizes the applied state for the member. */
#include "server/executor/summary.h"

#include "server/executor/internal.h"
#include "server/namespace/acl/view.h"
#include "server/namespace/session/owned_count.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

struct listing {
	struct namespace *namespace;
	struct buffer *rows;
	size_t count;
	int fault;
};

/* Paths can be long, so their size counts too. */
static bool
has_room(const struct listing *listing)
{
	return listing->count <= SUMMARY_ROWS_MAX && listing->rows->size <= ANSWERS_UNSENT_MAX;
}

static bool
add_node(void *context, const struct state_item *item)
{
	struct listing *listing = context;

	pack_string(listing->rows, item->path);
	listing->count++;
	return has_room(listing);
}

static void
add_session(void *context, uint64_t session, uint64_t generation, uint64_t timeout_ms)
{
	struct listing *listing = context;

	(void)generation;
	if (listing->fault != SYNOD_OK || !has_room(listing) ||
	    namespace_is_lease(listing->namespace, session))
		return;
	listing->count++;
	pack_u64(listing->rows, session);
	pack_u64(listing->rows, timeout_ms);
	listing->fault = namespace_each_owned(listing->namespace, session, add_node, listing);
	pack_nil(listing->rows);
}

static int
list_sessions(struct namespace *namespace, struct summary_item *item)
{
	struct listing listing = {.namespace = namespace, .rows = &item->rows};

	namespace_each_session(namespace, add_session, &listing);
	CHECK(!item->rows.failed);
	item->listing = has_room(&listing) ? SUMMARY_LISTED : SUMMARY_TOO_LONG;
	return listing.fault;
}

/* Administrators bypass ACLs only while access control is enabled. */
static bool
may_see_every_node(const struct namespace *namespace, const struct summary_item *item)
{
	return namespace_is_closed(namespace) ? item->is_administrator
	                                      : !namespace_acl_hides(namespace);
}

static void
summarize(struct executor *executor, struct summary_item *item)
{
	struct namespace *namespace = executor->namespace;
	const struct path_watch_counts paths = watches_path_counts(executor->watches);
	int fault = SYNOD_OK;

	item->is_administrator =
		namespace_permits(namespace, slice_of(item->user), ACCESS_ADMIN, slice_of("/"));
	item->revision = namespace_revision(namespace);
	item->nodes = namespace_nodes(namespace);
	item->sessions = namespace_sessions(namespace);
	item->database_bytes = database_bytes(executor->database);
	item->watches = watches_count(executor->watches);
	item->path_watches = paths.watches;
	item->watched_paths = paths.paths;
	item->watching_connections = paths.connections;
	if (item->extent == SUMMARY_BRIEF)
		return;
	stall_begin(&executor->meter);
	if (item->extent == SUMMARY_WITH_COUNT)
		fault = namespace_owned_count(namespace, &item->ephemerals);
	else if (may_see_every_node(namespace, item))
		fault = list_sessions(namespace, item);
	stall_end(&executor->meter, STALL_READ);
	if (fault != SYNOD_OK)
		item->error = recover_from_read_error(executor, fault);
}

void
summary_fill(struct executor *executor, struct summary_item *item)
{
	if (executor->is_down || executor->has_failed ||
	    namespace_applied(executor->namespace) < executor->floor)
		item->error = SYNOD_RETRY;
	else
		summarize(executor, item);
	item->item.kind = EXECUTOR_ITEM_SUMMARY;
	actor_post(executor->options.member, &item->item);
}

void
executor_summarize(struct executor *executor, struct summary_item *item)
{
	item->item.kind = ITEM_SUMMARY;
	actor_post(executor->actor, &item->item);
}
