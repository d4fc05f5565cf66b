/* SQLite's page cache: its size, and its keys. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "server/storage/database/database.h"
#include "server/storage/sqlite_setup.h"
#include "shared/base/error.h"

/* A row takes one page. */
#define INSERT_ROWS(count)                                                                         \
	"WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < " #count         \
	") INSERT INTO t(rowid, x) SELECT i * 7919 % 100003, zeroblob(3000) FROM n"

static char directory[] = "/tmp/synod-page-cache-XXXXXX";
static char path[sizeof directory + 8];
static struct database *database;
static sqlite3_pcache_methods2 real_cache;
static unsigned lowest_key = UINT32_MAX, highest_key;

static void
note_rekey(sqlite3_pcache *cache, sqlite3_pcache_page *entry, unsigned from, unsigned to)
{
	lowest_key = to < lowest_key ? to : lowest_key;
	highest_key = to > highest_key ? to : highest_key;
	real_cache.xRekey(cache, entry, from, to);
}

static void
run(const char *sql)
{
	assert_int_equal(sqlite3_exec(database_handle(database), sql, NULL, NULL, NULL), SQLITE_OK);
}

static int
set_up(void **state)
{
	char why[256];

	(void)state;
	assert_int_equal(database_open(path, NULL, &database, why), SYNOD_OK);
	run("CREATE TABLE t(x)");
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	database_close(database);
	return unlink(path);
}

static int
misses_of_second_scan(void)
{
	int misses = 0, highest;

	for (unsigned i = 0; i < 2; i++) {
		run("SELECT sum(length(x)) FROM t");
		sqlite3_db_status(database_handle(database), SQLITE_DBSTATUS_CACHE_MISS, &misses,
		                  &highest, 1);
	}
	return misses;
}

static void
the_cache_grows_and_shrinks(void **state)
{
	(void)state;
	run(INSERT_ROWS(6000));
	assert_int_equal(database_commit(database), SYNOD_OK);
	database_size_cache(database, 31 << 20);
	assert_true(misses_of_second_scan() > 1000);
	database_size_cache(database, 32 << 20);
	assert_int_equal(misses_of_second_scan(), 0);
	database_size_cache(database, 0);
	assert_true(misses_of_second_scan() > 1000);
}

static void
no_key_is_far_beyond_the_end_of_the_file(void **state)
{
	(void)state;
	highest_key = 0;
	run(INSERT_ROWS(500));
	assert_int_equal(lowest_key, 1); /* otherwise this SQLite no longer needs the mapping */
	assert_in_range(highest_key, 2, database_pages(database) + 1);
}

static int
assert_ok(void *context, int count, char **values, char **names)
{
	(void)context;
	(void)count;
	(void)names;
	assert_string_equal(values[0], "ok");
	return 0;
}

static void
a_file_that_shrinks_and_grows_stays_intact(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 3; i++) {
		run("DELETE FROM t; PRAGMA incremental_vacuum");
		assert_int_equal(database_commit(database), SYNOD_OK);
		run("SAVEPOINT s;" INSERT_ROWS(300) "; ROLLBACK TO s; RELEASE s;" INSERT_ROWS(200));
		assert_int_equal(database_commit(database), SYNOD_OK);
	}
	assert_int_equal(sqlite3_exec(database_handle(database), "PRAGMA integrity_check",
	                              assert_ok, NULL, NULL),
	                 SQLITE_OK);
}

int
main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(the_cache_grows_and_shrinks),
		TEST(no_key_is_far_beyond_the_end_of_the_file),
		TEST(a_file_that_shrinks_and_grows_stays_intact),
	};
	sqlite3_pcache_methods2 cache;
	int failures;

	sqlite3_config(SQLITE_CONFIG_GETPCACHE2, &real_cache);
	cache = real_cache;
	cache.xRekey = note_rekey;
	sqlite3_config(SQLITE_CONFIG_PCACHE2, &cache);
	sqlite_setup();
	if (mkdtemp(directory) == NULL)
		return 1;
	snprintf(path, sizeof path, "%s/test.db", directory);
	failures = cmocka_run_group_tests(tests, NULL, NULL);
	rmdir(directory);
	return failures;
}
