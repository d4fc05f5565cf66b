/* Decides what ends a node and when, and converts between persistent nodes and locks. */
#include "server/namespace/lifetime.h"

#include "server/namespace/discovery/discovery.h"
#include "server/namespace/state.h"
#include "shared/protocol/check_nodes.h"
#include "shared/protocol/kv_key.h"
#include "shared/protocol/path.h"

/* In stat.token of a lock whose node a client created.  namespace_mask() hides it. */
#define LOCK_WAS_PERSISTENT 1

bool
lifetime_is_automatic(const struct namespace *namespace, const struct node_stat *stat)
{
	if (!level_has(namespace->level, RULE_AUTOMATIC_LIFETIMES))
		return false;
	switch (stat->kind) {
	case NODE_SERVICE: return true;
	case NODE_LOCK: return stat->token != LOCK_WAS_PERSISTENT;
	case NODE_PERSISTENT: return stat->mode == NODE_IMPLICIT;
	default: return false;
	}
}

bool
lifetime_is_limited(const struct node_stat *stat)
{
	return stat->kind != NODE_PERSISTENT && stat->kind != NODE_LOCK &&
	       stat->kind != NODE_SERVICE;
}

/* The server relies on the kinds of the nodes in these subtrees. */
static bool
is_internal(struct slice path)
{
	return path_is_reserved(path) ||
	       path_is_within(path, path_parent(slice_of(KV_METADATA_PATH)));
}

bool
lifetime_has_implicit_parents(const struct namespace *namespace, struct slice path)
{
	return level_has(namespace->level, RULE_AUTOMATIC_LIFETIMES) && !is_internal(path);
}

bool
lifetime_can_become_lock(const struct namespace *namespace, const struct node *node)
{
	const struct node_stat *stat = &node->stat;
	struct slice path = node_path(node);

	if (!level_has(namespace->level, RULE_AUTOMATIC_LIFETIMES) ||
	    stat->kind != NODE_PERSISTENT || stat->children > 0)
		return false;
	/* Success would reveal that there is no hidden child.  A disposable node reveals that
	 * anyway, by disappearing. */
	if (!access_sees_children(namespace, path) &&
	    !(level_has(namespace->level, RULE_UNUSED_LOCKS_YIELD) &&
	      lifetime_is_disposable(namespace, stat)))
		return false;
	/* The record of an instance has another use for stat.token: see check_tree.h. */
	if (stat->mode == NODE_IMPLICIT)
		return stat->token == 0;
	return !is_internal(path) && !check_is_record_path(path);
}

bool
lifetime_is_unused_lock(const struct namespace *namespace, const struct node_stat *stat)
{
	return level_has(namespace->level, RULE_UNUSED_LOCKS_YIELD) && stat->kind == NODE_LOCK &&
	       stat->children == 0 &&
	       (stat->delay_ms == 0 || stat->expires_ms <= namespace->uptime_ms);
}

bool
lifetime_is_disposable(const struct namespace *namespace, const struct node_stat *stat)
{
	return lifetime_is_automatic(namespace, stat) && !lifetime_has_content(stat) &&
	       (stat->kind == NODE_PERSISTENT || lifetime_is_unused_lock(namespace, stat));
}

void
lifetime_begin_lock(struct node_stat *stat)
{
	stat->token = stat->mode == NODE_IMPLICIT ? 0 : LOCK_WAS_PERSISTENT;
	stat->kind = NODE_LOCK;
}

void
lifetime_end_lock(struct node_stat *stat)
{
	stat->kind = NODE_PERSISTENT;
	stat->mode = stat->token == LOCK_WAS_PERSISTENT ? 0 : NODE_IMPLICIT;
	stat->token = 0;
	stat->delay_ms = 0;
	stat->expires_ms = 0;
}

static void
end_lock_if_idle(const struct namespace *namespace, struct node_stat *stat)
{
	if (level_has(namespace->level, RULE_AUTOMATIC_LIFETIMES) && stat->kind == NODE_LOCK &&
	    stat->children == 0 && stat->delay_ms == 0 &&
	    (stat->token == LOCK_WAS_PERSISTENT || lifetime_has_content(stat)))
		lifetime_end_lock(stat);
}

/* ---- expiry times ---- */

uint64_t
due_after(uint64_t uptime_ms, uint64_t ttl_ms)
{
	if (uptime_ms > INT64_MAX || ttl_ms > INT64_MAX - uptime_ms)
		return INT64_MAX;
	return uptime_ms + ttl_ms;
}

bool
lifetime_is_scheduled(const struct node_stat *stat)
{
	return stat->expires_ms != 0 && (stat->children == 0 || stat->kind == NODE_LOCK);
}

static uint64_t
linger_ms_of(const struct namespace *namespace, const struct node_stat *stat)
{
	uint64_t setting = namespace->settings.values[SETTING_CONTAINER_LINGER];

	/* A new database has loaded no settings. */
	return stat->kind == NODE_CONTAINER && setting != 0 ? setting : CONTAINER_LINGER_MS;
}

bool
lifetime_is_kept_by_content(const struct namespace *namespace, const struct node_stat *stat)
{
	return lifetime_is_automatic(namespace, stat) && (stat->has_data || stat->acl != 0);
}

static void
set_linger(const struct namespace *namespace, struct node *node)
{
	struct node_stat *stat = &node->stat;

	if (stat->children > 0 || stat->sequence == 0 ||
	    lifetime_is_kept_by_content(namespace, stat) ||
	    discovery_is_lost(node_path(node), stat))
		stat->expires_ms = 0;
	else if (stat->expires_ms == 0)
		stat->expires_ms = due_after(namespace->uptime_ms, linger_ms_of(namespace, stat));
}

/* Only a write counts, which is told by its revision: children that come and go do not. */
static void
set_ttl(const struct namespace *namespace, struct node_stat *stat)
{
	if (stat->modified == revision_of_command(namespace))
		stat->expires_ms = due_after(namespace->uptime_ms, stat->ttl_ms);
}

void
node_set_due(struct namespace *namespace, struct node *node)
{
	struct node_stat *stat = &node->stat;

	end_lock_if_idle(namespace, stat);
	switch (stat->kind) {
	case NODE_PERSISTENT:
		if (stat->mode == NODE_IMPLICIT)
			set_linger(namespace, node);
		break;
	case NODE_TTL: set_ttl(namespace, stat); break;
	case NODE_CONTAINER:
	case NODE_SERVICE: set_linger(namespace, node); break;
	case NODE_SUSPECT: break;
	case NODE_LOCK:
		if (stat->delay_ms == 0 &&
		    (stat->children == 0 || !level_has(namespace->level, RULE_AUTOMATIC_LIFETIMES)))
			set_linger(namespace, node);
		break;
	default: return;
	}
	if (lifetime_is_scheduled(stat) && stat->expires_ms < namespace->next_due_ms) {
		namespace->next_due_ms = stat->expires_ms;
	}
}
