/*
 * Presents the Consul session that holds a key as the first contender of a lock.
 *
 * The holder is recorded below KV_METADATA_PATH (shared/protocol/kv_key.h).  A listing first walks
 * that tree to find the held keys, and then reports those that it meets in the ordinary tree, so
 * rules and ACLs hide them as they hide other locks.
 */
#ifndef CLIENT_JSON_CONSUL_LOCK_H
#define CLIENT_JSON_CONSUL_LOCK_H

#include "client/synod.h"
#include "shared/protocol/kv_key.h"

/* The paths of the keys that are held or in a lock delay.  Zero it to initialize. */
struct held_keys {
	char **paths;
	size_t count, capacity;
	bool is_sorted;
};

/* Take note of CHILD of the metadata node PARENT.  Return true if the walk must list it too. */
bool held_keys_visit(struct held_keys *keys, const char *parent, const struct synod_node *child);
bool held_keys_has(struct held_keys *keys, const char *path);
void held_keys_fini(struct held_keys *keys);

struct consul_lock {
	struct synod_node holder;
	char name[64];
};

/* Compute the node whose child is the holder of the key at PATH. */
void consul_lock_path(const char *path, struct kv_text *result);

/* Compute the node that exists during the lock delay of the key at PATH.  Its TTL is the delay. */
void consul_delay_path(const char *path, struct kv_text *result);

/* Unless DELAY_MS is 0, make LOCK, which may be the stat of a key, that of a delayed lock. */
void consul_delay_apply(struct synod_stat *lock, uint64_t delay_ms);

/* Fill LOCK from the LISTING of that node and the key's VALUE, to which it then points.  Return
 * false if the key is not held. */
bool consul_lock_init(struct consul_lock *lock, const struct synod_result *listing,
                      struct slice value);

/* Return true if a read that failed with ERROR means that there is no lock to show. */
bool consul_lock_is_absent(int error);

#endif
