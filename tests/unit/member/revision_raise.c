/* REVISION_RAISE in whole members: reads, watches, restarts, snapshots, failover and restore. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "server/member/catch_up.h"
#include "server/member/feed.h"
#include "server/namespace/revision.h"
#include "server/storage/backup/backup.h"
#include "shared/base/error.h"
#include "tests/support/stage.h"

#define WAIT_MS    30000
#define TIMEOUT_MS 60000
/* Above the first slot of a restore, which comes from the clock. */
#define HIGH (UINT64_C(1) << 51)

static struct stage *stage;
static struct caller writer, reader;

static bool
has_caught_up(void *member)
{
	return !catch_up_awaits_leader(member) && !catch_up_is_replaying(member);
}

static int
set_up(void **state)
{
	(void)state;
	stage = stage_new_on_files(3);
	assert_true(stage_run_until(stage, WAIT_MS, has_caught_up, stage->members[2].member));
	caller_open(&writer, stage, 0);
	caller_open_session(&writer, TIMEOUT_MS);
	caller_open(&reader, stage, 2);
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	caller_close(&writer);
	caller_close(&reader);
	unlink("backup");
	stage_free(stage);
	return 0;
}

static uint64_t
revision_of(struct caller *caller, uint64_t xid)
{
	const struct told *response = caller_await(caller, xid, WAIT_MS);

	assert_non_null(response);
	assert_int_equal(response->error, SYNOD_OK);
	return response->revision;
}

static uint64_t
send_raise(uint64_t at_least)
{
	struct operation raise = {.op = OP_REVISION_RAISE, .at_least = at_least};

	return caller_request(&writer, &raise);
}

static uint64_t
raise_above(uint64_t at_least)
{
	return revision_of(&writer, send_raise(at_least));
}

static uint64_t
put(const char *path)
{
	return revision_of(&writer, caller_write(&writer, OP_PUT, path, "x"));
}

static uint64_t
send_watch(uint64_t from)
{
	struct watch_request watch = {1, slice_of("/"), WATCH_SUBTREE, 0, from, 0};
	struct buffer body = BUFFER_EMPTY;
	uint64_t xid;

	watch_request_encode(&body, &watch);
	xid = caller_ask(&reader, (struct request){.op = OP_WATCH, .body = buffer_slice(&body)});
	buffer_fini(&body);
	return xid;
}

/* The highest revision up to which the reader's watch has delivered. */
static uint64_t
delivered(void)
{
	uint64_t revision = 0;

	for (unsigned i = 0; i < reader.told_count; i++)
		if (reader.told[i].type == FRAME_EVENT && reader.told[i].revision > revision)
			revision = reader.told[i].revision;
	return revision;
}

static void
reconnect(struct caller *caller, unsigned index)
{
	caller_close(caller);
	caller_open(caller, stage, index);
}

static const struct namespace *
namespace_at(unsigned index)
{
	return executor_namespace(stage->members[index].member->executor);
}

static bool
third_equals_first(void *context)
{
	const struct namespace *first = namespace_at(0), *third = namespace_at(2);

	(void)context;
	return third != NULL && namespace_applied(third) == namespace_applied(first) &&
	       namespace_hash(third).low == namespace_hash(first).low &&
	       namespace_revision(third) == namespace_revision(first);
}

static void
restore_from_first(void)
{
	struct backup_facts facts;
	char why[BACKUP_WHY_SIZE];
	sqlite3 *db;

	stage_stop(stage, 0);
	assert_int_equal(sqlite3_open("a/namespace.db", &db), SQLITE_OK);
	assert_int_equal(sqlite3_exec(db, "VACUUM INTO 'backup'", NULL, NULL, NULL), SQLITE_OK);
	sqlite3_close(db);
	assert_int_equal(backup_complete("backup", &facts, why), SYNOD_OK);
	/* After the assertions: if one fails, tear_down() closes the callers. */
	caller_close(&writer);
	caller_close(&reader);
	stage_restore(stage, "backup");
	stage_run(stage, 1000); /* until the founders are recorded */
	caller_open(&writer, stage, 0);
	caller_open_session(&writer, TIMEOUT_MS);
	caller_open(&reader, stage, 2);
}

static void
revisions_continue_above_the_argument_and_never_fall(void **state)
{
	uint64_t first = put("/a");

	(void)state;
	assert_int_equal(raise_above(first - 1), first);
	assert_true(raise_above(first) > first);
	assert_int_equal(namespace_revision_offset(namespace_at(0)), 0);
	assert_int_equal(raise_above(HIGH), HIGH + 1);
	assert_int_equal(put("/a"), HIGH + 2);
	assert_int_equal(raise_above(1000), HIGH + 2);
	assert_int_equal(put("/a"), HIGH + 4);
	assert_int_equal(caller_result(&writer, send_raise(UINT64_MAX)), SYNOD_BAD_ARGUMENT);
	assert_int_equal(raise_above(REVISION_RESTORED_OFFSET), REVISION_RESTORED_OFFSET + 1);
	assert_true(stage_run_until(stage, WAIT_MS, third_equals_first, NULL));
}

static void
reads_at_a_follower_wait_for_the_raised_revision(void **state)
{
	uint64_t xid, revision;

	(void)state;
	put("/a");
	xid = caller_read(&reader, "/a", CONSISTENCY_AT_LEAST, HIGH);
	assert_null(caller_await(&reader, xid, 500));
	raise_above(HIGH);
	assert_int_equal(revision_of(&reader, xid), HIGH + 1);

	/* A read index is a slot, which the offset must not satisfy. */
	stage->members[2].is_executor_stuck = true;
	revision = put("/b");
	xid = caller_read(&reader, "/b", CONSISTENCY_LINEARIZABLE, 0);
	assert_null(caller_await(&reader, xid, 500));
	stage->members[2].is_executor_stuck = false;
	assert_int_equal(revision_of(&reader, xid), revision);
	assert_null(caller_await(
		&reader, caller_read(&reader, "/b", CONSISTENCY_AT_LEAST, revision + 100), 500));
}

static void
watches_continue_and_resume_across_the_raise(void **state)
{
	uint64_t before = put("/a"), after;

	(void)state;
	revision_of(&reader, send_watch(0));
	raise_above(HIGH);
	after = put("/b");
	revision_of(&reader, caller_read(&reader, "/b", CONSISTENCY_AT_LEAST, after));
	assert_int_equal(delivered(), after);

	const uint64_t starts[] = {before, before + 1, HIGH / 2, after};
	for (unsigned i = 0; i < sizeof starts / sizeof *starts; i++) {
		reconnect(&reader, 1);
		revision_of(&reader, send_watch(starts[i]));
		revision_of(&reader, caller_read(&reader, "/b", CONSISTENCY_AT_LEAST, after));
		assert_int_equal(delivered(), after);
	}
	reconnect(&reader, 1);
	assert_int_equal(caller_result(&reader, send_watch(after + 100)), SYNOD_BAD_ARGUMENT);
}

static void
a_relayed_response_follows_its_event(void **state)
{
	uint64_t revision;

	(void)state;
	raise_above(HIGH);
	caller_open_session(&reader, TIMEOUT_MS);
	revision_of(&reader, send_watch(0));
	revision = revision_of(&reader, caller_write(&reader, OP_PUT, "/a", "x"));
	assert_true(revision > HIGH);
	assert_int_equal(delivered(), revision);
}

static void
the_raise_survives_a_restart_and_a_failover(void **state)
{
	uint64_t revision;

	(void)state;
	raise_above(HIGH);
	revision = put("/a");
	assert_true(stage_run_until(stage, WAIT_MS, third_equals_first, NULL));
	stage_stop(stage, 2);
	assert_int_equal(stage_start(stage, 2), SYNOD_OK);
	stage_run(stage, 2000);
	assert_true(feed_chosen_revision(stage->members[2].member) >= revision);
	stage_stop(stage, 0);
	assert_true(stage_await_other_leader(stage, 0) > 0);
	reconnect(&writer, 2);
	caller_open_session(&writer, TIMEOUT_MS);
	assert_in_range(put("/a"), revision + 1, revision + 100);
}

static void
a_restore_and_a_snapshot_keep_the_raise(void **state)
{
	uint64_t saved, restored;

	(void)state;
	raise_above(HIGH);
	saved = put("/a");
	restore_from_first();
	restored = put("/b");
	assert_true(restored > saved);

	/* No journal has the slots before the restore, so the member needs a snapshot. */
	stage_stop(stage, 2);
	assert_int_equal(unlink("c/namespace.db"), 0);
	assert_int_equal(stage_start(stage, 2), SYNOD_OK);
	assert_true(stage_run_until(stage, WAIT_MS, third_equals_first, NULL));
	reconnect(&reader, 2);
	revision_of(&reader, send_watch(restored + 1));
	restored = put("/c");
	revision_of(&reader, caller_read(&reader, "/c", CONSISTENCY_AT_LEAST, restored));
	assert_int_equal(delivered(), restored);
}

static void
a_raise_reaches_the_revision_of_a_restore_and_no_further(void **state)
{
	uint64_t limit, saved;

	(void)state;
	assert_int_equal(caller_result(&writer, send_raise(REVISION_RESTORED_OFFSET + 1)),
	                 SYNOD_BAD_ARGUMENT); /* the clock is not set */
	fake_world_set_date(stage->world);
	limit = revision_raise_limit(clock_wall_ms(fake_world_clock(stage->world)));
	assert_int_equal(caller_result(&writer, send_raise(limit + UINT64_C(1000) * WAIT_MS)),
	                 SYNOD_BAD_ARGUMENT);
	assert_int_equal(raise_above(limit), limit + 1);
	saved = put("/a");
	stage_stop(stage, 2);
	assert_int_equal(stage_start(stage, 2), SYNOD_OK);
	assert_true(stage_run_until(stage, WAIT_MS, third_equals_first, NULL));
	restore_from_first();
	assert_true(put("/b") > saved);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(revisions_continue_above_the_argument_and_never_fall),
		TEST(reads_at_a_follower_wait_for_the_raised_revision),
		TEST(watches_continue_and_resume_across_the_raise),
		TEST(a_relayed_response_follows_its_event),
		TEST(the_raise_survives_a_restart_and_a_failover),
		TEST(a_restore_and_a_snapshot_keep_the_raise),
		TEST(a_raise_reaches_the_revision_of_a_restore_and_no_further),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
