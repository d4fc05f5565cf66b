/* Salvage: a backup of a database that no member uses any more, with what is still to be applied.
 */
#ifndef SERVER_STORAGE_SALVAGE_H
#define SERVER_STORAGE_SALVAGE_H

#include "server/namespace/namespace.h"
#include "server/storage/backup/backup.h"
#include "server/storage/database/database.h"
#include "server/storage/disk.h"

/* Apply some more commands to NAMESPACE, which are committed then; *IS_DONE: these were the last.
 * SYNOD_OK, or what ends the salvage. */
typedef int salvage_add(void *context, struct namespace *namespace, bool *is_done);

/*
 * Write DATABASE, of which nothing changes, and what ADD applies behind it to PATH, which
 * becomes a backup (backup.h) and is durable, except for its name in the directory.  What was at
 * PATH is gone.  VFS as for database_open().  The errors of backup_complete() and of ADD, with WHY
 * (BACKUP_WHY_SIZE bytes).
 */
int salvage(struct disk *disk, struct database *database, const char *vfs, const char *path,
            salvage_add *add, void *context, struct backup_facts *facts, char *why);

#endif
