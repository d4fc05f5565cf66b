/*
 * A copy of the database as of one commit, while writes go on.
 *
 * Between two checkpoints nothing changes the main file, and the log only grows.
 * So the main file, with the pages laid over it that stood in the log when the copy
 * began, is the database at that commit, however much is written meanwhile.  Nobody
 * waits for a copy: to begin one costs a commit, and each piece a read of its size.
 * While copies are taken the log may grow to eight times its usual length, as long as so
 * much is free on the disk; then there is a checkpoint, and the copies have ended.
 *
 * Pieces are read through SQLite's own files.  To open the main file a second time
 * in this process, and close it, would drop SQLite's locks.
 *
 * Every page is checked when it is read, and has its checksum in the copy (pages.h).
 *
 * A position is the number of a page of the result, from 0.  Each page is sent once, in its
 * newest version.  The result is in rollback mode, with no log beside
 * it, so that it can be opened anywhere, also where nothing can be written.
 */
#ifndef SERVER_STORAGE_COPY_H
#define SERVER_STORAGE_COPY_H

#include <stddef.h>

#include "server/storage/database/database.h"

#define COPY_PAGE_BYTES 4096

struct copy {
	struct database *database;
	uint64_t era;
	uint64_t main_pages; /* of the main file */
	uint64_t file_pages; /* of the result */
	uint32_t *frames;    /* for each of those, its frame in the log, from 1; 0: it has none */
};

#define COPY_PIECE_PAGES 128

struct copy_piece {
	uint64_t offset; /* in the result */
	uint8_t *bytes;
	size_t size;
	uint64_t next; /* the position behind it; 0: it is the last one */
};

/* As of the last database_commit(), behind which nothing may have been written yet.  Holds the
 * database until copy_end().  SYNOD_OK or SYNOD_IO. */
int copy_begin(struct copy *copy, struct database *database);
void copy_end(struct copy *copy);

/* Read the piece at POSITION, below file_pages; to be freed with copy_piece_fini(), in any case.
 * SYNOD_CLOSED: the log had become too long.  SYNOD_IO. */
int copy_read(const struct copy *copy, uint64_t position, struct copy_piece *piece);
void copy_piece_fini(struct copy_piece *piece);

#endif
