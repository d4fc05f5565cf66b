/* Copies of the database: as of one commit, whatever is written meanwhile. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/storage/database/copy.h"
#include "server/storage/database/pages.h"
#include "shared/base/error.h"

static char directory[64];
static char path[80];
static char copied[80];
static char why[256];
static struct database *database;

static int
set_up(void **state)
{
	(void)state;
	strcpy(directory, "/tmp/synod-copy-XXXXXX");
	if (!mkdtemp(directory))
		return -1;
	snprintf(path, sizeof path, "%s/namespace.db", directory);
	snprintf(copied, sizeof copied, "%s/copy.db", directory);
	return database_open(path, NULL, &database, why);
}

static int
tear_down(void **state)
{
	char name[96];

	(void)state;
	database_close(database);
	database = NULL;
	unlink(path);
	unlink(copied);
	snprintf(name, sizeof name, "%s-wal", path);
	unlink(name);
	return rmdir(directory);
}

static void
run(const char *sql)
{
	char *message = NULL;

	if (sqlite3_exec(database_handle(database), sql, NULL, NULL, &message) != SQLITE_OK)
		fail_msg("%s: %s", sql, message);
}

/* Rows whose sum is COUNT times VERSION, in whole transactions only. */
static void
fill(int count)
{
	char sql[256];

	run("CREATE TABLE t(id INTEGER PRIMARY KEY, version INTEGER, data BLOB)");
	snprintf(sql, sizeof sql,
	         "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < %d)"
	         " INSERT INTO t SELECT i, 0, randomblob(900) FROM n",
	         count);
	run(sql);
	assert_int_equal(database_commit(database), SYNOD_OK);
}

static void
overwrite(void)
{
	run("UPDATE t SET version = version + 1, data = randomblob(900) WHERE id % 7 < 3");
	assert_int_equal(database_commit(database), SYNOD_OK);
}

static void
write_piece(FILE *file, const struct copy_piece *piece)
{
	assert_int_equal(ftell(file), piece->offset); /* each page comes once, in order */
	assert_int_equal(fwrite(piece->bytes, 1, piece->size, file), piece->size);
}

/* Fetch the whole copy, with a transaction between any two pieces if IS_BUSY. */
static void
fetch(const struct copy *copy, bool is_busy)
{
	FILE *file = fopen(copied, "w");
	uint64_t position = 0;

	assert_non_null(file);
	do {
		struct copy_piece piece;

		assert_int_equal(copy_read(copy, position, &piece), SYNOD_OK);
		write_piece(file, &piece);
		position = piece.next;
		copy_piece_fini(&piece);
		if (is_busy)
			overwrite();
	} while (position != 0);
	assert_int_equal(fclose(file), 0);
	assert_int_equal(truncate(copied, (off_t)(copy->file_pages * COPY_PAGE_BYTES)), 0);
}

/* What SQL says of the copy, which is read where nothing can be written. */
static void
assert_copy(const char *sql, const char *expected)
{
	sqlite3 *db;
	sqlite3_stmt *statement;

	assert_int_equal(sqlite3_open_v2(copied, &db, SQLITE_OPEN_READONLY, NULL), SQLITE_OK);
	assert_int_equal(sqlite3_prepare_v2(db, sql, -1, &statement, NULL), SQLITE_OK);
	assert_int_equal(sqlite3_step(statement), SQLITE_ROW);
	assert_string_equal((const char *)sqlite3_column_text(statement, 0), expected);
	sqlite3_finalize(statement);
	sqlite3_close(db);
}

static void
has_one_commit_while_others_follow(void **state)
{
	struct copy copy;

	(void)state;
	fill(3000);
	overwrite();
	assert_int_equal(copy_begin(&copy, database), SYNOD_OK);
	fetch(&copy, true);
	copy_end(&copy);
	assert_copy("PRAGMA integrity_check", "ok");
	assert_copy("SELECT count(*) || ' ' || sum(version) FROM t", "3000 1286");
	assert_copy("SELECT journal_mode FROM pragma_journal_mode", "delete");
}

/* The index of such a log has several regions. */
static void
a_long_log_does_not_make_the_copy_longer(void **state)
{
	char expected[32];
	unsigned commits = 0;
	struct copy copy;

	(void)state;
	fill(700);
	for (; database_log(database).pages < 9000; commits++)
		overwrite();
	assert_int_equal(copy_begin(&copy, database), SYNOD_OK);
	fetch(&copy, true);
	copy_end(&copy);
	assert_copy("PRAGMA integrity_check", "ok");
	snprintf(expected, sizeof expected, "%u", commits * 300);
	assert_copy("SELECT sum(version) FROM t", expected);
}

/* Also those that come from the log, and the first one, which is changed on the way. */
static void
every_page_has_its_checksum(void **state)
{
	uint8_t page[COPY_PAGE_BYTES];
	struct copy copy;
	uint64_t number = 0;

	(void)state;
	fill(1000);
	assert_int_equal(database_protect(database), SYNOD_OK);
	overwrite();
	assert_int_equal(copy_begin(&copy, database), SYNOD_OK);
	fetch(&copy, true);
	copy_end(&copy);

	FILE *file = fopen(copied, "r");
	assert_non_null(file);
	while (fread(page, sizeof page, 1, file) == 1)
		if (!pages_is_sound(page, ++number))
			fail_msg("page %lu", (unsigned long)number);
	fclose(file);
	assert_true(number > 200);
	assert_copy("PRAGMA integrity_check", "ok");
}

static void
skips_log_pages_beyond_the_end_of_a_shrunk_database(void **state)
{
	struct copy copy;

	(void)state;
	assert_int_equal(database_protect(database), SYNOD_OK);
	fill(3000);
	uint64_t pages = database_pages(database);
	run("DELETE FROM t WHERE id > 10; PRAGMA incremental_vacuum");
	assert_int_equal(database_commit(database), SYNOD_OK);
	assert_int_equal(copy_begin(&copy, database), SYNOD_OK);
	assert_true(copy.file_pages < pages / 10);
	assert_true(database_log(database).pages > pages / 2);
	fetch(&copy, true);
	copy_end(&copy);
	assert_copy("PRAGMA integrity_check", "ok");
	assert_copy("SELECT count(*) || ' ' || sum(version) FROM t", "10 0");
}

/* A copy must not spread what this disk has lost. */
static void
a_damaged_page_is_not_copied(void **state)
{
	struct copy copy;
	struct copy_piece piece;

	(void)state;
	fill(1000);
	assert_int_equal(database_protect(database), SYNOD_OK);
	FILE *file = fopen(path, "r+");
	assert_non_null(file);
	fseek(file, 10 * COPY_PAGE_BYTES + 2000, SEEK_SET);
	int byte = fgetc(file); /* random data: a fixed value could leave it unchanged */
	fseek(file, -1, SEEK_CUR);
	fputc(byte ^ 1, file);
	fclose(file);
	assert_int_equal(database_commit(database), SYNOD_OK);
	assert_int_equal(copy_begin(&copy, database), SYNOD_OK);
	assert_int_equal(copy_read(&copy, 0, &piece), SYNOD_CORRUPT);
	copy_piece_fini(&piece);
	copy_end(&copy);
}

static void
two_copies_are_of_their_own_commits(void **state)
{
	struct copy first, second;

	(void)state;
	fill(100);
	assert_int_equal(copy_begin(&first, database), SYNOD_OK);
	overwrite();
	assert_int_equal(copy_begin(&second, database), SYNOD_OK);
	overwrite();
	fetch(&second, false);
	assert_copy("SELECT max(version) FROM t", "1");
	fetch(&first, false);
	assert_copy("SELECT max(version) FROM t", "0");
	copy_end(&first);
	copy_end(&second);
}

/* 64 MiB of log are when a checkpoint is due. */
static void
the_main_file_stays_until_the_last_copy_has_ended(void **state)
{
	struct copy copy;
	uint64_t era;

	(void)state;
	fill(20000);
	assert_int_equal(copy_begin(&copy, database), SYNOD_OK);
	era = database_era(database);
	while (database_log(database).pages < 17000)
		overwrite();
	assert_int_equal(database_era(database), era);
	fetch(&copy, false);
	assert_copy("SELECT max(version) FROM t", "0");
	copy_end(&copy);
	overwrite();
	assert_true(database_is_settled(database));
	assert_int_not_equal(database_era(database), era);
	assert_int_equal(copy_begin(&copy, database), SYNOD_OK);
	overwrite(); /* from the log's beginning */
	fetch(&copy, false);
	assert_copy("PRAGMA integrity_check", "ok");
	copy_end(&copy);
}

/* ---- a disk that is nearly full ---- */

static sqlite3_vfs small_disk;
static sqlite3_io_methods small_disk_methods;

static int
tell_free_bytes(sqlite3_file *file, int op, void *argument)
{
	if (op != DATABASE_FREE_BYTES)
		return SQLITE_NOTFOUND;
	(void)file;
	*(uint64_t *)argument = 100u << 20;
	return SQLITE_OK;
}

static int
open_on_small_disk(sqlite3_vfs *vfs, const char *name, sqlite3_file *file, int flags, int *result)
{
	int code = sqlite3_vfs_find("unix")->xOpen(vfs, name, file, flags, result);

	if (code != SQLITE_OK || (flags & SQLITE_OPEN_MAIN_DB) == 0)
		return code;
	small_disk_methods = *file->pMethods;
	small_disk_methods.xFileControl = tell_free_bytes;
	file->pMethods = &small_disk_methods;
	return SQLITE_OK;
}

static void
does_not_use_up_the_disk(void **state)
{
	struct copy_piece piece;
	struct copy copy;

	(void)state;
	database_close(database);
	small_disk = *sqlite3_vfs_find("unix");
	small_disk.zName = "small-disk";
	small_disk.xOpen = open_on_small_disk;
	assert_int_equal(sqlite3_vfs_register(&small_disk, 0), SQLITE_OK);
	assert_int_equal(database_open(path, "small-disk", &database, why), SYNOD_OK);
	fill(20000);
	assert_int_equal(copy_begin(&copy, database), SYNOD_OK);
	/* A nearly full disk asks for checkpoints all the time; that alone ends no copy. */
	database_want_checkpoint(database);
	overwrite();
	assert_int_equal(copy.era, database_era(database));
	for (int i = 0; i < 20 && copy.era == database_era(database); i++)
		overwrite();
	assert_int_not_equal(copy.era, database_era(database));
	assert_int_equal(copy_read(&copy, 0, &piece), SYNOD_CLOSED);
	copy_piece_fini(&piece);
	copy_end(&copy);
	database_close(database);
	sqlite3_vfs_unregister(&small_disk);
	assert_int_equal(database_open(path, NULL, &database, why), SYNOD_OK);
}

static void
ends_when_the_main_file_has_changed(void **state)
{
	struct copy_piece piece;
	struct copy copy;

	(void)state;
	fill(10);
	assert_int_equal(copy_begin(&copy, database), SYNOD_OK);
	copy.era--;
	assert_int_equal(copy_read(&copy, 0, &piece), SYNOD_CLOSED);
	copy_piece_fini(&piece);
	copy_end(&copy);
}

static void
has_what_a_crash_left_in_the_log(void **state)
{
	struct copy copy;
	int status;

	(void)state;
	database_close(database);
	database = NULL;
	pid_t child = fork();
	if (child == 0) {
		if (database_open(path, NULL, &database, why) != SYNOD_OK)
			_exit(1);
		fill(500);
		_exit(0);
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_int_equal(status, 0);
	assert_int_equal(database_open(path, NULL, &database, why), SYNOD_OK);
	assert_int_equal(database_commit(database), SYNOD_OK);
	assert_int_equal(copy_begin(&copy, database), SYNOD_OK);
	fetch(&copy, false);
	assert_copy("SELECT count(*) FROM t", "500");
	copy_end(&copy);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(has_one_commit_while_others_follow),
		TEST(a_long_log_does_not_make_the_copy_longer),
		TEST(every_page_has_its_checksum),
		TEST(skips_log_pages_beyond_the_end_of_a_shrunk_database),
		TEST(a_damaged_page_is_not_copied),
		TEST(two_copies_are_of_their_own_commits),
		TEST(the_main_file_stays_until_the_last_copy_has_ended),
		TEST(does_not_use_up_the_disk),
		TEST(ends_when_the_main_file_has_changed),
		TEST(has_what_a_crash_left_in_the_log),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
