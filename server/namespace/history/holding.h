/*
 * Held history.
 *
 * Under sustained load a chunk of the history is trimmed a few seconds after it was filled, so
 * writing its values to the database is wasted work: the journal already has them.  So such
 * chunks are held.  They stay in memory, where readers find them, and a commit
 * stores only their outlines (outline.h).  A chunk that has not been trimmed after
 * `hold_ms` is written like any other.
 *
 * Holding is local to a member.  Readers get the same changes, and the same chunks are trimmed.
 * The owner of the namespace has four duties:
 *
 *   - keep the journal after namespace_journal_needed_after();
 *   - after namespace_open(), get the held chunks back from the journal or from the previous
 *     namespace;
 *   - call namespace_write_held() regularly;
 *   - write all held chunks before it gives the database to another member.
 *
 * Functions that return int return as namespace_apply(), and are called between commands.
 */
#ifndef SERVER_NAMESPACE_HISTORY_HOLDING_H
#define SERVER_NAMESPACE_HISTORY_HOLDING_H

#include "server/namespace/namespace.h"

#define HOLD_BYTES_MAX   NAMESPACE_HISTORY_BYTES
#define HOLD_MS          30000
#define HOLD_TURNOVER_MS (HOLD_MS / 2)

struct held_chunks;

bool namespace_has_held(const struct namespace *namespace);

/* While holding is paused, no further chunk is held, and all held chunks are due. */
void namespace_pause_holding(struct namespace *namespace, bool is_paused);

/*
 * Write the held chunks that are due at NOW_MS, about 1 MiB at most.  A chunk's age counts from
 * the first call that saw it.  *HAS_MORE says whether further chunks are due.
 */
int namespace_write_held(struct namespace *namespace, uint64_t now_ms, bool *has_more);

/* Right after a commit: the last slot that this commit does not need from the journal. */
uint64_t namespace_journal_needed_after(const struct namespace *namespace);

/* Return the command of SLOT, valid until the next call, or an empty slice if it is lost. */
typedef struct slice command_reader(void *context, uint64_t slot);

/*
 * Rebuild the held chunks from their outlines; slots are requested in ascending order.  If a
 * command is lost, the history is trimmed up to the last chunk that needs it, and *HAS_LOST is set.
 */
int namespace_rebuild_held(struct namespace *namespace, command_reader *read, void *context,
                           bool *has_lost);

/* Take the chunks out of a namespace that is about to be closed.  The caller frees them. */
struct held_chunks *namespace_detach_held(struct namespace *namespace);

/* As namespace_rebuild_held(), but from the chunks of an earlier namespace; OLD may be NULL. */
int namespace_adopt_held(struct namespace *namespace, struct held_chunks *old, bool *has_lost);

void held_chunks_free(struct held_chunks *chunks);

#endif
