/* What the files of the journal share; nobody else includes this. */
#ifndef SERVER_STORAGE_JOURNAL_INTERNAL_H
#define SERVER_STORAGE_JOURNAL_INTERNAL_H

#include "server/storage/journal/journal.h"
#include "server/storage/journal/journal_index.h"
#include "shared/base/error.h"

#define JOURNAL_WHY_SIZE  512
#define JOURNAL_PATH_SIZE 1024

/* Kept free behind every batch: a sector for a RECORD_CONTINUE, and the one that stays zero. */
#define SEGMENT_RESERVE (2 * JOURNAL_SECTOR_SIZE)

/* The segment being written. */
struct journal_segment {
	struct disk_file *file;
	uint32_t number;
	uint64_t id;        /* see data_file_is_missing() */
	uint64_t position;  /* of the next batch */
	uint64_t allocated; /* zero-filled durably up to here */
	uint64_t limit;     /* it may grow to this size */
	size_t abandoned;   /* bytes at POSITION that a write may have changed before the disk was
	                       full */
};

/* One that is followed by another. */
struct journal_closed {
	uint64_t size;
	uint64_t before; /* of one that was passed over: the log was that long when it began */
};

/* Bytes of one file, kept between reads. */
struct journal_window {
	struct disk_file *file; /* NULL: the current segment's, or none */
	uint32_t segment;       /* 0: nothing */
	uint64_t end;           /* valid content of the file */
	uint64_t offset;
	size_t size;
	size_t capacity;
	uint8_t *bytes;
};

struct journal {
	struct disk *disk;
	struct journal_options options;
	char *directory;
	struct identity identity;
	uint64_t seed;

	struct journal_log log; /* durable */
	struct journal_segment current;
	struct journal_segment previous; /* has a file only until its CONTINUE is written */
	struct disk_file *next;          /* being prepared under the name "next", or NULL */
	uint64_t next_allocated;
	/* The segments before the current one, oldest first, and the number of the first. */
	struct journal_closed *closed;
	uint32_t closed_count, closed_capacity;
	uint32_t closed_first;
	uint64_t closed_bytes;
	uint32_t checked; /* counts those that journal_find_missing() has found in place */
	uint32_t older;   /* so many of them, the oldest, have not been read yet */
	uint64_t origin;  /* and the log begins behind this slot with them */
	uint64_t damaged_first, damaged_last; /* slots that cannot be read; 0: none is known */
	bool ends_with_mark;
	bool has_failed;

	/* Gathered, not yet written: what the log will be. */
	struct journal_batch batch;
	struct ballot batch_accepted;
	uint64_t batch_length;

	struct journal_window window;
	struct journal_beside *beside; /* NULL: there is no thread for it */
	int remove_error;              /* of the files that it was to remove; not told yet */
};

/* A full disk is worth another attempt.  Any other failure of a disk operation is SYNOD_IO. */
static inline int
journal_error(int error)
{
	return error == SYNOD_OK || error == SYNOD_NO_SPACE ? error : SYNOD_IO;
}

/* journal.c: without a look at the room that is left. */
int journal_commit_alone(struct journal *journal);

/* ---- journal_beside.c ---- */

struct journal_order {
	/* Have zeroes in segment FIRST from FROM up to SIZE, synced; 0: in the next one. */
	uint32_t first;
	uint64_t from, size;
	/* Or remove COUNT segments from FIRST on, if it is not 0. */
	uint32_t count;
	/* The result. */
	uint32_t removed;
	int error;
	char why[JOURNAL_WHY_SIZE];
};

/* Nothing may be under way. */
int journal_give_order(struct journal *journal, const struct journal_order *order);
bool journal_is_busy_beside(const struct journal *journal);
/* Take the result if it is there; if the caller WAITS, it will be. */
int journal_settle_order(struct journal *journal, bool waits);
void journal_end_beside(struct journal *journal);

/* ---- journal_segment.c ---- */

void journal_segment_path(const struct journal *journal, uint32_t number,
                          char path[JOURNAL_PATH_SIZE]);
void journal_next_path(const struct journal *journal, char path[JOURNAL_PATH_SIZE]);

/* Truncate FILE to SIZE after zero-filling has failed with ERROR.  SYNOD_NO_SPACE or SYNOD_IO. */
int journal_undo_growth(struct disk_file *file, uint64_t size, int error);

/* The first segment of an empty journal. */
int journal_segment_create_first(struct journal *journal);

/* Make the current segment one that takes SIZE bytes, without waiting for journal_make_room(). */
int journal_segment_secure(struct journal *journal, size_t size);

/* Would SIZE bytes fit in what is zero-filled already? */
bool journal_segment_is_ready(const struct journal *journal, size_t size);

/* One slice of zeroes ahead of need, when the space ahead has become short. */
int journal_segment_fill(struct journal *journal);

/* Grow so that SIZE bytes can be written, here or in the segment prepared next. */
int journal_segment_provide(struct journal *journal, size_t size);

/* ---- journal_trim.c ---- */

/* Segment NUMBER, of SIZE bytes, is followed by another. */
void journal_segment_closed(struct journal *journal, uint32_t number, uint64_t size);

/* The oldest COUNT are gone. */
void journal_segments_removed(struct journal *journal, uint32_t count);

/* ---- journal_older.c ---- */

/* Read the newest of the segments that the start has passed over. */
int journal_read_older(struct journal *journal);

/* ---- journal_damage.c ---- */

/* The slots FIRST .. LAST cannot be read. */
void journal_note_damage(struct journal *journal, uint64_t first, uint64_t last);

/* ---- journal_recover.c ---- */

int journal_recover(struct journal *journal, uint64_t chosen_hint,
                    struct journal_recovered *recovered, char *why);

#endif
