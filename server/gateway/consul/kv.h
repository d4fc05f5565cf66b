/*
 * The layout of Consul's KV store.
 *
 * The key "a/b" is the node /a/b.  What only Consul knows about it is stored in children of
 * KV_METADATA_PATH/a/b:
 *
 *     !flags    the key's Flags, unless they are 0
 *     !lock     exists from the first acquire on.  Its sequence counter is the LockIndex.  While
 *               the key is held, it has one child, which is attached to the session's lease
 *     !delay    blocks an acquire after the holder's session has expired.  It is attached to the
 *               session's lock-delay lease
 *     !folder   the key "a/b/", with metadata children of its own
 */
#ifndef SERVER_GATEWAY_CONSUL_KV_H
#define SERVER_GATEWAY_CONSUL_KV_H

#include "server/gateway/consul/consul.h"

/* A key as it appears in responses. */
struct kv_entry {
	const char *key;
	char *value; /* in base64, or NULL */
	uint64_t flags, lock_index, session, created, modified;
};

/* Write ENTRY as a JSON object.  NAME is NULL inside an array. */
void kv_write_entry(struct json_writer *writer, const char *name, const struct kv_entry *entry);

/* Handle a request for all keys that start with the path suffix. */
void kv_list_prefix(struct exchange *exchange);
void kv_delete_prefix(struct exchange *exchange);

/* After the node at PATH was deleted at REVISION, remove its empty parents in the background. */
void kv_prune_parents(struct user_context *user, const char *path, uint64_t revision);

/* ---- paths (kv_path.c) ---- */

/* Compute KEY's node and metadata paths.  Return false if KEY is empty or too long. */
bool kv_key_paths(const char *key, char node[CONSUL_PATH_SIZE], char metadata[CONSUL_PATH_SIZE]);

/* Return true if KEY is in a subtree that holds services or internal nodes. */
bool kv_key_is_reserved(const char *key);

/* Return true if KEY would collide with a metadata node of another key. */
bool kv_key_names_metadata(const char *key);

/* Return the offset of the last slash in PREFIX, or 0 if there is none. */
size_t kv_parent_size(const char *prefix);

/* Store in TEXT a name that sorts just before NAME, such as "apo~~~~" for "app", so that a listing
 * can start after it.  Return false if there is no such simple name. */
bool kv_name_before(const char *name, char *text, size_t capacity);

#endif
