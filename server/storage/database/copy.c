/* Copies of the database while it is written to. */
#include "server/storage/database/copy.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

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
	/* Where the main file has all of the log, that may begin anew at any time. */
	copy->log_pages = log.copied == log.pages ? 0 : log.pages;
	copy->file_pages = database_pages(database);
	copy->main_pages = (uint64_t)size / COPY_PAGE_BYTES;
	if (copy->main_pages > copy->file_pages)
		copy->main_pages = copy->file_pages;
	database_hold(database);
	return SYNOD_OK;
}

void
copy_end(struct copy *copy)
{
	database_let_go(copy->database);
}

uint64_t
copy_length(const struct copy *copy)
{
	return copy->main_pages + copy->log_pages;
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

static int
read_main(const struct copy *copy, uint64_t first, unsigned count, struct copy_piece *piece)
{
	size_t size = (size_t)count * COPY_PAGE_BYTES;

	piece->bytes = check_malloc(size);
	piece->runs[piece->run_count++] = (struct copy_run){first, piece->bytes, size};
	return read_at(copy, SQLITE_FCNTL_FILE_POINTER, piece->bytes, size,
	               first * COPY_PAGE_BYTES);
}

/* Each frame says which page it is. */
static int
read_log(const struct copy *copy, uint64_t first, unsigned count, struct copy_piece *piece)
{
	size_t size = (size_t)count * FRAME_BYTES;

	piece->bytes = check_malloc(size);
	int error = read_at(copy, SQLITE_FCNTL_JOURNAL_POINTER, piece->bytes, size,
	                    LOG_HEADER_BYTES + first * FRAME_BYTES);
	for (unsigned i = 0; i < count && error == SYNOD_OK; i++) {
		const uint8_t *frame = piece->bytes + (size_t)i * FRAME_BYTES;
		uint64_t page = (uint64_t)frame[0] << 24 | (uint64_t)frame[1] << 16 |
		                (uint64_t)frame[2] << 8 | frame[3];

		if (page == 0)
			return SYNOD_CORRUPT;
		/* A later commit has shrunk the database; a checkpoint skips such frames too. */
		if (page > copy->file_pages)
			continue;
		piece->runs[piece->run_count++] =
			(struct copy_run){page - 1, frame + FRAME_HEADER_BYTES, COPY_PAGE_BYTES};
	}
	return error;
}

/* Pages get their checksums on the way to the main file, so those of the log have none yet, and
 * that of page 1 changes with it. */
static void
finish_pages(const struct copy *copy, bool is_main, struct copy_piece *piece)
{
	bool has_checksums = database_is_protected(copy->database);

	for (unsigned i = 0; i < piece->run_count; i++) {
		const struct copy_run *run = &piece->runs[i];
		uint8_t *first = piece->bytes + (run->bytes - piece->bytes);

		if (run->page == 0)
			memset(first + VERSIONS_OFFSET, VERSION_NO_LOG, 2);
		if (has_checksums && (run->page == 0 || !is_main))
			pages_stamp(first, run->page + 1);
	}
}

int
copy_read(const struct copy *copy, uint64_t position, struct copy_piece *piece)
{
	bool is_main = position < copy->main_pages;
	uint64_t rest = (is_main ? copy->main_pages : copy_length(copy)) - position;
	unsigned count = rest < COPY_RUNS_MAX ? (unsigned)rest : COPY_RUNS_MAX;
	int error;

	CHECK(position < copy_length(copy));

	*piece = (struct copy_piece){0};
	if (copy->era != database_era(copy->database))
		return SYNOD_CLOSED;
	if (is_main)
		error = read_main(copy, position, count, piece);
	else
		error = read_log(copy, position - copy->main_pages, count, piece);
	if (error == SYNOD_OK)
		finish_pages(copy, is_main, piece);
	piece->next = position + count < copy_length(copy) ? position + count : 0;
	return error;
}

void
copy_piece_fini(struct copy_piece *piece)
{
	free(piece->bytes);
}
