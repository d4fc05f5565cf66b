/* Drives one namespace as the executor does.  It may be that of an earlier release. */
#include "tests/property/replica.h"

#include <stdlib.h>

#include "server/namespace/deferred/sweep.h"
#include "server/namespace/history/holding.h"
#include "server/namespace/history_limit.h"
#include "server/namespace/level.h"
#include "server/namespace/membership/configuration.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/base/hash_map.h"

struct replica {
	sqlite3 *db;
	struct namespace *namespace;
	struct namespace_options options;
	struct buffer result;
};

uint64_t
value_digest(struct slice value)
{
	return value.bytes != NULL ? hash_bytes(value) | 1 : 0;
}

static void
on_check_failure(const char *text)
{
	property_fail("abort", "%s", text);
}

static void
require(const struct replica *replica, int error)
{
	if (error != SYNOD_OK)
		property_fail("fault", "%s: %s", error_name(error),
		              namespace_why(replica->namespace));
}

static void
run_sql(const struct replica *replica, const char *sql)
{
	if (sqlite3_exec(replica->db, sql, NULL, NULL, NULL) != SQLITE_OK)
		property_fail("fault", "%s: %s", sql, sqlite3_errmsg(replica->db));
}

static void
open_namespace(struct replica *replica)
{
	char why[256];

	if (namespace_open(&replica->namespace, replica->db, &replica->options, why) != SYNOD_OK)
		property_fail("fault", "cannot open the namespace: %s", why);
}

static struct replica *
open_replica(const struct replica_settings *settings)
{
	struct replica *replica = check_calloc(1, sizeof *replica);

	check_on_failure = on_check_failure;
	replica->options = (struct namespace_options){
		.cache_nodes = (unsigned)settings->cache_nodes,
		.cache_bytes = settings->cache_bytes,
		.row_bytes = settings->row_bytes,
		.change_count_max = settings->history_changes,
		.write_buffer_bytes = settings->write_buffer_bytes,
		.defer_nodes = settings->write_buffer_bytes > 0,
		.hold_bytes = settings->holds_history ? HOLD_BYTES_MAX : 0,
		.hold_turnover_ms = NAMESPACE_HISTORY_AGE_MS,
		.chunk_bytes = settings->chunk_bytes,
		.page_bytes = settings->page_bytes,
		.cut_nodes = settings->cut_nodes,
		.purge_nodes = settings->purge_nodes,
		.count_nodes = settings->count_nodes,
		.kv_work_max = settings->kv_work_max,
	};
#if LEVEL_NEWEST >= 3
	replica->options.work_max = settings->work_max;
#endif
	/* A temporary file with a member's page cache, so that stored rows do not count as memory.
	 */
	CHECK(sqlite3_open("", &replica->db) == SQLITE_OK);
	run_sql(replica, "PRAGMA cache_size=-16384; PRAGMA temp_store=MEMORY; PRAGMA "
	                 "secure_delete=FAST; BEGIN");
	open_namespace(replica);
	run_sql(replica, "COMMIT; BEGIN");
	return replica;
}

static uint64_t
digest_of(struct state_hash hash)
{
	return hash_integer(hash.low) ^ hash.high;
}

static void
close_replica(struct replica *replica)
{
	struct state_hash rows;

	require(replica, namespace_rehash(replica->namespace, &rows));
	if (digest_of(rows) != digest_of(namespace_hash(replica->namespace)))
		property_fail("rows", "the state hash is not that of the rows");
	namespace_close(replica->namespace);
	sqlite3_close(replica->db);
	buffer_fini(&replica->result);
	free(replica);
}

static bool
is_ready(const void *context, uint64_t id)
{
	(void)context;
	return id % 4 != 0;
}

static int
apply_stop(struct namespace *namespace, uint64_t slot)
{
	struct buffer packed = BUFFER_EMPTY;
	struct configuration next;
	int error;

	if (!configuration_next(namespace_configuration(namespace), is_ready, NULL, &next))
		return namespace_skip(namespace, slot);
	configuration_encode(&packed, &next);
	error = namespace_apply_stop(namespace, slot, buffer_slice(&packed));
	buffer_fini(&packed);
	return error;
}

static int
dispatch(struct replica *replica, const struct input *input, struct applied *applied)
{
	const struct requester caller = {
		.user = input->user, .identities = input->identities, .session = input->session};
	struct namespace *namespace = replica->namespace;
	uint64_t slot = namespace_applied(namespace) + 1;

	if (input->kind == INPUT_COMMAND)
		return namespace_apply(namespace, slot, input->bytes, applied, &replica->result);
	if (input->kind == INPUT_STOP)
		return apply_stop(namespace, slot);
	if (input->op == OP_SESSION_ATTACH)
		return namespace_attach(namespace, input->session, input->bytes, input->user,
		                        &applied->error, &replica->result);
	return namespace_read_as(namespace, &caller, input->op, input->bytes, &applied->error,
	                         &applied->revision, &replica->result);
}

static void
execute(struct replica *replica, const struct input *input, struct outcome *outcome)
{
	struct namespace *namespace = replica->namespace;
	struct applied applied = {0};
	struct slice changes = {NULL, 0};
	bool is_whole = false;

	buffer_clear(&replica->result);
	require(replica, dispatch(replica, input, &applied));
	if (input->kind == INPUT_COMMAND)
		changes = namespace_last_changes(namespace, &is_whole);
	*outcome = (struct outcome){
		.error = applied.error,
		.result = buffer_slice(&replica->result),
		.response_digest = hash_bytes(buffer_slice(&replica->result)) + applied.revision,
		.changes_digest = is_whole ? hash_bytes(changes) : 0,
		.state_digest = digest_of(namespace_hash(namespace)) + namespace_nodes(namespace),
		.opened = applied.session_opened,
		.ended = applied.session_ended,
		.revision = namespace_revision(namespace),
		.next_due_ms = namespace_next_due_ms(namespace),
		.level = namespace_level(namespace),
	};
#if LEVEL_NEWEST >= 3
	if (namespace_level(namespace) >= 3 && input->kind != INPUT_STOP &&
	    input->op != OP_SESSION_ATTACH)
		outcome->work = namespace_work(namespace);
#endif
}

static void
commit(struct replica *replica, bool is_disk_full)
{
	struct namespace *namespace = replica->namespace;
	bool has_more;

	if (is_disk_full)
		require(replica, namespace_limit_history(namespace, 0, &has_more));
	require(replica,
	        namespace_write_held(namespace, namespace_uptime_ms(namespace), &has_more));
	require(replica, namespace_sweep(namespace, is_disk_full ? SWEEP_LOW_SPACE : SWEEP_EXCESS));
	require(replica, namespace_write_back(namespace));
	run_sql(replica, "COMMIT; BEGIN");
	namespace_committed(namespace);
	if (replica->options.defer_nodes > 0 && !is_disk_full)
		sweep_start_deferring(namespace);
}

static uint64_t
restart(struct replica *replica, log_reader *read, void *context)
{
	bool has_lost = false;

	namespace_close(replica->namespace);
	run_sql(replica, "ROLLBACK; BEGIN");
	open_namespace(replica);
	require(replica, namespace_rebuild_held(replica->namespace, read, context, &has_lost));
	if (has_lost)
		property_fail("fault", "the held history cannot be rebuilt from the log");
	return namespace_applied(replica->namespace);
}

/* The first item is the node, and the others are its children. */
static bool
add_to_view(void *context, const struct state_item *item)
{
	const struct node_stat *stat = &item->stat;
	struct node_view *view = context;

	if (!view->exists) {
		*view = (struct node_view){
			.exists = true,
			.kind = stat->kind,
			.created = stat->created,
			.modified = stat->modified,
			.version = stat->version,
			.owner = stat->owner,
			.children = stat->children,
			.acl = stat->acl,
			.value = value_digest(item->data),
			.holder_limit = stat->holders,
			.children_modified = stat->children_modified,
		};
#if LEVEL_NEWEST >= 3
		view->stat = (struct stat_view){
			.version = stat->version,
			.cversion = stat->children_version,
			.aversion = stat->access_version,
			.ctime = stat->created_ms,
			.mtime = stat->modified_ms,
			.czxid = shown_zxid(stat->imported.czxid, stat->created),
			.mzxid = shown_zxid(stat->imported.mzxid, stat->modified),
			.pzxid = shown_zxid(stat->imported.pzxid, stat->children_modified),
		};
#endif
	} else if (stat->kind == NODE_CONTENDER && stat->token != 0) {
		CHECK(view->holder_count < VIEW_HOLDERS_MAX);
		view->holders[view->holder_count++] =
			(struct holder){stat->owner, stat->token, stat->mode == LOCK_SHARED};
	}
	return view->kind == NODE_LOCK && view->children > 0;
}

static void
inspect(struct replica *replica, struct slice path, struct node_view *view)
{
	*view = (struct node_view){0};
	require(replica,
	        namespace_each_node(replica->namespace, path, WATCH_CHILDREN, add_to_view, view));
}

static bool
permits(struct replica *replica, struct slice user, unsigned rights, struct slice path)
{
	return namespace_permits(replica->namespace, user, rights, path);
}

const struct replica_ops replica_ops = {
	LEVEL_NEWEST, open_replica, close_replica, execute, commit, restart, inspect, permits,
};
