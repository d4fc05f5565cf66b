/* What `synod status --wait` waits for. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "client/cli/cluster/awaited.h"
#include "shared/protocol/access_pending.h"
#include "shared/protocol/level.h"

static struct synod_member listed[3];
static struct synod_members members;
static struct synod_member_status rows[2];
static struct roll_call roll_call;

/* The voters a and b are in sync, and c is a learner. */
static int
begin(void **state)
{
	static const char *const names[] = {"a", "b", "c"};

	(void)state;
	for (unsigned i = 0; i < 3; i++) {
		uint64_t standing = i < 2 ? SYNOD_VOTER : SYNOD_LEARNER;

		listed[i] = (struct synod_member){i + 1, names[i], .standing = standing,
		                                  .aim = standing};
	}
	for (unsigned i = 0; i < 2; i++)
		rows[i] = (struct synod_member_status){.member_id = i + 1,
		                                       .name = names[i],
		                                       .role = i == 0 ? "leader" : "follower",
		                                       .state_hash = "aa",
		                                       .voters = 2,
		                                       .level = LEVEL_FLOOR};
	members = (struct synod_members){listed, 3};
	roll_call = (struct roll_call){.status = {rows, 2}, .members = &members};
	return 0;
}

static void
assert_awaits(const char *expected)
{
	char text[AWAITED_SIZE];
	struct verdict verdict;

	verdict_of(&roll_call.status, &verdict);
	assert_int_equal(awaited_describe(&roll_call, &verdict, text), expected[0] != '\0');
	assert_string_equal(text, expected);
}

static void
waits_for_a_learner_only_if_it_is_meant_to_vote(void **state)
{
	(void)state;
	assert_awaits("");
	listed[2].aim = SYNOD_VOTER;
	assert_awaits("member c: it does not vote until it has caught up");
}

static void
waits_for_a_list_that_matches_the_status(void **state)
{
	(void)state;
	listed[2].standing = listed[2].aim = SYNOD_VOTER;
	assert_awaits("the current list of members");
	roll_call.members = NULL;
	assert_awaits("the current list of members");
}

static void
waits_for_a_member_below_the_floor(void **state)
{
	(void)state;
	rows[1].level = LEVEL_FLOOR - 1;
	assert_awaits("member b: it has not reached feature level 8");
}

static void
waits_for_access_control_but_not_for_other_problems(void **state)
{
	(void)state;
	rows[1].problem = "this member's certificate expires in 3 days";
	assert_awaits("");
	rows[1].problem = ACCESS_PENDING;
	assert_awaits("member b: " ACCESS_PENDING);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(waits_for_a_learner_only_if_it_is_meant_to_vote, begin),
		cmocka_unit_test_setup(waits_for_a_list_that_matches_the_status, begin),
		cmocka_unit_test_setup(waits_for_a_member_below_the_floor, begin),
		cmocka_unit_test_setup(waits_for_access_control_but_not_for_other_problems, begin),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
