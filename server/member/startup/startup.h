/* Opens the data directory and checks that its parts are consistent. */
#ifndef SERVER_MEMBER_STARTUP_STARTUP_H
#define SERVER_MEMBER_STARTUP_STARTUP_H

#include "server/member/member.h"
#include "server/storage/backup/extract.h"
#include "server/storage/database/database.h"
#include "server/storage/journal/journal.h"
#include "server/storage/space.h"

#define STARTUP_PATH_SIZE 4096

/* What startup_open() has opened.  The journal writer and the executor take it over. */
struct opened {
	bool takes_part;            /* input: other members can supply what the journal has lost */
	bool is_recovery;           /* input: DATABASE may be a temporary copy of a damaged one */
	enum extraction extraction; /* of that copy */
	struct identity_store *identity_store;
	struct journal *journal;
	struct journal_recovered recovered;
	struct database *database;
	struct namespace *namespace;
	struct space *space;
};

/* Fill OPENED and the member's identity, lock and high-water marks.  After a failure, WHY
 * (MEMBER_WHY_SIZE bytes) has the reason, and the caller must call startup_undo(). */
int startup_open(struct member *member, struct opened *opened, char *why);
void startup_undo(struct member *member, struct opened *opened);

/* Lock the data directory.  startup_open() does this unless member->lock is already set. */
int startup_lock(const struct member_options *options, struct disk_file **lock, char *why);

/* Write the path of NAME in the data directory to PATH. */
void startup_path(const struct member_options *options, const char *name,
                  char path[STARTUP_PATH_SIZE]);

/* Sync the directory that contains PATH. */
int startup_sync_parent(struct disk *disk, const char *path);

#endif
