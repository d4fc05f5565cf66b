/* Reads the subtree of a sync, and applies the plan as one transaction.  See sync.h. */
#include "client/cli/transfer/sync.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/transfer/consul_flags.h"
#include "client/cli/transfer/snapshot_acl.h"
#include "client/cli/util/files.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/monotonic.h"
#include "client/internal/txn_check.h"
#include "shared/protocol/check_nodes.h"
#include "shared/protocol/kv_key.h"
#include "shared/protocol/protocol.h"

#define READS_MAX 256 /* so many of the longest paths fit one request */
#define AGAIN     (-1)

_Static_assert(READS_MAX >= PATH_DEPTH_MAX, "one request covers all ancestors");

int
sync_check_top(const struct cli *cli, const char *top)
{
	struct slice path = slice_of(top);

	if (path_check(path, NULL) != SYNOD_OK)
		return cli_fail(cli, top, SYNOD_BAD_PATH, NULL);
	if (path_is_root(path) || path_is_reserved(path) ||
	    path_is_within(path, slice_of(SERVICES_PATH)) ||
	    path_is_within(path, slice_of("/consul")) ||
	    slice_equal(path_name(path), slice_of(FILES_SYNC_NAME)))
		return cli_usage(cli, "--sync cannot manage %s, where Synod keeps its own nodes",
		                 top);
	return 0;
}

/* ---- reading ---- */

/* Apply the read OP to COUNT PATHS in one request, and free the paths. */
static int
read_paths(const struct sync *sync, enum synod_op op, char **paths, size_t count,
           struct synod_result **result)
{
	struct synod_operation reads[READS_MAX];
	const struct synod_transaction transaction = {.then_operations = reads,
	                                              .then_count = count};
	int error;

	for (size_t i = 0; i < count; i++)
		reads[i] = (struct synod_operation){.op = op, .path = paths[i]};
	error = synod_read_txn(sync->cli->synod, &transaction, NULL, result);
	for (size_t i = 0; i < count; i++)
		free(paths[i]);
	if (error == SYNOD_OK && (*result)->result_count != count)
		error = SYNOD_BAD_MESSAGE;
	return error != SYNOD_OK ? cli_fail(sync->cli, sync->top, error, *result) : 0;
}

/* A user may be unable to see the list of an outer sync.  That sync then finds this one. */
static int
read_subtree(struct sync *sync)
{
	const struct synod_read_options linearizable = {0};
	char *paths[READS_MAX] = {must_copy(sync->top)};
	struct synod_result *result = NULL;
	size_t count = 1;
	int code;

	for (struct slice above = path_parent(slice_of(sync->top)); !path_is_root(above);
	     above = path_parent(above))
		paths[count++] = must_format("%.*s/" FILES_SYNC_NAME, (int)above.size, sync->top);
	code = read_paths(sync, SYNOD_OP_STAT, paths, count, &result);
	for (size_t i = 1; code == 0 && i < count; i++)
		if (result->results[i].error == SYNOD_OK)
			code = cli_refuse(sync->top, SYNOD_CONFLICT,
			                  "another sync manages a path above this one",
			                  "syncs cannot be nested: choose another path, or delete "
			                  "the node " FILES_SYNC_NAME
			                  " there to end the other sync");
	if (code == 0 && result->results[0].error == SYNOD_NOT_FOUND)
		sync->snapshot.revision = result->revision;
	else if (code == 0)
		code = snapshot_take(sync->cli, sync->top, &linearizable, &sync->snapshot);
	synod_result_free(result);
	return code == 0 && sync->snapshot.is_mixed
	               ? cli_refuse(sync->top, SYNOD_RETRY,
	                            "the subtree kept changing while it was read",
	                            "try again, or synchronize subdirectories")
	               : code;
}

/* The ACLs of nodes that the sync does not manage must not stop it. */
static int
read_acls(struct sync *sync)
{
	struct snapshot wanted = {.revision = sync->snapshot.revision};
	size_t next = 0;
	int code;

	for (const struct sync_item *item = sync->items; item < sync->items + sync->count; item++)
		if (item->node != NULL && (item->file != NULL || item->line != NULL) &&
		    item->node->stat.has_data && item->node->data == NULL)
			return cli_fail(sync->cli, item->path, SYNOD_DENIED,
			                &(struct synod_result){
						.message = "the ACL does not permit reading"});
	wanted.nodes = must_calloc(sync->count, sizeof *wanted.nodes);
	for (const struct sync_item *item = sync->items; item < sync->items + sync->count; item++)
		if (item->node != NULL && item->file != NULL && item->file->acl.count > 0)
			wanted.nodes[wanted.count++] = *item->node;
	code = snapshot_read_acls(sync->cli, &wanted);
	for (size_t i = 0; i < sync->count && next < wanted.count; i++)
		if (sync->items[i].node != NULL &&
		    sync->items[i].node->path == wanted.nodes[next].path)
			sync->items[i].node->acl = wanted.nodes[next++].acl;
	free(wanted.nodes);
	return code;
}

/* Apply the read OP to the path that CHOOSE allocates for each item, unless that is NULL, and pass
 * the result to TAKE.  Stops at the first exit code. */
static int
read_for_items(struct sync *sync, enum synod_op op, char *(*choose)(const struct sync_item *),
               int (*take)(const struct sync *, struct sync_item *, const struct synod_result *))
{
	struct sync_item *item = sync->items, *asked[READS_MAX];
	int code = 0;

	while (code == 0 && item < sync->items + sync->count) {
		struct synod_result *result = NULL;
		char *paths[READS_MAX];
		size_t count = 0;

		for (; item < sync->items + sync->count && count < READS_MAX; item++)
			if ((paths[count] = choose(item)) != NULL)
				asked[count++] = item;
		if (count > 0)
			code = read_paths(sync, op, paths, count, &result);
		for (size_t i = 0; code == 0 && i < count; i++)
			code = take(sync, asked[i], &result->results[i]);
		synod_result_free(result);
	}
	return code;
}

/* A node that is hidden from this user must not count as deleted, or as free to be created. */
static char *
path_if_missing(const struct sync_item *item)
{
	const struct snapshot_node *parent = item->parent != NULL ? item->parent->node : NULL;
	bool may_be_hidden =
		item->line != NULL || (parent != NULL && parent->stat.acl_summary != 0);

	return item->node == NULL && may_be_hidden ? must_copy(item->path) : NULL;
}

static int
refuse_hidden(const struct sync *sync, struct sync_item *item, const struct synod_result *stat)
{
	if (stat->error == SYNOD_DENIED ||
	    (stat->error == SYNOD_OK && stat->node.stat.created <= sync->snapshot.revision))
		return cli_fail(sync->cli, item->path, SYNOD_DENIED,
		                &(struct synod_result){.message = "a rule or ACL hides the node"});
	return 0;
}

/* A client that has changed the flags since the snapshot has also written the key. */
static char *
path_of_flags(const struct sync_item *item)
{
	return item->node != NULL && sync_manages_flags(item) ? flags_path_of(item->path) : NULL;
}

static int
take_flags(const struct sync *sync, struct sync_item *item, const struct synod_result *flags)
{
	if (flags->error != SYNOD_OK && flags->error != SYNOD_NOT_FOUND)
		return cli_fail(sync->cli, item->path, flags->error, flags);
	item->node->flags = flags_parse(flags->node.data);
	return 0;
}

/* The stat of a key does not show that a Consul session holds it. */
static char *
path_of_lock(const struct sync_item *item)
{
	struct kv_text lock;

	if (item->node == NULL || !sync_writes(item))
		return NULL;
	kv_metadata_of(slice_of(item->path), &lock);
	kv_text_join(&lock, slice_of(KV_LOCK_NODE));
	return path_check(kv_slice(&lock), NULL) == SYNOD_OK ? must_copy(lock.bytes) : NULL;
}

static int
take_holder(const struct sync *, struct sync_item *item, const struct synod_result *lock)
{
	item->is_held = lock->node.stat.children > 0;
	return 0;
}

/* ---- the transaction ---- */

struct writes {
	struct synod_operation *operations;
	struct write {
		struct synod_write_options options;
		struct synod_condition condition;
		char *flags_path, *flags; /* of a write of Consul flags */
	} * details;
	size_t count;
	size_t deletions; /* including the checks that nodes are gone */
	char *list;
};

/* Append an operation that requires PATH to be still as NODE; NULL means absent.  A version would
 * not do, because a recreated node starts with the same one. */
static struct write *
add(struct writes *writes, enum synod_op op, const char *path, const struct snapshot_node *node,
    const void *data, size_t size)
{
	struct write *write = &writes->details[writes->count];

	write->condition = node != NULL ? (struct synod_condition){.kind = SYNOD_IF_MODIFIED,
	                                                           .number = node->stat.modified}
	                                : (struct synod_condition){.kind = SYNOD_IF_EXISTS};
	write->options.conditions = &write->condition;
	write->options.condition_count = 1;
	writes->operations[writes->count++] = (struct synod_operation){
		.op = op, .path = path, .data = data, .size = size, .write = &write->options};
	return write;
}

static void
add_data(struct writes *writes, const struct sync_item *item)
{
	const struct import_entry *file = item->file;
	struct write *write = add(writes, SYNOD_OP_PUT, item->path, item->node,
	                          file != NULL ? file->bytes : NULL, file != NULL ? file->size : 0);

	write->options.sequence_min = file != NULL ? file->about.sequence : 0;
	write->options.make_parents = item->parent == NULL;
}

/* The condition of the key's own write covers its flags. */
static void
add_flags(struct writes *writes, const struct sync_item *item)
{
	char *path = must(flags_path_of(item->path));
	char *flags = must_format("%" PRIu64, item->file->flags);

	*add(writes, SYNOD_OP_PUT, path, NULL, flags, strlen(flags)) =
		(struct write){.options.make_parents = true, .flags_path = path, .flags = flags};
}

static void
add_acl(struct writes *writes, const struct sync_item *item)
{
	static const struct synod_acl_entry anyone = {SYNOD_ACL_ALL, "world", "anyone"};
	static const struct synod_acl open = {&anyone, 1};
	struct write *write;

	if (!item->sets_data)
		add(writes, SYNOD_OP_CHECK, item->path, item->node, NULL, 0);
	write = add(writes, SYNOD_OP_SET_ACL, item->path, NULL, NULL, 0);
	write->options.acl = item->file->acl.count > 0 ? &item->file->acl : &open;
	write->condition = (struct synod_condition){
		.kind = SYNOD_IF_ACL_VERSION,
		.number = item->node != NULL ? item->node->stat.access_version : 0};
}

/*
 * Deletions come first, to make room within quotas.  None is recursive, so a child that has just
 * appeared fails the transaction.  A listed node that seems to be gone may only be hidden from this
 * user, which its CHECK reveals.  ACLs come last, because they may forbid the other writes.
 */
static void
build(const struct sync *sync, struct writes *writes)
{
	const struct sync_item *items = sync->items;

	writes->operations = must_calloc(3 * sync->count + 1, sizeof *writes->operations);
	writes->details = must_calloc(3 * sync->count + 1, sizeof *writes->details);
	writes->list = sync_format_list(sync);
	for (size_t i = sync->count; i-- > 0;) {
		if (items[i].action == SYNC_DELETE)
			add(writes, SYNOD_OP_DELETE, items[i].path, items[i].node, NULL, 0);
		else if (items[i].file == NULL && items[i].node == NULL)
			add(writes, SYNOD_OP_CHECK, items[i].path, NULL, NULL, 0);
	}
	writes->deletions = writes->count;
	for (size_t i = 0; i < sync->count; i++) {
		if (items[i].sets_data)
			add_data(writes, &items[i]);
		if (items[i].sets_flags)
			add_flags(writes, &items[i]);
	}
	add(writes, SYNOD_OP_PUT, sync->list_path, sync->list, writes->list, strlen(writes->list));
	for (size_t i = sync->count; i-- > 0;)
		if (items[i].sets_acl)
			add_acl(writes, &items[i]);
}

/* Apply the library's own limits, so that a dry run fails exactly when the sync would. */
static int
check_limits(const struct sync *sync, const struct writes *writes,
             const struct synod_transaction *transaction)
{
	const char *why = NULL;
	int error = txn_check(transaction, &why);

	if (strlen(writes->list) > FILES_DATA_SIZE_MAX)
		return sync_refuse_long_list(sync->top);
	if (error == SYNOD_TOO_LARGE || writes->count > TXN_OPERATIONS_MAX)
		return sync_refuse_changes(sync->top, writes->deletions >= TXN_OPERATIONS_MAX);
	return error != SYNOD_OK ? cli_fail(sync->cli, sync->top, error,
	                                    &(struct synod_result){.message = why})
	                         : 0;
}

static bool
is_conflict(int error)
{
	return error == SYNOD_CONFLICT || error == SYNOD_NOT_FOUND || error == SYNOD_NO_PARENT ||
	       error == SYNOD_NOT_EMPTY;
}

static int
commit(const struct sync *sync, const struct synod_transaction *transaction, uint64_t deadline_ns,
       uint64_t *revision)
{
	struct synod_result *result = NULL;
	int error = synod_txn(sync->cli->synod, transaction, NULL, &result);
	const char *subject = sync->top;
	int code = 0;

	if (error != SYNOD_OK && result != NULL && result->failed_index >= 0 &&
	    (size_t)result->failed_index < transaction->then_count)
		subject = transaction->then_operations[result->failed_index].path;
	if (error == SYNOD_OK)
		*revision = result->revision;
	else if (is_conflict(error) && monotonic_ns() < deadline_ns)
		code = AGAIN;
	else
		code = cli_fail(sync->cli, subject, error, result);
	if (error == SYNOD_DENIED && path_is_within(slice_of(subject), slice_of(KV_METADATA_PATH)))
		cli_warn(sync->top, "setting Consul flags needs the admin permission on their key; "
		                    "nothing was changed");
	synod_result_free(result);
	return code;
}

static int
apply(const struct sync *sync, uint64_t deadline_ns)
{
	bool is_dry_run = sync->cli->options.given[OPTION_DRY_RUN];
	uint64_t revision = sync->snapshot.revision;
	struct synod_transaction transaction = {0};
	struct writes writes = {0};
	int code;

	if (is_dry_run)
		sync_report(sync, revision);
	code = sync_report_obstacles(sync);
	if (code == 0 && sync->is_list_outdated) {
		build(sync, &writes);
		transaction.then_operations = writes.operations;
		transaction.then_count = writes.count;
		code = check_limits(sync, &writes, &transaction);
		if (code == 0 && !is_dry_run)
			code = commit(sync, &transaction, deadline_ns, &revision);
	}
	if (code == 0 && !is_dry_run)
		sync_report(sync, revision);
	else if (code == 0 && sync->counts[SYNC_NONE] + sync->counts[SYNC_KEEP] < sync->count)
		code = EXIT_ERROR;
	for (size_t i = 0; i < writes.count; i++) {
		free(writes.details[i].flags_path);
		free(writes.details[i].flags);
	}
	free(writes.operations);
	free(writes.details);
	free(writes.list);
	return code;
}

int
sync_run(struct cli *cli, const char *top, const struct sync_source *source)
{
	char *list_path = files_join(top, FILES_SYNC_NAME);
	uint64_t deadline_ns = cli_deadline_ns(cli);
	int code;

	do {
		struct sync sync = {
			.cli = cli, .top = top, .list_path = list_path, .source = source};

		code = read_subtree(&sync);
		if (code == 0)
			code = sync_match(&sync);
		if (code == 0)
			code = read_acls(&sync);
		if (code == 0)
			code = read_for_items(&sync, SYNOD_OP_STAT, path_if_missing, refuse_hidden);
		if (code == 0)
			code = read_for_items(&sync, SYNOD_OP_GET, path_of_flags, take_flags);
		if (code == 0) {
			sync_decide(&sync);
			code = read_for_items(&sync, SYNOD_OP_STAT, path_of_lock, take_holder);
		}
		if (code == 0) {
			sync_decide(&sync); /* again, without the held keys */
			code = apply(&sync, deadline_ns);
		}
		sync_fini(&sync);
	} while (code == AGAIN);
	free(list_path);
	return code;
}
