/*
 * Extraction: copying the rows of a database that has damaged pages into a new one, for a recovery.
 *
 * Unused pages, indexes and the change history are not read, and the state hash proves that the
 * copy lacks nothing else.  If the sessions are unreadable, the hash cannot match, and every other
 * table must be readable instead.  The owners of nodes then become sessions for the restore to end.
 * Unreadable stored versions are dropped under the same condition.
 */
#ifndef SERVER_STORAGE_BACKUP_EXTRACT_H
#define SERVER_STORAGE_BACKUP_EXTRACT_H

#include "server/storage/database/database.h"

enum extraction {
	EXTRACTION_NONE,
	EXTRACTION_COMPLETE,
	EXTRACTION_WITHOUT_SESSIONS, /* and without leases; later commands cannot be applied */
	EXTRACTION_WITHOUT_VERSIONS,
	EXTRACTION_FROM_JOURNAL, /* no rows were copied, and the journal has every command */
};

/* Read all pages of DATABASE, and return true if one is damaged. */
bool extract_is_needed(struct database *database);

/* Fill the empty database TO from DAMAGED, and commit it.  SYNOD_CORRUPT: data that cannot be
 * replaced is damaged.  After an error, WHY (BACKUP_WHY_SIZE bytes) has the reason. */
int extract_rows(struct database *damaged, struct database *to, enum extraction *result, char *why);

#endif
