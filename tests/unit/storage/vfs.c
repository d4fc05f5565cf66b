/*
 * One suite for SQLite's unix VFS and the simulator's: first the behaviour of the VFS itself, then
 * the storage code that depends on it.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/storage/database/database.h"
#include "server/storage/database/frames.h"
#include "server/storage/database/pages.h"
#include "shared/base/error.h"
#include "tests/support/disk_memory.h"
#include "tests/support/vfs_memory.h"

#define NAME_SIZE   128
#define MAIN        (SQLITE_OPEN_MAIN_DB | SQLITE_OPEN_READWRITE)
#define WAL         (SQLITE_OPEN_WAL | SQLITE_OPEN_READWRITE)
#define VALUE_BYTES 1500000 /* many overflow pages, and a WAL of more than 1 MiB */

static sqlite3_vfs *vfs;  /* under test */
static struct disk *disk; /* what it stores its files on */
static char directory[64];
static char path[NAME_SIZE], wal_path[NAME_SIZE], marker_path[NAME_SIZE], seal_path[NAME_SIZE];
static char why[256];
static struct database *database;
static uint8_t bytes[1 << 20];

/* A layer over the VFS under test that counts the writes of the WAL and fails its syncs.  It can
 * also refuse to create files, as a full disk does. */
static struct {
	sqlite3_vfs vfs;
	sqlite3_io_methods methods;
	const sqlite3_io_methods *base;
	uint64_t written_bytes, synced_bytes;
	bool fails_sync, is_full;
} spies[2], *spy;

static int
spy_write(sqlite3_file *file, const void *data, int size, sqlite3_int64 offset)
{
	int result = spy->base->xWrite(file, data, size, offset);

	if (result == SQLITE_OK)
		spy->written_bytes += (uint64_t)size;
	return result;
}

static int
spy_sync(sqlite3_file *file, int flags)
{
	if (spy->fails_sync)
		return SQLITE_IOERR_FSYNC;
	spy->synced_bytes = spy->written_bytes;
	return spy->base->xSync(file, flags);
}

static int
spy_open(sqlite3_vfs *layer, const char *name, sqlite3_file *file, int flags, int *out_flags)
{
	int result = vfs->xOpen(vfs, name, file, spy->is_full ? flags & ~SQLITE_OPEN_CREATE : flags,
	                        out_flags);

	(void)layer;
	if (result == SQLITE_OK && (flags & SQLITE_OPEN_WAL) != 0) {
		spy->base = file->pMethods;
		spy->methods = *file->pMethods;
		spy->methods.xWrite = spy_write;
		spy->methods.xSync = spy_sync;
		file->pMethods = &spy->methods;
	}
	return result;
}

/* ---- fixtures ---- */

static int
set_up(const char *spy_name)
{
	snprintf(path, sizeof path, "%s/test.db", directory);
	snprintf(wal_path, sizeof wal_path, "%s/test.db-wal", directory);
	snprintf(marker_path, sizeof marker_path, "%s/test.db-unsynced", directory);
	snprintf(seal_path, sizeof seal_path, "%s/test.db-synced", directory);
	spy->fails_sync = spy->is_full = false;
	if (spy->vfs.zName)
		return 0;
	spy->vfs = *vfs;
	spy->vfs.zName = spy_name;
	spy->vfs.xOpen = spy_open;
	return sqlite3_vfs_register(&spy->vfs, 0);
}

static int
set_up_unix(void **state)
{
	(void)state;
	vfs = sqlite3_vfs_find("unix");
	disk = disk_real();
	spy = &spies[0];
	snprintf(directory, sizeof directory, "/tmp/synod-vfs-XXXXXX");
	return mkdtemp(directory) ? set_up("spy-unix") : -1;
}

static struct disk *
current_disk(void *context)
{
	(void)context;
	return disk;
}

static int
set_up_simulated(void **state)
{
	static struct memory_vfs owner = {.disk = current_disk};
	static sqlite3_vfs simulated;

	(void)state;
	simulated = *sqlite3_vfs_find("unix"); /* for time and random numbers */
	memory_vfs_attach(&simulated, &owner);
	vfs = &simulated;
	disk = memory_disk_new(1);
	spy = &spies[1];
	snprintf(directory, sizeof directory, "/data");
	return disk->ops->make_directory(disk, directory) ? -1 : set_up("spy-simulated");
}

static int
tear_down(void **state)
{
	(void)state;
	database_close(database);
	database = NULL;
	if (disk != disk_real()) {
		memory_disk_free(disk);
		return 0;
	}
	disk->ops->remove(disk, path);
	disk->ops->remove(disk, wal_path);
	disk->ops->remove(disk, marker_path);
	disk->ops->remove(disk, seal_path);
	return disk->ops->remove(disk, directory);
}

static void
close_file(sqlite3_file *file)
{
	if (file->pMethods)
		assert_int_equal(file->pMethods->xClose(file), SQLITE_OK);
	free(file);
}

static sqlite3_file *
open_expecting(const char *name, int flags, int expected)
{
	sqlite3_file *file = calloc(1, (size_t)vfs->szOsFile);

	assert_non_null(file);
	assert_int_equal(vfs->xOpen(vfs, name, file, flags, NULL), expected);
	return file;
}

static sqlite3_file *
create_main(void)
{
	return open_expecting(path, MAIN | SQLITE_OPEN_CREATE, SQLITE_OK);
}

static bool
is_accessible(const char *name, int how)
{
	int result = -1;

	assert_int_equal(vfs->xAccess(vfs, name, how, &result), SQLITE_OK);
	return result != 0;
}

static sqlite3_int64
size_of(sqlite3_file *file)
{
	sqlite3_int64 size = -1;

	assert_int_equal(file->pMethods->xFileSize(file, &size), SQLITE_OK);
	return size;
}

/* ---- the VFS itself ---- */

static void
a_file_is_created_only_on_request(void **state)
{
	(void)state;
	close_file(open_expecting(path, MAIN, SQLITE_CANTOPEN));
	assert_false(is_accessible(path, SQLITE_ACCESS_READWRITE));
	close_file(create_main());
	close_file(open_expecting(path, MAIN, SQLITE_OK));
}

static void
an_empty_file_is_accessible_but_does_not_exist(void **state)
{
	sqlite3_file *file = create_main();

	(void)state;
	assert_false(is_accessible(path, SQLITE_ACCESS_EXISTS));
	assert_true(is_accessible(path, SQLITE_ACCESS_READWRITE));
	assert_int_equal(file->pMethods->xWrite(file, "ab", 2, 0), SQLITE_OK);
	assert_true(is_accessible(path, SQLITE_ACCESS_EXISTS));
	close_file(file);
}

static void
a_wal_cannot_be_created_without_its_database(void **state)
{
	(void)state;
	close_file(open_expecting(wal_path, WAL | SQLITE_OPEN_CREATE, SQLITE_IOERR_FSTAT));
	close_file(create_main());
	close_file(open_expecting(wal_path, WAL | SQLITE_OPEN_CREATE, SQLITE_OK));
}

static void
a_short_read_is_reported_and_filled_with_zeroes(void **state)
{
	sqlite3_file *file = create_main();
	char text[4] = {1, 1, 1, 1};

	(void)state;
	assert_int_equal(file->pMethods->xWrite(file, "abc", 3, 0), SQLITE_OK);
	assert_int_equal(file->pMethods->xRead(file, text, 4, 1), SQLITE_IOERR_SHORT_READ);
	assert_memory_equal(text, "bc\0\0", 4);
	assert_int_equal(file->pMethods->xRead(file, text, 4, 100), SQLITE_IOERR_SHORT_READ);
	assert_memory_equal(text, "\0\0\0\0", 4);
	close_file(file);
}

static void
holes_and_extensions_read_as_zeroes(void **state)
{
	sqlite3_file *file = create_main();
	char text[6];

	(void)state;
	assert_int_equal(file->pMethods->xWrite(file, "abc", 3, 2), SQLITE_OK);
	assert_int_equal(size_of(file), 5);
	assert_int_equal(file->pMethods->xTruncate(file, 3), SQLITE_OK);
	assert_int_equal(size_of(file), 3);
	assert_int_equal(file->pMethods->xTruncate(file, 6), SQLITE_OK);
	assert_int_equal(file->pMethods->xSync(file, SQLITE_SYNC_FULL), SQLITE_OK);
	assert_int_equal(file->pMethods->xRead(file, text, 6, 0), SQLITE_OK);
	assert_memory_equal(text, "\0\0a\0\0\0", 6);
	close_file(file);
}

static void
writes_are_limited_to_less_than_128_kib_and_reads_are_not(void **state)
{
	sqlite3_file *file = create_main();

	(void)state;
	assert_true(FRAMES_GATHERED_MAX <= MEMORY_VFS_WRITE_MAX);
	assert_int_equal(file->pMethods->xWrite(file, bytes, MEMORY_VFS_WRITE_MAX, 0), SQLITE_OK);
	assert_int_equal(file->pMethods->xWrite(file, bytes, MEMORY_VFS_WRITE_MAX + 1, 0),
	                 SQLITE_FULL);
	assert_int_equal(file->pMethods->xTruncate(file, sizeof bytes), SQLITE_OK);
	assert_int_equal(file->pMethods->xRead(file, bytes, sizeof bytes, 0), SQLITE_OK);
	close_file(file);
}

static void
a_file_opened_for_reading_cannot_be_changed(void **state)
{
	(void)state;
	close_file(create_main());
	sqlite3_file *file =
		open_expecting(path, SQLITE_OPEN_MAIN_DB | SQLITE_OPEN_READONLY, SQLITE_OK);

	assert_int_equal(file->pMethods->xWrite(file, "ab", 2, 0), SQLITE_IOERR_WRITE);
	assert_int_equal(file->pMethods->xTruncate(file, 2), SQLITE_IOERR_TRUNCATE);
	assert_int_equal(size_of(file), 0);
	close_file(file);
}

static void
a_deleted_file_remains_readable_while_it_is_open(void **state)
{
	sqlite3_file *file = create_main();
	char text[2];

	(void)state;
	assert_int_equal(file->pMethods->xWrite(file, "ab", 2, 0), SQLITE_OK);
	assert_int_equal(vfs->xDelete(vfs, path, 1), SQLITE_OK);
	assert_int_equal(vfs->xDelete(vfs, path, 0), SQLITE_IOERR_DELETE_NOENT);
	assert_false(is_accessible(path, SQLITE_ACCESS_READWRITE));
	assert_int_equal(file->pMethods->xRead(file, text, 2, 0), SQLITE_OK);
	assert_memory_equal(text, "ab", 2);
	close_file(file);
}

/* SQLite chooses how it pads the WAL and how it reads overflow pages by these. */
static void
the_device_has_the_expected_characteristics(void **state)
{
	sqlite3_file *file = create_main();

	(void)state;
	assert_int_equal(file->pMethods->xSectorSize(file), 4096);
	assert_int_equal(file->pMethods->xDeviceCharacteristics(file) & ~SQLITE_IOCAP_BATCH_ATOMIC,
	                 memory_vfs_characteristics());
	assert_int_equal(file->pMethods->xFileControl(file, PAGES_LOG, bytes), SQLITE_NOTFOUND);
	close_file(file);
}

/* ---- the storage code over it ---- */

static int
open_database(void)
{
	return database_open(path, spy->vfs.zName, &database, why);
}

static int
execute(const char *sql)
{
	return sqlite3_exec(database_handle(database), sql, NULL, NULL, NULL);
}

/* Leaves the large value in the WAL. */
static void
store_large_value(void)
{
	char sql[128];

	assert_int_equal(open_database(), SYNOD_OK);
	assert_int_equal(execute("CREATE TABLE t(data TEXT)"), SQLITE_OK);
	assert_int_equal(database_commit(database), SYNOD_OK);
	assert_int_equal(database_protect(database), SYNOD_OK);
	snprintf(sql, sizeof sql, "INSERT INTO t VALUES(printf('%%.*c', %d, 'x')); COMMIT",
	         VALUE_BYTES);
	assert_int_equal(execute(sql), SQLITE_OK);
}

/* SQLITE_ROW if the value was read, and then it is right; or the error. */
static int
read_large_value(void)
{
	sqlite3_stmt *statement;

	assert_int_equal(sqlite3_prepare_v2(database_handle(database), "SELECT data FROM t", -1,
	                                    &statement, NULL),
	                 SQLITE_OK);
	int result = sqlite3_step(statement);

	if (result == SQLITE_ROW)
		assert_int_equal(strspn((const char *)sqlite3_column_text(statement, 0), "x"),
		                 VALUE_BYTES);
	sqlite3_finalize(statement);
	return result;
}

static void
close_database(void)
{
	database_close(database);
	database = NULL;
}

static void
flip_bit(const char *name, uint64_t offset)
{
	struct disk_file *file;
	uint8_t byte;

	assert_int_equal(disk->ops->open(disk, name, 0, &file), SYNOD_OK);
	assert_int_equal(file->ops->read(file, offset, &byte, 1), SYNOD_OK);
	byte ^= 1;
	assert_int_equal(file->ops->write(file, offset, &byte, 1), SYNOD_OK);
	file->ops->close(file);
}

static void
cut_file(const char *name, uint64_t size)
{
	struct disk_file *file;

	assert_int_equal(disk->ops->open(disk, name, 0, &file), SYNOD_OK);
	assert_int_equal(file->ops->truncate(file, size), SYNOD_OK);
	file->ops->close(file);
}

/* WHICH is SQLITE_FCNTL_FILE_POINTER or SQLITE_FCNTL_JOURNAL_POINTER. */
static int
read_range(int which, int offset, int size)
{
	sqlite3_file *file = NULL;

	assert_int_equal(sqlite3_file_control(database_handle(database), "main", which, &file),
	                 SQLITE_OK);
	memset(bytes, 0, (size_t)size);
	return file->pMethods->xRead(file, bytes, size, offset);
}

/* The overflow page at offset PAGE gets a damaged byte; its neighbours are STRIDE bytes away. */
static void
check_partial_reads(int which, const char *name, int page, int stride)
{
	assert_int_equal(read_range(which, page + 2, 6), SQLITE_OK);
	assert_memory_equal(bytes + 2, "xxxx", 4); /* after the number of the next page */
	assert_int_equal(read_range(which, page - stride + 4, 2 * stride + 4), SQLITE_OK);
	assert_memory_equal(bytes + stride + stride, "xxxx", 4);

	flip_bit(name, (uint64_t)page + 2000);
	assert_int_equal(read_range(which, page, PAGES_SIZE - PAGES_RESERVED), SQLITE_CORRUPT);
	assert_int_equal(read_range(which, page + 1990, 20), SQLITE_CORRUPT);
	assert_int_equal(read_range(which, page - 100, 101), SQLITE_CORRUPT);
	assert_int_equal(read_range(which, page + PAGES_SIZE - 1, 100), SQLITE_CORRUPT);
	assert_int_equal(read_range(which, page - 100, 100), SQLITE_OK);
	assert_int_equal(read_range(which, page + PAGES_SIZE, 100), SQLITE_OK);
}

/* Reads as SQLite does from 3.45 on, so that older versions test this too. */
static void
a_partial_read_verifies_the_whole_page(void **state)
{
	(void)state;
	store_large_value();
	close_database();
	assert_int_equal(open_database(), SYNOD_OK);
	check_partial_reads(SQLITE_FCNTL_FILE_POINTER, path, 100 * PAGES_SIZE, PAGES_SIZE);
	cut_file(path, 90 * PAGES_SIZE);
	assert_int_equal(read_range(SQLITE_FCNTL_FILE_POINTER, 95 * PAGES_SIZE + 4, 10),
	                 SQLITE_CORRUPT);
}

static void
a_partial_read_of_the_wal_verifies_the_whole_page(void **state)
{
	const int stride = FRAMES_HEADER_BYTES + PAGES_SIZE;

	(void)state;
	store_large_value();
	check_partial_reads(SQLITE_FCNTL_JOURNAL_POINTER, wal_path,
	                    32 + 100 * stride + FRAMES_HEADER_BYTES, stride);
}

static void
a_damaged_large_value_is_never_returned(void **state)
{
	(void)state;
	store_large_value();
	close_database();
	assert_int_equal(open_database(), SYNOD_OK);
	assert_int_equal(read_large_value(), SQLITE_ROW);
	close_database();
	flip_bit(path, 100 * PAGES_SIZE + 2000);
	assert_int_equal(open_database(), SYNOD_OK);
	assert_int_equal(read_large_value(), SQLITE_CORRUPT);
}

static void
close_without_checkpoint(void)
{
	sqlite3_db_config(database_handle(database), SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, NULL);
	close_database();
}

/* A checkpoint during a power failure can leave this behind. */
static void
a_torn_first_page_is_replaced_from_the_wal(void **state)
{
	(void)state;
	store_large_value();
	close_without_checkpoint();
	flip_bit(path, 3000);
	assert_int_equal(open_database(), SYNOD_OK);
	assert_int_equal(read_large_value(), SQLITE_ROW);
}

/* Returns the size of the WAL. */
static uint64_t
stop_after_failed_sync(bool is_full)
{
	store_large_value();
	spy->fails_sync = true;
	spy->is_full = is_full;
	assert_int_equal(execute("PRAGMA wal_checkpoint(FULL)") & 0xff, SQLITE_IOERR);
	close_without_checkpoint();
	assert_int_equal(is_accessible(marker_path, SQLITE_ACCESS_READWRITE), !is_full);

	sqlite3_file *wal = open_expecting(wal_path, WAL, SQLITE_OK);
	uint64_t size = (uint64_t)size_of(wal);

	close_file(wal);
	assert_true(size > VALUE_BYTES);
	spy->fails_sync = spy->is_full = false;
	spy->written_bytes = spy->synced_bytes = 0;
	return size;
}

static void
expect_one_rewrite(uint64_t size)
{
	for (unsigned start = 0; start < 2; start++) {
		assert_int_equal(open_database(), SYNOD_OK);
		assert_int_equal(spy->synced_bytes, size);
		assert_false(is_accessible(marker_path, SQLITE_ACCESS_READWRITE));
		assert_int_equal(read_large_value(), SQLITE_ROW);
		close_without_checkpoint();
	}
}

static void
the_whole_wal_is_rewritten_once_after_a_failed_sync(void **state)
{
	(void)state;
	expect_one_rewrite(stop_after_failed_sync(false));
}

static void
a_failed_sync_is_recorded_without_a_new_file(void **state)
{
	(void)state;
	expect_one_rewrite(stop_after_failed_sync(true));
}

/* 0.10.0 leaves both files after a failed sync. */
static void
the_marker_overrides_the_seal(void **state)
{
	uint64_t size = stop_after_failed_sync(false);

	(void)state;
	close_file(open_expecting(seal_path, WAL | SQLITE_OPEN_CREATE, SQLITE_OK));
	expect_one_rewrite(size);
}

static void
the_seal_is_removed_with_the_wal(void **state)
{
	(void)state;
	store_large_value();
	assert_true(is_accessible(seal_path, SQLITE_ACCESS_READWRITE));
	database_close(database);
	database = nullptr;
	assert_false(is_accessible(seal_path, SQLITE_ACCESS_READWRITE));
}

static void
the_database_stays_closed_until_the_wal_is_rewritten(void **state)
{
	(void)state;
	stop_after_failed_sync(false);
	spy->fails_sync = true;
	assert_int_equal(open_database(), SYNOD_IO);
	assert_true(is_accessible(marker_path, SQLITE_ACCESS_READWRITE));
	spy->fails_sync = false;
	assert_int_equal(open_database(), SYNOD_OK);
	assert_int_equal(read_large_value(), SQLITE_ROW);
}

static void
a_marker_without_a_wal_is_removed(void **state)
{
	(void)state;
	stop_after_failed_sync(false);
	assert_int_equal(vfs->xDelete(vfs, wal_path, 0), SQLITE_OK);
	assert_int_equal(open_database(), SYNOD_OK);
	assert_false(is_accessible(marker_path, SQLITE_ACCESS_READWRITE));
}

#define ON(name, test) ((struct CMUnitTest){#name ": " #test, test, set_up_##name, tear_down, NULL})
#define BOTH(test)     ON(unix, test), ON(simulated, test)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		BOTH(a_file_is_created_only_on_request),
		BOTH(an_empty_file_is_accessible_but_does_not_exist),
		BOTH(a_wal_cannot_be_created_without_its_database),
		BOTH(a_short_read_is_reported_and_filled_with_zeroes),
		BOTH(holes_and_extensions_read_as_zeroes),
		BOTH(writes_are_limited_to_less_than_128_kib_and_reads_are_not),
		BOTH(a_file_opened_for_reading_cannot_be_changed),
		BOTH(a_deleted_file_remains_readable_while_it_is_open),
		BOTH(the_device_has_the_expected_characteristics),
		BOTH(a_partial_read_verifies_the_whole_page),
		BOTH(a_partial_read_of_the_wal_verifies_the_whole_page),
		BOTH(a_damaged_large_value_is_never_returned),
		BOTH(a_torn_first_page_is_replaced_from_the_wal),
		BOTH(the_whole_wal_is_rewritten_once_after_a_failed_sync),
		BOTH(a_failed_sync_is_recorded_without_a_new_file),
		BOTH(the_marker_overrides_the_seal),
		BOTH(the_seal_is_removed_with_the_wal),
		BOTH(the_database_stays_closed_until_the_wal_is_rewritten),
		BOTH(a_marker_without_a_wal_is_removed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
