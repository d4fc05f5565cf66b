/*
 * Keeps a Consul lock and a native lock on one node from being held together, and protects a held
 * key from native writes that would free it.  Below feature level 3 nothing blocks or is refused.
 * Each function returns SYNOD_OK or a fault, and leaves node pointers valid.
 */
#ifndef SERVER_NAMESPACE_KV_EXCLUSION_H
#define SERVER_NAMESPACE_KV_EXCLUSION_H

#include "server/namespace/kv/key.h"

struct answer;

/* Find the Consul session that holds the key at NODE; 0 if there is none. */
int kv_holder_of(struct namespace *namespace, const struct node *node, uint64_t *session);
/*
 * Set *UNTIL_MS to 0 if Consul's lock allows granting the native lock at PATH.  Otherwise set it to
 * the uptime at which to check again.
 */
int kv_blocks_native_lock(struct namespace *namespace, struct slice path, uint64_t *until_ms);
/* Set *FAILURE if a native lock keeps sessions from acquiring KEY. */
int kv_check_native_lock(struct namespace *namespace, const struct kv_key *key,
                         enum kv_failure *failure);
/* Set BAD_ARGUMENT in ANSWER if the native OPERATION would end a Consul lock as a side effect. */
int kv_protect_holder(struct namespace *namespace, const struct operation *operation,
                      struct answer *answer);

/* Compute the parent of the KV_DELAY node for the native lock at PATH. */
void kv_delay_metadata_of(const struct namespace *namespace, struct slice path,
                          struct kv_text *metadata);
bool kv_delays_cover_all_paths(const struct namespace *namespace);

#endif
