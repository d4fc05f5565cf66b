/* Backups: what a copy becomes, how damage is told, and what a new ensemble begins with. */
/* test: subject=backup */
#include "tests/unit/namespace/living.h"
#include "tests/unit/namespace/parties.h"

#include <sys/stat.h>

#include "server/namespace/deferred/sweep.h"
#include "server/namespace/level.h"
#include "server/namespace/revision.h"
#include "server/storage/backup/backup.h"
#include "server/storage/backup/restore.h"
#include "server/storage/database/database.h"

static char directory[64];
static char path[80];
static char other[80];
static char why[BACKUP_WHY_SIZE];
static struct backup_facts facts;

/* The database of a member that has everything: nodes, a counter, a session's node, a lease. */
static void
make_database(const char *file)
{
	struct operation grant = {.op = OP_LEASE_GRANT, .ttl_ms = 60000};
	struct buffer body = BUFFER_EMPTY;
	struct operation ephemeral = {
		.op = OP_CREATE, .path = slice_of("/e"), .kind = NODE_EPHEMERAL};
	struct fixture fixture;

	fixture_open_with(&fixture, file, NULL);
	assert_int_equal(create(&fixture, "/a"), SYNOD_OK);
	assert_int_equal(put(&fixture, "/a/b", "one"), SYNOD_OK);
	assert_int_equal(put(&fixture, "/a/b", "two"), SYNOD_OK);
	assert_int_equal(write_operation(&fixture, &ephemeral, NULL), SYNOD_OK);
	request_body_encode(&body, &grant);
	assert_int_equal(write_body(&fixture, OP_LEASE_GRANT, buffer_slice(&body)), SYNOD_OK);
	buffer_fini(&body);
	commit(&fixture);
	fixture_close(&fixture);
}

static int
set_up(void **state)
{
	(void)state;
	strcpy(directory, "/tmp/synod-backup-XXXXXX");
	if (!mkdtemp(directory))
		return -1;
	snprintf(path, sizeof path, "%s/backup", directory);
	snprintf(other, sizeof other, "%s/other", directory);
	make_database(path);
	return backup_complete(path, &facts, why);
}

static int
tear_down(void **state)
{
	char name[96];

	(void)state;
	unlink(path);
	unlink(other);
	/* Left by a reader that may not write. */
	snprintf(name, sizeof name, "%s-wal", other);
	unlink(name);
	snprintf(name, sizeof name, "%s-shm", other);
	unlink(name);
	return rmdir(directory);
}

static void
change(const char *sql)
{
	sqlite3 *db;

	assert_int_equal(sqlite3_open(path, &db), SQLITE_OK);
	execute(db, sql);
	sqlite3_close(db);
}

static void
assert_text(const char *file, const char *sql, const char *expected)
{
	sqlite3 *db;
	sqlite3_stmt *statement;

	assert_int_equal(sqlite3_open_v2(file, &db, SQLITE_OPEN_READONLY, NULL), SQLITE_OK);
	assert_int_equal(sqlite3_prepare_v2(db, sql, -1, &statement, NULL), SQLITE_OK);
	assert_int_equal(sqlite3_step(statement), SQLITE_ROW);
	assert_string_equal((const char *)sqlite3_column_text(statement, 0), expected);
	sqlite3_finalize(statement);
	sqlite3_close(db);
}

static void
assert_refused(int error, const char *words)
{
	struct backup_facts found;

	assert_int_equal(backup_verify(path, &found, why), error);
	if (!strstr(why, words))
		fail_msg("\"%s\" does not say \"%s\"", why, words);
}

static void
says_what_is_in_it(void **state)
{
	struct backup_facts found;

	(void)state;
	assert_int_equal(backup_verify(path, &found, why), SYNOD_OK);
	assert_int_equal(found.nodes, 5);
	assert_int_equal(found.sessions, 1);
	assert_int_equal(found.leases, 1);
	assert_string_equal(found.state_hash, facts.state_hash);
	assert_text(path, "SELECT group_concat(path, ' ') FROM nodes", "/ /a /e /synod /a/b");
	assert_text(path,
	            "SELECT data || ' ' || version || ' ' || kind FROM nodes WHERE path='/a/b'",
	            "two 1 persistent");
	assert_text(path, "SELECT group_concat(kind || nodes, ' ') FROM owners", "session1 lease0");
}

static void
what_is_no_backup_is_told_apart(void **state)
{
	FILE *file;

	(void)state;
	change("PRAGMA application_id=0");
	assert_refused(SYNOD_BAD_ARGUMENT, "another kind");
	change("PRAGMA application_id=1398361666; UPDATE backup SET format=2");
	assert_refused(SYNOD_WRONG_PROTOCOL, "newer version");
	file = fopen(path, "w");
	assert_non_null(file);
	for (int i = 0; i < 500; i++)
		fputs("not a database\n", file);
	fclose(file);
	assert_refused(SYNOD_BAD_ARGUMENT, "is not a backup");
	unlink(path);
	assert_refused(SYNOD_NOT_FOUND, "no such file");
}

static void
one_that_was_cut_short_is_refused(void **state)
{
	struct stat status;

	(void)state;
	assert_int_equal(stat(path, &status), 0);
	assert_int_equal(truncate(path, status.st_size - 4096), 0);
	assert_refused(SYNOD_CORRUPT, "older backup");
	assert_int_equal(truncate(path, 0), 0);
	assert_refused(SYNOD_BAD_ARGUMENT, "is not a backup");
}

static void
one_that_was_altered_is_refused(void **state)
{
	(void)state;
	change("UPDATE node SET data = x'00' WHERE name = 'b'");
	assert_refused(SYNOD_CORRUPT, "do not match its state hash");
	change("UPDATE node SET data = CAST('two' AS BLOB) WHERE name = 'b'");
	assert_int_equal(backup_verify(path, &facts, why), SYNOD_OK);
	change("UPDATE meta SET applied = applied + 1");
	assert_refused(SYNOD_CORRUPT, "checksum does not match");
	change("UPDATE meta SET applied = applied - 1; DELETE FROM change");
	assert_refused(SYNOD_CORRUPT, "checksum does not match");
}

/* Bits may flip in what is unused; then everything is still there. */
static void
no_flipped_bit_passes_for_another_state(void **state)
{
	struct stat status;
	unsigned refused = 0;

	(void)state;
	assert_int_equal(stat(path, &status), 0);
	for (long at = 0; at < status.st_size; at += 61) {
		struct backup_facts found;
		FILE *file = fopen(path, "r+");
		int byte;

		assert_non_null(file);
		fseek(file, at, SEEK_SET);
		byte = fgetc(file);
		fseek(file, at, SEEK_SET);
		fputc(byte ^ (1 << at % 8), file);
		fclose(file);
		if (backup_verify(path, &found, why) != SYNOD_OK)
			refused++;
		else
			assert_string_equal(found.state_hash, facts.state_hash);
		file = fopen(path, "r+");
		assert_non_null(file);
		fseek(file, at, SEEK_SET);
		fputc(byte, file);
		fclose(file);
	}
	assert_true(refused > 0);
	assert_int_equal(backup_verify(path, &facts, why), SYNOD_OK);
}

/* ---- restoring ---- */

#define NOW_MS UINT64_C(1800000000000)

static struct state_hash
restore(uint64_t wall_ms, uint64_t *applied)
{
	struct namespace *namespace;
	struct restore_origin origin;
	struct state_hash hash, kept;
	struct database *database;
	struct backup_facts found;
	uint8_t id[CLUSTER_ID_SIZE];

	unlink(other);
	assert_int_equal(restore_try(path, wall_ms, &found, why), SYNOD_OK);
	assert_int_equal(restore_prepare(path, other, NULL, &found, why), SYNOD_OK);
	assert_string_equal(found.state_hash, facts.state_hash);
	assert_int_equal(restore_finish(other, NULL, wall_ms, why), SYNOD_OK);
	assert_int_equal(database_open(other, NULL, &database, why), SYNOD_OK);
	assert_int_equal(restore_read_origin(database_handle(database), &origin), SQLITE_OK);
	assert_false(origin.is_pending);
	assert_int_equal(origin.wall_ms, wall_ms);
	assert_int_equal(namespace_open(&namespace, database_handle(database), NULL, why),
	                 SYNOD_OK);
	kept = namespace_hash(namespace);
	assert_int_equal(namespace_rehash(namespace, &hash), SYNOD_OK);
	assert_true(hash_equal(hash, kept));
	*applied = namespace_applied(namespace);
	assert_int_equal(*applied, restore_first_slot(facts.applied, wall_ms));
	assert_int_equal(namespace_revision(namespace), *applied + REVISION_RESTORED_OFFSET);
	assert_int_equal(namespace_applied_revision(namespace), namespace_revision(namespace));
	assert_int_equal(namespace_history_from(namespace), namespace_revision(namespace) + 1);
	assert_int_equal(namespace_sessions(namespace), 0);
	assert_int_equal(namespace_ensemble(namespace, id), ENSEMBLE_UNNAMED);
	namespace_close(namespace);
	database_close(database);
	return hash;
}

static void
a_new_ensemble_begins_with_all_but_the_sessions(void **state)
{
	uint64_t applied;

	(void)state;
	restore(NOW_MS, &applied);
	assert_true(applied > facts.revision + RESTORE_JUMP);
	assert_text(other, "SELECT group_concat(name, ' ') FROM node", " a synod b");
	assert_text(other, "SELECT version || ' ' || data FROM node WHERE name = 'b'", "1 two");
	assert_text(other, "SELECT count(*) || max(is_lease) FROM session", "11");
	assert_text(other, "SELECT count(*) FROM sqlite_schema WHERE type = 'view'", "0");
}

static void
its_views_show_rows_that_were_deferred(void **state)
{
	struct fixture fixture;

	(void)state;
	fixture_open_with(&fixture, other, NULL);
	sweep_start_deferring(fixture.namespace);
	assert_int_equal(put(&fixture, "/late", "value"), SYNOD_OK);
	commit(&fixture);
	assert_true(namespace_has_deferred(fixture.namespace));
	fixture_close(&fixture);
	assert_int_equal(backup_complete(other, &facts, why), SYNOD_OK);
	assert_int_equal(backup_verify(other, &facts, why), SYNOD_OK);
	assert_text(other, "SELECT data FROM nodes WHERE path = '/late'", "value");
	assert_text(other, "SELECT count(*) FROM deferred_log", "0");
}

static void
every_member_begins_with_the_same(void **state)
{
	uint64_t first, second;
	struct state_hash hash;

	(void)state;
	hash = restore(NOW_MS, &first);
	assert_true(hash_equal(hash, restore(NOW_MS, &second)));
	assert_int_equal(first, second);
}

static void
a_clock_that_is_unset_or_before_the_last_write_is_a_problem(void **state)
{
	const struct restore_origin origin = {.is_pending = true, .written_ms = NOW_MS};

	(void)state;
	assert_string_equal(restore_clock_problem(&(struct restore_origin){0}, 1000), "is not set");
	assert_non_null(strstr(restore_clock_problem(&origin, NOW_MS - 1), "earlier"));
	assert_null(restore_clock_problem(&origin, NOW_MS));
}

static void
first_slot_is_above_the_backup_and_above_earlier_restores(void **state)
{
	const uint64_t second_ms = 1000, slots_per_second = 1000000;
	uint64_t first = restore_first_slot(500, NOW_MS);
	uint64_t again = restore_first_slot(500, NOW_MS + second_ms);

	(void)state;
	assert_true(again >= first + slots_per_second);
	/* A backup of the restored ensemble, and then an older one. */
	assert_true(restore_first_slot(first + 7, NOW_MS + second_ms) >= first + slots_per_second);
	assert_true(restore_first_slot(3, NOW_MS + 2 * second_ms) >= again + slots_per_second);
	/* Slots that are ahead of the clock. */
	assert_int_equal(restore_first_slot(500, 1), 500 + RESTORE_JUMP);
	assert_int_equal(restore_first_slot(500, INT64_MAX), 500 + RESTORE_JUMP);
	assert_true(restore_first_slot(again, NOW_MS) > again + RESTORE_JUMP);
	assert_true(restore_first_slot(again, NOW_MS) > restore_first_slot(again, NOW_MS - 1));
}

/* Open an empty namespace at `path`. */
static struct fixture
replace_database(const struct namespace_options *options)
{
	struct fixture fixture;

	unlink(path);
	fixture_open_with(&fixture, path, options);
	return fixture;
}

static struct fixture
open_restored(void)
{
	struct fixture fixture = {0};
	uint64_t applied;

	restore(NOW_MS, &applied);
	assert_int_equal(sqlite3_open(other, &fixture.db), SQLITE_OK);
	open_namespace(&fixture);
	return fixture;
}

/* Its rows are in the backup, and nobody sees them there either. */
static void
a_subtree_that_was_deleted_goes_on_going(void **state)
{
	struct fixture fixture = replace_database(&(struct namespace_options){.cut_nodes = 2});
	struct command command = {.type = COMMAND_COLLECT};

	(void)state;
	assert_int_equal(put(&fixture, "/a/b/c", "old"), SYNOD_OK);
	assert_int_equal(write_node(&fixture, OP_DELETE, OP_RECURSIVE, "/a", NULL), SYNOD_OK);
	assert_int_equal(put(&fixture, "/a/b", "new"), SYNOD_OK);
	commit(&fixture);
	assert_int_equal(fixture.namespace->cuts.count, 1);
	fixture_close(&fixture);
	assert_int_equal(backup_complete(path, &facts, why), SYNOD_OK);
	assert_int_equal(facts.nodes, 4);
	assert_text(path, "SELECT group_concat(path, ' ') FROM nodes", "/ /a /synod /a/b");
	fixture = open_restored();
	assert_false(exists(&fixture, "/a/b/c"));
	assert_int_equal(apply(&fixture, &command), SYNOD_OK);
	assert_int_equal(fixture.namespace->cuts.count, 0);
	assert_data(&fixture, "/a/b", "new");
	assert_hash_is_true(&fixture);
	commit(&fixture);
	fixture_close(&fixture);
	assert_text(other, "SELECT group_concat(name, ' ') FROM node", " a synod b");
}

/* Sessions hold and await a lock ahead of a lease, and own rows of a subtree that is being deleted.
 */
static void
lock_passes_to_the_waiting_lease_with_a_new_token(void **state)
{
	struct fixture fixture = replace_database(&(struct namespace_options){.cut_nodes = 2});
	struct operation for_lease = {
		.op = OP_ACQUIRE, .path = slice_of("/lock"), .lease = grant_lease(&fixture)};
	struct command collect = {.type = COMMAND_COLLECT};
	struct party parties[5];

	(void)state;
	assert_int_equal(put(&fixture, "/gone/x", "x"), SYNOD_OK);
	for (unsigned i = 0; i < 5; i++) {
		parties[i] = join(&fixture, i + 1);
		assert_int_equal(acquire(&fixture, &parties[i], "/lock"), SYNOD_OK);
		assert_int_equal(acquire(&fixture, &parties[i], "/gone/lock"), SYNOD_OK);
	}
	assert_int_equal(act(&fixture, &parties[0], &for_lease, NULL), SYNOD_OK);
	assert_int_equal(write_node(&fixture, OP_DELETE, OP_RECURSIVE, "/gone", NULL), SYNOD_OK);
	assert_int_equal(fixture.namespace->cuts.count, 1);
	commit(&fixture);
	fixture_close(&fixture);
	assert_int_equal(backup_complete(path, &facts, why), SYNOD_OK);

	fixture = open_restored();
	assert_int_equal(stat_of(&fixture, "/lock").children, 1);
	assert_int_equal(token_of(&fixture, "/lock/0000000005"),
	                 restore_first_slot(facts.applied, NOW_MS) + REVISION_RESTORED_OFFSET);
	assert_int_equal(apply(&fixture, &collect), SYNOD_OK);
	assert_int_equal(fixture.namespace->cuts.count, 0);
	assert_hash_is_true(&fixture);
	fixture_close(&fixture);
}

static void
backup_of_each_earlier_level_is_restored(void **state)
{
	(void)state;
	for (unsigned level = 0; level < LEVEL_NEWEST; level++) {
		struct fixture fixture;

		unlink(path);
		unlink(other);
		fixture_open_file(&fixture, path, level, NULL);
		assert_int_equal(put(&fixture, "/a", "value"), SYNOD_OK);
		commit(&fixture);
		fixture_close(&fixture);
		assert_int_equal(backup_complete(path, &facts, why), SYNOD_OK);
		fixture = open_restored();
		assert_int_equal(namespace_level(fixture.namespace), level);
		assert_data(&fixture, "/a", "value");
		assert_hash_is_true(&fixture);
		fixture_close(&fixture);
	}
}

/* They stand apart from their nodes. */
static void
large_values_are_in_it_and_restored(void **state)
{
	struct fixture fixture = replace_database(&(struct namespace_options){.row_bytes = 3});

	(void)state;
	assert_int_equal(put(&fixture, "/a", "large"), SYNOD_OK);
	commit(&fixture);
	fixture_close(&fixture);
	assert_int_equal(backup_complete(path, &facts, why), SYNOD_OK);
	assert_text(path, "SELECT count(*) FROM large", "1");
	assert_text(path, "SELECT data || size FROM nodes WHERE path = '/a'", "large5");
	fixture = open_restored();
	assert_data(&fixture, "/a", "large");
	assert_hash_is_true(&fixture);
	fixture_close(&fixture);
}

static void
store_level(unsigned level)
{
	char sql[96];

	snprintf(sql, sizeof sql, "UPDATE member SET disk_id = x'%02x' WHERE id = %llu", level,
	         (unsigned long long)RECORD_LATER_LEVEL);
	change(sql);
}

/* The changed row also breaks the state hash, as the new tables of a later level would. */
static void
backup_of_an_unknown_level_is_restored_by_a_version_that_knows_it(void **state)
{
	struct fixture fixture = replace_database(NULL);

	(void)state;
	grant_lease(&fixture);
	grant_lease(&fixture);
	sweep_start_deferring(fixture.namespace);
	assert_int_equal(put(&fixture, "/late", "value"), SYNOD_OK);
	commit(&fixture);
	assert_true(namespace_has_deferred(fixture.namespace));
	fixture_close(&fixture);

	store_level(LEVEL_NEWEST + 1);
	assert_int_equal(backup_complete(path, &facts, why), SYNOD_OK);
	assert_true(facts.is_newer);
	assert_int_equal(facts.sessions, 1);
	assert_int_equal(facts.leases, 2);
	assert_refused(SYNOD_WRONG_PROTOCOL, "newer version");
	assert_int_equal(restore_prepare(path, other, NULL, &facts, why), SYNOD_WRONG_PROTOCOL);

	store_level(LEVEL_NEWEST);
	fixture = open_restored();
	assert_int_equal(namespace_level(fixture.namespace), LEVEL_NEWEST);
	assert_data(&fixture, "/late", "value");
	fixture_close(&fixture);
}

static void
nothing_is_restored_from_damage(void **state)
{
	(void)state;
	change("UPDATE node SET version = 7 WHERE name = 'b'");
	assert_int_equal(restore_prepare(path, other, NULL, &facts, why), SYNOD_CORRUPT);
	assert_int_equal(access(other, F_OK), -1);
}

/* The checksums cover the rows but not the schema. */
static void
trial_restore_finds_what_the_checksums_miss(void **state)
{
	(void)state;
	change("DROP VIEW owners");
	assert_int_equal(backup_verify(path, &facts, why), SYNOD_OK);
	assert_int_not_equal(restore_try(path, NOW_MS, &facts, why), SYNOD_OK);
	assert_non_null(strstr(why, "cannot be restored: no such view: owners"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(says_what_is_in_it),
		TEST(what_is_no_backup_is_told_apart),
		TEST(one_that_was_cut_short_is_refused),
		TEST(one_that_was_altered_is_refused),
		TEST(no_flipped_bit_passes_for_another_state),
		TEST(a_new_ensemble_begins_with_all_but_the_sessions),
		TEST(its_views_show_rows_that_were_deferred),
		TEST(every_member_begins_with_the_same),
		TEST(a_subtree_that_was_deleted_goes_on_going),
		TEST(lock_passes_to_the_waiting_lease_with_a_new_token),
		TEST(large_values_are_in_it_and_restored),
		TEST(backup_of_each_earlier_level_is_restored),
		TEST(backup_of_an_unknown_level_is_restored_by_a_version_that_knows_it),
		TEST(nothing_is_restored_from_damage),
		cmocka_unit_test(a_clock_that_is_unset_or_before_the_last_write_is_a_problem),
		TEST(first_slot_is_above_the_backup_and_above_earlier_restores),
		TEST(trial_restore_finds_what_the_checksums_miss),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
