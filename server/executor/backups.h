/*
 * The copies of the database that clients or other members are fetching, piece by piece.
 *
 * A client asks for the next piece when it has written the one before, so that
 * nothing gathers here; after a broken connection it asks for the same one again.
 * It ends the copy by asking for a position behind it; who has not asked for
 * BACKUP_IDLE_MS has given up.  Belongs to the executor.
 */
#ifndef SERVER_EXECUTOR_BACKUPS_H
#define SERVER_EXECUTOR_BACKUPS_H

#include "server/paxos/ballot.h"
#include "server/storage/database/copy.h"
#include "shared/base/buffer.h"

#define BACKUPS_MAX    4
#define BACKUP_IDLE_MS 30000

struct backup {
	uint64_t id; /* random, never 0; 0: this place is free */
	uint64_t revision;
	struct ballot promised; /* sent along, if there is one */
	uint64_t asked_ms;      /* for the last time */
	struct copy copy;
};

struct backups {
	struct backup places[BACKUPS_MAX];
};

/* A copy of what was committed just now, which is of REVISION.  PROMISED: BALLOT_NONE for clients.
 * SYNOD_BUSY: there are too many; SYNOD_IO. */
int backups_begin(struct backups *backups, struct database *database, uint64_t id,
                  uint64_t revision, struct ballot promised, uint64_t now_ms);

/* Pack the piece of the copy ID at POSITION as RESULT_PIECE, without its bytes if HELD is their
 * hash (see struct operation).  *REVISION is the copy's.
 * SYNOD_NOT_FOUND: there is no such copy any more, also because POSITION is behind its end;
 * SYNOD_LIMIT: too much was written meanwhile; SYNOD_IO.  For an error RESULT gets a text. */
int backups_read(struct backups *backups, uint64_t id, uint64_t position, uint64_t held,
                 uint64_t now_ms, uint64_t *revision, struct buffer *result);

/* End those that nobody has asked for. */
void backups_tick(struct backups *backups, uint64_t now_ms);

/* The database is about to be closed. */
void backups_end_all(struct backups *backups);

#endif
