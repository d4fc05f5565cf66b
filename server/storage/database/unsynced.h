/*
 * What a failed sync of the database's log leaves behind.
 *
 * The system reports the failure once, and takes the pages for written afterwards,
 * though they are on no disk (Rebello et al., "Can Applications Recover from fsync
 * Failures?", ATC '20).  As long as the machine has power the log reads as it should, also
 * for the next process: it would copy the log into the main file behind a sync that does
 * nothing, and a power failure then leaves a part of the log beside pages that are newer.
 *
 * So the failure is noted in a file beside the log, and the next one that opens the
 * database writes the whole log again before anything else.  The note itself needs no
 * sync: without power nothing of the unsynced log is there either.
 *
 * A full disk may refuse a new file, but it permits a deletion.  So an empty file, the seal, is
 * created in advance, and a failed sync deletes it.  A log without a seal is rewritten too.
 * Version 0.10.0 knows only the note.
 */
#ifndef SERVER_STORAGE_UNSYNCED_H
#define SERVER_STORAGE_UNSYNCED_H

#include <sqlite3.h>
#include <stdbool.h>
#include <stdint.h>

/* The log LOG of VFS could not be synced.  Return false if that cannot be recorded. */
bool unsynced_note(sqlite3_vfs *vfs, const char *log);

/* Before the database PATH is opened: write its log again if need be.  SQLITE_OK, or an error: then
 * it must not be opened. */
int unsynced_mend(sqlite3_vfs *vfs, const char *path);

/* Call this after unsynced_mend(), once PATH is open.  A failure only costs a rewrite. */
void unsynced_seal(sqlite3_vfs *vfs, const char *path);

/* Call this when the database PATH is closed.  The seal stays if the log does. */
void unsynced_tidy(sqlite3_vfs *vfs, const char *path);

#endif
