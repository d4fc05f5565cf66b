/*
 * Backups: one SQLite file with everything that an ensemble holds, at one revision.
 *
 * A backup is a member's database (server/namespace/sql/schema.sql) without a log, and with:
 *
 *   application_id   BACKUP_APPLICATION, which tells it from a member's own
 *   table backup     one row: the format, the revision, the state hash, and the seal, a
 *                    hash of everything that the state hash does not cover
 *   views            nodes, owners and members, for people: synod(1) documents them
 *
 * A backup can be made of a later feature level than this version knows, so that scheduled backups
 * survive an upgrade of the members.  Its rows are then neither read nor flushed from the write
 * buffer.  Later versions must restore such a file, and keep the columns that describe it.
 *
 * Reading one changes nothing.  All functions return SYNOD_OK or an error, for which
 * WHY, of BACKUP_WHY_SIZE bytes, says what was wrong and what to do.
 */
#ifndef SERVER_STORAGE_BACKUP_H
#define SERVER_STORAGE_BACKUP_H

#include <stdbool.h>
#include <stdint.h>

#define BACKUP_WHY_SIZE    512
#define BACKUP_APPLICATION 0x53594e42 /* "SYNB" */
#define BACKUP_HASH_SIZE   33         /* 32 hex digits, as `synod status` shows it */

struct backup_facts {
	uint64_t applied; /* the last slot */
	uint64_t revision;
	uint64_t nodes;
	uint64_t sessions;
	uint64_t leases;
	char state_hash[BACKUP_HASH_SIZE];
	bool is_newer; /* it has a feature level that this version does not know */
};

/* Make a backup of the copy of a database (copy.h) at PATH: check it whole, seal it, add the
 * views.  The caller syncs the file.  SYNOD_CORRUPT, SYNOD_NO_SPACE, SYNOD_IO. */
int backup_complete(const char *path, struct backup_facts *facts, char *why);

/* Is the backup at PATH whole, and what is in it?  SYNOD_NOT_FOUND; SYNOD_BAD_ARGUMENT: it is none;
 * SYNOD_WRONG_PROTOCOL: of a newer version; SYNOD_CORRUPT: damaged, cut short or altered. */
int backup_verify(const char *path, struct backup_facts *facts, char *why);

/* Do the same through the SQLite VFS named VFS; NULL selects the default. */
int backup_complete_in(const char *path, const char *vfs, struct backup_facts *facts, char *why);
int backup_verify_in(const char *path, const char *vfs, struct backup_facts *facts, char *why);

#endif
