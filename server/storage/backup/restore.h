/*
 * Restore: turning a backup (backup.h) into the first database of a new ensemble.
 *
 * Slots give revisions, fencing tokens and the ids of sessions and leases.  The new ensemble must
 * begin above every slot that an earlier ensemble used, including one that was restored from the
 * same backup.  Only the clock can tell those apart, so the first slot is derived from the time of
 * the restore.  All members must use the same time, hence two steps:
 *
 *   restore_prepare()  copies the backup and removes the old ensemble's members, id and history
 *   restore_finish()   moves to the first slot, and ends the sessions in that slot
 *
 * Revisions are slots plus an offset (server/namespace/revision.h).  A backup does not know the
 * raises that followed it, so a restore begins at the highest revision that a raise can reach then.
 *
 * The same backup and time give the same rows on every member.  The row RECORD_RESTORED of the
 * table member records the progress: its name is "restoring" or "restored", its peer address the
 * time in decimal, its client address the lineage in hex, its disk id the backup's state hash.
 *
 * VFS is as for database_open().  WHY has BACKUP_WHY_SIZE bytes.
 */
#ifndef SERVER_STORAGE_RESTORE_H
#define SERVER_STORAGE_RESTORE_H

#include <sqlite3.h>
#include <stdbool.h>

#include "server/storage/backup/backup.h"
#include "shared/protocol/lineage.h"

/* The least distance from the backup's last slot if that is ahead of the clock. */
#define RESTORE_JUMP UINT64_C(1000000000000)

/* What a database records about the restore that it began with. */
struct restore_origin {
	bool is_pending;  /* prepared, not finished */
	uint64_t wall_ms; /* of the restore; 0: pending, never restored, or restored by 0.2.0 */
	uint64_t applied; /* the database's last slot */
	uint64_t revision_offset;
	uint64_t written_ms; /* while pending: the time of the backup's last write */
	bool has_lineage;
	uint8_t lineage[LINEAGE_SIZE];
};

/* Return what is wrong with a clock that reads WALL_MS, for the pending restore ORIGIN, or NULL. */
const char *restore_clock_problem(const struct restore_origin *origin, uint64_t wall_ms);

/* Return the slot after which the ensemble begins that is restored at WALL_MS from a backup whose
 * last slot is APPLIED. */
uint64_t restore_first_slot(uint64_t applied, uint64_t wall_ms);

/* Verify the backup at PATH and copy it to DATABASE, which must not exist.  The file is durable,
 * its directory entry is not. */
int restore_prepare(const char *path, const char *database, const char *vfs,
                    struct backup_facts *facts, char *why);

/* Finish the restore of the prepared DATABASE in one durable transaction. */
int restore_finish(const char *database, const char *vfs, uint64_t wall_ms, char *why);

/* Read the origin of DB.  Returns a result code of SQLite. */
int restore_read_origin(sqlite3 *db, struct restore_origin *origin);

/* Compute the state hash of DB from its rows, and store it. */
int restore_update_state_hash(sqlite3 *db, char *why);

/* Verify the backup at PATH, run both steps on a temporary copy, and check the result.  The copy
 * is a temporary database of SQLite, which leaves no file behind. */
int restore_try(const char *path, uint64_t wall_ms, struct backup_facts *facts, char *why);

#endif
