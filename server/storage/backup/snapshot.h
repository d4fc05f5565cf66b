/*
 * Snapshots: the database of another member, on its way to become this one's.
 *
 *   DATA/snapshot.part   what has come of it.  It stays when the transfer is broken off:
 *                        pages that are there already need not come again
 *   DATA/snapshot.db     whole, checked, synced, and decided on: it replaces namespace.db
 *   DATA/snapshot-SLOT-EPOCH-ROUND-MEMBER-LEVEL
 *                        the same, but the journal does not have its slot yet: it is to begin
 *                        there, after a promise of that ballot
 *
 * Whoever opens the database calls snapshot_install() before.  That removes the log
 * of the old database, whose pages would otherwise be laid over the new one, and
 * then gives snapshot.db its name.  A crash at any point leaves the old database
 * or one that the next start finishes to install.
 *
 * Journal and promise are not touched here.  The caller decides on a snapshot only when
 * the journal has its slot, or begins there: a database ahead of its journal would
 * look like one whose journal was lost.  Where nobody keeps what is missing in between,
 * it announces the snapshot first, which makes the rest certain: promise, journal and
 * database follow in this order, and after a crash the next start goes on with it.
 */
#ifndef SERVER_STORAGE_SNAPSHOT_H
#define SERVER_STORAGE_SNAPSHOT_H

#include "server/namespace/namespace.h"
#include "server/storage/identity.h"

#define SNAPSHOT_DAMAGED  "namespace.db.damaged" /* see snapshot_set_aside() */

#define SNAPSHOT_WHY_SIZE 512

struct snapshot;

/* The part, with what was there before.  SYNOD_OK or an error of the disk. */
int snapshot_open(struct disk *disk, const char *directory, struct snapshot **snapshot);
void snapshot_close(struct snapshot *snapshot); /* accepts NULL */

/* XXH3-64 of SIZE bytes at OFFSET, as far as they were there when it was opened; 0: nothing was. */
uint64_t snapshot_digest(struct snapshot *snapshot, uint64_t offset, size_t size);

/* Of a file of SIZE bytes, so many were not there when it was opened. */
uint64_t snapshot_missing(const struct snapshot *snapshot, uint64_t size);

int snapshot_write(struct snapshot *snapshot, uint64_t offset, struct slice bytes);

/* All has come: cut the part to SIZE, and sync it. */
int snapshot_complete(struct snapshot *snapshot, uint64_t size);

struct snapshot_facts {
	uint64_t applied; /* the slot that it is of */
	/* What its sender had promised when it had applied that, or later: whoever goes on from
	 * there must have promised as much (server/paxos/base.h).  Not in the file: of the
	 * transfer. */
	struct ballot promised;
	unsigned level; /* of features */
	uint64_t nodes;
	struct state_hash hash;
	struct configuration configuration; /* version 0: none is recorded, or not looked at */
};

/*
 * Is the part a whole database, whose rows add up to its state hash, of the ensemble
 * of IDENTITY?  SYNOD_OK; SYNOD_CORRUPT, SYNOD_WRONG_CLUSTER or SYNOD_WRONG_PROTOCOL (of a
 * newer version); SYNOD_IO.  WHY (SNAPSHOT_WHY_SIZE bytes) says so in words.  VFS as for
 * database_open().  A part that was refused is to be thrown away with snapshot_discard().
 */
int snapshot_check(const char *directory, const char *vfs, const struct identity *identity,
                   struct snapshot_facts *facts, char *why);
void snapshot_discard(struct disk *disk, const char *directory);

/* Decide on the part, which was checked and is of FACTS, though the journal is behind it.
 * Durable. */
int snapshot_announce(struct disk *disk, const char *directory, const struct snapshot_facts *facts);
/* FACTS of the one that was announced: applied, promised and level; applied 0: none is. */
int snapshot_announced(struct disk *disk, const char *directory, struct snapshot_facts *facts);

/* Decide on the part, or on what was announced, with the journal at its slot: from now on the
 * database is that one.  Durable. */
int snapshot_decide(struct disk *disk, const char *directory);
/* Remove either: the database has come as far by itself. */
int snapshot_withdraw(struct disk *disk, const char *directory);

/* With the database closed: finish what was decided, if anything was.  *IS_NEW: it was. */
int snapshot_install(struct disk *disk, const char *directory, bool *is_new);

/* With the database closed: keep one that is damaged under the name namespace.db.damaged, so that
 * a new one can be made.  It goes when a snapshot takes its place. */
int snapshot_set_aside(struct disk *disk, const char *directory);

/* Rename the database, which may be open, and its WAL.  They stay until an operator deletes them.
 */
int snapshot_set_aside_diverged(struct disk *disk, const char *directory);

#endif
