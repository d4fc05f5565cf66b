/* One key of Consul's KV store: its node and metadata nodes, as shared/protocol/kv_key.h has them.
 */
#ifndef SERVER_NAMESPACE_KV_KEY_H
#define SERVER_NAMESPACE_KV_KEY_H

#include "server/namespace/namespace.h"
#include "shared/protocol/kv_key.h"
#include "shared/protocol/kv_message.h"

struct kv_key {
	bool is_storable; /* if not, the key is missing and the paths are undefined */
	bool has_node, exists;
	uint64_t node_created;
	bool is_old_folder; /* `node` is where 0.2.0 stored it, which is also `metadata` */
	struct kv_text node, metadata;
	struct kv_entry entry; /* without the value; all zero but the name if the key is missing */
};

/* Is a node with STAT a key?  A contender is not: deleting it would free a native lock. */
bool kv_node_is_key(const struct node_stat *stat);

/* Return the layout of new keys. */
enum kv_layout kv_layout_of(const struct namespace *namespace);

/* Read the key called NAME, which must outlive KEY. */
int kv_key_load(struct namespace *namespace, struct slice name, struct kv_key *key);
/* The same, but look only where LAYOUT stores it. */
int kv_key_load_in(struct namespace *namespace, enum kv_layout layout, struct slice name,
                   struct kv_key *key);
/* Add the flags and the lock below METADATA to ENTRY. */
int kv_metadata_load(struct namespace *namespace, const struct kv_text *metadata,
                     struct kv_entry *entry);
/* The same for a read of many keys, which is fastest in the order of their nodes. */
struct row_cursor;
int kv_metadata_merge(struct row_cursor *cursor, const struct kv_text *metadata,
                      struct kv_entry *entry);
/* Return the value of KEY, which exists.  It is valid until the namespace is used again. */
int kv_key_value(struct namespace *namespace, const struct kv_key *key, struct slice *value);
/* Compute the X-Consul-Index of KEY, which never decreases. */
int kv_key_index(struct namespace *namespace, const struct kv_key *key, uint64_t *index);
/* Raise *INDEX to a revision that is not before the deletion of PATH, which is missing. */
int kv_index_of_missing(struct namespace *namespace, struct slice path, uint64_t *index);

/* Find the child NAME of METADATA, and leave its path in PATH. */
struct node;
int kv_metadata_find(struct namespace *namespace, const struct kv_text *metadata, const char *name,
                     struct kv_text *path, struct node **node);
/* Append the name of the holder with NUMBER to the path of a lock node. */
void kv_holder_path(struct kv_text *lock, uint64_t number);

static inline void
kv_raise(uint64_t *index, uint64_t revision)
{
	if (revision > *index)
		*index = revision;
}

bool kv_is_metadata_name(struct slice name);

/* Is PATH at or below a native node such as /a/!lock?  No key is stored there, and its place below
 * KV_METADATA_PATH belongs to the key "a". */
bool kv_shadows_metadata(struct slice path);

#endif
