/* The change history, stored in chunks. */
#ifndef SERVER_NAMESPACE_HISTORY_CHANGE_H
#define SERVER_NAMESPACE_HISTORY_CHANGE_H

#include "server/namespace/namespace.h"

struct cut;

struct change_chunk {
	uint64_t id;
	uint64_t last_revision;
	uint64_t count;
	uint64_t uptime_ms; /* of the last change */
	size_t size;        /* once it is full */
};

struct history {
	struct change_chunk open; /* being filled; `changes` holds its content */
	struct buffer changes;
	bool is_dirty;              /* `open` is not in its row */
	struct change_chunk oldest; /* the oldest full chunk; id 0: none */
	uint64_t closed_revision; /* the last revision in a full chunk; later ones are in `open` */
	uint64_t from;            /* every change from this revision on is kept */
	uint64_t count;           /* kept, the open chunk included */
	uint64_t bytes;
	uint64_t ordinal; /* of the next change of this revision */
	/*
	 * The changes of the current command begin at `start`, unless a chunk was closed during the
	 * command (`is_relieved`).
	 */
	size_t start;
	bool is_relieved;
	struct slice last;    /* the changes of the last applied command */
	struct buffer closed; /* the chunk that it closed; the memory is reused */
};

/*
 * History rows that wait for the next commit, or for a reader.  Chunks fill up quickly, and the WAL
 * can restart only after a pause in writes.  This is empty while SQLite may roll a transaction
 * back.
 */
struct history_rows {
	struct change_chunk *chunks;
	size_t chunk_count, chunk_capacity;
	struct buffer changes;               /* of all of them */
	uint64_t trimmed_first, trimmed_end; /* the range of chunks to delete */
};

/* Append a change, with namespace->cause and namespace->previous_owner. */
void history_append(struct namespace *namespace, enum change_kind kind, struct slice path,
                    const struct node_stat *stat, struct slice data);
void history_begin_command(struct namespace *namespace);
/* Held chunks refer to the values in the encoded COMMAND: see history/holding.h. */
void history_note_command(struct namespace *namespace, struct slice command);
/* Finish the command: close the chunk if it is full, and trim the history. */
int history_end_command(struct namespace *namespace);
/* Close a full chunk during a large command, unless it may be undone from memory. */
int history_relieve(struct namespace *namespace);
int history_load(struct namespace *namespace);
int history_write_back(struct namespace *namespace);
void history_fini(struct namespace *namespace);

/* Write the row of a full chunk. */
int history_write_chunk(struct namespace *namespace, const struct change_chunk *chunk,
                        struct slice changes);
/* Trim all chunks up to and including chunk ID. */
int history_trim_to(struct namespace *namespace, uint64_t id);

/* Drop the whole history, and all other copies of old values that reads could return. */
int history_drop(struct namespace *namespace);

/*
 * Reserve chunks (from *CHUNK on) and ordinals (from *ORDINAL on) for COUNT deletions of this
 * revision that are recorded later.
 */
int history_leave_room(struct namespace *namespace, uint64_t count, uint64_t *chunk,
                       uint64_t *ordinal);
/* Write the next COUNT packed changes of CUT into the next of its reserved chunks. */
int history_fill(struct namespace *namespace, struct cut *cut, uint64_t count,
                 struct slice changes);

/* The part of the history to read. */
struct history_range {
	uint64_t from;    /* the first revision, */
	uint64_t ordinal; /* and in it the first change */
	/* If set, skip the unrecorded changes of cuts that cannot be at or below this path. */
	struct slice path;
	bool is_written; /* skip all unrecorded changes of cuts */
};

/*
 * Call EACH in order for every retained change in RANGE, and possibly others, until it returns
 * false.
 */
MEMBER_LOCAL int history_each_in(struct namespace *namespace, const struct history_range *range,
                                 bool (*each)(void *context, const struct change *change),
                                 void *context);
/* The same for all retained changes from revision FROM on. */
MEMBER_LOCAL int history_each(struct namespace *namespace, uint64_t from,
                              bool (*each)(void *context, const struct change *change),
                              void *context);

#endif
