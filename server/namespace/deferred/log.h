/*
 * The durable form of the deferred rows: every addition to the set and every removal, in order, in
 * the chunks of the table `deferred_log`.  Replaying the chunks rebuilds the set.  Chunks are
 * deleted from the front, once no entry of the set is recorded in them.
 */
#ifndef SERVER_NAMESPACE_DEFERRED_LOG_H
#define SERVER_NAMESPACE_DEFERRED_LOG_H

#include "server/namespace/deferred/entry.h"

struct deferred_chunk {
	uint32_t entries; /* of the set, that are recorded here */
	uint32_t bytes;
};

struct deferred_log {
	uint64_t first;                /* the id of chunks[0] */
	struct deferred_chunk *chunks; /* those in the table */
	size_t count;
	size_t capacity;
	uint64_t bytes;        /* of those in the table */
	struct buffer open;    /* the records of the next chunk */
	uint32_t open_entries; /* as in struct deferred_chunk */
};

void deferred_log_fini(struct deferred_log *log);
/* Replay the table into the empty SET. */
int deferred_log_load(struct namespace *namespace, struct deferred_log *log, struct entry_set *set);

/* Record ENTRY, which replaces any entry with its key. */
void deferred_log_add(struct deferred_log *log, struct deferred_entry *entry);
void deferred_log_remove(struct deferred_log *log, const struct deferred_entry *entry);
/* The record of ENTRY is no longer needed. */
void deferred_log_release(struct deferred_log *log, const struct deferred_entry *entry);

/* Write the open chunk to the table, if it has any records. */
int deferred_log_write(struct namespace *namespace, struct deferred_log *log);
int deferred_log_write_if_full(struct namespace *namespace, struct deferred_log *log);
/* Delete up to about BYTES of chunks that are no longer needed. */
int deferred_log_trim(struct namespace *namespace, struct deferred_log *log, uint64_t bytes);

#endif
