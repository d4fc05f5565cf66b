/*
 * Writing the log of a database in large pieces.
 *
 * SQLite writes each page in two parts, its header of 24 bytes and itself, so that no write
 * begins or ends where a page of the system's cache does.  Where the log is written over and the
 * system has let go of what it held, each of them first has to be read from the disk, one by one,
 * while everybody waits for the commit.  So frames are gathered, and written up to where a
 * page ends.
 *
 * The last frame of a transaction is marked in its header.  With it everything is written before
 * SQLite tells the other connection of the transaction; what fails then fails the transaction.
 */
#ifndef SERVER_STORAGE_FRAMES_H
#define SERVER_STORAGE_FRAMES_H

#include <sqlite3.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define FRAMES_HEADER_BYTES 24
#define FRAMES_GATHERED_MAX (120u << 10) /* SQLite's own VFS takes less than 128 KiB */

/* All zero: nothing is gathered. */
struct frames {
	uint8_t *bytes; /* made when first needed */
	uint64_t offset;
	size_t size;
	bool is_last; /* what is written now is of the last frame of a transaction */
};

/* All return a result of SQLite.  FILE is the log. */
int frames_write(struct frames *frames, sqlite3_file *file, const void *bytes, size_t size,
                 uint64_t offset);
/* Before something else is done with the file. */
int frames_flush(struct frames *frames, sqlite3_file *file);
/* Before SIZE bytes at OFFSET are read. */
int frames_flush_for(struct frames *frames, sqlite3_file *file, size_t size, uint64_t offset);
/* What is left belongs to no transaction that has ended. */
void frames_fini(struct frames *frames);

#endif
