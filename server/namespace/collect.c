/*
 * Nodes whose time has come: when they are due, and their deletion then.
 *
 * Only COLLECT deletes them, so that all members do it at one point of the log.
 * The leader proposes one when namespace_next_due_ms() has passed.  That is never
 * later than the truth: it is lowered with every node that is due earlier, and
 * found anew after each COLLECT.  It may be earlier, for a node that was written
 * again meanwhile; then the next COLLECT has nothing to do.
 *
 * A COLLECT also takes a slice of the rows that cuts have left (cut.c), of those that quotas
 * have still to count (quotas.h), and of the nodes of owners that have ended (ending.h).
 */
#include "server/namespace/collect.h"
#include "server/namespace/access/quotas.h"
#include "server/namespace/discovery/brake.h"
#include "server/namespace/kv/lifecycle.h"
#include "server/namespace/kv/store.h"
#include "server/namespace/lifetime.h"
#include "server/namespace/lock/lock_grant.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/session/ending.h"
#include "server/namespace/sql/statement.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/cache.h"
#include "server/namespace/tree/cut.h"
#include "server/namespace/tree/node.h"
#include "server/namespace/write.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/kv_key.h"
#include "shared/protocol/path.h"

/* Rows that are due, those which cuts hide included, looked at in one COLLECT. */
#define HIDDEN_MAX 4000

static int
find_next_due(struct namespace *namespace)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_DUE_FIRST);
	bool has_row;
	int error = nodes_write_back(namespace);

	if (error == SYNOD_OK)
		error = statement_step(namespace, STATEMENT_DUE_FIRST, &has_row);
	if (error != SYNOD_OK)
		return error;
	namespace->next_due_ms = has_row ? column_u64(statement, 0) : UINT64_MAX;
	statement_reset(namespace, STATEMENT_DUE_FIRST);
	return SYNOD_OK;
}

int
collect_load(struct namespace *namespace)
{
	return find_next_due(namespace);
}

static int
gather_due(struct namespace *namespace, struct buffer *paths, uint32_t *count)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_DUE);
	uint32_t slice =
		level_has(namespace->level, RULE_SMALL_COLLECTIONS) ? COLLECT_SLICE : COLLECT_MAX;
	struct buffer *path = &namespace->name;
	bool has_row;
	int error = SYNOD_OK;

	bind_u64(statement, 1, due_after(namespace->uptime_ms, 0));
	bind_u64(statement, 2, namespace->cuts.count > 0 ? HIDDEN_MAX : slice);
	while (*count < slice &&
	       (error = statement_step(namespace, STATEMENT_DUE, &has_row)) == SYNOD_OK &&
	       has_row) {
		if (cuts_hide(namespace, column_text(statement, 0), column_u64(statement, 2)))
			continue;
		buffer_clear(path);
		path_of_row(path, statement);
		pack_string(paths, buffer_slice(path));
		++*count;
	}
	statement_reset(namespace, STATEMENT_DUE);
	CHECK(!path->failed);
	CHECK(!paths->failed);
	return error;
}

/* NODE keeps DUE_MS only if it is to be collected. */
static void
reschedule(struct namespace *namespace, struct node *node, uint64_t due_ms)
{
	node_begin_change(namespace, node);
	node->stat.expires_ms = due_ms;
	node_set_due(namespace, node);
	node_end_change(namespace, node);
}

/* An implicit parent has been idle for as long as its last automatic child, so it is due at once.
 */
static int
delete_due(struct namespace *namespace, struct slice path, struct node *parent, struct node *node)
{
	bool ends_parent = lifetime_is_automatic(namespace, &node->stat) &&
	                   parent->stat.kind == NODE_PERSISTENT &&
	                   parent->stat.mode == NODE_IMPLICIT && parent->stat.children == 1;
	int error = node_delete(namespace, parent, node);

	if (error == SYNOD_OK && ends_parent)
		reschedule(namespace, parent, namespace->uptime_ms);
	return error == SYNOD_OK ? kv_on_deleted(namespace, path, false) : error;
}

/* A lock may be due for the end of a delay only: then it stays, and those who wait are granted.  A
 * suspect may stay for the brake, or for its drain. */
static int
collect_one(struct namespace *namespace, struct brake *brake, struct slice path, uint64_t *count)
{
	struct node *parent;
	struct node *node;
	bool stays = false;
	int error = nodes_trim(namespace);

	if (error == SYNOD_OK)
		error = node_find(namespace, path, &node);
	if (error != SYNOD_OK || (node == NULL && kv_path_is_internal(path)))
		return error; /* metadata that went with its key */
	error = node_find_with_parent(namespace, path, &node, &parent);
	if (error != SYNOD_OK)
		return error;
	CHECK(lifetime_is_scheduled(&node->stat));
	if (node->stat.kind == NODE_LOCK && (node->stat.delay_ms != 0 || node->stat.children > 0))
		return lock_on_due(namespace, node);
	if (lifetime_is_kept_by_content(namespace,
	                                &node->stat)) { /* scheduled below feature level 3 */
		reschedule(namespace, node, 0);
		return SYNOD_OK;
	}
	if (node->stat.kind == NODE_SUSPECT)
		error = brake_judge(namespace, brake, path, parent, node, &stays);
	if (error == SYNOD_OK && !stays)
		error = kv_keep_if_held(namespace, node, &stays);
	if (error != SYNOD_OK || stays)
		return error;
	++*count;
	return delete_due(namespace, path, parent, node);
}

static int
collect_all(struct namespace *namespace, struct slice paths, uint32_t due, uint64_t *count)
{
	struct brake brake = {0};
	struct cursor cursor;
	int error = SYNOD_OK;

	cursor_init(&cursor, paths);
	namespace->cause = CAUSE_EXPIRED;
	meter_begin_slice(namespace, METER_SLICE_SMALL);
	for (uint32_t i = 0; i < due && error == SYNOD_OK && !meter_slice_is_full(namespace); i++)
		error = collect_one(namespace, &brake, cursor_string(&cursor), count);
	namespace->cause = CAUSE_REQUEST;
	brake_fini(&brake);
	return error;
}

int
collect_run(struct namespace *namespace, struct answer *answer)
{
	struct buffer paths = BUFFER_EMPTY;
	uint64_t count = 0;
	uint32_t due = 0;
	int error = SYNOD_OK;

	if (namespace->cuts.count > 0)
		error = cuts_purge(namespace);
	if (error == SYNOD_OK)
		error = quotas_count(namespace);
	if (error == SYNOD_OK)
		error = ending_continue(namespace);
	if (error == SYNOD_OK)
		error = nodes_write_back(namespace);
	if (error == SYNOD_OK)
		error = gather_due(namespace, &paths, &due);
	if (error == SYNOD_OK)
		error = collect_all(namespace, buffer_slice(&paths), due, &count);
	if (error == SYNOD_OK)
		error = find_next_due(namespace);
	buffer_fini(&paths);
	pack_array(answer->result, 1);
	pack_u64(answer->result, count);
	return error;
}

uint64_t
namespace_next_due_ms(const struct namespace *namespace)
{
	return namespace->cuts.count > 0 || namespace->sessions.retired_count > 0 ||
	                       quotas_are_counting(namespace) || namespace->versions.needs_trimming
	               ? 0
	               : namespace->next_due_ms;
}
