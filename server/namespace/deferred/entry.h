/* The in-memory set of deferred rows: see deferred.h. */
#ifndef SERVER_NAMESPACE_DEFERRED_ENTRY_H
#define SERVER_NAMESPACE_DEFERRED_ENTRY_H

#include "server/namespace/deferred/sorted_set.h"
#include "server/namespace/tree/row.h"
#include "shared/base/hash_map.h"

#define ENTRY_OWNER_SIZE 8

/*
 * One row.  BYTES holds the owner in big-endian order, the key, and the other columns packed.  The
 * key is the parent, a zero byte and the name, which sorts like the primary key of the table.
 * Only an imported node has the last column, `zxids` (row.h).
 */
struct deferred_entry {
	struct hash_entry by_key;
	uint64_t chunk; /* of the log, in which it is recorded */
	uint32_t size;  /* of BYTES */
	uint16_t key_size;
	bool has_row; /* the table has an older version */
	uint8_t bytes[];
};

struct entry_set {
	struct hash_map by_key;
	struct sorted_set in_order; /* by key */
	struct sorted_set by_owner; /* by owner and key; only entries that have an owner */
	size_t entry_bytes;
	uint64_t changes; /* grows whenever positions become invalid */
};

void deferred_entry_key_append(struct buffer *out, struct slice parent, struct slice name);
void deferred_entry_owner_append(struct buffer *out, uint64_t owner);
struct slice deferred_entry_key(const struct deferred_entry *entry);

/* Append the BYTES of an entry for ROW, and return the size of its key. */
size_t deferred_entry_encode(struct buffer *out, const struct node_row *row);
/* Return a new entry, for free(), or NULL if the sizes are impossible. */
struct deferred_entry *deferred_entry_new(struct slice bytes, size_t key_size, bool has_row);
/* Replace the bytes of ENTRY, whose key is the same.  Return false if size or owner differ. */
bool deferred_entry_overwrite(struct deferred_entry *entry, struct slice bytes);
/* Return false if ENTRY is malformed.  The slices of ROW point into ENTRY. */
bool deferred_entry_decode(const struct deferred_entry *entry, struct node_row *row);

void entry_set_init(struct entry_set *set);
void entry_set_fini(struct entry_set *set); /* frees the entries; the set stays usable */
struct deferred_entry *entry_set_find(const struct entry_set *set, struct slice key);
void entry_set_add(struct entry_set *set, struct deferred_entry *entry); /* its key is not in SET */
void entry_set_remove(struct entry_set *set, struct deferred_entry *entry);
size_t entry_set_bytes(const struct entry_set *set);

#endif
