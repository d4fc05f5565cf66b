/*
 * The directory of `synod backup --keep`.  Its backups are named synod-TIME-rREVISION.db, with the
 * time in UTC as 20260131T235959Z.  Files with other names are never touched.
 *
 * Backups are ordered by revision, and then by time, so a wrong clock cannot make a new backup look
 * old.  The revision of an ensemble never decreases, not even in a restore.
 */
#ifndef CLIENT_CLI_BACKUP_SERIES_H
#define CLIENT_CLI_BACKUP_SERIES_H

#include <stdint.h>

#include "client/cli/cli.h"

/* Return the path for a backup of REVISION that is taken now, for free(). */
char *backup_series_path(const char *directory, uint64_t revision);

/*
 * Delete the backups in DIRECTORY except the latest KEEP and the one at NEWEST, which has REVISION.
 * Runs that overlap agree on the latest, so they cannot delete each other's.  Delete nothing and
 * fail unless NEWEST IS_VERIFIED, or if a backup has a higher revision: then the ensemble may
 * have lost its data.  Return 0, or an exit code after a message.
 */
int backup_series_prune(const struct cli *cli, const char *directory, const char *newest,
                        uint64_t revision, bool is_verified, uint64_t keep);

#endif
