/* Old data whose keys level 8 could reveal skips that level. */
/* test: subject=upgrade,access */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "server/base/log.h"
#include "server/member/levels.h"
#include "shared/base/error.h"
#include "shared/protocol/access.h"
#include "shared/protocol/kv_key.h"
#include "shared/protocol/upgrade_hold.h"
#include "tests/support/stage.h"

static struct stage *stage;

static void
put(struct caller *caller, struct slice path, const char *data)
{
	const struct operation operation = {
		.op = OP_PUT, .flags = OP_PARENTS, .path = path, .data = slice_of(data)};
	struct buffer body = BUFFER_EMPTY;
	struct request request = {.op = OP_PUT, .seq = ++caller->seq};

	operation_encode(&body, &operation, nullptr);
	request.body = buffer_slice(&body);
	assert_int_equal(caller_result(caller, caller_ask(caller, request)), SYNOD_OK);
	buffer_fini(&body);
}

/* Leave three stopped members that hold level 7, with a rule at PATH. */
static void
begin_with_rule(const char *path)
{
	struct buffer place = BUFFER_EMPTY, rule = BUFFER_EMPTY;
	struct caller caller;

	stage = stage_new_at_level(3, 7);
	access_rules_path(&place, slice_of(path));
	access_rule_path(&rule, slice_of(path), slice_of("ann"));
	caller_open(&caller, stage, 0);
	caller_open_session(&caller, 30000);
	put(&caller, slice_of(UPGRADE_HOLD_PATH), "");
	put(&caller, buffer_slice(&place), path);
	put(&caller, buffer_slice(&rule), "read");
	caller_close(&caller);
	buffer_fini(&place);
	buffer_fini(&rule);
	stage_run(stage, 500);
	for (unsigned i = 0; i < 3; i++)
		stage_stop(stage, i);
	stage->level_limit = LEVEL_NEWEST;
}

static unsigned
level_after_start(void)
{
	for (unsigned i = 0; i < 2; i++)
		assert_int_equal(stage_start(stage, i), SYNOD_OK);
	stage_run(stage, 12000);
	assert_int_equal(stage->members[0].member->level, stage->members[1].member->level);
	return stage->members[0].member->level;
}

static void
a_rule_on_the_keys_skips_level_8_despite_a_hold(void **)
{
	begin_with_rule(KV_SERVICES_PATH "/web");
	assert_int_equal(level_after_start(), RULE_HIDDEN_KEYS_STAY);
	stage_free(stage);
}

static void
other_rules_leave_the_hold_at_the_floor(void **)
{
	begin_with_rule("/services/web");
	assert_int_equal(level_after_start(), LEVEL_FLOOR);
	stage_free(stage);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_rule_on_the_keys_skips_level_8_despite_a_hold),
		cmocka_unit_test(other_rules_leave_the_hold_at_the_floor),
	};

	log_open("/dev/null", "stage", LOG_LEVEL_ERROR);
	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
