/*
 * Giving back the pages that a database does not need any more.
 *
 * Pages that become free are used again first, so a database that is written over and
 * over stays as large as it is.  Only when most of a large file is free does it become
 * shorter: with each commit a few pages from its end take the places of free ones, and the
 * next checkpoint cuts the file.  Nobody waits for it, and it ends while a quarter is
 * still free, since what was large once may be large again.
 *
 * When the disk is nearly full, writes are refused until the file is shorter.  Then all free pages
 * are given back, in steps that take up to some 100 ms, and each step is followed by a checkpoint.
 *
 * Databases can do this from feature level 1 on (database_protect()); others stay as they are.
 */
#ifndef SERVER_STORAGE_SHRINK_H
#define SERVER_STORAGE_SHRINK_H

#include <sqlite3.h>
#include <stdbool.h>
#include <stdint.h>

#define SHRINK_PAGES_MIN   4096 /* free: a smaller gain is not worth it */
#define SHRINK_PAGES_TIGHT 256  /* the same where the disk is nearly full */
#define SHRINK_STEP_PAGES  256  /* with 4096 free ones; the fewer the more there are */

struct shrink {
	bool is_on;            /* there is more to do */
	uint64_t urgent_pages; /* so many more are given back in large steps */
};

/* The disk is nearly full.  The large steps go on for a while after the last call, so that the
 * first new writes do not fill the disk again. */
void shrink_hurry(struct shrink *shrink);

/* Take one step in the open transaction, if one is due.  ROOM_BYTES can be written to the log.
 * *WANTS_CHECKPOINT is set if the file should be cut at once.  Returns a result code of SQLite. */
int shrink_step(struct shrink *shrink, sqlite3 *db, uint64_t room_bytes, bool *wants_checkpoint);

#endif
