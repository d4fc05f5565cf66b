/* Sets, restores, removes and looks up path watches. */
#include "server/namespace/tree/node.h"
#include "server/watch/path_table.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

#define WATCH_RIGHTS (ACCESS_READ | ACCESS_WATCH)

struct request_context {
	struct path_watches *watches;
	struct pending *pending;
	struct path_watcher *watcher;
	int error;
	struct buffer *result;
};

/* ---- refusals: each returns false ---- */

static bool
refuse(struct request_context *context, int error, struct slice why)
{
	context->error = error;
	buffer_clear(context->result);
	pack_string(context->result, why);
	return false;
}

static bool
check_room(struct request_context *context, uint64_t bytes)
{
	if (context->watcher->is_closed)
		return refuse(context, SYNOD_RETRY, slice_of("this connection is being closed"));
	if (context->watcher->bytes + bytes > PATH_WATCH_CONNECTION_BYTES_MAX)
		return refuse(context, SYNOD_LIMIT,
		              slice_of("the path watches of this connection would exceed 256 MiB"));
	if (context->watches->bytes + bytes > PATH_WATCH_MEMBER_BYTES_MAX)
		return refuse(context, SYNOD_LIMIT,
		              slice_of("the path watches of this member would exceed 1 GiB"));
	return true;
}

static bool
check_rules(struct request_context *context, const struct namespace *namespace,
            const struct path_watch_entry *entry)
{
	struct slice user = pending_user(context->pending);
	struct buffer why = BUFFER_EMPTY;

	if (namespace_permits(namespace, user, WATCH_RIGHTS, entry->path))
		return true;
	if (entry->kind == PATH_WATCH_RECURSIVE &&
	    namespace_permits_some(namespace, user, WATCH_RIGHTS, entry->path))
		return true;
	namespace_explain_denial(namespace, user, WATCH_RIGHTS, entry->path, &why);
	refuse(context, SYNOD_DENIED, buffer_slice(&why));
	buffer_fini(&why);
	return false;
}

/* ---- setting ---- */

static uint64_t
cost_of(const struct path_watch_entry *entry)
{
	return PATH_WATCH_OVERHEAD_BYTES + entry->path.size;
}

static void
set_watch(struct request_context *context, const struct path_watch_entry *entry)
{
	if (!path_table_set(context->watches, context->watcher, entry->path, entry->kind))
		return;
	CHECK(context->pending->read.watch_shares > 0);
	context->pending->read.watch_shares--;
}

/* Return the kind of watch that a read leaves if it ends with ERROR, or 0. */
static uint8_t
kind_of_read(const struct operation *read, int error)
{
	if (read->op == OP_STAT && error == SYNOD_NOT_FOUND)
		return PATH_WATCH_EXISTS;
	if (error != SYNOD_OK)
		return 0;
	if (read->op == OP_LIST)
		return read->as_of == 0 ? PATH_WATCH_CHILDREN : 0;
	return PATH_WATCH_DATA;
}

void
path_watches_after_read(struct path_watches *watches, const struct namespace *namespace,
                        struct pending *pending, int *error, struct buffer *result)
{
	struct request_context context = {watches, pending, NULL, *error, result};
	struct slice body = {pending->body, pending->body_size};
	struct path_watch_entry entry;
	struct operation read;

	CHECK(operation_decode(pending->op, body, &read, NULL) == SYNOD_OK);
	entry = (struct path_watch_entry){kind_of_read(&read, *error), read.path};
	if (entry.kind == 0)
		return;
	context.watcher = path_table_add_watcher(watches, pending);
	if (check_rules(&context, namespace, &entry) && check_room(&context, cost_of(&entry)))
		set_watch(&context, &entry);
	*error = context.error;
}

/* Check the whole request first, so that a refusal changes nothing. */
static bool
check_entries(struct request_context *context, const struct namespace *namespace,
              const struct path_watch_request *request)
{
	struct cursor entries = request->entries;
	uint64_t bytes = 0;

	for (uint32_t i = 0; i < request->count; i++) {
		struct path_watch_entry entry;

		path_watch_entry_next(&entries, &entry);
		if (request->action == PATH_WATCH_ADD && !check_rules(context, namespace, &entry))
			return false;
		bytes += cost_of(&entry);
	}
	return check_room(context, bytes);
}

/* ---- restoring ---- */

/* Return what a one-shot watch of KIND has missed after SINCE, or 0.  STAT is NULL without a node.
 */
static uint8_t
missed_type(uint8_t kind, const struct node_stat *stat, uint64_t since)
{
	if (kind == PATH_WATCH_EXISTS)
		return stat != NULL ? NOTIFY_CREATED : 0;
	if (stat == NULL)
		return NOTIFY_DELETED;
	if (kind == PATH_WATCH_DATA && stat->kind == NODE_SUSPECT)
		return NOTIFY_DATA_CHANGED; /* its use may have changed: see path_suspects.c */
	if (kind == PATH_WATCH_DATA)
		return stat->modified > since ? NOTIFY_DATA_CHANGED : 0;
	return stat->children_modified > since ? NOTIFY_CHILDREN_CHANGED : 0;
}

/* The node's ACL is not checked: the result follows from its stat, which any client may read. */
static int
find_missed(const struct request_context *context, struct namespace *namespace,
            const struct path_watch_entry *entry, uint64_t since, uint8_t *type)
{
	struct node *node = NULL;
	int failure;

	*type = 0;
	if ((PATH_WATCH_BIT(entry->kind) & PATH_WATCH_ONE_SHOT) == 0)
		return SYNOD_OK;
	if (!namespace_permits(namespace, pending_user(context->pending), WATCH_RIGHTS,
	                       entry->path)) {
		*type = NOTIFY_DENIED;
		return SYNOD_OK;
	}
	failure = nodes_trim(namespace);
	if (failure == SYNOD_OK)
		failure = node_find(namespace, entry->path, &node);
	if (failure == SYNOD_OK)
		*type = missed_type(entry->kind, node != NULL ? &node->stat : NULL, since);
	return failure;
}

static int
add_entries(struct request_context *context, struct namespace *namespace,
            const struct path_watch_request *request, uint64_t *count)
{
	uint64_t revision = namespace_revision(namespace);
	struct cursor entries = request->entries;
	int failure = SYNOD_OK;

	for (uint32_t i = 0; i < request->count; i++) {
		struct path_watch_entry entry;
		struct notification missed = {0};

		path_watch_entry_next(&entries, &entry);
		if (request->action == PATH_WATCH_RESTORE)
			failure = find_missed(context, namespace, &entry, request->since,
			                      &missed.type);
		if (failure != SYNOD_OK)
			break;
		if (missed.type != 0) {
			missed.path = entry.path;
			missed.kinds = PATH_WATCH_BIT(entry.kind) | PATH_WATCH_RESTORED;
			path_output_add(context->watches, context->watcher, revision, &missed);
		} else {
			set_watch(context, &entry);
			(*count)++;
		}
	}
	path_output_finish(context->watches, revision);
	return failure;
}

/* ---- removing and looking up ---- */

static bool
match_entry(struct request_context *context, const struct path_watch_entry *entry, bool removes)
{
	struct path_watch *watch =
		path_table_find(context->watches, context->watcher, entry->path, entry->kind);

	if (watch == NULL)
		return false;
	if (removes)
		path_table_remove(context->watches, watch);
	return true;
}

static uint64_t
match_entries(struct request_context *context, const struct path_watch_request *request)
{
	struct cursor entries = request->entries;
	uint64_t count = 0;

	for (uint32_t i = 0; i < request->count && context->watcher != NULL; i++) {
		struct path_watch_entry entry;

		path_watch_entry_next(&entries, &entry);
		count += match_entry(context, &entry, request->action == PATH_WATCH_REMOVE);
	}
	return count;
}

int
path_watches_request(struct path_watches *watches, struct namespace *namespace,
                     struct pending *pending, int *error, struct buffer *result)
{
	struct request_context context = {watches, pending, NULL, SYNOD_OK, result};
	struct slice body = {pending->body, pending->body_size};
	struct path_watch_request request;
	uint64_t count = 0;
	int failure = SYNOD_OK;

	CHECK(path_watch_decode(body, &request, NULL) == SYNOD_OK);
	if (pending->read.sets_watch) {
		context.watcher = path_table_add_watcher(watches, pending);
		if (check_entries(&context, namespace, &request))
			failure = add_entries(&context, namespace, &request, &count);
	} else {
		context.watcher = path_table_watcher(watches, pending->connection->id);
		count = match_entries(&context, &request);
	}
	*error = context.error;
	if (context.error == SYNOD_OK) {
		pack_array(result, 1);
		pack_u64(result, count);
	}
	return failure;
}
