/* The SQLite database: commits, checkpoints, and what is refused. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/storage/database/database.h"
#include "shared/base/error.h"

static char directory[64];
static char path[80];
static char why[256];
static struct database *database;

static int
set_up(void **state)
{
	(void)state;
	strcpy(directory, "/tmp/synod-database-XXXXXX");
	if (!mkdtemp(directory))
		return -1;
	snprintf(path, sizeof path, "%s/namespace.db", directory);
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

static int64_t
number(const char *sql)
{
	sqlite3_stmt *statement;

	assert_int_equal(sqlite3_prepare_v2(database_handle(database), sql, -1, &statement, NULL),
	                 SQLITE_OK);
	assert_int_equal(sqlite3_step(statement), SQLITE_ROW);
	int64_t result = sqlite3_column_int64(statement, 0);
	sqlite3_finalize(statement);
	return result;
}

static void
reopen(void)
{
	database_close(database);
	assert_int_equal(database_open(path, NULL, &database, why), SYNOD_OK);
}

static void
a_transaction_is_always_open(void **state)
{
	(void)state;
	assert_false(sqlite3_get_autocommit(database_handle(database)));
	assert_int_equal(database_commit(database), SYNOD_OK);
	assert_false(sqlite3_get_autocommit(database_handle(database)));
}

static void
keeps_what_was_committed_and_nothing_else(void **state)
{
	(void)state;
	run("CREATE TABLE t(x); INSERT INTO t VALUES(1)");
	assert_int_equal(database_commit(database), SYNOD_OK);
	run("INSERT INTO t VALUES(2)");
	reopen();
	assert_int_equal(number("SELECT count(*) FROM t"), 1);
}

static void
survives_the_death_of_the_process(void **state)
{
	int status;

	(void)state;
	database_close(database);
	database = NULL;
	pid_t child = fork();
	if (child == 0) {
		if (database_open(path, NULL, &database, why) != SYNOD_OK)
			_exit(1);
		sqlite3_exec(database_handle(database), "CREATE TABLE t(x)", NULL, NULL, NULL);
		if (database_commit(database) != SYNOD_OK)
			_exit(2);
		sqlite3_exec(database_handle(database), "INSERT INTO t VALUES(1)", NULL, NULL,
		             NULL);
		_exit(0);
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_int_equal(status, 0);
	assert_int_equal(database_open(path, NULL, &database, why), SYNOD_OK);
	assert_int_equal(number("SELECT count(*) FROM t"), 0);
}

static void
is_set_up_as_the_header_says(void **state)
{
	(void)state;
	assert_int_equal(number("PRAGMA synchronous"), 1);
	assert_int_equal(number("PRAGMA wal_autocheckpoint"), 0);
	assert_int_equal(number("PRAGMA page_size"), 4096);
	assert_int_equal(number("PRAGMA mmap_size"), 0);
	assert_int_equal(number("PRAGMA cell_size_check"), 1);
	assert_int_equal(number("PRAGMA trusted_schema"), 0);
	assert_int_equal(number("SELECT locking_mode = 'normal' FROM pragma_locking_mode"), 1);
	assert_int_equal(number("SELECT journal_mode = 'wal' FROM pragma_journal_mode"), 1);
	/* Defensive: the schema cannot be written. */
	run("CREATE TABLE t(x)");
	assert_int_not_equal(sqlite3_exec(database_handle(database),
	                                  "PRAGMA writable_schema=ON; DELETE FROM sqlite_schema",
	                                  NULL, NULL, NULL),
	                     SQLITE_OK);
}

static off_t
wal_size(void)
{
	struct stat status;
	char name[96];

	snprintf(name, sizeof name, "%s-wal", path);
	assert_int_equal(stat(name, &status), 0);
	return status.st_size;
}

static void
the_log_does_not_grow_without_bound(void **state)
{
	(void)state;
	run("CREATE TABLE t(x INTEGER PRIMARY KEY, y)");
	/* 80 commits of 4 MiB each: 320 MiB through a log of about 64. */
	for (unsigned i = 0; i < 80; i++) {
		run("DELETE FROM t");
		run("WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM c WHERE i<1000) "
		    "INSERT INTO t SELECT i, zeroblob(4000) FROM c");
		assert_int_equal(database_commit(database), SYNOD_OK);
	}
	assert_true(wal_size() < (off_t)(90 << 20));
	assert_true(database_bytes(database) > 4000000);
	assert_int_equal(number("SELECT count(*) FROM t"), 1000);
}

static void
a_second_user_is_refused(void **state)
{
	struct database *second = NULL;

	(void)state;
	run("CREATE TABLE t(x)");
	assert_int_equal(database_open(path, NULL, &second, why), SYNOD_LOCKED);
	assert_null(second);
	assert_non_null(strstr(why, "Another process"));
}

static void
a_file_that_is_no_database_is_refused(void **state)
{
	(void)state;
	run("CREATE TABLE t(x)");
	database_close(database);
	database = NULL;
	FILE *file = fopen(path, "w");
	for (unsigned i = 0; i < 1000; i++)
		fputs("not a database\n", file);
	fclose(file);
	assert_int_equal(database_open(path, NULL, &database, why), SYNOD_CORRUPT);
	assert_null(database);
	assert_non_null(strstr(why, path));
	assert_non_null(strstr(why, "not a database"));
}

static void
a_directory_that_does_not_exist_is_an_error(void **state)
{
	struct database *none = NULL;

	(void)state;
	assert_int_equal(database_open("/nonexistent/namespace.db", NULL, &none, why), SYNOD_IO);
	assert_non_null(strstr(why, "/nonexistent/namespace.db"));
}

static void
only_the_file_itself_must_not_be_a_link(void **state)
{
	char link[96], through[128];

	(void)state;
	snprintf(link, sizeof link, "%s-link", directory);
	snprintf(through, sizeof through, "%s/namespace.db", link);
	assert_int_equal(symlink(directory, link), 0);
	database_close(database);
	assert_int_equal(database_open(through, NULL, &database, why), SYNOD_OK);
	run("CREATE TABLE t(x)");
	assert_int_equal(database_commit(database), SYNOD_OK);
	reopen();
	assert_int_equal(number("SELECT count(*) FROM t"), 0);
	unlink(link);

	assert_int_equal(symlink(path, link), 0);
	struct database *none = NULL;
	assert_int_equal(database_open(link, NULL, &none, why), SYNOD_IO);
	assert_non_null(strstr(why, "is a link"));
	unlink(link);
}

static void
fill(unsigned rows)
{
	char sql[160];

	snprintf(sql, sizeof sql,
	         "INSERT INTO large WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i + 1 "
	         "FROM n WHERE i < %u) SELECT i, zeroblob(4000) FROM n",
	         rows);
	run(sql);
	assert_int_equal(database_commit(database), SYNOD_OK);
}

/* What is deleted is written over before the file grows, and comes back when it was most of it. */
static void
free_pages_are_used_again_or_given_back(void **state)
{
	uint64_t largest;

	(void)state;
	assert_int_equal(database_protect(database), SYNOD_OK);
	run("CREATE TABLE large (id INTEGER PRIMARY KEY, bytes BLOB)");
	fill(12000);
	largest = database_pages(database);
	for (unsigned i = 0; i < 3; i++) {
		run("DELETE FROM large WHERE id > 7000");
		assert_int_equal(database_commit(database), SYNOD_OK);
		assert_false(database_is_shrinking(database));
		run("DELETE FROM large");
		fill(12000);
		assert_true(database_pages(database) <= largest + 1);
	}
	run("DELETE FROM large WHERE id % 10 != 0");
	uint64_t free = number("PRAGMA freelist_count");
	assert_int_equal(database_commit(database), SYNOD_OK);
	/* SQLite looks at as many free pages for each that goes, and everybody waits meanwhile. */
	assert_true((free - number("PRAGMA freelist_count")) * free <= 256 * 4096);
	unsigned steps = 0;
	for (; database_is_shrinking(database); steps++)
		assert_int_equal(database_commit(database), SYNOD_OK);
	assert_in_range(steps, 10, 100);
	assert_true(database_pages(database) < largest / 2);
	assert_int_equal(number("SELECT count(*) FROM large"), 1200);
	assert_int_equal(number("SELECT integrity_check = 'ok' FROM pragma_integrity_check"), 1);
	database_want_checkpoint(database);
	assert_int_equal(database_commit(database), SYNOD_OK);
	struct stat status;
	assert_int_equal(stat(path, &status), 0);
	assert_true((uint64_t)status.st_size < largest * 4096 / 2);
}

/* Who has deleted something there waits for room: nothing is kept for later. */
static void
all_free_pages_are_given_back_where_the_disk_is_nearly_full(void **state)
{
	struct stat status;
	uint64_t largest;

	(void)state;
	assert_int_equal(database_protect(database), SYNOD_OK);
	run("CREATE TABLE large (id INTEGER PRIMARY KEY, bytes BLOB)");
	fill(6000);
	largest = database_pages(database);
	run("DELETE FROM large WHERE id % 6 = 0");
	assert_int_equal(database_commit(database), SYNOD_OK);
	assert_false(database_is_shrinking(database));

	database_save_room(database, true);
	assert_true(database_is_shrinking(database));
	while (database_is_shrinking(database))
		assert_int_equal(database_commit(database), SYNOD_OK);
	assert_int_equal(stat(path, &status), 0);
	assert_true((uint64_t)status.st_size < (largest - 700) * 4096);
	assert_int_equal(number("SELECT count(*) FROM large"), 5000);

	/* For good: it does not begin again with every look. */
	database_save_room(database, true);
	assert_false(database_is_shrinking(database));
}

/* Writes are refused until the file is shorter, so that must not wait for the last step. */
static void
nearly_full_disk_gets_space_back_with_the_first_commit(void **state)
{
	struct stat status;

	(void)state;
	assert_int_equal(database_protect(database), SYNOD_OK);
	run("CREATE TABLE large (id INTEGER PRIMARY KEY, bytes BLOB)");
	database_want_checkpoint(database);
	fill(12000);
	uint64_t largest = database_pages(database);
	run("DELETE FROM large");
	database_save_room(database, true);
	assert_int_equal(database_commit(database), SYNOD_OK);
	assert_int_equal(stat(path, &status), 0);
	assert_true((uint64_t)status.st_size < (largest - 2000) * 4096);

	/* The large steps go on when writes are admitted again. */
	database_save_room(database, false);
	assert_int_equal(database_commit(database), SYNOD_OK);
	assert_int_equal(stat(path, &status), 0);
	assert_true((uint64_t)status.st_size < (largest - 4000) * 4096);
}

static sqlite3_io_methods full_disk_methods;
static int (*real_file_control)(sqlite3_file *file, int op, void *argument);
static uint64_t disk_free_bytes;

static int
control_on_full_disk(sqlite3_file *file, int op, void *argument)
{
	if (op != DATABASE_FREE_BYTES)
		return real_file_control(file, op, argument);
	*(uint64_t *)argument = disk_free_bytes;
	return SQLITE_OK;
}

/* Otherwise a delete could never free anything there. */
static void
full_disk_commits_into_the_unused_part_of_the_log(void **state)
{
	sqlite3_file *file;

	(void)state;
	sqlite3_file_control(database_handle(database), "main", SQLITE_FCNTL_FILE_POINTER, &file);
	full_disk_methods = *file->pMethods;
	real_file_control = full_disk_methods.xFileControl;
	full_disk_methods.xFileControl = control_on_full_disk;
	file->pMethods = &full_disk_methods;

	run("CREATE TABLE large (id INTEGER PRIMARY KEY, bytes BLOB)");
	assert_int_equal(database_commit(database), SYNOD_NO_SPACE);
	disk_free_bytes = UINT32_MAX;
	database_want_checkpoint(database);
	fill(8000);
	run("DELETE FROM large WHERE id = 1"); /* resets the log */
	assert_int_equal(database_commit(database), SYNOD_OK);
	disk_free_bytes = 0;
	run("DELETE FROM large");
	assert_int_equal(database_commit(database), SYNOD_OK);
}

/* Otherwise the journal could take that space, and no checkpoint would ever free either. */
static void
a_commit_allocates_the_space_for_its_checkpoint(void **state)
{
	struct stat status;

	(void)state;
	run("CREATE TABLE large (id INTEGER PRIMARY KEY, bytes BLOB)");
	fill(1000);
	assert_false(database_is_settled(database));
	assert_int_equal(stat(path, &status), 0);
	assert_true((uint64_t)status.st_size < database_pages(database) * 4096);
	assert_true((uint64_t)status.st_blocks * 512 >= database_pages(database) * 4096);
}

int
main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(a_transaction_is_always_open),
		TEST(nearly_full_disk_gets_space_back_with_the_first_commit),
		TEST(full_disk_commits_into_the_unused_part_of_the_log),
		TEST(a_commit_allocates_the_space_for_its_checkpoint),
		TEST(keeps_what_was_committed_and_nothing_else),
		TEST(survives_the_death_of_the_process),
		TEST(is_set_up_as_the_header_says),
		TEST(the_log_does_not_grow_without_bound),
		TEST(free_pages_are_used_again_or_given_back),
		TEST(all_free_pages_are_given_back_where_the_disk_is_nearly_full),
		TEST(a_second_user_is_refused),
		TEST(a_file_that_is_no_database_is_refused),
		TEST(a_directory_that_does_not_exist_is_an_error),
		TEST(only_the_file_itself_must_not_be_a_link),
	};
#undef TEST

	alarm(280);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
