/*
 * Scrubbing: reading the pages that nobody asks for.
 *
 * Damage is worth finding while other members still have what is lost.  So about once a
 * week the whole file of a database is read, from the disk and not from the system's
 * memory: a piece at a time, by whoever owns it, when there is nothing else to do, or at
 * least once a second.  A gigabyte takes a quarter of an hour.  A pass that is
 * interrupted begins anew with the next start; when the last one was complete is kept in
 * the database, to the minute.
 *
 * A damaged page that is newer in the log than in the file harms nobody: a checkpoint
 * writes it again.  So there is one before a page counts as damaged.
 */
#ifndef SERVER_STORAGE_SCRUB_H
#define SERVER_STORAGE_SCRUB_H

#include "server/storage/database/database.h"

#define SCRUB_INTERVAL_MS (7 * 86400000ull)

/* After a pass that has found damage. */
#define SCRUB_AGAIN_MS 86400000ull

/* Between two pieces, so that a large file is read in hours and not at once. */
#define SCRUB_PAUSE_MS 100

/* The same while there is always something else to do. */
#define SCRUB_PAUSE_MAX_MS 1000

/* Zeroes to begin with. */
struct scrub {
	uint64_t interval_ms; /* between two passes; default SCRUB_INTERVAL_MS */
	uint64_t position;    /* of the next piece, in pages */
	uint64_t begun_ms;    /* 0: no pass is under way */
	uint64_t piece_ms;    /* when the last one was read */
	uint64_t again_ms;    /* not before, since damage was found; 0: none was */
	bool is_in_doubt;     /* the piece is damaged in the file, and perhaps newer in the log */
	bool has_found;
	bool is_requested;
};

/* Start the next pass without waiting for the interval, unless the last one found corruption. */
void scrub_request(struct scrub *scrub);

/*
 * Read the next piece, if it is time.  WALL_MS: by the calendar.  IS_IDLE: nothing else is to be
 * done.  SYNOD_OK; SYNOD_CORRUPT: a page is damaged (damage.h), and the next step goes on behind
 * it; SYNOD_IO.  *WANTS_COMMIT: the database is to be committed soon.  Databases without checksums
 * are left alone.
 */
int scrub_step(struct scrub *scrub, struct database *database, uint64_t wall_ms, bool is_idle,
               bool *wants_commit);

#endif
