/*
 * Permissions on the keys and sessions of Consul's API.
 *
 * KV_READ and KV_WRITE check the permissions of a key at the path that has its name, wherever its
 * nodes are (shared/protocol/kv_key.h).  From feature level 2 on, that path also decides about
 * native access to the nodes below /consul/keys and /consul/kv, and rules on those have no effect.
 * Reading and watching need the same permission on the key.  Anything else needs `admin` on it,
 * because it could free a lock or bypass a quota.
 *
 * The name of a key `services/...` is a path of the catalog, whose rules must not open it.  From
 * level 8 on, the rules at its own node decide.  Without one, it has the permissions at the root,
 * less those that rules of the catalog withhold: operators have hidden keys that way.
 *
 * The node of a session says what happens to its keys when it ends.  So from that level on, a user
 * without `admin` on it can only create the node of its own lease, and needs no grant for that.
 */
#ifndef SERVER_NAMESPACE_CONSUL_KEYS_H
#define SERVER_NAMESPACE_CONSUL_KEYS_H

#include "server/namespace/state.h"
#include "shared/protocol/access.h"
#include "shared/protocol/kv_key.h"

struct answer;

/* Return true, and the path of the key in *KEY, if that decides about PATH. */
static inline bool
consul_key_of(const struct namespace *namespace, struct slice path, struct slice *key)
{
	if (!level_has(namespace->level, RULE_KV_PERMISSIONS) || !kv_path_is_internal(path))
		return false;
	*key = kv_governing_path(path);
	return true;
}

/* Return the node of the key at PATH if rules there decide about it; absent: they do not. */
static inline struct slice
consul_ruled_node(const struct namespace *namespace, struct slice path)
{
	return level_has(namespace->level, RULE_KV_APART_FROM_CATALOG) ? kv_services_node(path)
	                                                               : (struct slice){NULL, 0};
}

/* Return the path at which a rule opens the key at PATH. */
static inline struct slice
consul_grant_path(const struct namespace *namespace, struct slice path)
{
	struct slice node = consul_ruled_node(namespace, path);

	return node.size > 0 ? node : kv_governing_path(path);
}

static inline bool
consul_is_session_path(const struct namespace *namespace, struct slice path)
{
	return level_has(namespace->level, RULE_KV_PERMISSIONS) &&
	       path_is_within(path, slice_of(KV_SESSIONS_PATH));
}

/* Return the permissions that RIGHTS on an internal node of a key or a session require. */
static inline unsigned
consul_rights_needed(unsigned rights)
{
	return (rights & ~(unsigned)(ACCESS_READ | ACCESS_WATCH)) != 0 ? ACCESS_ADMIN : rights;
}

/* Return true if namespace->user has RIGHTS on the key at NODE.  The second and the third set
 * DENIED in ANSWER if not, and the third also covers all keys below NODE. */
bool access_permits_key(const struct namespace *namespace, unsigned rights, struct slice node);
bool access_require_key(struct namespace *namespace, unsigned rights, struct slice node,
                        struct answer *answer);
bool access_require_keys_below(struct namespace *namespace, unsigned rights, struct slice node,
                               struct answer *answer);

#endif
