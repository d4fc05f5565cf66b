/* Copies of the database while it is written to. */
#include "server/storage/database/copy.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "server/storage/database/pages.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

/* Of SQLite's log: https://www.sqlite.org/fileformat2.html#walformat */
#define LOG_HEADER_BYTES   32
#define FRAME_HEADER_BYTES 24
#define FRAME_BYTES        (FRAME_HEADER_BYTES + COPY_PAGE_BYTES)

/* Of page 1: the versions that a program needs to write and to read; 2 stands for a log. */
#define VERSIONS_OFFSET 18
#define VERSION_NO_LOG  1

static sqlite3_file *
file_of(const struct copy *copy, int which)
{
	sqlite3_file *file = NULL;

	if (sqlite3_file_control(database_handle(copy->database), "main", which, &file) !=
	    SQLITE_OK)
		return NULL;
	return file && file->pMethods ? file : NULL;
}

int
copy_begin(struct copy *copy, struct database *database)
{
	struct pages_log log = database_log(database);
	sqlite3_int64 size;

	*copy = (struct copy){.database = database, .era = database_era(database)};
	sqlite3_file *file = file_of(copy, SQLITE_FCNTL_FILE_POINTER);
	if (!file || file->pMethods->xFileSize(file, &size) != SQLITE_OK)
		return SYNOD_IO;
	copy->file_pages = database_pages(database);
	copy->main_pages = (uint64_t)size / COPY_PAGE_BYTES;
	if (copy->main_pages > copy->file_pages)
		copy->main_pages = copy->file_pages;
	copy->frames = check_calloc(copy->file_pages + 1, sizeof *copy->frames);
	/* Where the main file has all of the log, that may restart at any time. */
	if (log.copied != log.pages)
		file->pMethods->xFileControl(
			file, PAGES_LOCATE,
			&(struct pages_places){log.pages, copy->frames, copy->file_pages});
	database_hold(database);
	return SYNOD_OK;
}

void
copy_end(struct copy *copy)
{
	database_let_go(copy->database);
	free(copy->frames);
	copy->frames = NULL;
}

static int
read_at(const struct copy *copy, int which, void *bytes, size_t size, uint64_t offset)
{
	sqlite3_file *file = file_of(copy, which);

	if (!file)
		return SYNOD_IO;
	int result = file->pMethods->xRead(file, bytes, (int)size, (sqlite3_int64)offset);
	if (result == SQLITE_CORRUPT)
		return SYNOD_CORRUPT;
	return result == SQLITE_OK ? SYNOD_OK : SYNOD_IO;
}

/* Read the page at POSITION and, from the main file, those that follow it there before END.
 * *COUNT is their number.  A page that was never written stays zero. */
static int
read_pages(const struct copy *copy, uint64_t position, uint64_t end, uint8_t *bytes,
           uint64_t *count)
{
	uint64_t frame = copy->frames[position];

	*count = 1;
	if (frame != 0)
		return read_at(copy, SQLITE_FCNTL_JOURNAL_POINTER, bytes, COPY_PAGE_BYTES,
		               LOG_HEADER_BYTES + (frame - 1) * FRAME_BYTES + FRAME_HEADER_BYTES);
	if (position >= copy->main_pages)
		return SYNOD_OK;
	while (position + *count < MIN(end, copy->main_pages) &&
	       copy->frames[position + *count] == 0)
		++*count;
	return read_at(copy, SQLITE_FCNTL_FILE_POINTER, bytes, *count * COPY_PAGE_BYTES,
	               position * COPY_PAGE_BYTES);
}

/* Pages get their checksums on the way to the main file, so those of the log have none yet, and
 * that of page 1 changes with it. */
static void
finish_page(const struct copy *copy, uint64_t position, uint8_t *page)
{
	if (position == 0)
		memset(page + VERSIONS_OFFSET, VERSION_NO_LOG, 2);
	if (database_is_protected(copy->database) && (position == 0 || copy->frames[position] != 0))
		pages_stamp(page, position + 1);
}

int
copy_read(const struct copy *copy, uint64_t position, struct copy_piece *piece)
{
	uint64_t end = MIN(position + COPY_PIECE_PAGES, copy->file_pages), count;

	CHECK(position < copy->file_pages);

	*piece = (struct copy_piece){0};
	if (copy->era != database_era(copy->database))
		return SYNOD_CLOSED;
	piece->offset = position * COPY_PAGE_BYTES;
	piece->size = (end - position) * COPY_PAGE_BYTES;
	piece->bytes = check_calloc(1, piece->size);
	piece->next = end < copy->file_pages ? end : 0;
	for (uint64_t at = position; at < end; at += count) {
		uint8_t *page = piece->bytes + (at - position) * COPY_PAGE_BYTES;
		int error = read_pages(copy, at, end, page, &count);

		if (error != SYNOD_OK)
			return error;
		finish_page(copy, at, page);
	}
	return SYNOD_OK;
}

void
copy_piece_fini(struct copy_piece *piece)
{
	free(piece->bytes);
}
