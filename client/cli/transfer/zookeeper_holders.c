/*
 * Decides whether a client of ZooKeeper may still rely on a lock.
 *
 * A holder has an ephemeral node.  But a blocked client notices the silence only after two thirds
 * of its session timeout, and Curator then counts a whole timeout before it gives up.  So it can
 * lead after its node is gone, and the import waits for the longest session timeout from then on.
 *
 * ZooKeeper records neither the time of a deletion nor the kind of the deleted node.  Therefore a
 * deletion that the import did not watch counts as the end of a session at the time it is noticed.
 */
#include <string.h>

#include "client/cli/transfer/zookeeper_import.h"
#include "client/cli/util/monotonic.h"

/* Has the node lost a child?  The root has /zookeeper without having counted it. */
static bool
has_lost_child(const struct zk_visit *visit)
{
	const struct zk_stat *stat = &visit->source_stat;

	return zk_stat_counter(stat) + (strcmp(visit->task.path, "/") == 0) >
	       (uint64_t)stat->num_children;
}

static bool
shows_unwatched_deletion(const struct zk_visit *visit)
{
	struct zk_import *import = visit->import;

	if (visit->lists_source &&
	    visit->source.children.count < (size_t)visit->source_stat.num_children)
		return true; /* between the Stat and the listing */
	if (visit->source.error != ZK_OK || !has_lost_child(visit) ||
	    visit->source_stat.pzxid <= import->deletion_zxid)
		return false;
	import->deletion_zxid = visit->source_stat.pzxid;
	return !import->has_all_events || import->needs_pass;
}

void
zk_holders_track(const struct zk_visit *visit)
{
	struct zk_import *import = visit->import;
	struct slice path = slice_of(visit->task.path);
	enum zk_visit_kind kind = visit->task.kind;
	bool is_missing = visit->source.error == ZK_NO_NODE;
	bool was_held = zk_paths_have(&import->ephemerals, path);
	uint64_t ttl_ms;

	if (kind == ZK_VISIT_REMOVE) /* which has not read the source */
		return;
	if (!is_missing && zk_stat_kind(&visit->source_stat, &ttl_ms) == SYNOD_EPHEMERAL)
		zk_paths_add(&import->ephemerals, path);
	else
		zk_paths_remove(&import->ephemerals, path);
	/* A node that was deleted before it was copied may have been ephemeral. */
	if (kind == ZK_VISIT_NODE || kind == ZK_VISIT_TREE)
		was_held |= shows_unwatched_deletion(visit) ||
		            (is_missing && visit->target.error == SYNOD_NOT_FOUND);
	if (was_held)
		import->released_ns = monotonic_ns();
}

void
zk_holders_begin_pass(struct zk_import *import)
{
	if (!import->needs_pass && !import->is_stopping)
		return;
	import->has_all_events = false;
	if (import->changed.map.count > 0) /* their deletions may already be in deletion_zxid */
		import->deletion_zxid = 0;
}

uint64_t
zk_holders_wait_s(const struct zk_import *import)
{
	uint64_t end_ns =
		import->released_ns + zk_client_timeout_max_ms(import->client) * NANOSECONDS_PER_MS;
	uint64_t now_ns = monotonic_ns();

	if (import->released_ns == 0 || now_ns >= end_ns || import->ephemerals.map.count > 0)
		return 0;
	return (end_ns - now_ns - 1) / NANOSECONDS_PER_SECOND + 1;
}
