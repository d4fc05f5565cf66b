/* Snapshots as files: received, checked, and put in the place of the database at any crash. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <xxhash.h>

#include "server/storage/backup/snapshot.h"
#include "server/storage/database/database.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "tests/support/disk_memory.h"

static char directory[64];

static int
set_up(void **state)
{
	(void)state;
	snprintf(directory, sizeof directory, "/tmp/synod-snapshot-XXXXXX");
	return mkdtemp(directory) ? 0 : -1;
}

static int
tear_down(void **state)
{
	static const char *const names[] = {"snapshot.part", "snapshot.db", "namespace.db",
	                                    "namespace.db-wal", "namespace.db.damaged"};
	char path[128];

	(void)state;
	for (unsigned i = 0; i < sizeof names / sizeof *names; i++) {
		snprintf(path, sizeof path, "%s/%s", directory, names[i]);
		unlink(path);
	}
	return rmdir(directory);
}

/* ---- a database to be checked ---- */

static const uint8_t disk_of_member_2[DISK_ID_SIZE] = "the disk of two";

static void
apply(struct namespace *namespace, const struct command *command)
{
	struct buffer value = BUFFER_EMPTY, result = BUFFER_EMPTY;
	struct applied applied;

	command_encode(&value, command);
	assert_int_equal(namespace_apply(namespace, namespace_applied(namespace) + 1,
	                                 buffer_slice(&value), &applied, &result),
	                 SYNOD_OK);
	assert_int_equal(applied.error, SYNOD_OK);
	buffer_fini(&value);
	buffer_fini(&result);
}

/* A member's database with three slots, as a copy of it comes: without a log. */
static void
make_part(void)
{
	const struct command member = {
		.type = COMMAND_MEMBER,
		.member = 2,
		.name = slice_of("b"),
		.peer_address = slice_of("b:1"),
		.client_address = slice_of("b:2"),
		.disk_id = {disk_of_member_2, DISK_ID_SIZE},
	};
	const struct command level = level_command(LEVEL_NEWEST);
	struct namespace *namespace;
	struct database *database;
	char path[128], why[512];

	snprintf(path, sizeof path, "%s/snapshot.part", directory);
	assert_int_equal(database_open(path, NULL, &database, why), SYNOD_OK);
	assert_int_equal(namespace_open(&namespace, database_handle(database), NULL, why),
	                 SYNOD_OK);
	apply(namespace, &member);
	apply(namespace, &level);
	assert_int_equal(namespace_skip(namespace, 3), SYNOD_OK);
	assert_int_equal(namespace_write_back(namespace), SYNOD_OK);
	assert_int_equal(database_commit(database), SYNOD_OK);
	namespace_close(namespace);
	assert_int_equal(sqlite3_exec(database_handle(database),
	                              "COMMIT; PRAGMA journal_mode=DELETE", NULL, NULL, NULL),
	                 SQLITE_OK);
	database_close(database);
}

static struct identity
identity_of_an_ensemble(void)
{
	struct identity identity = {.self = 1, .member_count = 2};

	identity.members[0].id = 1;
	identity.members[1].id = 2;
	identity.members[1].has_disk_id = true;
	memcpy(identity.members[1].disk_id, disk_of_member_2, DISK_ID_SIZE);
	return identity;
}

static void
a_part_that_is_whole_tells_its_slot(void **state)
{
	struct identity identity = identity_of_an_ensemble();
	struct snapshot_facts facts;
	char why[SNAPSHOT_WHY_SIZE];

	(void)state;
	make_part();
	assert_int_equal(snapshot_check(directory, NULL, &identity, &facts, why), SYNOD_OK);
	assert_int_equal(facts.applied, 3);
}

static void
the_database_of_another_ensemble_is_refused(void **state)
{
	struct identity identity = identity_of_an_ensemble();
	struct snapshot_facts facts;
	char why[SNAPSHOT_WHY_SIZE];

	(void)state;
	make_part();
	identity.members[1].disk_id[0] ^= 1;
	assert_int_equal(snapshot_check(directory, NULL, &identity, &facts, why),
	                 SYNOD_WRONG_CLUSTER);
	assert_string_equal(why, "the database belongs to another ensemble");
}

/* Pages keep valid checksums, so only the state hash can reveal the change. */
static void
change_part(const char *sql)
{
	char path[128], why[512];
	struct database *database;
	sqlite3 *db;

	snprintf(path, sizeof path, "%s/snapshot.part", directory);
	assert_int_equal(database_open(path, NULL, &database, why), SYNOD_OK);
	db = database_handle(database);
	assert_int_equal(sqlite3_exec(db, sql, NULL, NULL, NULL), SQLITE_OK);
	assert_int_equal(sqlite3_exec(db, "COMMIT; PRAGMA journal_mode=DELETE", NULL, NULL, NULL),
	                 SQLITE_OK);
	database_close(database);
}

static void
a_part_that_was_altered_is_refused(void **state)
{
	struct identity identity = identity_of_an_ensemble();
	struct snapshot_facts facts;
	char why[SNAPSHOT_WHY_SIZE];

	(void)state;
	make_part();
	change_part("UPDATE member SET name='x' WHERE id=2");
	assert_int_equal(snapshot_check(directory, NULL, &identity, &facts, why), SYNOD_CORRUPT);
	assert_string_equal(why, "its rows do not match its state hash");
}

static void
a_part_that_was_cut_short_is_refused(void **state)
{
	struct identity identity = identity_of_an_ensemble();
	struct snapshot_facts facts;
	char why[SNAPSHOT_WHY_SIZE], path[128];
	struct stat status;

	(void)state;
	make_part();
	snprintf(path, sizeof path, "%s/snapshot.part", directory);
	assert_int_equal(stat(path, &status), 0);
	for (off_t size = status.st_size - 4096; size > 0; size -= 4096) {
		assert_int_equal(truncate(path, size), 0);
		assert_int_equal(snapshot_check(directory, NULL, &identity, &facts, why),
		                 SYNOD_CORRUPT);
		assert_true(why[0] != '\0');
	}
}

/* ---- receiving and installing ---- */

static struct slice
text(const char *words)
{
	return (struct slice){(const uint8_t *)words, strlen(words)};
}

static void
what_was_there_has_its_digest(void **state)
{
	struct disk *disk = memory_disk_new(1);
	struct snapshot *snapshot;

	(void)state;
	disk->ops->make_directory(disk, "/d");
	memory_disk_put(disk, "/d/snapshot.part", text("twelve bytes"));
	assert_int_equal(snapshot_open(disk, "/d", &snapshot), SYNOD_OK);
	assert_int_equal(snapshot_digest(snapshot, 0, 6), XXH3_64bits("twelve", 6));
	assert_int_equal(snapshot_digest(snapshot, 7, 100), XXH3_64bits("bytes", 5));
	assert_int_equal(snapshot_digest(snapshot, 12, 6), 0);
	assert_int_equal(snapshot_missing(snapshot, 20), 8);
	assert_int_equal(snapshot_missing(snapshot, 5), 0);
	assert_int_equal(snapshot_write(snapshot, 7, text("hours!")), SYNOD_OK);
	assert_int_equal(snapshot_complete(snapshot, 12), SYNOD_OK);
	snapshot_close(snapshot);
	assert_memory_equal(memory_disk_content(disk, "/d/snapshot.part").bytes, "twelve hours",
	                    12);
	memory_disk_free(disk);
}

static void
what_is_announced_is_found_until_it_is_decided_on(void **state)
{
	const struct snapshot_facts facts = {.applied = 70, .promised = {1, 20, 3}, .level = 1};
	struct disk *disk = memory_disk_new(1);
	struct snapshot_facts found;
	bool is_new;

	(void)state;
	disk->ops->make_directory(disk, "/d");
	memory_disk_put(disk, "/d/namespace.db", text("old"));
	memory_disk_put(disk, "/d/snapshot.part", text("new"));
	assert_int_equal(snapshot_announced(disk, "/d", &found), SYNOD_OK);
	assert_int_equal(found.applied, 0);
	assert_int_equal(snapshot_announce(disk, "/d", &facts), SYNOD_OK);
	assert_int_equal(snapshot_install(disk, "/d", &is_new), SYNOD_OK);
	assert_false(is_new); /* the journal is to follow first */
	assert_int_equal(snapshot_announced(disk, "/d", &found), SYNOD_OK);
	assert_int_equal(found.applied, 70);
	assert_true(ballot_equal(found.promised, facts.promised));
	assert_int_equal(found.level, 1);
	assert_int_equal(snapshot_decide(disk, "/d"), SYNOD_OK);
	assert_int_equal(snapshot_announced(disk, "/d", &found), SYNOD_OK);
	assert_int_equal(found.applied, 0);
	assert_int_equal(snapshot_install(disk, "/d", &is_new), SYNOD_OK);
	assert_true(slice_equal(memory_disk_content(disk, "/d/namespace.db"), text("new")));
	memory_disk_free(disk);
}

static void
what_is_not_needed_any_more_is_removed(void **state)
{
	const struct snapshot_facts facts = {.applied = 70, .promised = {1, 20, 3}, .level = 1};
	struct disk *disk = memory_disk_new(1);
	struct snapshot_facts found;

	(void)state;
	disk->ops->make_directory(disk, "/d");
	assert_int_equal(snapshot_withdraw(disk, "/d"), SYNOD_OK);
	memory_disk_put(disk, "/d/snapshot.part", text("new"));
	assert_int_equal(snapshot_announce(disk, "/d", &facts), SYNOD_OK);
	assert_int_equal(snapshot_withdraw(disk, "/d"), SYNOD_OK);
	assert_int_equal(snapshot_announced(disk, "/d", &found), SYNOD_OK);
	assert_int_equal(found.applied, 0);
	memory_disk_put(disk, "/d/snapshot.part", text("new"));
	assert_int_equal(snapshot_withdraw(disk, "/d"), SYNOD_OK);
	assert_null(memory_disk_content(disk, "/d/snapshot.part").bytes);
	memory_disk_free(disk);
}

static void
receive(struct disk *disk, const char *content)
{
	struct snapshot *snapshot;

	assert_int_equal(snapshot_open(disk, "/d", &snapshot), SYNOD_OK);
	assert_int_equal(snapshot_write(snapshot, 0, text(content)), SYNOD_OK);
	assert_int_equal(snapshot_complete(snapshot, strlen(content)), SYNOD_OK);
	snapshot_close(snapshot);
}

/* Whatever change of the disk the power goes at: there is the old database with its log, or the new
 * one without. */
static void
power_may_go_at_any_step_of_an_installation(void **state)
{
	bool has_ended = false;

	(void)state;
	for (uint64_t step = 1; !has_ended; step++) {
		struct disk *disk = memory_disk_new(step);
		bool is_new;

		disk->ops->make_directory(disk, "/d");
		disk->ops->sync_directory(disk, "/");
		memory_disk_put(disk, "/d/namespace.db", text("old"));
		memory_disk_put(disk, "/d/namespace.db-wal", text("log"));
		receive(disk, "new");
		memory_disk_power_off_at(disk, step);
		has_ended = snapshot_decide(disk, "/d") == SYNOD_OK &&
		            snapshot_install(disk, "/d", &is_new) == SYNOD_OK;
		memory_disk_crash(disk, CRASH_RANDOM);
		assert_int_equal(snapshot_install(disk, "/d", &is_new), SYNOD_OK);
		struct slice database = memory_disk_content(disk, "/d/namespace.db");
		struct slice log = memory_disk_content(disk, "/d/namespace.db-wal");
		if (slice_equal(database, text("old"))) {
			assert_true(slice_equal(log, text("log")));
			assert_false(has_ended);
		} else {
			assert_true(slice_equal(database, text("new")));
			assert_null(log.bytes);
		}
		memory_disk_free(disk);
		assert_true(step < 100);
	}
}

static void
a_damaged_database_is_kept_until_another_has_its_place(void **state)
{
	struct disk *disk = memory_disk_new(1);
	bool is_new;

	(void)state;
	disk->ops->make_directory(disk, "/d");
	memory_disk_put(disk, "/d/namespace.db", text("bad"));
	memory_disk_put(disk, "/d/namespace.db-wal", text("log"));
	assert_int_equal(snapshot_set_aside(disk, "/d"), SYNOD_OK);
	assert_null(memory_disk_content(disk, "/d/namespace.db").bytes);
	assert_null(memory_disk_content(disk, "/d/namespace.db-wal").bytes);
	assert_true(slice_equal(memory_disk_content(disk, "/d/namespace.db.damaged"), text("bad")));
	memory_disk_put(disk, "/d/snapshot.part", text("new"));
	assert_int_equal(snapshot_install(disk, "/d", &is_new), SYNOD_OK);
	assert_false(is_new); /* nobody has decided on it */
	assert_int_equal(snapshot_decide(disk, "/d"), SYNOD_OK);
	assert_int_equal(snapshot_install(disk, "/d", &is_new), SYNOD_OK);
	assert_true(is_new);
	assert_true(slice_equal(memory_disk_content(disk, "/d/namespace.db"), text("new")));
	assert_null(memory_disk_content(disk, "/d/namespace.db.damaged").bytes);
	memory_disk_free(disk);
}

#define ON_FILES(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		ON_FILES(a_part_that_is_whole_tells_its_slot),
		ON_FILES(the_database_of_another_ensemble_is_refused),
		ON_FILES(a_part_that_was_altered_is_refused),
		ON_FILES(a_part_that_was_cut_short_is_refused),
		cmocka_unit_test(what_was_there_has_its_digest),
		cmocka_unit_test(what_is_announced_is_found_until_it_is_decided_on),
		cmocka_unit_test(what_is_not_needed_any_more_is_removed),
		cmocka_unit_test(power_may_go_at_any_step_of_an_installation),
		cmocka_unit_test(a_damaged_database_is_kept_until_another_has_its_place),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
