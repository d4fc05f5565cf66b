/*
 * Where the keys of Consul's KV store are in the namespace.
 *
 * A key is a node with data.  A segment of a key is *plain* if it is a valid path component and,
 * unless it comes first, none of "!flags", "!lock", "!delay" and "!folder".
 *
 *     a/b            /a/b                        all segments are plain
 *     a/b/           /a/b/!folder                the rest after the plain segments is empty
 *     a/b//c         /a/b/!folder/=|c            any other rest is encoded below !folder
 *     services/web   /consul/kv/services/web     likewise consul/... and synod/...
 *     /a             /consul/kv/!folder/=|a      the first segment is not plain
 *
 * In an encoded rest, "/" becomes "|", and "|", "%" and the bytes that a path cannot contain become
 * %XX.  It is split into components that begin with "=".  Release 0.2.0 refused all keys that
 * contain one of the four names after a slash, so none of its keys is mistaken for an encoded one.
 * It stored the key "a/b/" at /consul/keys/a/b/!folder, where such a key stays until it is deleted.
 *
 * What is valid depends on the layout.  The short one has the limits of short paths (path.h), so it
 * encodes a segment above 255 bytes.  The long one, from feature level 3 on, has those of all
 * paths. A key that was stored in the short layout stays there until it is deleted.
 *
 * What only Consul knows about the key at NODE is in the children of /consul/keys/NODE:
 *
 *     !flags    the key's Flags and, after a space, its CreateIndex if the node is older than the
 *               key.  It is missing if there is neither
 *     !lock     exists while the key is held or has a LockIndex.  That is its data or, without
 *               data, its sequence counter.  While the key is held, the newest sequential child
 *               exists and is attached to the session's lease
 *     !delay    blocks an acquire while the key is not held.  From feature level 2 on it has a time
 *               to live; before, it is attached to the session's lock-delay lease
 */
#ifndef SHARED_PROTOCOL_KV_KEY_H
#define SHARED_PROTOCOL_KV_KEY_H

#include "shared/protocol/path.h"

#define KV_METADATA_PATH  "/consul/keys"
#define KV_RELOCATED_PATH "/consul/kv"
#define KV_SERVICES_PATH  KV_RELOCATED_PATH "/services"
#define KV_SESSIONS_PATH  "/consul/sessions"
#define KV_FOLDER         "!folder"
#define KV_FLAGS          "!flags"
#define KV_LOCK_NODE      "!lock"
#define KV_DELAY          "!delay"

/* A path or a key, with a terminating zero.  What does not fit is cut off, and is then longer than
 * any valid path. */
struct kv_text {
	size_t size;
	char bytes[PATH_SIZE_MAX + 64];
};

static inline struct slice
kv_slice(const struct kv_text *text)
{
	return (struct slice){(const uint8_t *)text->bytes, text->size};
}

void kv_text_set(struct kv_text *text, struct slice bytes);
/* Append a slash, unless PATH is the root, and NAME. */
void kv_text_join(struct kv_text *path, struct slice name);

/* Functions without a layout argument use the short one. */
enum kv_layout {
	KV_LAYOUT_SHORT,
	KV_LAYOUT_LONG
};

/* Return true if PATH is valid and within the limits of LAYOUT. */
bool kv_layout_allows(enum kv_layout layout, struct slice path);

/* Compute the node of KEY.  Return false if the key is empty or too long to be stored. */
bool kv_key_to_node(struct slice key, struct kv_text *node);
bool kv_key_to_node_in(enum kv_layout layout, struct slice key, struct kv_text *node);
/* The inverse.  Return false if neither LAYOUT nor the short one stores a key at NODE. */
bool kv_node_to_key_in(enum kv_layout layout, struct slice node, struct kv_text *key);

/* The same for the place at which 0.2.0 stored a key that ends with a slash. */
bool kv_key_to_old_folder(struct slice key, struct kv_text *node);
bool kv_old_folder_to_key(struct slice node, struct kv_text *key);

/* Compute the parent of the metadata nodes of the key at NODE. */
void kv_metadata_of(struct slice node, struct kv_text *metadata);

/* Compute the node of the session that LEASE stands for: see consul_session_id(). */
void kv_session_node(uint64_t lease, struct kv_text *node);

/* Return true if PATH is at or below KV_METADATA_PATH or KV_RELOCATED_PATH. */
bool kv_path_is_internal(struct slice path);
/* Return the path whose rules and quotas govern PATH: that is PATH without those prefixes. */
struct slice kv_governing_path(struct slice path);
/* Return the node below KV_SERVICES_PATH that PATH is, or has the metadata of; absent: none. */
struct slice kv_services_node(struct slice path);

/*
 * Where the keys that start with a prefix are: at or below the children of `parent` whose names
 * start with `name`, and below its child KV_FOLDER.  If `parent` is the root, the same holds for
 * KV_RELOCATED_PATH.
 */
struct kv_range {
	enum kv_layout layout;
	struct kv_text parent;
	struct slice name; /* points into the prefix, or is KV_FOLDER */
};

/* Return false if no key can start with PREFIX. */
bool kv_prefix_to_range_in(enum kv_layout layout, struct slice prefix, struct kv_range *range);
/* Return true if the short layout has keys with PREFIX outside RANGE, which is the prefix's.  They
 * are below the child KV_FOLDER of PARENT. */
bool kv_prefix_to_short_parent(struct slice prefix, const struct kv_range *range,
                               struct kv_text *parent);
/* Compute the child of the range's parent that is called `name`; false if there can be none. */
bool kv_range_exact_child(const struct kv_range *range, struct kv_text *child);

#endif
