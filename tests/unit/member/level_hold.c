/* A hold on the feature level that races with the last member's upgrade. */
/* test: subject=upgrade */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <unistd.h>

#include "server/base/log.h"
#include "server/member/levels.h"
#include "server/member/proposals.h"
#include "shared/base/error.h"
#include "shared/protocol/upgrade_hold.h"
#include "tests/support/stage.h"

static void
no_raise_follows_a_hold_that_is_not_applied_yet(void **state)
{
	struct stage *stage = stage_new_at_level(3, LEVEL_NEWEST - 1);
	struct stage_member *leader = &stage->members[0];
	struct caller caller;
	uint64_t xid;

	(void)state;
	stage_run(stage, 6000); /* until the leader may propose another level */
	caller_open(&caller, stage, 0);
	caller_open_session(&caller, 30000);
	xid = caller_write(&caller, OP_PUT, "/synod/access", "");
	assert_int_equal(caller_result(&caller, xid), SYNOD_OK);

	leader->is_executor_stuck = true;
	xid = caller_write(&caller, OP_CREATE, UPGRADE_HOLD_PATH, "");
	stage_run(stage, 50);
	leader->member->options.levels_behind = 0;
	stage_run(stage, 200);
	leader->is_executor_stuck = false;
	assert_int_equal(caller_result(&caller, xid), SYNOD_OK);
	stage_run(stage, 1000);
	for (unsigned i = 0; i < 3; i++)
		assert_int_equal(stage->members[i].member->level, LEVEL_NEWEST - 1);

	xid = caller_write(&caller, OP_DELETE, UPGRADE_HOLD_PATH, NULL);
	assert_int_equal(caller_result(&caller, xid), SYNOD_OK);
	stage_run(stage, 1000);
	for (unsigned i = 0; i < 3; i++)
		assert_int_equal(stage->members[i].member->level, LEVEL_NEWEST);
	caller_close(&caller);
	stage_free(stage);
}

/* Below its level, the word would make the rule take all permissions away. */
static void
a_rule_with_the_history_permission_is_refused_below_its_level(void **state)
{
	struct stage *stage = stage_new_at_level(1, RULE_HISTORY_PERMISSION - 1);
	struct caller caller;
	uint64_t xid;

	(void)state;
	caller_open(&caller, stage, 0);
	caller_open_session(&caller, 30000);
	xid = caller_write(&caller, OP_PUT, ACCESS_RULES_PATH "/key/ann", "read,history");
	assert_int_equal(caller_result(&caller, xid), SYNOD_UNSUPPORTED);
	xid = caller_write(&caller, OP_PUT, "/ordinary", "read,history");
	assert_int_equal(caller_result(&caller, xid), SYNOD_OK);
	caller_close(&caller);
	stage_free(stage);
}

static void
a_deposed_leader_that_missed_the_hold_writes_no_raise(void **state)
{
	struct stage *stage = stage_new_at_level(3, LEVEL_NEWEST - 1);
	struct stage_member *deposed = &stage->members[0];
	struct caller caller;
	uint64_t xid;

	(void)state;
	stage_run(stage, 6000); /* until the leader may propose another level */
	deposed->is_asleep = true;
	caller_open(&caller, stage, (unsigned)stage_await_other_leader(stage, 0));
	caller_open_session(&caller, 30000);
	xid = caller_write(&caller, OP_PUT, "/synod/access", "");
	assert_int_equal(caller_result(&caller, xid), SYNOD_OK);
	xid = caller_write(&caller, OP_CREATE, UPGRADE_HOLD_PATH, "");
	assert_int_equal(caller_result(&caller, xid), SYNOD_OK);

	for (unsigned i = 0; i < 3; i++)
		stage->members[i].member->options.levels_behind = 0;
	assert_true(deposed->member->view.is_serving);
	/* Its timer fires before it reads the new leader's messages. */
	levels_tick(deposed->member);
	proposals_send(deposed->member);
	deposed->is_asleep = false;
	stage_run(stage, 2000);
	for (unsigned i = 0; i < 3; i++)
		assert_int_equal(stage->members[i].member->identity.level, LEVEL_NEWEST - 1);

	xid = caller_write(&caller, OP_DELETE, UPGRADE_HOLD_PATH, NULL);
	assert_int_equal(caller_result(&caller, xid), SYNOD_OK);
	stage_run(stage, 1000);
	for (unsigned i = 0; i < 3; i++)
		assert_int_equal(stage->members[i].member->level, LEVEL_NEWEST);
	caller_close(&caller);
	stage_free(stage);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(no_raise_follows_a_hold_that_is_not_applied_yet),
		cmocka_unit_test(a_rule_with_the_history_permission_is_refused_below_its_level),
		cmocka_unit_test(a_deposed_leader_that_missed_the_hold_writes_no_raise),
	};

	alarm(120);
	log_open("/dev/null", "stage", LOG_LEVEL_ERROR);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
