/*
 * Copying the log of a database into its main file, beside the work.
 *
 * A thread with a connection of its own does it, in passes: each copies what is committed
 * when it begins, and syncs the main file.  Whoever works goes on meanwhile.  The thread
 * also has the system write the log to the disk as it grows, and the main file in pieces
 * with pauses, so that nobody else's sync has to wait behind many megabytes.
 *
 * SQLite up to 3.51.2 can take pages for copied that are not, if the log begins anew while
 * a pass begins (https://www.sqlite.org/wal.html, "the WAL-reset bug").  Here it cannot: the
 * log begins anew only in a transaction that began when all of it was copied, and
 * checkpointer_start() is for logs that have something to copy.
 */
#ifndef SERVER_STORAGE_CHECKPOINTER_H
#define SERVER_STORAGE_CHECKPOINTER_H

#include "server/storage/database/database.h"
#include "shared/base/actor.h"

struct checkpointer;

/* DONE is called in its thread, at the end of each pass.  SYNOD_OK, or as database_open(). */
int checkpointer_new(struct checkpointer **checkpointer, struct database *database,
                     enum actor_mode mode, void (*done)(void *context), void *context);
/* Breaks off what is under way; before the database is closed.  NULL is accepted. */
void checkpointer_free(struct checkpointer *checkpointer);

/* Right after a commit that has left something to copy, unless a pass is under way. */
void checkpointer_start(struct checkpointer *checkpointer);
bool checkpointer_is_busy(const struct checkpointer *checkpointer);
/* Of the last pass: SYNOD_OK: what was committed before it is in the main file, and synced.
 * SYNOD_CLOSED: it was broken off.  Others as database_commit(). */
int checkpointer_result(const struct checkpointer *checkpointer);

/* Have it do without pauses from here on, and wait for its end, though not for longer than
 * WAIT_MS.  False: it is still busy. */
bool checkpointer_finish(struct checkpointer *checkpointer, unsigned wait_ms);
/* The same, and it need not get done. */
bool checkpointer_break_off(struct checkpointer *checkpointer, unsigned wait_ms);

/* There was a commit. */
void checkpointer_note_log(struct checkpointer *checkpointer);

bool checkpointer_run(struct checkpointer *checkpointer); /* manual mode */

#endif
