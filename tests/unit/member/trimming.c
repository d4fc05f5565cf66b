/* The journal of whole members: what goes, and what must stay. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "server/base/log.h"
#include "server/member/checkpoints.h"
#include "shared/base/error.h"
#include "tests/support/disk_memory.h"
#include "tests/support/stage.h"

#define VALUE_SIZE 50000

/* COUNT members that keep as little as they may, and know it from their start. */
static struct stage *
frugal_stage(unsigned count)
{
	struct stage *stage = stage_new(count);

	stage->journal_keep = 1;
	stage_run(stage, 2000);
	for (unsigned i = 0; i < count; i++) {
		stage_stop(stage, i);
		assert_int_equal(stage_start(stage, i), SYNOD_OK);
	}
	stage_run(stage, 2000);
	return stage;
}

/* Overwrite one node, COUNT times. */
static void
overwrite(struct stage *stage, unsigned count)
{
	static char value[VALUE_SIZE];
	struct caller caller;

	caller_open(&caller, stage, 0);
	caller_open_session(&caller, 10000);
	memset(value, 'x', sizeof value - 1);
	for (unsigned i = 0; i < count; i++) {
		snprintf(value, sizeof value, "%u", i);
		value[strlen(value)] = 'x';
		assert_int_equal(
			caller_result(&caller, caller_write(&caller, OP_PUT, "/one", value)),
			SYNOD_OK);
	}
	caller_close(&caller);
}

static void
only_what_the_database_may_lose_is_kept(void **state)
{
	struct stage *stage = frugal_stage(1);
	struct member *member = stage->members[0].member;
	struct caller caller;
	uint64_t xid;

	(void)state;
	overwrite(stage, 800);
	stage_run(stage, 5000);
	assert_true(member->view.base > 0);
	assert_true(member->view.base <= executor_checkpointed(member->executor));
	assert_true(recorder_journal_bytes(member->recorder) < 800 * VALUE_SIZE / 2);
	uint64_t base = member->view.base;
	stage_stop(stage, 0);
	memory_disk_crash(stage->members[0].disk, CRASH_LOSE);
	assert_int_equal(stage_start(stage, 0), SYNOD_OK);
	stage_run(stage, 2000);
	assert_int_equal(stage->members[0].member->view.base, base);
	caller_open(&caller, stage, 0);
	xid = caller_read(&caller, "/one", CONSISTENCY_LINEARIZABLE, 0);
	assert_int_equal(caller_result(&caller, xid), SYNOD_OK);
	caller_close(&caller);
	stage_free(stage);
}

struct awaited {
	struct stage *stage;
	uint64_t applied;
};

static bool
has_come_as_far(void *context)
{
	const struct awaited *awaited = context;

	return awaited->stage->members[2].member->applied >= awaited->applied;
}

static void
who_was_away_for_longer_than_is_kept_comes_back(void **state)
{
	struct stage *stage = frugal_stage(3);
	struct awaited awaited = {.stage = stage};

	(void)state;
	stage_stop(stage, 2);
	overwrite(stage, 320); /* these fit the leader's log cache */
	stage_run(stage, 5000);
	for (unsigned i = 0; i < 2; i++)
		assert_true(stage->members[i].member->view.base > 100);
	awaited.applied = stage->members[0].member->applied;
	assert_int_equal(stage_start(stage, 2), SYNOD_OK);
	assert_true(stage_run_until(stage, 20000, has_come_as_far, &awaited));
	stage_free(stage);
}

/* Its snapshots come to nothing here: what the disk in memory has, SQLite does not find. */
static void
nothing_goes_that_a_member_on_its_way_back_will_need(void **state)
{
	struct stage *stage = stage_new(3);
	const struct member *leader;
	uint64_t base;

	(void)state;
	stage->journal_keep = 1;
	stage->cache_entries = 16;
	stage_run(stage, 2000);
	for (unsigned i = 0; i < 3; i++) {
		stage_stop(stage, i);
		assert_int_equal(stage_start(stage, i), SYNOD_OK);
	}
	stage_run(stage, 2000);
	stage_stop(stage, 2);
	overwrite(stage, 400);
	stage_run(stage, 5000);
	leader = stage->members[0].member;
	assert_int_equal(stage_start(stage, 2), SYNOD_OK);
	stage_run(stage, 1000);
	base = leader->view.base;
	assert_true(base > 100);
	assert_true(stage->members[2].member->view.snapshot_wanted > 0);
	overwrite(stage, 400);
	stage_run(stage, 5000);
	assert_int_equal(leader->view.base, base);
	stage_stop(stage, 2); /* and when it will not come */
	stage_run(stage, 5000);
	assert_true(leader->view.base > base);
	stage_free(stage);
}

static void
report_hash(struct stage *stage, unsigned index, uint64_t slot, uint64_t hash)
{
	const struct progress_item item = {.checkpoint_slot = slot, .checkpoint = {hash, 0}};

	checkpoints_on_progress(stage->members[index].member, &item);
}

static void
nothing_goes_while_the_state_is_disputed(void **state)
{
	struct stage *stage = frugal_stage(3);
	const struct member *leader = stage->members[0].member;

	(void)state;
	report_hash(stage, 0, 4096, 1);
	report_hash(stage, 2, 4096, 2);
	stage_run(stage, 2000);
	stage_stop(stage, 2);
	overwrite(stage, 100);
	executor_request_checkpoint(leader->executor);
	stage_run(stage, 5000);
	assert_int_equal(leader->view.base, 0);
	report_hash(stage, 1, 4096, 1);
	stage_run(stage, 5000);
	assert_true(leader->view.base > 0);
	stage_free(stage);
}

static bool
has_entered_second_epoch(void *context)
{
	const struct member *member = context;

	return member->view.epoch > 1;
}

static void
the_end_of_an_epoch_is_kept_until_the_next_has_chosen_a_value(void **state)
{
	const struct operation demotion = {
		.op = OP_MEMBER_CHANGE, .member = slice_of("c"), .aim = STANDING_LEARNER};
	struct stage *stage = frugal_stage(3);
	struct member *leader = stage->members[0].member;
	struct caller caller;
	uint64_t base;

	(void)state;
	overwrite(stage, 60);
	caller_open(&caller, stage, 0);
	caller_open_session(&caller, 60000);
	caller_request(&caller, &demotion);
	assert_true(stage_run_until(stage, 5000, has_entered_second_epoch, leader));
	stage_part_first(stage, true);
	base = leader->view.base;
	executor_request_checkpoint(leader->executor);
	stage_run(stage, 5000);
	assert_int_equal(leader->view.chosen, leader->identity.begin);
	assert_int_equal(executor_checkpointed(leader->executor), leader->identity.begin);
	assert_int_equal(leader->view.base, base);
	stage_part_first(stage, false);
	stage_run(stage, 5000);
	assert_true(leader->view.base > base);
	caller_close(&caller);
	stage_free(stage);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_what_the_database_may_lose_is_kept),
		cmocka_unit_test(nothing_goes_while_the_state_is_disputed),
		cmocka_unit_test(nothing_goes_that_a_member_on_its_way_back_will_need),
		cmocka_unit_test(the_end_of_an_epoch_is_kept_until_the_next_has_chosen_a_value),
		cmocka_unit_test(who_was_away_for_longer_than_is_kept_comes_back),
	};

	log_threshold = LOG_LEVEL_ERROR;
	alarm(280);
	return cmocka_run_group_tests_name("member/trimming", tests, NULL, NULL);
}
