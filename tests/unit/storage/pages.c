/* Pages of a database that have changed on the disk are never taken for data. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/log.h"
#include "server/namespace/namespace.h"
#include "server/storage/database/damage.h"
#include "server/storage/database/database.h"
#include "server/storage/database/pages.h"
#include "server/storage/database/scrub.h"
#include "shared/base/error.h"

#define ROWS 2000

static char directory[64];
static char path[80];
static char log_path[96];
static char why[256];
static struct database *database;

static int
set_up(void **state)
{
	(void)state;
	strcpy(directory, "/tmp/synod-pages-XXXXXX");
	if (!mkdtemp(directory))
		return -1;
	snprintf(path, sizeof path, "%s/namespace.db", directory);
	snprintf(log_path, sizeof log_path, "%s-wal", path);
	return database_open(path, NULL, &database, why);
}

static int
tear_down(void **state)
{
	char seal[sizeof log_path + sizeof "-synced"];

	(void)state;
	database_close(database);
	database = NULL;
	unlink(path);
	unlink(log_path);
	snprintf(seal, sizeof seal, "%s-synced", path);
	unlink(seal);
	return rmdir(directory);
}

static int
try(const char *sql)
{
	return sqlite3_exec(database_handle(database), sql, NULL, NULL, NULL);
}

static void
run(const char *sql)
{
	if (try(sql) != SQLITE_OK)
		fail_msg("%s: %s", sql, sqlite3_errmsg(database_handle(database)));
}

static void
fill(void)
{
	char sql[256];

	run("CREATE TABLE t(id INTEGER PRIMARY KEY, data TEXT)");
	snprintf(sql, sizeof sql,
	         "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < %d)"
	         " INSERT INTO t SELECT i, printf('%%.*c', 900, 'x') FROM n",
	         ROWS);
	run(sql);
	assert_int_equal(database_commit(database), SYNOD_OK);
}

static void
fill_protected(void)
{
	fill();
	assert_int_equal(database_protect(database), SYNOD_OK);
}

static int
reopen(void)
{
	database_close(database);
	return database_open(path, NULL, &database, why);
}

static void
flip(const char *name, off_t offset)
{
	int file = open(name, O_RDWR);
	uint8_t byte;

	assert_true(file >= 0);
	assert_int_equal(pread(file, &byte, 1, offset), 1);
	byte ^= 0x10;
	assert_int_equal(pwrite(file, &byte, 1, offset), 1);
	close(file);
}

static uint8_t
reserved(void)
{
	int file = open(path, O_RDONLY);
	uint8_t byte;

	assert_int_equal(pread(file, &byte, 1, 20), 1);
	close(file);
	return byte;
}

/* How many pages of the file do not have the right checksum. */
static unsigned
unsound(void)
{
	uint8_t page[PAGES_SIZE];
	unsigned count = 0;
	uint64_t number = 0;
	int file = open(path, O_RDONLY);

	while (read(file, page, sizeof page) == PAGES_SIZE)
		if (!pages_is_sound(page, ++number))
			count++;
	close(file);
	assert_true(number > 100);
	return count;
}

static void
a_database_has_checksums_from_when_it_is_told_to(void **state)
{
	(void)state;
	fill();
	assert_false(database_is_protected(database));
	assert_int_equal(database_protect(database), SYNOD_OK);
	assert_true(database_is_protected(database));
	assert_int_equal(reserved(), PAGES_RESERVED);
	assert_int_equal(unsound(), 0);
	run("UPDATE t SET data = printf('%.*c', 800, 'y') WHERE id % 3 = 0; DELETE FROM t WHERE id "
	    "% 5 = 0");
	assert_int_equal(database_commit(database), SYNOD_OK);
	assert_int_equal(reopen(), SYNOD_OK);
	assert_true(database_is_protected(database));
	assert_int_equal(unsound(), 0);
	run("PRAGMA integrity_check");
}

/* Feature level 1 is a row of the members' table: server/namespace/command.h. */
static void
it_gets_them_by_itself_at_feature_level_1(void **state)
{
	(void)state;
	fill();
	run("CREATE TABLE member(id INTEGER PRIMARY KEY); INSERT INTO member VALUES(1)");
	assert_int_equal(database_commit(database), SYNOD_OK);
	assert_int_equal(reopen(), SYNOD_OK);
	assert_false(database_is_protected(database));
	run("INSERT INTO member VALUES(4294967296)");
	assert_int_equal(database_commit(database), SYNOD_OK);
	assert_true(database_is_protected(database));
	assert_int_equal(unsound(), 0);
	run("SELECT sum(length(data)) FROM t");
}

/* A large one, for which everybody would have to wait. */
static void
a_large_one_gets_them_at_the_next_start(void **state)
{
	(void)state;
	fill();
	run("CREATE TABLE member(id INTEGER PRIMARY KEY); CREATE TABLE u AS SELECT id, "
	    "randomblob(4000) AS data FROM t LIMIT 1700; INSERT INTO member VALUES(4294967296)");
	assert_int_equal(database_commit(database), SYNOD_OK);
	assert_false(database_is_protected(database));
	assert_int_equal(reopen(), SYNOD_OK);
	assert_true(database_is_protected(database));
	assert_int_equal(unsound(), 0);
	run("SELECT sum(length(data)) FROM u");
}

/* Whoever ends the member because it takes too long would do so at each start. */
static void
a_start_that_is_ended_meanwhile_is_followed_by_one_without(void **state)
{
	sigset_t signals;
	int received;

	(void)state;
	fill();
	run("CREATE TABLE member(id INTEGER PRIMARY KEY); CREATE TABLE u AS SELECT id, "
	    "randomblob(4000) AS data FROM t LIMIT 1700; INSERT INTO member VALUES(4294967296)");
	assert_int_equal(database_commit(database), SYNOD_OK);
	sigemptyset(&signals);
	sigaddset(&signals, SIGTERM);
	sigprocmask(SIG_BLOCK, &signals, NULL);
	raise(SIGTERM);
	assert_int_equal(reopen(), SYNOD_OK);
	assert_false(database_is_protected(database));
	sigwait(&signals, &received);
	sigprocmask(SIG_UNBLOCK, &signals, NULL);
	assert_int_equal(reopen(), SYNOD_OK);
	assert_false(database_is_protected(database));
	assert_int_equal(reopen(), SYNOD_OK);
	assert_true(database_is_protected(database));
	run("SELECT sum(length(data)) FROM u");
}

static void
without_them_it_is_as_sqlite_alone_makes_it(void **state)
{
	(void)state;
	fill();
	assert_int_equal(reopen(), SYNOD_OK);
	assert_int_equal(reserved(), 0);
	run("SELECT sum(length(data)) FROM t");
}

/* One bit of a value, which nothing else would notice. */
static void
a_changed_page_is_damage_and_no_data(void **state)
{
	(void)state;
	fill_protected();
	database_close(database);
	database = NULL;
	flip(path, 100 * PAGES_SIZE + 2000);
	assert_int_equal(database_open(path, NULL, &database, why), SYNOD_OK);
	assert_int_equal(try("SELECT sum(length(data)) FROM t"), SQLITE_CORRUPT);

	char damage[DAMAGE_TEXT_SIZE];
	assert_true(damage_describe(database_handle(database), damage));
	assert_string_equal(damage, "page 101 at offset 409600 is damaged, in table t");
	assert_string_equal(damage_word(database_handle(database)), "corrupt");
}

static ssize_t
fail_read(int fd, void *bytes, size_t size, off_t offset)
{
	if (offset != 100 * PAGES_SIZE)
		return pread(fd, bytes, size, offset);
	errno = EIO;
	return -1;
}

/* SQLite uses one of the two calls. */
static void
replace_reads(sqlite3_syscall_ptr call)
{
	sqlite3_vfs *vfs = sqlite3_vfs_find("unix");

	if (vfs->xGetSystemCall(vfs, "pread") != NULL)
		vfs->xSetSystemCall(vfs, "pread", call);
	if (vfs->xGetSystemCall(vfs, "pread64") != NULL)
		vfs->xSetSystemCall(vfs, "pread64", call);
}

static void
an_error_of_the_disk_is_named(void **state)
{
	char damage[DAMAGE_TEXT_SIZE];
	int result;

	(void)state;
	fill_protected();
	database_close(database);
	database = NULL;
	assert_int_equal(database_open(path, NULL, &database, why), SYNOD_OK);
	replace_reads((sqlite3_syscall_ptr)fail_read);
	result = try("SELECT sum(length(data)) FROM t");
	replace_reads(NULL);
	assert_int_equal(result, SQLITE_CORRUPT);
	assert_true(damage_describe(database_handle(database), damage));
	assert_string_equal(damage,
	                    "page 101 at offset 409600 causes an I/O error; check the disk");
	assert_string_equal(damage_word(database_handle(database)), "unreadable");
}

static void
a_changed_checksum_is_damage_too(void **state)
{
	(void)state;
	fill_protected();
	database_close(database);
	database = NULL;
	flip(path, 101 * PAGES_SIZE - 1);
	assert_int_equal(database_open(path, NULL, &database, why), SYNOD_OK);
	assert_int_equal(try("SELECT sum(length(data)) FROM t"), SQLITE_CORRUPT);
}

/* Whatever of the first 100 bytes changes: SQLite reads them before the page. */
static void
a_changed_header_is_found_at_the_start(void **state)
{
	(void)state;
	fill_protected();
	database_close(database);
	database = NULL;
	for (off_t at = 0; at < 100; at++) {
		flip(path, at);
		if (database_open(path, NULL, &database, why) != SYNOD_CORRUPT)
			fail_msg("byte %d: %s", (int)at, why);
		flip(path, at);
	}
	assert_int_equal(database_open(path, NULL, &database, why), SYNOD_OK);
	run("SELECT sum(length(data)) FROM t");
}

static void
a_page_in_the_place_of_another_is_damage(void **state)
{
	uint8_t page[PAGES_SIZE];

	(void)state;
	fill_protected();
	database_close(database);
	database = NULL;
	int file = open(path, O_RDWR);
	assert_int_equal(pread(file, page, sizeof page, 100 * PAGES_SIZE), sizeof page);
	assert_int_equal(pwrite(file, page, sizeof page, 120 * PAGES_SIZE), sizeof page);
	close(file);
	assert_int_equal(database_open(path, NULL, &database, why), SYNOD_OK);
	assert_int_equal(try("SELECT sum(length(data)) FROM t"), SQLITE_CORRUPT);
}

/* As when a small database of an earlier release gets today's tables. */
static void
a_new_root_page_beyond_the_end_of_the_file_is_no_damage(void **state)
{
	char sql[1200];

	(void)state;
	run("CREATE TABLE t(id INTEGER PRIMARY KEY)");
	assert_int_equal(database_commit(database), SYNOD_OK);
	assert_int_equal(database_protect(database), SYNOD_OK);
	assert_int_equal(reopen(), SYNOD_OK);
	/* The schema grows by pages, and the following roots take their places. */
	for (unsigned i = 0; i < 20; i++) {
		snprintf(sql, sizeof sql, "CREATE TABLE t%u(id %1000s)", i, "INTEGER");
		run(sql);
	}
	assert_int_equal(database_commit(database), SYNOD_OK);
	assert_int_equal(reopen(), SYNOD_OK);
	run("SELECT * FROM t19");
}

static void
pages_that_were_cut_off_are_damage(void **state)
{
	(void)state;
	fill_protected();
	database_close(database);
	database = NULL;
	assert_int_equal(truncate(path, 200 * PAGES_SIZE), 0);
	int error = database_open(path, NULL, &database, why);
	if (error == SYNOD_OK)
		assert_int_equal(try("SELECT sum(length(data)) FROM t"), SQLITE_CORRUPT);
	else
		assert_int_equal(error, SYNOD_CORRUPT);
}

/* SQLite checks its log only when it opens it. */
static void
damage_in_the_log_reaches_neither_readers_nor_the_database(void **state)
{
	(void)state;
	fill_protected();
	run("PRAGMA cache_size=10; UPDATE t SET data = printf('%.*c', 900, 'z')");
	assert_int_equal(database_commit(database), SYNOD_OK);
	flip(log_path, 32 + 100 * (24 + PAGES_SIZE) + 24 + 2000);
	assert_int_equal(try("SELECT sum(length(data)) FROM t"), SQLITE_CORRUPT);
	assert_int_not_equal(try("COMMIT; PRAGMA wal_checkpoint(RESTART)"), SQLITE_OK);

	char damage[DAMAGE_TEXT_SIZE];
	assert_true(damage_describe(database_handle(database), damage));
	assert_non_null(strstr(damage, "WAL frame 101 at offset 412056"));
}

/* Leave the files as they are when the process is killed: a close would clean up. */
static void
keep_files(void)
{
	char command[500];

	snprintf(command, sizeof command, "cp %s %s.kept && cp %s %s.kept", path, path, log_path,
	         log_path);
	assert_int_equal(system(command), 0);
	database_close(database);
	database = NULL;
	snprintf(command, sizeof command, "mv %s.kept %s && mv %s.kept %s", path, path, log_path,
	         log_path);
	assert_int_equal(system(command), 0);
}

/* After a checkpoint, what is in the main file is still in the log as well. */
static void
a_log_that_lost_frames_after_a_checkpoint_is_damage(void **state)
{
	(void)state;
	fill_protected();
	run("UPDATE t SET data = printf('%.*c', 900, 'y') WHERE id < 1000");
	assert_int_equal(database_commit(database), SYNOD_OK);
	run("UPDATE t SET data = printf('%.*c', 900, 'z') WHERE id < 1000");
	run("COMMIT; PRAGMA wal_checkpoint(RESTART)");
	keep_files();
	flip(log_path, 32 + 300 * (24 + PAGES_SIZE) + 2000);
	assert_int_equal(database_open(path, NULL, &database, why), SYNOD_CORRUPT);
	flip(log_path, 32 + 300 * (24 + PAGES_SIZE) + 2000);
	assert_int_equal(database_open(path, NULL, &database, why), SYNOD_OK);
}

/* As after a power cut: the journal has what is gone. */
static void
a_log_that_lost_frames_before_a_checkpoint_is_shorter(void **state)
{
	(void)state;
	fill_protected();
	run("UPDATE t SET data = printf('%.*c', 900, 'y') WHERE id < 1000");
	assert_int_equal(database_commit(database), SYNOD_OK);
	run("UPDATE t SET data = printf('%.*c', 900, 'z') WHERE id < 1000");
	run("COMMIT");
	keep_files();
	flip(log_path, 32 + 300 * (24 + PAGES_SIZE) + 2000);
	assert_int_equal(database_open(path, NULL, &database, why), SYNOD_OK);
	run("SELECT CASE WHEN max(data) < 'z' THEN 1 ELSE abs(-9223372036854775808) END FROM t");
}

/* A page that returns to its content in the main file must not look as if it had been copied. */
static void
a_torn_transaction_that_was_never_committed_is_not_damage(void **state)
{
	struct stat committed;

	(void)state;
	fill_protected();
	run("UPDATE t SET data = printf('%.*c', 900, 'y') WHERE id < 1000");
	run("COMMIT; PRAGMA wal_checkpoint(TRUNCATE)");
	run("UPDATE t SET data = printf('%.*c', 900, 'z') WHERE id < 1000");
	assert_int_equal(stat(log_path, &committed), 0);
	run("PRAGMA cache_size=3; BEGIN");
	run("UPDATE t SET data = printf('%.*c', 900, 'y') WHERE id < 1000");
	keep_files();
	flip(log_path, committed.st_size + 20 * (24 + PAGES_SIZE) + 2000);
	assert_int_equal(database_open(path, NULL, &database, why), SYNOD_OK);
	run("SELECT CASE WHEN min(data) > 'z' THEN 1 ELSE abs(-9223372036854775808) END FROM t"
	    " WHERE id < 1000");
}

/* Each commit writes two frames: `meta`, and then the page of `a`. */
static void
commit_slot(uint64_t slot, int x)
{
	char sql[128];

	snprintf(sql, sizeof sql,
	         "BEGIN; UPDATE meta SET applied = %llu; UPDATE a SET x = %d; COMMIT",
	         (unsigned long long)slot, x);
	run(sql);
}

/* The page of `a` is in the ignored frames as in the main file, with or without a checkpoint. */
static int
open_with_torn_commit(uint64_t slot, bool is_checkpointed)
{
	run("COMMIT");
	commit_slot(slot, 5);
	run("PRAGMA wal_checkpoint(TRUNCATE)");
	commit_slot(slot + 1, 6);
	commit_slot(slot + 2, 5);
	if (is_checkpointed)
		run("PRAGMA wal_checkpoint(FULL)");
	keep_files();
	flip(log_path, 32 + 2 * (24 + PAGES_SIZE) + 2000);
	return database_open(path, NULL, &database, why);
}

static void
the_applied_slot_tells_a_torn_commit_from_lost_frames(void **state)
{
	static const uint64_t slots[] = {0,       1,       127,        32767,
	                                 1 << 22, 1 << 30, 1ULL << 40, 1ULL << 60};

	for (size_t i = 0; i < sizeof slots / sizeof *slots; i++) {
		struct namespace_options options = {0};
		struct namespace *namespace;

		assert_int_equal(
			namespace_open(&namespace, database_handle(database), &options, why),
			SYNOD_OK);
		namespace_close(namespace);
		run("CREATE TABLE a(x); INSERT INTO a VALUES(4)");
		assert_int_equal(database_commit(database), SYNOD_OK);
		assert_int_equal(database_protect(database), SYNOD_OK);
		assert_int_equal(open_with_torn_commit(slots[i], false), SYNOD_OK);
		run("SELECT CASE WHEN x = 6 THEN 1 ELSE abs(-9223372036854775808) END FROM a");
		assert_int_equal(open_with_torn_commit(slots[i], true), SYNOD_CORRUPT);
		assert_int_equal(tear_down(state), 0);
		assert_int_equal(set_up(state), 0);
	}
}

/* Rows at random, so that some pages are written to the log twice before the commit. */
static void
change_rows(uint32_t *random, const char *data)
{
	char sql[128];

	for (unsigned i = 0; i < 30; i++) {
		*random = *random * 1103515245 + 12345;
		snprintf(sql, sizeof sql, "UPDATE t SET data = %s || '%u' WHERE id = %u", data,
		         *random >> 20, 1 + (*random >> 16) % 60);
		run(sql);
	}
}

static int64_t
sum_of_rows(void)
{
	sqlite3_stmt *statement;
	int64_t sum;

	assert_int_equal(
		sqlite3_prepare_v2(database_handle(database),
	                           "SELECT sum(id * substr(data, -3)) FROM t WHERE id <= 60", -1,
	                           &statement, NULL),
		SQLITE_OK);
	assert_int_equal(sqlite3_step(statement), SQLITE_ROW);
	sum = sqlite3_column_int64(statement, 0);
	sqlite3_finalize(statement);
	return sum;
}

/* SQLite 3.40 leaves some behind a savepoint that was gone back to; if not, all is there. */
static void
a_log_whose_frames_were_never_finished_is_damage(void **state)
{
	uint32_t random = 1;

	(void)state;
	fill_protected();
	for (unsigned round = 0; round < 40; round++) {
		int64_t sum;
		int error;

		run("PRAGMA cache_size=3; UPDATE t SET data = '000' WHERE id = 61");
		assert_int_equal(database_commit(database), SYNOD_OK);
		run("SAVEPOINT s");
		change_rows(&random, "printf('%.*c', 900, 'y')");
		run("ROLLBACK TO s; RELEASE s");
		change_rows(&random, "'z'");
		sum = sum_of_rows();
		run("COMMIT; PRAGMA wal_checkpoint(FULL)");
		keep_files();
		error = database_open(path, NULL, &database, why);
		if (error == SYNOD_CORRUPT)
			return;
		assert_int_equal(error, SYNOD_OK);
		assert_int_equal(sum_of_rows(), sum);
	}
}

/* Each writes one frame, of the same page. */
static void
commit_twice(int x)
{
	char sql[128];

	snprintf(sql, sizeof sql,
	         "UPDATE a SET x = %d; COMMIT; BEGIN IMMEDIATE;"
	         "UPDATE a SET x = %d; COMMIT; BEGIN IMMEDIATE",
	         x, x + 1);
	run(sql);
}

/* Behind the frame that was not written stands one of before the checkpoint. */
static void
a_commit_that_failed_is_no_damage(void **state)
{
	const off_t failed = 32 + 3 * (24 + PAGES_SIZE);
	uint8_t older[24 + PAGES_SIZE];
	int file;

	(void)state;
	run("CREATE TABLE a(x); CREATE TABLE b(x); INSERT INTO a VALUES(9); INSERT INTO b "
	    "VALUES(1)");
	assert_int_equal(database_commit(database), SYNOD_OK);
	assert_int_equal(database_protect(database), SYNOD_OK);
	commit_twice(2);
	commit_twice(2);
	run("COMMIT; PRAGMA wal_checkpoint(RESTART); BEGIN IMMEDIATE");
	commit_twice(4);
	file = open(log_path, O_RDWR);
	assert_int_equal(pread(file, older, sizeof older, failed), sizeof older);
	run("UPDATE a SET x = 6; UPDATE b SET x = 6; COMMIT; BEGIN IMMEDIATE");
	assert_int_equal(pwrite(file, older, sizeof older, failed), sizeof older);
	close(file);
	keep_files();
	assert_int_equal(database_open(path, NULL, &database, why), SYNOD_OK);
	run("SELECT CASE WHEN x = 5 THEN 1 ELSE abs(-9223372036854775808) END FROM a");
}

/* ---- how the log is written ---- */

static struct {
	sqlite3_vfs vfs;
	sqlite3_io_methods methods;
	const sqlite3_io_methods *base;
	unsigned writes, unaligned; /* those that do not end where a page of the file does */
	bool is_full;
} counted;

static int
count_write(sqlite3_file *file, const void *bytes, int size, sqlite3_int64 offset)
{
	counted.writes++;
	counted.unaligned += (offset + size) % PAGES_SIZE != 0;
	return counted.is_full ? SQLITE_FULL : counted.base->xWrite(file, bytes, size, offset);
}

static int
open_counted(sqlite3_vfs *vfs, const char *name, sqlite3_file *file, int flags, int *out_flags)
{
	int result = sqlite3_vfs_find("unix")->xOpen(vfs, name, file, flags, out_flags);

	if (result == SQLITE_OK && (flags & SQLITE_OPEN_WAL) != 0) {
		counted.base = file->pMethods;
		counted.methods = *file->pMethods;
		counted.methods.xWrite = count_write;
		file->pMethods = &counted.methods;
	}
	return result;
}

static void
open_with_counted_log(void)
{
	if (counted.vfs.zName == NULL) {
		counted.vfs = *sqlite3_vfs_find("unix");
		counted.vfs.zName = "counted";
		counted.vfs.xOpen = open_counted;
		assert_int_equal(sqlite3_vfs_register(&counted.vfs, 0), SQLITE_OK);
	}
	database_close(database);
	assert_int_equal(database_open(path, "counted", &database, why), SYNOD_OK);
}

/* Otherwise the system may have to read what stood there before, for each of them. */
static void
a_commit_is_written_in_a_few_large_pieces(void **state)
{
	(void)state;
	open_with_counted_log();
	fill();
	run("UPDATE t SET data = printf('%.*c', 900, 'y')");
	counted.writes = counted.unaligned = 0;
	assert_int_equal(database_commit(database), SYNOD_OK);
	assert_in_range(counted.writes, 1, 20); /* 500 pages */
	assert_in_range(counted.unaligned, 0, 2);
}

/* What does not fit into the cache is written before the commit, and perhaps again. */
static void
a_transaction_reads_what_it_has_written_to_the_log(void **state)
{
	(void)state;
	fill();
	run("PRAGMA cache_size=10; UPDATE t SET data = printf('%.*c', 900, 'y')");
	run("UPDATE t SET data = printf('%.*c', 900, 'z') WHERE id % 2 = 0 AND data LIKE 'y%'");
	run("CREATE TABLE found AS SELECT substr(data, 1, 1) AS c, count(*) AS n FROM t GROUP BY "
	    "1");
	assert_int_equal(database_commit(database), SYNOD_OK);
	keep_files();
	assert_int_equal(database_open(path, NULL, &database, why), SYNOD_OK);
	run("SELECT CASE WHEN count(*) = 2 THEN 1 ELSE abs(-9223372036854775808) END"
	    " FROM found WHERE n = 1000 AND c IN ('y', 'z')");
	run("SELECT CASE WHEN count(*) = 1000 THEN 1 ELSE abs(-9223372036854775808) END"
	    " FROM t WHERE data LIKE 'z%'");
}

static void
a_commit_without_room_fails_and_changes_nothing(void **state)
{
	(void)state;
	open_with_counted_log();
	fill();
	run("UPDATE t SET data = 'lost'");
	counted.is_full = true;
	int error = database_commit(database);
	counted.is_full = false;
	assert_int_equal(error, SYNOD_CLOSED);
	assert_int_equal(reopen(), SYNOD_OK);
	run("SELECT CASE WHEN count(*) = 0 THEN 1 ELSE abs(-9223372036854775808) END"
	    " FROM t WHERE data = 'lost'");
}

static char paths[4000];

static void
note_path(void *context, const char *name)
{
	(void)context;
	strncat(paths, name, sizeof paths - strlen(paths) - 2);
	strcat(paths, " ");
}

static void
fill_nodes(void)
{
	run("CREATE TABLE large(id INTEGER PRIMARY KEY, data BLOB);"
	    "CREATE TABLE node(parent TEXT, name TEXT, data BLOB, large INTEGER DEFAULT 0,"
	    " PRIMARY KEY(parent, name)) WITHOUT ROWID;"
	    "INSERT INTO node (parent, name, data) VALUES('', '', NULL),"
	    " ('/', 'long', zeroblob(100000));"
	    "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1000)"
	    " INSERT INTO node (parent, name, data)"
	    " SELECT '/a', printf('%04d', i), zeroblob(900) FROM n");
	assert_int_equal(database_commit(database), SYNOD_OK);
	assert_int_equal(database_protect(database), SYNOD_OK);
}

static off_t
find_page_of(const char *table, const char *condition)
{
	sqlite3_stmt *statement;
	char sql[200];

	snprintf(sql, sizeof sql, "SELECT max(pageno) FROM dbstat WHERE name = '%s' AND %s", table,
	         condition);
	assert_int_equal(sqlite3_prepare_v2(database_handle(database), sql, -1, &statement, NULL),
	                 SQLITE_OK);
	assert_int_equal(sqlite3_step(statement), SQLITE_ROW);
	off_t page = sqlite3_column_int64(statement, 0);
	sqlite3_finalize(statement);
	assert_true(page > 0);
	return page;
}

/* Also those whose value only continues there, and those that SQLite reaches through it. */
static void
the_nodes_that_have_suffered_are_named(void **state)
{
	off_t leaf, overflow;

	(void)state;
	fill_nodes();
	leaf = find_page_of("node", "pagetype = 'leaf' AND ncell = 3");
	overflow = find_page_of("node", "pagetype = 'overflow'");
	database_close(database);
	flip(path, leaf * PAGES_SIZE - 1000);
	flip(path, overflow * PAGES_SIZE - 1000);
	assert_int_equal(database_open(path, NULL, &database, why), SYNOD_OK);
	paths[0] = '\0';
	assert_int_equal(damage_each_node(database_handle(database), note_path, NULL), 6);
	assert_string_equal(paths, "/long /a/0001 /a/0995 /a/0996 /a/0997 /a/0998 ");
	/* They are still damage for everybody else. */
	assert_int_equal(try("SELECT sum(length(hex(data))) FROM node"), SQLITE_CORRUPT);
}

static void
damage_to_deferred_rows_is_not_called_harmless(void **state)
{
	char messages[112], text[1000] = "";
	FILE *file;
	off_t page;

	(void)state;
	run("CREATE TABLE deferred_log(id INTEGER PRIMARY KEY, records BLOB);"
	    "INSERT INTO deferred_log VALUES (1, zeroblob(60000))");
	fill_nodes();
	page = find_page_of("deferred_log", "pagetype = 'overflow'");
	database_close(database);
	flip(path, page * PAGES_SIZE - 1000);
	assert_int_equal(database_open(path, NULL, &database, why), SYNOD_OK);
	snprintf(messages, sizeof messages, "%s/messages", directory);
	assert_int_equal(log_open(messages, "test", LOG_LEVEL_INFO), SYNOD_OK);
	damage_log(database_handle(database));
	log_close();
	file = fopen(messages, "r");
	assert_non_null(file);
	assert_true(fread(text, 1, sizeof text - 1, file) > 0);
	fclose(file);
	assert_int_equal(unlink(messages), 0);
	assert_non_null(strstr(text, "the write buffer is damaged"));
	assert_null(strstr(text, "no node is affected"));
}

/* ---- scrubbing ---- */

#define NOON_MS UINT64_C(1800000000000)

static uint64_t wall_ms = NOON_MS;

/* The result of one pass, or of as much of it as found nothing. */
static int
scrub(struct scrub *scrub)
{
	bool wants_commit;
	int error;

	do {
		wall_ms += SCRUB_PAUSE_MS;
		error = scrub_step(scrub, database, wall_ms, true, &wants_commit);
		if (!error && wants_commit)
			assert_int_equal(database_commit(database), SYNOD_OK);
	} while (!error && scrub->begun_ms > 0);
	return error;
}

static void
the_whole_file_is_read_once_a_week(void **state)
{
	struct scrub pass = {0};
	char damage[DAMAGE_TEXT_SIZE];

	(void)state;
	fill_protected();
	assert_int_equal(database_checked_ms(database), 0);
	wall_ms = NOON_MS;
	assert_int_equal(scrub(&pass), SYNOD_OK);
	assert_true(wall_ms > NOON_MS + 10 * SCRUB_PAUSE_MS); /* in pieces */
	assert_int_equal(database_checked_ms(database), wall_ms);

	/* Found by nobody before it is time again, also after a restart. */
	database_close(database);
	flip(path, 300 * PAGES_SIZE + 2000);
	assert_int_equal(database_open(path, NULL, &database, why), SYNOD_OK);
	assert_int_equal(database_checked_ms(database), wall_ms / 60000 * 60000);
	assert_int_equal(scrub(&pass), SYNOD_OK);
	wall_ms += SCRUB_INTERVAL_MS;
	assert_int_equal(scrub(&pass), SYNOD_CORRUPT);
	assert_true(damage_describe(database_handle(database), damage));
	assert_string_equal(damage, "page 301 at offset 1228800 is damaged, in table t");
}

static void
a_request_during_a_pass_adds_exactly_one(void **state)
{
	struct scrub pass = {0};
	bool wants_commit;

	(void)state;
	fill_protected();
	wall_ms = NOON_MS;
	assert_int_equal(scrub_step(&pass, database, wall_ms, true, &wants_commit), SYNOD_OK);
	scrub_request(&pass);
	for (unsigned i = 0; i < 3; i++) {
		assert_int_equal(scrub(&pass), SYNOD_OK);
		assert_int_equal(database_checked_ms(database) == wall_ms, i < 2);
	}
}

static void
after_damage_the_next_pass_comes_a_day_later(void **state)
{
	struct scrub pass = {0};

	(void)state;
	fill_protected();
	flip(path, 300 * PAGES_SIZE + 2000);
	assert_int_equal(scrub(&pass), SYNOD_CORRUPT);
	assert_int_equal(scrub(&pass), SYNOD_OK); /* the rest */
	assert_int_equal(database_checked_ms(database), 0);
	assert_int_equal(scrub(&pass), SYNOD_OK);
	assert_int_equal(pass.position, 0);
	wall_ms += SCRUB_AGAIN_MS;
	assert_int_equal(scrub(&pass), SYNOD_CORRUPT);
}

/* The next checkpoint writes it again: nothing is lost. */
static void
a_page_that_is_newer_in_the_log_is_not_damaged(void **state)
{
	struct scrub pass = {0};

	(void)state;
	fill_protected();
	run("UPDATE t SET data = printf('%.*c', 900, 'z')");
	assert_int_equal(database_commit(database), SYNOD_OK);
	flip(path, 300 * PAGES_SIZE + 2000);
	assert_int_equal(scrub(&pass), SYNOD_OK);
	assert_int_equal(database_checked_ms(database), wall_ms);
}

/* A busy member reads on, but rarely. */
static void
work_goes_first(void **state)
{
	struct scrub pass = {0};
	bool wants_commit;

	(void)state;
	fill_protected();
	wall_ms = NOON_MS;
	for (unsigned i = 0; i < 30; i++, wall_ms += SCRUB_PAUSE_MS)
		assert_int_equal(scrub_step(&pass, database, wall_ms, false, &wants_commit),
		                 SYNOD_OK);
	assert_int_equal(pass.position, 3 * 32);
}

static void
a_clock_that_was_put_back_does_not_end_it(void **state)
{
	struct scrub pass = {0};

	(void)state;
	fill_protected();
	assert_int_equal(scrub(&pass), SYNOD_OK);
	wall_ms = NOON_MS / 2;
	assert_int_equal(scrub(&pass), SYNOD_OK);
	assert_int_equal(database_checked_ms(database), wall_ms);
}

int
main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(a_database_has_checksums_from_when_it_is_told_to),
		TEST(it_gets_them_by_itself_at_feature_level_1),
		TEST(a_large_one_gets_them_at_the_next_start),
		TEST(a_start_that_is_ended_meanwhile_is_followed_by_one_without),
		TEST(without_them_it_is_as_sqlite_alone_makes_it),
		TEST(a_changed_page_is_damage_and_no_data),
		TEST(an_error_of_the_disk_is_named),
		TEST(a_changed_checksum_is_damage_too),
		TEST(a_changed_header_is_found_at_the_start),
		TEST(a_page_in_the_place_of_another_is_damage),
		TEST(a_new_root_page_beyond_the_end_of_the_file_is_no_damage),
		TEST(pages_that_were_cut_off_are_damage),
		TEST(damage_in_the_log_reaches_neither_readers_nor_the_database),
		TEST(a_log_that_lost_frames_after_a_checkpoint_is_damage),
		TEST(a_log_that_lost_frames_before_a_checkpoint_is_shorter),
		TEST(a_torn_transaction_that_was_never_committed_is_not_damage),
		TEST(the_applied_slot_tells_a_torn_commit_from_lost_frames),
		TEST(a_log_whose_frames_were_never_finished_is_damage),
		TEST(a_commit_that_failed_is_no_damage),
		TEST(a_commit_is_written_in_a_few_large_pieces),
		TEST(a_transaction_reads_what_it_has_written_to_the_log),
		TEST(a_commit_without_room_fails_and_changes_nothing),
		TEST(the_nodes_that_have_suffered_are_named),
		TEST(damage_to_deferred_rows_is_not_called_harmless),
		TEST(the_whole_file_is_read_once_a_week),
		TEST(a_request_during_a_pass_adds_exactly_one),
		TEST(after_damage_the_next_pass_comes_a_day_later),
		TEST(a_page_that_is_newer_in_the_log_is_not_damaged),
		TEST(work_goes_first),
		TEST(a_clock_that_was_put_back_does_not_end_it),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
