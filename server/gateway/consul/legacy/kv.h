/*
 * KV writes while the ensemble is below feature level 2, where KV_WRITE does not exist.
 *
 * They are translated into native transactions as in release 0.2.0, with its restrictions: only
 * plain keys and folder keys, no delete-tree in a transaction, and a grant on KV_METADATA_PATH.
 */
#ifndef SERVER_GATEWAY_CONSUL_LEGACY_KV_H
#define SERVER_GATEWAY_CONSUL_LEGACY_KV_H

#include "server/gateway/consul/kv/kv.h"

/* Run CALL, and end it with kv_call_finish() or kv_call_fail_legacy(). */
void kv_legacy_write(struct kv_call *call);
/* The same for a call whose only operation is KV_DELETE_TREE. */
void kv_legacy_delete_tree(struct kv_call *call);

/* After the node at PATH was deleted at REVISION, remove its empty parents in the background. */
void kv_prune_parents(struct user_context *user, const char *path, uint64_t revision);

/* ---- paths (kv_path.c) ---- */

/* Compute KEY's node and metadata paths.  Return false if 0.2.0 cannot store the key. */
bool kv_key_paths(const char *key, char node[CONSUL_PATH_SIZE], char metadata[CONSUL_PATH_SIZE]);

/* Return true if KEY is in a subtree that holds services or internal nodes. */
bool kv_key_is_reserved(const char *key);

/* Return the offset of the last slash in PREFIX, or 0 if there is none. */
size_t kv_parent_size(const char *prefix);

/* Store in TEXT a name that sorts just before NAME, such as "apo~~~~" for "app", so that a listing
 * can start after it.  Return false if there is no such simple name. */
bool kv_name_before(const char *name, char *text, size_t capacity);

#endif
