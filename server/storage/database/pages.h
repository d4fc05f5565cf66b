/*
 * Checksums for the pages of a database: a thin VFS of SQLite over another one.
 *
 * SQLite keeps nothing that tells a sound page from a damaged one.  It can reserve
 * bytes at the end of every page, though, and leaves them alone (byte 20 of the
 * database's header says how many).  A database that reserves PAGES_RESERVED has
 * there, little-endian:
 *
 *     XXH3-64 of the page without these bytes, XOR the page's number from 1
 *
 * so that a page which was written to another place is not taken either.  Every
 * page gets it when it is written to the main file, and is checked whenever it is
 * read from there.  A read of part of a page reads and verifies the whole page.
 * A page cut off the end of the file counts as damaged; SQLite would take it for
 * zeroes.
 *
 * The frames of the log have checksums of SQLite, which it looks at only when it
 * opens the log.  So the hash of each page in the log is kept in memory, from the
 * moment it is written or found sound at the start, and compared at each read,
 * that of a checkpoint included: what is damaged in the log never gets a good
 * checksum in the main file.
 *
 * Databases that reserve nothing are read and written as by SQLite alone.  Whoever
 * writes to a database with checksums without this VFS leaves wrong ones: hence
 * members have them only from feature level 1 on (namespace/level.h).
 */
#ifndef SERVER_STORAGE_PAGES_H
#define SERVER_STORAGE_PAGES_H

#include <sqlite3.h>
#include <stdbool.h>
#include <stdint.h>

#include "server/storage/database/share.h"

#define PAGES_SIZE     4096
#define PAGES_RESERVED 8

/* SQLite's lock bytes stand in this page, if the database has as many: it is never written. */
#define PAGES_LOCK (0x40000000 / PAGES_SIZE + 1)

/* The file control that tells of the last damage that was met in a file (struct pages_damage). */
#define PAGES_DAMAGE 0x53796f

/* The file control that says, before a copy is written, that its pages have checksums. */
#define PAGES_GET_CHECKSUMS 0x537970

/* The file control that has a file read whatever its checksums say, to see what is damaged, or
 * checked again (an int). */
#define PAGES_TRUST 0x537971

/* The file control that tells how many frames of a log SQLite has read since it was opened (a
 * uint64_t): all up to the first that it found damaged. */
#define PAGES_LOGGED 0x537972

/* The file control that tells how long the log is (struct pages_log). */
#define PAGES_LOG 0x537973

/* In pages, of committed transactions. */
struct pages_log {
	uint64_t pages;
	uint64_t copied; /* of them: they are in the main file, and synced if they are all */
};

/* The file control that finds pages in the WAL (struct pages_places): see share_locate_pages(). */
#define PAGES_LOCATE 0x537975

struct pages_places {
	uint64_t frame_count;
	uint32_t *frames;
	uint64_t page_count;
};

/* The file control that has somebody look before each write to a file (struct pages_watcher). */
#define PAGES_WATCH 0x537974

struct pages_watcher {
	int (*call)(void *context, uint64_t offset); /* anything but SQLITE_OK fails the write */
	void *context;
};

/* The name of the VFS that lies over BASE, a registered one; NULL: the default. */
const char *pages_vfs(const char *base);

/*
 * sqlite3_open_v2() for a database in normal locking mode that no other process may use, over the
 * VFS called BASE.  BESIDE: another connection of this process to the same file, which was opened
 * by this function and is closed last; NULL: there is none.
 */
int pages_open(const char *path, const char *base, int flags, sqlite3 *beside, sqlite3 **handle);

/* Does page 1 say that every page has a checksum? */
bool pages_have_checksums(const uint8_t *first);

void pages_stamp(uint8_t *page, uint64_t number);
bool pages_is_sound(const uint8_t *page, uint64_t number);

#endif
