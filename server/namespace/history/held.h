/* The queue of held chunks, and the decision to hold one: see holding.h. */
#ifndef SERVER_NAMESPACE_HISTORY_HELD_H
#define SERVER_NAMESPACE_HISTORY_HELD_H

#include "server/namespace/history/change.h"
#include "server/namespace/history/outline.h"

struct held_chunk {
	struct outline_head head;
	uint8_t *changes;  /* head.chunk.size bytes; NULL until they are rebuilt */
	uint64_t write_ms; /* when it is due; 0: not set yet */
};

/*
 * In the order of their ids.  Those before `first` are retired: trimmed, or written to their rows.
 * They stay until the next commit, because a rollback would need them again.
 */
struct held_chunks {
	struct held_chunk *chunks;
	size_t first, count, capacity;
	size_t bytes, retired_bytes; /* the former includes the latter */
};

struct holding {
	struct held_chunks queue;
	size_t written_first; /* queue.first at the last write-back */
	bool is_paused;

	struct slice command;         /* that is being applied */
	struct value_sources sources; /* of the values in the open chunk */
	uint64_t row_id;              /* no chunk above this id has had a row */

	uint64_t credit_us; /* measures the rate of changes */
	uint64_t credit_uptime_ms;

	struct buffer outlines; /* that are not in a row yet */
	uint64_t outlines_last_id;
	bool has_table;
};

/* Record the source of the value of CHANGE, which was just packed at offset START of the chunk. */
void held_note_change(struct namespace *namespace, const struct change *change, size_t start);
/* Forget the sources of changes that are no longer in the open chunk. */
void held_prune_sources(struct namespace *namespace);
/* Hold the open chunk, which is full, if that is worthwhile. */
bool held_take_open(struct namespace *namespace);

/* Return the first live chunk with at least this ID and last REVISION, or NULL. */
const struct held_chunk *held_find(const struct namespace *namespace, uint64_t id,
                                   uint64_t revision);
/* Return the chunk after CHUNK, or NULL. */
const struct held_chunk *held_next(const struct namespace *namespace,
                                   const struct held_chunk *chunk);
/* Chunk ID was trimmed or written.  If it is held, it is the oldest held one. */
void held_retire(struct namespace *namespace, uint64_t id);

bool held_wants_commit(const struct namespace *namespace);
int held_write_back(struct namespace *namespace);
void held_committed(struct namespace *namespace);
/* Load the heads of the chunks, without their changes, and set history.closed_revision. */
int held_load(struct namespace *namespace);
void held_fini(struct holding *holding);

struct held_chunk *held_append(struct held_chunks *queue, const struct outline_head *head);
void held_chunks_fini(struct held_chunks *queue);

#endif
