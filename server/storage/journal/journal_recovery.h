/* The start-up scan at work: what its two files share. */
#ifndef SERVER_STORAGE_JOURNAL_RECOVERY_H
#define SERVER_STORAGE_JOURNAL_RECOVERY_H

#include "server/storage/identity.h"
#include "server/storage/journal/journal_internal.h"

#define QUARANTINE                                                                                 \
	"This member may have lost values that it accepted, so it must not vote; " REPLACE_MEMBER

struct recovery {
	struct journal *journal;
	struct journal_log *log;
	char *why;

	uint32_t *segments; /* numbers, ascending */
	size_t segment_count;
	size_t segment_first; /* index of the first that counts: those before it were trimmed */
	size_t scan_first;    /* and of the first that is read */

	/* The segment at hand. */
	uint32_t segment;
	bool is_last;
	bool continues; /* it ends with a RECORD_CONTINUE */
	uint8_t *bytes;
	size_t capacity;
	struct slice span;   /* whole sectors of it */
	size_t position;     /* of the next batch */
	size_t last_batch;   /* the newest good batch in this segment, 0: none */
	uint64_t torn_bytes; /* to be cut from `position` on */

	uint32_t *sizes;      /* of the newest entries, at slot % options.tail_entries */
	uint64_t sizes_first; /* the oldest slot whose size is still there */
};

/* Say in WHY what is wrong with the segment at hand; SYNOD_CORRUPT. */
int __attribute__((format(printf, 2, 3)))
recovery_corrupt(struct recovery *recovery, const char *format, ...);

/* Say in WHY what the disk says; SYNOD_NO_SPACE if ERROR is, else SYNOD_IO. */
int recovery_failed(struct recovery *recovery, int error);

/* The scan begins behind BASE. */
void recovery_begin(struct recovery *recovery, uint64_t base);

/* Read the segment at hand from FILE and take its records into the log.  The scan of the one
 * before ended at PREVIOUS_END. */
int recovery_scan_segment(struct recovery *recovery, struct disk_file *file, size_t previous_end);

/* The log must go on in FILE, the segment behind the one that was scanned. */
int recovery_join_segment(struct recovery *recovery, struct disk_file *file);

/* Leave out the segments that hold nothing behind APPLIED. */
void recovery_pass_over(struct recovery *recovery, uint64_t applied);

#endif
