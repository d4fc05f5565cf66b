/* A member applies and answers what a quorum has made durable, without waiting for its own journal.
 * It never commits what that journal lacks. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>
#include <unistd.h>

#include "server/base/log.h"
#include "shared/base/error.h"
#include "tests/support/disk_memory.h"
#include "tests/support/stage.h"

#define PROMPT_MS 60 /* a journal counts as late after 20 ms, which a housekeeping notices */

static struct stage *stage;
static struct caller caller;
static char large[500001];

static int
set_up(void **)
{
	stage = stage_new_on_files(3);
	stage_run(stage, 2000);
	return 0;
}

static int
set_up_in_memory(void **)
{
	stage = stage_new(3);
	stage_run(stage, 2000);
	return 0;
}

static int
tear_down(void **)
{
	caller_close(&caller);
	for (unsigned i = 0; i < stage->count; i++) {
		assert_int_equal(stage->members[i].fatal_count, 0);
		stage->members[i].is_recorder_stuck = false;
	}
	stage_free(stage);
	return 0;
}

static struct member *
connect_and_stall(unsigned index)
{
	caller_open(&caller, stage, index);
	caller_open_session(&caller, 30000);
	stage_run(stage, 500);
	stage->members[index].is_recorder_stuck = true;
	return stage->members[index].member;
}

static const struct told *
prompt_response(uint64_t xid)
{
	const struct told *told = caller_await(&caller, xid, PROMPT_MS);

	assert_non_null(told);
	assert_int_equal(told->error, SYNOD_OK);
	return told;
}

static void
write_and_read(const char *value)
{
	prompt_response(caller_write(&caller, OP_PUT, "/key", value));
	assert_true(told_is(
		prompt_response(caller_read(&caller, "/key", CONSISTENCY_LINEARIZABLE, 0)), value));
}

static uint64_t
committed_by(const struct member *member)
{
	return namespace_committed_slot(executor_namespace(member->executor));
}

static void
follower_answers_and_commits_only_later(void **)
{
	const struct member *member = connect_and_stall(1);

	write_and_read("one");
	stage_run(stage, 1000);
	write_and_read("two");
	assert_true(member->applied > member->view.durable_length);
	assert_true(committed_by(member) <= member->view.durable_length);
	stage->members[1].is_recorder_stuck = false;
	stage_run(stage, 300);
	assert_int_equal(committed_by(member), member->applied);
}

/* It goes on as a follower although it has not even written its promise to the successor. */
static void
leader_hands_over_without_a_pause(void **)
{
	const struct member *member = connect_and_stall(0);

	for (unsigned i = 0; i < 50; i++) {
		write_and_read(i % 2 == 0 ? "even" : "odd");
		stage_run(stage, 50);
	}
	assert_true(stage_leader(stage) > 0);
	assert_false(ballot_equal(paxos_durable(member->paxos)->promised, member->view.ballot));
}

static void
one_stall_under_a_light_load_changes_no_leader(void **)
{
	const struct member *member = connect_and_stall(0);

	write_and_read("one");
	stage_run(stage, 2 * paxos_patience_ms(member->paxos));
	stage->members[0].is_recorder_stuck = false;
	stage_run(stage, 1000);
	assert_int_equal(stage_leader(stage), 0);
}

static void
leader_hands_over_sooner_under_a_heavy_load(void **)
{
	const struct member *member = connect_and_stall(0);

	write_and_read("one");
	stage_run(stage, 60);
	for (unsigned i = 0; i < 10; i++)
		prompt_response(caller_write(&caller, OP_PUT, "/key", large));
	stage_run(stage, paxos_patience_ms(member->paxos));
	assert_true(stage_leader(stage) > 0);
	assert_int_equal(member->watchdog.state, READINESS_SLOW);
}

static void
open_transaction_is_bounded(void **)
{
	const struct member *member = connect_and_stall(0);
	const uint64_t begun_ms = member->now_ms;
	uint64_t xid = 0;

	for (unsigned i = 0; i < 12; i++)
		xid = caller_write(&caller, OP_PUT, "/key", large);
	assert_null(caller_await(&caller, xid, 50));
	assert_in_range((member->applied - member->view.durable_length) * sizeof large, 1,
	                ((member->now_ms - begun_ms) << 16) + sizeof large);
	stage->members[0].is_recorder_stuck = false;
	assert_int_equal(caller_result(&caller, xid), SYNOD_OK);
}

/* The journal is always a write behind, so the member has to stop applying for once. */
static void
backup_has_every_acknowledged_write(void **)
{
	const struct told *told = nullptr;
	struct caller admin;
	const struct member *member = connect_and_stall(1);
	uint64_t revision, xid;

	revision = prompt_response(caller_write(&caller, OP_PUT, "/key", "one"))->revision;
	caller_open(&admin, stage, 1);
	xid = caller_request(&admin, &(struct operation){.op = OP_BACKUP});
	assert_null(caller_await(&admin, xid, 200));
	caller_write(&caller, OP_PUT, "/key", "two");
	stage_run(stage, 200);
	assert_true(member->applied < member->view.chosen);
	stage->members[1].is_recorder_stuck = false;
	told = caller_await(&admin, xid, 1000);
	assert_non_null(told);
	assert_int_equal(told->error, SYNOD_OK);
	assert_true(told->revision >= revision);
	assert_true(committed_by(member) >= revision);
	caller_close(&admin);

	stage_run(stage, 300);
	stage->members[1].is_recorder_stuck = true;
	write_and_read("three");
}

static void
member_that_stops_while_it_is_ahead_starts_again(void **)
{
	connect_and_stall(1);
	write_and_read("one");
	caller_close(&caller);
	stage_stop(stage, 1);
	stage->members[1].is_recorder_stuck = false;
	assert_int_equal(stage_start(stage, 1), SYNOD_OK);
	stage_run(stage, 2000);
	caller_open(&caller, stage, 1);
	assert_true(told_is(
		prompt_response(caller_read(&caller, "/key", CONSISTENCY_LINEARIZABLE, 0)), "one"));
}

/* Otherwise it could never commit, nor therefore trim its journal. */
static void
member_rolls_back_if_its_journal_turns_out_to_be_full(void **)
{
	const struct member *member = connect_and_stall(1);
	const uint64_t generation = executor_generation(member->executor);

	write_and_read("one");
	stage_run(stage, 200);
	memory_disk_set_capacity(stage->members[1].disk, 1);
	for (unsigned i = 0; i < 14; i++)
		prompt_response(caller_write(&caller, OP_PUT, "/key", large));
	stage->members[1].is_recorder_stuck = false;
	stage_run(stage, 1000);
	assert_true(member->disk.is_full);
	assert_true(executor_generation(member->executor) > generation);
	assert_true(member->applied <= member->view.durable_length);
	memory_disk_set_capacity(stage->members[1].disk, STAGE_ROOM);
	stage_run(stage, 3000);
	assert_int_equal(member->applied, stage->members[0].member->applied);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up_in_memory, tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(follower_answers_and_commits_only_later),
		TEST(leader_hands_over_without_a_pause),
		TEST(one_stall_under_a_light_load_changes_no_leader),
		TEST(leader_hands_over_sooner_under_a_heavy_load),
		TEST(open_transaction_is_bounded),
		cmocka_unit_test_setup_teardown(backup_has_every_acknowledged_write, set_up,
	                                        tear_down),
		TEST(member_that_stops_while_it_is_ahead_starts_again),
		TEST(member_rolls_back_if_its_journal_turns_out_to_be_full),
	};

	alarm(300);
	log_threshold = LOG_LEVEL_ERROR;
	memset(large, 'x', sizeof large - 1);
	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
