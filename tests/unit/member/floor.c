/* Members on data from below the floor serve nothing until the ensemble has reached it. */
/* test: subject=upgrade */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>
#include <unistd.h>

#include "server/base/log.h"
#include "server/member/levels.h"
#include "shared/base/error.h"
#include "shared/protocol/upgrade_hold.h"
#include "tests/support/stage.h"

#define OLD_LEVEL (LEVEL_FLOOR - 1)

static struct stage *stage;

static int
tear_down(void **state)
{
	(void)state;
	stage_free(stage);
	return 0;
}

static void
write_at(unsigned index, uint8_t op, const char *path)
{
	struct caller caller;

	caller_open(&caller, stage, index);
	caller_open_session(&caller, 30000);
	assert_int_equal(
		caller_result(&caller, caller_write(&caller, op, path, op == OP_PUT ? "" : NULL)),
		SYNOD_OK);
	caller_close(&caller);
	stage_run(stage, 500);
}

/* Three members of an earlier release, with the node /a.  Whichever starts next is of this one. */
static void
begin(unsigned level)
{
	stage = stage_new_at_level(3, level);
	write_at(0, OP_PUT, "/a");
	stage->level_limit = LEVEL_NEWEST;
}

static void
hold(void)
{
	write_at(0, OP_PUT, ACCESS_PATH);
	write_at(0, OP_PUT, UPGRADE_HOLD_PATH);
}

/* Stop all members, and start the first COUNT. */
static void
upgrade(unsigned count)
{
	for (unsigned i = 0; i < 3; i++)
		stage_stop(stage, i);
	for (unsigned i = 0; i < count; i++)
		assert_int_equal(stage_start(stage, i), SYNOD_OK);
	stage_run(stage, 12000);
}

static int
read_at(unsigned index, enum consistency consistency)
{
	struct caller caller;
	int error;

	caller_open(&caller, stage, index);
	error = caller_result(&caller, caller_read(&caller, "/a", consistency, 0));
	caller_close(&caller);
	return error;
}

static void
assert_serves_at(unsigned count, unsigned level)
{
	for (unsigned i = 0; i < count; i++) {
		assert_int_equal(stage->members[i].member->level, level);
		assert_int_equal(stage->members[i].member->identity.level, level);
		assert_int_equal(stage->members[i].member->watchdog.state, READINESS_OK);
		assert_int_equal(read_at(i, CONSISTENCY_LOCAL), SYNOD_OK);
	}
}

static void
assert_serves_only_its_status(unsigned index)
{
	const char *why = readiness_text(READINESS_OLD_LEVEL);
	const struct told *status;
	struct caller caller;

	assert_int_equal(stage->members[index].member->watchdog.state, READINESS_OLD_LEVEL);
	assert_int_equal(read_at(index, CONSISTENCY_LOCAL), SYNOD_RETRY);
	assert_int_equal(read_at(index, CONSISTENCY_LINEARIZABLE), SYNOD_RETRY);
	caller_open(&caller, stage, index);
	assert_int_equal(caller_result(&caller, caller_ask_session(&caller, 30000)), SYNOD_RETRY);
	status = caller_await(
		&caller,
		caller_ask(&caller, (struct request){.op = OP_STATUS, .body = slice_of("\x90")}),
		1000);
	assert_int_equal(status->error, SYNOD_OK);
	assert_non_null(memmem(status->result.bytes, status->result.size, why, strlen(why)));
	caller_close(&caller);
}

static void
a_member_without_a_majority_says_why_it_serves_nothing(void **state)
{
	(void)state;
	begin(OLD_LEVEL);
	upgrade(1);
	assert_serves_only_its_status(0);
	assert_int_equal(stage->members[0].member->identity.level, LEVEL_FLOOR);
}

static void
a_member_at_the_floor_serves_local_reads_without_a_majority(void **state)
{
	(void)state;
	begin(LEVEL_FLOOR);
	upgrade(1);
	assert_int_equal(stage->members[0].member->watchdog.state, READINESS_NO_LEADER);
	assert_int_equal(read_at(0, CONSISTENCY_LOCAL), SYNOD_OK);
}

static void
a_new_member_does_not_blame_the_feature_level(void **state)
{
	struct member *member;

	(void)state;
	stage = stage_new(3);
	member = stage->members[1].member;
	member->level = member->applied = 0;
	assert_int_equal(levels_readiness(member), READINESS_CATCHING_UP);
	member->view.leader = 0;
	assert_int_equal(levels_readiness(member), READINESS_NO_LEADER);
}

static void
a_follower_waits_until_the_earlier_leader_raises_the_level(void **state)
{
	(void)state;
	begin(OLD_LEVEL);
	stage_stop(stage, 2);
	assert_int_equal(stage_start(stage, 2), SYNOD_OK);
	stage_run(stage, 8000);
	assert_serves_only_its_status(2);

	stage->members[0].member->options.levels_behind = LEVEL_NEWEST - LEVEL_FLOOR;
	stage_run(stage, 1000);
	assert_serves_at(3, LEVEL_FLOOR);
}

static void
an_absent_member_delays_only_the_levels_above_the_floor(void **state)
{
	(void)state;
	begin(OLD_LEVEL);
	upgrade(2);
	assert_serves_at(2, LEVEL_FLOOR);
	assert_int_equal(stage_start(stage, 2), SYNOD_OK);
	stage_run(stage, 2000);
	assert_serves_at(3, LEVEL_NEWEST);
}

static void
a_hold_yields_to_the_floor_and_remains(void **state)
{
	(void)state;
	begin(OLD_LEVEL);
	hold();
	upgrade(3);
	assert_serves_at(3, LEVEL_FLOOR);
	write_at(0, OP_DELETE, UPGRADE_HOLD_PATH);
	assert_serves_at(3, LEVEL_NEWEST);
}

static void
the_hold_of_level_0_remains_too(void **state)
{
	(void)state;
	begin(OLD_LEVEL);
	write_at(0, OP_PUT, UPGRADE_HOLD_LEVEL_0_PATH);
	upgrade(3);
	assert_serves_at(3, LEVEL_FLOOR);
	write_at(0, OP_DELETE, UPGRADE_HOLD_LEVEL_0_PATH);
	assert_serves_at(3, LEVEL_NEWEST);
}

#define TEST(name) cmocka_unit_test_teardown(name, tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_member_without_a_majority_says_why_it_serves_nothing),
		TEST(a_member_at_the_floor_serves_local_reads_without_a_majority),
		TEST(a_new_member_does_not_blame_the_feature_level),
		TEST(a_follower_waits_until_the_earlier_leader_raises_the_level),
		TEST(an_absent_member_delays_only_the_levels_above_the_floor),
		TEST(a_hold_yields_to_the_floor_and_remains),
		TEST(the_hold_of_level_0_remains_too),
	};

	alarm(120);
	log_open("/dev/null", "stage", LOG_LEVEL_ERROR);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
