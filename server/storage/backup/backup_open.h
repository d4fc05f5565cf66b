/* What making, verifying and restoring a backup share, and snapshots with them. */
#ifndef SERVER_STORAGE_BACKUP_OPEN_H
#define SERVER_STORAGE_BACKUP_OPEN_H

#include <sqlite3.h>

#include "server/storage/backup/backup.h"

/* For a file that nobody else uses, before anything is read of it. */
#define BACKUP_SETTINGS                                                                            \
	"PRAGMA trusted_schema=OFF; PRAGMA cell_size_check=ON; PRAGMA temp_store=MEMORY;"          \
	"PRAGMA cache_size=-16384; BEGIN"

/* With a transaction open.  *DB is to be closed in any case. */
int backup_open(const char *path, const char *vfs, int flags, sqlite3 **db, char *why);

/* What RESULT of SQLite means for the backup at PATH. */
int backup_fault(sqlite3 *db, const char *path, int result, char *why);

/* The first number that SQL tells; 0 for none.  A result of SQLite. */
int backup_number(sqlite3 *db, const char *sql, int64_t *number);

/*
 * Is the database whole, and do its rows add up to its state hash?  SYNOD_OK with
 * FACTS; SYNOD_CORRUPT; SYNOD_IO.  REASON (BACKUP_WHY_SIZE bytes) says what is wrong, or is
 * empty where sqlite3_errcode(DB) does.
 */
int backup_check(sqlite3 *db, struct backup_facts *facts, char *reason);

#endif
