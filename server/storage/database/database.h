/*
 * Opening, committing and checkpointing the SQLite database.
 *
 * One connection reads and writes.  A transaction is always open; database_commit()
 * ends it and begins the next.
 *
 * WAL, synchronous=NORMAL, wal_autocheckpoint=0: the log is copied into the main file
 * by a second connection, beside the work (checkpointer.h), or, for whoever has none, in
 * database_commit() when it exceeds CHECKPOINT_PAGES; while somebody copies the database
 * (copy.h), when it exceeds HELD_PAGES.  Other processes are kept out (share.h).
 * Hardening: defensive mode, trusted_schema off, cell_size_check, mmap_size 0,
 * no extensions.
 *
 * Files are read and written through pages.h, so a page that has changed on the disk
 * is SYNOD_CORRUPT and never data: damage.h says which one.
 */
#ifndef SERVER_STORAGE_DATABASE_H
#define SERVER_STORAGE_DATABASE_H

#include <sqlite3.h>
#include <stdbool.h>
#include <stdint.h>

#include "server/storage/database/pages.h"

struct database;

/* The file control that asks a VFS of the caller for the free bytes of its disk (a uint64_t). */
#define DATABASE_FREE_BYTES 0x53796e

/*
 * Open or create PATH.  VFS: a registered SQLite VFS name, NULL for the
 * default (the simulator has its own).  SYNOD_OK, SYNOD_CORRUPT, SYNOD_NO_SPACE,
 * SYNOD_LOCKED, SYNOD_IO; WHY (at least 256 bytes) says what was wrong.
 */
int database_open(const char *path, const char *vfs, struct database **database, char *why);

/* Rolls back what is not committed.  Accepts NULL. */
void database_close(struct database *database);

sqlite3 *database_handle(struct database *database);
int database_error(sqlite3 *handle, int result); /* what a result of SQLite is for us */

/*
 * Does every page have a checksum?  A database gets them by itself, when it is opened or, while it
 * is small, after a commit, as soon as the state in it is of feature level 1: before that a version
 * that does not know them may write to it again.
 */
bool database_is_protected(const struct database *database);

/* The same at once, in one transaction.  Right after database_open() or database_commit().  After
 * any error but SYNOD_CORRUPT the database is as it was, and open. */
int database_protect(struct database *database);

/* The next read of these bytes of the main file is one from the disk, and not from the system's
 * memory. */
void database_forget_cached(const struct database *database, uint64_t offset, uint64_t size);

/* Have the next database_commit() write all of the log to the main file, or the first that may and
 * can.  Until then it is wanted. */
void database_want_checkpoint(struct database *database);
bool database_wants_checkpoint(const struct database *database);
/* Is one wanted, and would it break off no backup or snapshot?  Only a long log may do that. */
bool database_may_checkpoint_early(const struct database *database);

/* When all pages were last read and found sound, by the calendar and to the minute; 0: never.  It
 * is a part of the open transaction. */
uint64_t database_checked_ms(const struct database *database);
int database_note_checked(struct database *database, uint64_t wall_ms);

/* Commit, checkpoint if due, begin again.  SYNOD_NO_SPACE: rolled back nothing, still open,
 * try again later; other errors stop the member.  SQLite rolls back a COMMIT that runs out of
 * space, so with less than a full cache's worth of it none is tried.  SYNOD_CLOSED: that happened
 * nevertheless, as under a quota; open it anew and apply the rest again. */
int database_commit(struct database *database);

/* Right after a database_commit(): is all that was committed in the main file, and synced?  Then it
 * survives a loss of power, and the journal is not needed for it any more. */
bool database_is_settled(const struct database *database);

/* Return true if restarting the WAL would make its file shorter. */
bool database_is_log_oversized(const struct database *database);

/* After a commit has returned SYNOD_NO_SPACE: return true if the WAL is fully copied and holds the
 * space that is missing.  The open transaction keeps it from restarting, but closing removes it. */
bool database_reopening_makes_room(const struct database *database);

/* Let SQLite's page cache grow to about BYTES, or to its default size if that is more. */
void database_size_cache(struct database *database, uint64_t bytes);

/* More commits, even of nothing, would make the file shorter: see shrink.h. */
bool database_is_shrinking(const struct database *database);
/* IS_TIGHT: the disk is nearly full: commits give all back that is free in the file. */
void database_save_room(struct database *database, bool is_tight);
bool database_is_tight(const struct database *database);

uint64_t
database_free_bytes(const struct database *database); /* on its disk; UINT64_MAX: unknown */
uint64_t database_bytes(const struct database *database);
uint64_t database_pages(const struct database *database); /* as of the open transaction */

/*
 * Keep the main file as it is: there is no checkpoint before everybody who holds it has let go,
 * or the log has become too long.  Every checkpoint begins another era: whoever compares
 * database_era() knows whether the main file has changed.
 */
void database_hold(struct database *database);
void database_let_go(struct database *database);
uint64_t database_era(const struct database *database);

/* ---- copying the log beside the work: for checkpointer.h ---- */

/* As of the last commit. */
struct pages_log database_log(const struct database *database);

/*
 * A second connection, for another thread, which copies the log into the main file:
 * database_commit() does it no more.  To be closed before the database.  SYNOD_OK, or as for
 * database_open().
 */
int database_open_beside(struct database *database, sqlite3 **handle);
/* Nobody holds the main file, or the log has become too long for it. */
bool database_may_copy(const struct database *database);
/* The other connection is about to: there begins another era. */
void database_begin_copying(struct database *database);

/*
 * Right after all of the log was copied, if no row was written since the last commit
 * (database_rows_written()): the next commit begins the log anew.  Without this the log only grows.
 */
int database_begin_log_anew(struct database *database);
uint64_t database_rows_written(const struct database *database);

int database_descriptor(const struct database *database); /* of the main file; -1: there is none */
const char *database_path(const struct database *database);

#endif
