/* Changes one key of Consul's KV store.  The callers check permissions. */
#ifndef SERVER_NAMESPACE_KV_STORE_H
#define SERVER_NAMESPACE_KV_STORE_H

#include "server/namespace/kv/key.h"

struct answer;

/* Consul's API cannot show lifetimes.  From feature level 3 on, set an error in ANSWER if the node
 * of KEY has one, unless the key is held. */
int kv_check_lifetime(struct namespace *namespace, const struct kv_key *key, struct answer *answer);
/* Below that level a session could acquire such a node.  Make NODE persistent if it is one of
 * these, so that its lock does not end with it. */
int kv_keep_if_held(struct namespace *namespace, struct node *node, bool *is_kept);
/* Set an error in ANSWER if KEY cannot become WANTED: see kv_store(). */
int kv_store_check(struct namespace *namespace, const struct kv_key *key,
                   const struct kv_entry *wanted, struct answer *answer);
/* Give KEY the value, flags, lock index and session of WANTED, and a new ModifyIndex. */
int kv_store(struct namespace *namespace, const struct kv_key *key, const struct kv_entry *wanted);
/* Delete KEY, which exists, and the ancestors that it leaves empty.  Keys below it remain. */
int kv_erase(struct namespace *namespace, const struct kv_key *key);

/* Delete the node at PATH, if it exists, with everything below it. */
int kv_remove_subtree(struct namespace *namespace, struct slice path);
/* Delete the node at PATH and its ancestors while they have neither data, children nor an
 * ACL, and are internal or may be deleted by namespace->user.  PATH may be missing. */
int kv_prune(struct namespace *namespace, struct slice path);
/* Delete the flags and the lock below METADATA.  A lock delay that has begun remains. */
int kv_metadata_remove(struct namespace *namespace, const struct kv_text *metadata);

/* Block acquires of the key with METADATA for DELAY_MS. */
int kv_delay_start(struct namespace *namespace, const struct kv_text *metadata, uint64_t delay_ms);
int kv_delay_is_active(struct namespace *namespace, const struct kv_key *key, bool *is_active);

#endif
