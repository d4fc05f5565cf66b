/*
 * Segments that a start passes over, because the database has all that is in them.
 *
 * They are read when a member that lags asks for them: one at a time, the newest
 * first.  Each gives the index the slots that no later segment has written again, so the
 * index always covers the log's newest part without a gap.  To trim them, their headers are
 * enough.
 */
#include <stdlib.h>

#include "server/storage/journal/journal_recovery.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

/* ---- passing over them ---- */

static bool
read_header(struct recovery *recovery, uint32_t number, struct journal_header *header,
            uint64_t *size)
{
	struct journal *journal = recovery->journal;
	struct disk *disk = journal->disk;
	uint8_t bytes[JOURNAL_HEADER_SIZE];
	char path[JOURNAL_PATH_SIZE];
	struct disk_file *file;

	journal_segment_path(journal, number, path);
	if (disk->ops->open(disk, path, DISK_READ_ONLY, &file) != SYNOD_OK)
		return false;
	bool is_good = file->ops->size(file, size) == SYNOD_OK && *size >= sizeof bytes &&
	               file->ops->read(file, 0, bytes, sizeof bytes) == SYNOD_OK &&
	               journal_header_decode(bytes, header) == SYNOD_OK &&
	               header->segment == number;
	file->ops->close(file);
	return is_good;
}

/* The newest segment behind which everything is applied; whatever is odd is left to the scan. */
static size_t
first_needed(struct recovery *recovery, uint64_t applied)
{
	struct journal_header header;
	uint64_t size;

	for (size_t i = recovery->segment_count; i-- > recovery->segment_first;) {
		if (!read_header(recovery, recovery->segments[i], &header, &size))
			break;
		if (header.first_slot - 1 <= applied)
			return i;
	}
	return recovery->segment_first;
}

void
recovery_pass_over(struct recovery *recovery, uint64_t applied)
{
	struct journal *journal = recovery->journal;
	size_t needed = first_needed(recovery, applied);
	struct journal_header header;
	uint64_t size;

	for (size_t i = recovery->segment_first; i < needed; i++) {
		if (!read_header(recovery, recovery->segments[i], &header, &size)) {
			journal->closed_count = journal->older = 0;
			journal->closed_bytes = 0;
			return;
		}
		if (i == recovery->segment_first)
			journal->origin = header.first_slot - 1;
		journal_segment_closed(journal, recovery->segments[i], size);
		journal->closed[journal->older++].before = header.first_slot - 1;
	}
	recovery->scan_first = needed;
}

/* ---- reading them after all ---- */

static int
scan_alone(struct recovery *recovery)
{
	struct journal *journal = recovery->journal;
	struct disk *disk = journal->disk;
	bool ends_with_mark = journal->ends_with_mark;
	char path[JOURNAL_PATH_SIZE];
	struct disk_file *file;

	journal_segment_path(journal, recovery->segment, path);
	int error = disk->ops->open(disk, path, DISK_READ_ONLY, &file);
	if (error != SYNOD_OK)
		return SYNOD_IO;
	error = recovery_scan_segment(recovery, file, 0);
	file->ops->close(file);
	journal->ends_with_mark = ends_with_mark; /* of the newest one only */
	if (error != SYNOD_OK)
		return error;
	journal_segment_path(journal, recovery->segment + 1, path);
	error = disk->ops->open(disk, path, DISK_READ_ONLY, &file);
	if (error != SYNOD_OK)
		return SYNOD_IO;
	error = recovery_join_segment(recovery, file);
	file->ops->close(file);
	return error;
}

/* Where even one is beyond repair, nothing older can be sent from here either. */
static void
lose_older(struct journal *journal)
{
	struct journal_log lost = {.length = journal->origin, .floor = journal->origin};

	journal_log_hole(&lost, journal->origin + 1, journal->log.floor, journal->closed_first, 0);
	journal_log_prepend(&journal->log, &lost);
	journal_log_fini(&lost);
	journal->older = 0;
}

int
journal_read_older(struct journal *journal)
{
	uint32_t number = journal->closed_first + journal->older - 1;
	struct journal_log log = {.number = 1, .chain = journal->seed};
	char why[JOURNAL_WHY_SIZE];
	struct recovery recovery = {
		.journal = journal,
		.log = &log,
		.why = why,
		.segments = &number,
		.segment_count = 1,
		.segment = number,
		.sizes = check_calloc(journal->options.tail_entries, sizeof(uint32_t)),
		.sizes_first = 1,
	};

	CHECK(journal->older > 0);

	int error = scan_alone(&recovery);
	if (error == SYNOD_OK) {
		journal_log_prepend(&journal->log, &log);
		journal->older--;
	} else {
		lose_older(journal);
	}
	journal_log_fini(&log);
	free(recovery.bytes);
	free(recovery.sizes);
	return error;
}
