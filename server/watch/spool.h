/*
 * A spool keeps a large state until the watch's client has received it, a piece at a time.  The
 * state thus shows one revision, and other messages can pass between its pieces.
 *
 * A spool is in memory or in an unlinked file.  Both are a sequence of pieces: a struct
 * piece_header, and then the encoded items.
 */
#ifndef SERVER_WATCH_SPOOL_H
#define SERVER_WATCH_SPOOL_H

#include "server/storage/disk.h"
#include "shared/net/transport.h"

/* Of all files of a member. */
#define SPOOLS_MAX       128
#define SPOOLS_BYTES_MAX (UINT64_C(1) << 30)
/* Spools leave this much of the disk free, because a failed write to the journal is fatal. */
#define SPOOLS_FREE_BYTES_MIN (UINT64_C(1) << 30)

struct piece_header {
	uint32_t count;
	uint32_t size_bytes;
};

struct spools {
	struct disk *disk; /* NULL: there can be no files */
	const char *directory;
	unsigned count;
	uint64_t size_bytes;
};

struct spool {
	struct spools *spools;
	struct disk_file *file; /* NULL: it is in memory */
	struct buffer memory;
	const struct stream *stream; /* is charged for that: shared/net/budget.h */
	size_t charged;
	uint64_t size_bytes;
	uint64_t read_bytes;
	/* Of the state. */
	uint64_t revision;
	uint64_t next_revision; /* the first whose changes follow it */
	bool is_compacted;
};

/* Return SYNOD_OK if there is room for another file of SIZE_BYTES, SYNOD_BUSY if other files have
 * to be sent first, or SYNOD_NO_SPACE. */
int spools_check_room(const struct spools *spools, uint64_t size_bytes);

/* Append PIECES to the file of *SPOOL, which is created if it is NULL.  Returns the same errors. */
int spool_write(struct spools *spools, struct spool **spool, struct slice pieces);

/* Return a spool in memory, which takes over PIECES.  STREAM must outlive it. */
struct spool *spool_keep(struct buffer *pieces, const struct stream *stream);

void spool_free(struct spool *spool);

/* Read the next piece.  *ITEMS may point into SCRATCH.  Returns SYNOD_OK, or the error of the disk.
 */
int spool_read(struct spool *spool, struct buffer *scratch, struct slice *items, uint32_t *count);

static inline bool
spool_has_more(const struct spool *spool)
{
	return spool->read_bytes < spool->size_bytes;
}

#endif
