/* When the log of the database is copied, and how long it can become. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "server/executor/copying.h"
#include "server/storage/database/copy.h"
#include "shared/base/error.h"

#define LOG_PAGES    64
#define COMMIT_PAGES 48 /* more than a commit below writes */

static char directory[64];
static char path[80];
static char why[256];
static struct database *database;
static struct copying copying;
static uint64_t slot;

static uint64_t
now_us(struct clock *clock)
{
	struct timespec time;

	(void)clock;
	clock_gettime(CLOCK_MONOTONIC, &time);
	return (uint64_t)time.tv_sec * 1000000 + (uint64_t)time.tv_nsec / 1000;
}

static const struct clock_ops clock_ops = {now_us, now_us, NULL, now_us};
static struct clock real_clock = {&clock_ops};

static void
on_done(void *context)
{
	(void)context;
}

static void
run(const char *sql)
{
	char *message = NULL;

	if (sqlite3_exec(database_handle(database), sql, NULL, NULL, &message) != SQLITE_OK)
		fail_msg("%s: %s", sql, message);
}

static void
open_all(const char *vfs, enum actor_mode mode)
{
	assert_int_equal(database_open(path, vfs, &database, why), SYNOD_OK);
	copying = (struct copying){.clock = &real_clock, .log_pages = LOG_PAGES};
	copying_open(&copying, database, mode, on_done, NULL);
	assert_non_null(copying.checkpointer);
	run("CREATE TABLE IF NOT EXISTS t(id INTEGER PRIMARY KEY, data)");
}

static int
set_up(void **state)
{
	(void)state;
	strcpy(directory, "/tmp/synod-copying-XXXXXX");
	if (!mkdtemp(directory))
		return -1;
	snprintf(path, sizeof path, "%s/namespace.db", directory);
	slot = 0;
	open_all(NULL, ACTOR_MANUAL);
	return 0;
}

static void
close_all(void)
{
	copying_close(&copying);
	database_close(database);
	database = NULL;
}

static int
tear_down(void **state)
{
	(void)state;
	close_all();
	unlink(path);
	return rmdir(directory); /* nothing else was left there */
}

/* Some ten pages. */
static void
write_rows(void)
{
	run("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 10)"
	    " REPLACE INTO t SELECT abs(random()) % 100, randomblob(3000) FROM n");
}

static void
commit(void)
{
	assert_int_equal(database_commit(database), SYNOD_OK);
	assert_int_equal(copying_on_commit(&copying, ++slot), SYNOD_OK);
}

static void
copy(void)
{
	checkpointer_run(copying.checkpointer);
	assert_int_equal(copying_tick(&copying), SYNOD_OK);
}

static void
the_log_begins_anew_beside_the_work(void **state)
{
	unsigned times = 0;

	(void)state;
	for (unsigned i = 0; i < 200; i++) {
		uint64_t before = database_log(database).pages;

		write_rows();
		commit();
		times += database_log(database).pages < before;
		assert_true(database_log(database).pages <= LOG_PAGES + COMMIT_PAGES);
		copy();
	}
	assert_true(times > 10);
	close_all();
	open_all(NULL, ACTOR_MANUAL);
	run("INSERT INTO t SELECT 1000, count(*) FROM pragma_integrity_check"
	    " WHERE integrity_check = 'ok'");
}

/* Rows are written while it copies, every time. */
static void
the_log_has_a_bound_though_its_moment_never_comes(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 200; i++) {
		write_rows();
		commit();
		assert_true(database_log(database).pages <= 2 * LOG_PAGES + COMMIT_PAGES);
		write_rows();
		copy();
	}
}

static void
only_what_was_copied_is_settled(void **state)
{
	(void)state;
	write_rows();
	commit();
	database_want_checkpoint(database);
	write_rows();
	commit(); /* slot 2 */
	assert_true(copying.settled < 2);
	write_rows();
	commit();
	copy();
	assert_int_equal(copying.settled, 2);
}

static void
nothing_is_written_to_a_file_that_somebody_copies(void **state)
{
	struct copy held;

	(void)state;
	write_rows();
	database_want_checkpoint(database);
	commit();
	assert_true(copying_is_copying(&copying));
	assert_true(copying_pause(&copying));
	assert_int_equal(copy_begin(&held, database), SYNOD_OK);
	for (unsigned i = 0; i < 20; i++) {
		write_rows();
		commit();
		assert_false(copying_is_copying(&copying));
	}
	assert_int_equal(held.era, database_era(database));
	copy_end(&held);
	write_rows();
	commit();
	assert_int_not_equal(held.era, database_era(database));
}

/* ---- other processes ---- */

/* SQLite's locks: https://www.sqlite.org/src/file/src/os.h */
#define SHARED_FIRST 0x40000002
#define SHARED_SIZE  510

static void
no_other_process_may_read(void **state)
{
	char name[96];
	int status;

	(void)state;
	write_rows();
	commit();
	snprintf(name, sizeof name, "%s-shm", path);
	assert_int_not_equal(access(name, F_OK), 0);
	pid_t child = fork();
	if (child == 0) {
		struct flock lock = {F_RDLCK, SEEK_SET, SHARED_FIRST, SHARED_SIZE, 0};
		int file = open(path, O_RDONLY);

		_exit(fcntl(file, F_GETLK, &lock) == 0 && lock.l_type == F_WRLCK ? 0 : 1);
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_int_equal(status, 0);
}

/* ---- a disk that is watched ---- */

static sqlite3_vfs watched_disk;
static sqlite3_io_methods watched_methods;
static const sqlite3_io_methods *real_methods;
static pthread_mutex_t stuck = PTHREAD_MUTEX_INITIALIZER; /* held: the disk does not answer */
static unsigned unsynced_count; /* writes to the main file since it was synced */
static void (*on_write)(void);

static int
sync_watched(sqlite3_file *file, int flags)
{
	pthread_mutex_lock(&stuck);
	pthread_mutex_unlock(&stuck);
	unsynced_count = 0;
	return real_methods->xSync(file, flags);
}

static int
write_watched(sqlite3_file *file, const void *bytes, int size, sqlite3_int64 offset)
{
	unsynced_count++;
	if (on_write)
		on_write();
	return real_methods->xWrite(file, bytes, size, offset);
}

static int
open_watched(sqlite3_vfs *vfs, const char *name, sqlite3_file *file, int flags, int *result)
{
	int code = sqlite3_vfs_find("unix")->xOpen(vfs, name, file, flags, result);

	if (code != SQLITE_OK || (flags & SQLITE_OPEN_MAIN_DB) == 0)
		return code;
	real_methods = file->pMethods;
	watched_methods = *real_methods;
	watched_methods.xSync = sync_watched;
	watched_methods.xWrite = write_watched;
	file->pMethods = &watched_methods;
	return SQLITE_OK;
}

static void
open_on_watched_disk(enum actor_mode mode)
{
	close_all();
	sqlite3_vfs_unregister(&watched_disk); /* it holds a link of SQLite's list */
	watched_disk = *sqlite3_vfs_find("unix");
	watched_disk.zName = "watched-disk";
	watched_disk.xOpen = open_watched;
	assert_int_equal(sqlite3_vfs_register(&watched_disk, 0), SQLITE_OK);
	open_all("watched-disk", mode);
}

static void
commit_once(void)
{
	on_write = NULL;
	write_rows();
	assert_int_equal(database_commit(database), SQLITE_OK);
}

/* Where somebody commits during a pass SQLite leaves the sync to the next one. */
static void
what_is_copied_beside_a_commit_is_synced(void **state)
{
	(void)state;
	open_on_watched_disk(ACTOR_MANUAL);
	write_rows();
	database_want_checkpoint(database);
	commit();
	on_write = commit_once;
	copy();
	assert_null(on_write);
	assert_int_equal(copying.settled, 1);
	assert_int_equal(unsynced_count, 0);
}

static void
a_disk_that_does_not_answer_stops_nobody_for_ever(void **state)
{
	(void)state;
	open_on_watched_disk(ACTOR_THREAD);
	pthread_mutex_lock(&stuck);
	uint64_t start_us = now_us(NULL);
	for (unsigned i = 0; i < 40; i++) {
		write_rows();
		commit();
	}
	/* If each of them waited it would be twice as long. */
	assert_true(now_us(NULL) - start_us < 20 * COPYING_WAIT_MAX_MS * UINT64_C(1000));
	assert_true(database_log(database).pages > 3 * LOG_PAGES);
	pthread_mutex_unlock(&stuck);
	/* Twice, or more often where the copying thread stands still for longer than a commit
	 * waits. */
	for (unsigned i = 0; i < 100 && database_log(database).pages > COMMIT_PAGES; i++) {
		while (copying_is_copying(&copying))
			sched_yield();
		write_rows();
		commit();
	}
	assert_true(database_log(database).pages <= COMMIT_PAGES);
}

static void
commits_share_one_time_limit_for_a_hung_checkpoint(void **state)
{
	(void)state;
	open_on_watched_disk(ACTOR_THREAD);
	pthread_mutex_lock(&stuck);
	for (unsigned i = 0; i < 40 && database_log(database).pages <= 3 * LOG_PAGES; i++) {
		write_rows();
		commit();
	}
	pthread_mutex_unlock(&stuck);
	assert_int_equal(copying.waited_ms, COPYING_WAIT_MAX_MS);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(the_log_begins_anew_beside_the_work, set_up,
	                                        tear_down),
		cmocka_unit_test_setup_teardown(the_log_has_a_bound_though_its_moment_never_comes,
	                                        set_up, tear_down),
		cmocka_unit_test_setup_teardown(only_what_was_copied_is_settled, set_up, tear_down),
		cmocka_unit_test_setup_teardown(nothing_is_written_to_a_file_that_somebody_copies,
	                                        set_up, tear_down),
		cmocka_unit_test_setup_teardown(no_other_process_may_read, set_up, tear_down),
		cmocka_unit_test_setup_teardown(what_is_copied_beside_a_commit_is_synced, set_up,
	                                        tear_down),
		cmocka_unit_test_setup_teardown(a_disk_that_does_not_answer_stops_nobody_for_ever,
	                                        set_up, tear_down),
		cmocka_unit_test_setup_teardown(commits_share_one_time_limit_for_a_hung_checkpoint,
	                                        set_up, tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
