/* Snapshots between whole members: wanted, fetched, checked, installed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "server/base/log.h"
#include "server/executor/internal.h"
#include "server/member/pledges.h"
#include "server/member/snapshots.h"
#include "server/storage/backup/backup_open.h"
#include "server/storage/backup/snapshot.h"
#include "shared/base/error.h"
#include "tests/support/stage.h"

#define PATIENCE_MS 30000
#define TIMEOUT_MS  30000
#define NODES       60
#define DATA_SIZE   30000 /* so that a copy has many pieces */

static struct stage *stage;
static struct caller caller;

/* ---- an ensemble whose journals lack what its databases have ---- */

static void
write_nodes(unsigned count, const char *prefix)
{
	char path[32], data[DATA_SIZE + 1];

	memset(data, 'x', DATA_SIZE);
	data[DATA_SIZE] = '\0';
	for (unsigned i = 0; i < count; i++) {
		snprintf(path, sizeof path, "/%s-%u", prefix, i);
		assert_int_equal(caller_result(&caller, caller_write(&caller, OP_PUT, path, data)),
		                 SYNOD_OK);
	}
}

static void
make_backup(const char *path)
{
	struct backup_facts facts;
	char why[BACKUP_WHY_SIZE], sql[128];
	sqlite3 *db;

	snprintf(sql, sizeof sql, "VACUUM INTO '%s'", path);
	assert_int_equal(sqlite3_open("a/namespace.db", &db), SQLITE_OK);
	assert_int_equal(sqlite3_exec(db, sql, NULL, NULL, NULL), SQLITE_OK);
	sqlite3_close(db);
	assert_int_equal(backup_complete(path, &facts, why), SYNOD_OK);
}

static int
set_up(void **state)
{
	(void)state;
	stage = stage_new_on_files(3);
	caller_open(&caller, stage, 0);
	caller_open_session(&caller, TIMEOUT_MS);
	write_nodes(NODES, "old");
	caller_close(&caller);
	stage_stop(stage, 0);
	make_backup("backup");
	stage->cache_entries = 16;
	stage_restore(stage, "backup");
	stage_run(stage, 1000); /* until the founders are recorded */
	caller_open(&caller, stage, 0);
	caller_open_session(&caller, TIMEOUT_MS);
	return 0;
}

/* Where the journals have everything. */
static int
set_up_whole(void **state)
{
	(void)state;
	stage = stage_new_on_files(3);
	stage->cache_entries = 16;
	caller_open(&caller, stage, 0);
	caller_open_session(&caller, TIMEOUT_MS);
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	caller_close(&caller);
	unlink("backup");
	stage_free(stage);
	return 0;
}

static void
lose_database(unsigned index)
{
	char path[32];

	stage_stop(stage, index);
	snprintf(path, sizeof path, "%s/namespace.db", stage->members[index].name);
	assert_int_equal(unlink(path), 0);
	assert_int_equal(stage_start(stage, index), SYNOD_OK);
}

/* ---- conditions ---- */

static bool
has_the_same_state(const struct member *member, const struct member *other)
{
	const struct namespace *namespace = executor_namespace(member->executor);
	struct state_hash hash, expected;

	if (!namespace || member->applied != other->applied)
		return false;
	hash = namespace_hash(namespace);
	expected = namespace_hash(executor_namespace(other->executor));
	return memcmp(&hash, &expected, sizeof hash) == 0;
}

static bool
third_has_caught_up(void *context)
{
	(void)context;
	return has_the_same_state(stage->members[2].member, stage->members[1].member);
}

static bool
third_is_as_the_first(void *context)
{
	(void)context;
	return has_the_same_state(stage->members[2].member, stage->members[0].member);
}

static bool
third_has_begun(void *context)
{
	char text[128];

	(void)context;
	return snapshots_describe(stage->members[2].member, text, sizeof text) &&
	       strstr(text, " MiB") != NULL;
}

static void
await(bool (*condition)(void *context))
{
	assert_true(stage_run_until(stage, PATIENCE_MS, condition, NULL));
}

/* ---- what is promised ---- */

static void
a_lost_database_comes_from_another_member_while_writes_go_on(void **state)
{
	(void)state;
	lose_database(2);
	assert_true(snapshots_lacks_slots(stage->members[2].member));
	await(third_has_begun);
	write_nodes(20, "new");
	await(third_has_caught_up);
	assert_false(snapshots_lacks_slots(stage->members[2].member));
	write_nodes(1, "later");
	await(third_has_caught_up);
}

static void
who_lacks_the_state_votes_and_does_not_lead(void **state)
{
	(void)state;
	stage_stop(stage, 1);
	lose_database(2);
	write_nodes(1, "with-its-vote"); /* the sender is the leader, since there is nobody else */
	caller_close(&caller);
	stage_stop(stage, 0);
	stage_run(stage, 5000);
	assert_int_equal(stage_leader(stage), -1);
	assert_int_equal(stage_start(stage, 0), SYNOD_OK);
	assert_int_equal(stage_start(stage, 1), SYNOD_OK);
	await(third_has_caught_up);
	caller_open(&caller, stage, 0);
}

static void
a_sender_that_stops_is_replaced_by_another(void **state)
{
	(void)state;
	lose_database(2);
	await(third_has_begun);
	stage_stop(stage, 1);
	stage_run(stage, 100);
	assert_int_equal(stage_start(stage, 1), SYNOD_OK);
	await(third_has_caught_up);
}

static void
a_receiver_that_stops_goes_on(void **state)
{
	(void)state;
	lose_database(2);
	await(third_has_begun);
	stage_stop(stage, 2);
	assert_int_equal(access("c/snapshot.part", F_OK), 0);
	assert_int_equal(stage_start(stage, 2), SYNOD_OK);
	await(third_has_caught_up);
	assert_int_not_equal(access("c/snapshot.part", F_OK), 0);
}

static void
a_copy_that_was_altered_is_thrown_away(void **state)
{
	const char *alter = "UPDATE node SET data = x'00' WHERE name = 'old-5'";
	struct database *database;
	struct backup_facts facts;
	char why[BACKUP_WHY_SIZE];
	sqlite3 *db;

	(void)state;
	stage_stop(stage, 1);
	assert_int_equal(database_open("b/namespace.db", NULL, &database, why), SYNOD_OK);
	assert_int_equal(sqlite3_exec(database_handle(database), alter, NULL, NULL, NULL),
	                 SQLITE_OK);
	assert_int_equal(database_commit(database), SYNOD_OK);
	database_close(database);
	assert_int_equal(stage_start(stage, 1), SYNOD_OK);
	lose_database(2);
	await(third_is_as_the_first);
	stage_stop(stage, 2);
	assert_int_equal(sqlite3_open("c/namespace.db", &db), SQLITE_OK);
	assert_int_equal(sqlite3_exec(db, BACKUP_SETTINGS, NULL, NULL, NULL), SQLITE_OK);
	assert_int_equal(backup_check(db, &facts, why), SYNOD_OK); /* its rows add up */
	sqlite3_close(db);
}

/* The core is told that the journal of member INDEX has nothing of what is applied. */
static void
forget_journal(unsigned index)
{
	struct member *member = stage->members[index].member;
	struct paxos_event event = {.type = EVENT_TRIMMED, .trimmed = member->view.applied};

	member_step(member, &event);
}

static void
wait_for_nobody_to_have_what_the_third_lacks(void)
{
	stage_stop(stage, 2);
	write_nodes(40, "unseen");
	stage_run(stage, 500);
	forget_journal(0);
	forget_journal(1);
}

static void
what_nobody_keeps_comes_with_a_database_and_the_journal_begins_behind_it(void **state)
{
	const struct member *third;

	(void)state;
	assert_int_equal(stage->members[0].member->level, LEVEL_NEWEST);
	wait_for_nobody_to_have_what_the_third_lacks();
	assert_int_equal(stage_start(stage, 2), SYNOD_OK);
	await(third_has_caught_up);
	third = stage->members[2].member;
	assert_true(third->view.base > 0);
	assert_int_equal(third->view.snapshot_wanted, 0);
	write_nodes(3, "later");
	await(third_has_caught_up);
	/* Its own disk says the same. */
	stage_stop(stage, 2);
	assert_int_equal(stage_start(stage, 2), SYNOD_OK);
	assert_true(stage->members[2].member->view.length >= stage->members[2].member->applied);
	await(third_has_caught_up);
}

static bool
third_has_announced(void *context)
{
	struct snapshot_facts facts;

	(void)context;
	return snapshot_announced(disk_real(), "c", &facts) == SYNOD_OK && facts.applied > 0;
}

/* Its sender had promised more than this member ever heard of. */
static void
a_start_goes_on_with_what_was_announced(void **state)
{
	struct snapshot_facts facts;

	(void)state;
	wait_for_nobody_to_have_what_the_third_lacks();
	assert_int_equal(stage_start(stage, 2), SYNOD_OK);
	await(third_has_announced);
	stage_stop(stage, 2);
	assert_int_equal(snapshot_announced(disk_real(), "c", &facts), SYNOD_OK);
	assert_int_equal(snapshot_decide(disk_real(), "c"), SYNOD_OK);
	assert_int_equal(rename("c/snapshot.db", "c/snapshot.part"), 0);
	facts.promised.round += 7;
	assert_int_equal(snapshot_announce(disk_real(), "c", &facts), SYNOD_OK);
	assert_int_equal(stage_start(stage, 2), SYNOD_OK);
	assert_false(third_has_announced(NULL));
	assert_true(ballot_compare(stage->members[2].member->view.ballot, facts.promised) >= 0);
	assert_true(stage->members[2].member->view.length >= facts.applied);
	assert_int_equal(stage->members[2].member->applied, facts.applied);
	await(third_has_caught_up);
}

static void
the_third_votes_no_more(void)
{
	const struct operation operation = {
		.op = OP_MEMBER_CHANGE,
		.member = slice_of("c"),
		.aim = STANDING_LEARNER,
	};

	assert_int_equal(caller_result(&caller, caller_request(&caller, &operation)), SYNOD_OK);
	stage_run(stage, 1000);
	assert_int_equal(stage->members[0].member->identity.epoch, 2);
}

/* Neither its leader nor the values that ended its epoch are there any more. */
static void
a_database_of_a_later_epoch_brings_its_members(void **state)
{
	const struct member *third;

	(void)state;
	stage_stop(stage, 2);
	the_third_votes_no_more();
	write_nodes(40, "unseen");
	stage_run(stage, 500);
	forget_journal(0);
	forget_journal(1);
	assert_int_equal(stage_start(stage, 2), SYNOD_OK);
	assert_int_equal(stage->members[2].member->view.epoch, 1);
	await(third_has_caught_up);
	third = stage->members[2].member;
	assert_true(third->view.base > 0);
	assert_int_equal(third->view.epoch, 2);
	assert_true(third->view.is_learner);
	assert_int_equal(third->identity.epoch, 2);
	stage_stop(stage, 2);
	assert_int_equal(stage_start(stage, 2), SYNOD_OK);
	assert_int_equal(stage->members[2].member->view.epoch, 2);
	write_nodes(3, "later");
	await(third_has_caught_up);
}

/* Of two that have no state neither asks the other again and again. */
static bool
was_removed(void *context)
{
	return ((const struct stage_member *)context)->fatal_count > 0;
}

/* The caller is at the first member. */
static void
replace_member(unsigned index, const char *name)
{
	const struct operation operation = {
		.op = OP_MEMBER_ADD,
		.member = slice_of(name),
		.address = slice_of(stage_next_peers(stage)),
		.secret = slice_of(STAGE_TOKEN),
		.replaced = slice_of(stage->members[index].name),
	};

	assert_int_equal(caller_result(&caller, caller_request(&caller, &operation)), SYNOD_OK);
	assert_int_equal(stage_join(stage), SYNOD_OK);
	assert_true(stage_run_until(stage, PATIENCE_MS, was_removed, &stage->members[index]));
	stage_stop(stage, index);
	stage_run(stage, 2000);
}

static bool
third_is_as_the_fourth(void *context)
{
	(void)context;
	return has_the_same_state(stage->members[2].member, stage->members[3].member);
}

static void
snapshot_comes_from_members_that_joined_meanwhile(void **state)
{
	(void)state;
	stage_run(stage, 2000);
	stage_stop(stage, 2);
	write_nodes(40, "unseen");
	replace_member(1, "d");
	replace_member(0, "e");
	forget_journal(3);
	forget_journal(4);
	assert_int_equal(stage_start(stage, 2), SYNOD_OK);
	await(third_is_as_the_fourth);
	assert_true(stage->members[2].member->view.base > 0);
}

static void
a_damaged_database_is_set_aside_and_replaced(void **state)
{
	char path[] = "b/namespace.db";
	FILE *file;

	(void)state;
	stage_stop(stage, 1);
	file = fopen(path, "r+b");
	assert_int_equal(fseek(file, 100, SEEK_SET), 0);
	assert_int_equal(fwrite("damage", 1, 6, file), 6);
	fclose(file);
	assert_int_equal(stage_start(stage, 1), SYNOD_OK);
	assert_int_equal(access("b/namespace.db.damaged", F_OK), 0);
	lose_database(2);
	await(third_is_as_the_first);
	await(third_has_caught_up);
	assert_int_not_equal(access("b/namespace.db.damaged", F_OK), 0);
}

/* Without a database of its own the member cannot know that these slots are chosen. */
static void
a_damaged_range_of_the_journal_comes_from_others(void **state)
{
	FILE *file;

	(void)state;
	write_nodes(20, "new");
	await(third_has_caught_up);
	stage_stop(stage, 2);
	assert_int_equal(unlink("c/namespace.db"), 0);
	file = fopen("c/journal/00000001.seg", "r+b");
	assert_int_equal(fseek(file, 200000, SEEK_SET), 0);
	assert_int_equal(fwrite("damage", 1, 6, file), 6);
	fclose(file);
	assert_int_equal(stage_start(stage, 2), SYNOD_OK);
	assert_true(stage->members[2].member->disk.corrupt_slot > 0);
	write_nodes(3, "meanwhile");
	await(third_is_as_the_first);
	await(third_has_caught_up);
}

/* No snapshot can be transferred between these members. */
static int
set_up_in_memory(void **state)
{
	(void)state;
	stage = stage_new(3);
	stage->cache_entries = 16;
	stage_stop(stage, 0);
	assert_int_equal(stage_start(stage, 0), SYNOD_OK);
	stage_run(stage, 2000);
	caller_open(&caller, stage, 0);
	caller_open_session(&caller, TIMEOUT_MS);
	return 0;
}

static bool
first_leads(void *context)
{
	(void)context;
	return stage->members[0].member->view.role == ROLE_LEADER;
}

static bool
second_has_applied(void *context)
{
	return stage->members[1].member->applied >= *(const uint64_t *)context;
}

/* The second member has every slot in its journal, but cannot tell that they are the leader's. */
static void
a_corrupt_leader_steps_down_when_all_others_need_its_snapshot(void **state)
{
	struct member *first = stage->members[0].member;
	uint64_t applied;

	(void)state;
	stage_stop(stage, 2);
	write_nodes(40, "new");
	stage_run(stage, 500);
	applied = first->applied;
	forget_journal(0);
	stage_stop(stage, 1);
	assert_int_equal(stage_start(stage, 2), SYNOD_OK);
	for (unsigned i = 0; i < 2; i++) {
		stage_part_first(stage, true);
		stage_run(stage, 2000);
		stage_part_first(stage, false);
		await(first_leads);
	}
	assert_int_equal(unlink("b/namespace.db"), 0);
	assert_int_equal(stage_start(stage, 1), SYNOD_OK);
	stage_run(stage, 2000);
	assert_true(first_leads(NULL));
	assert_false(second_has_applied(&applied));
	first->executor->is_corrupt = true;
	assert_true(stage_run_until(stage, 2 * PATIENCE_MS, second_has_applied, &applied));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_lost_database_comes_from_another_member_while_writes_go_on),
		TEST(who_lacks_the_state_votes_and_does_not_lead),
		TEST(a_sender_that_stops_is_replaced_by_another),
		TEST(a_receiver_that_stops_goes_on),
		TEST(a_copy_that_was_altered_is_thrown_away),
		TEST(a_damaged_database_is_set_aside_and_replaced),
		cmocka_unit_test_setup_teardown(a_damaged_range_of_the_journal_comes_from_others,
	                                        set_up_whole, tear_down),
		TEST(what_nobody_keeps_comes_with_a_database_and_the_journal_begins_behind_it),
		cmocka_unit_test_setup_teardown(
			a_corrupt_leader_steps_down_when_all_others_need_its_snapshot,
			set_up_in_memory, tear_down),
		TEST(a_start_goes_on_with_what_was_announced),
		TEST(a_database_of_a_later_epoch_brings_its_members),
		cmocka_unit_test_setup_teardown(snapshot_comes_from_members_that_joined_meanwhile,
	                                        set_up_whole, tear_down),
	};

	alarm(300);
	log_open("/dev/null", "stage", LOG_LEVEL_DEBUG);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
