/* The feature level among whole members: raised by all, and then a door that older ones find shut.
 */
/* test: subject=upgrade */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>
#include <unistd.h>

#include "server/base/log.h"
#include "server/member/peers.h"
#include "shared/base/error.h"
#include "tests/support/disk_memory.h"
#include "tests/support/stage.h"

static int
greet(struct stage *stage, unsigned level, char *why)
{
	const struct member *member = stage->members[0].member;
	struct hello hello = {
		.role = HELLO_MEMBER,
		.member_id = 3,
		.disk_id = {member->identity.members[2].disk_id, DISK_ID_SIZE},
		.level = level,
	};

	return peers_handler.on_hello(stage->members[0].member, &hello, why);
}

static void
members_that_all_know_a_level_reach_it_and_let_no_older_one_in(void **state)
{
	struct stage *stage = stage_new(3);
	char why[256] = "";

	(void)state;
	stage_run(stage, 2000);
	for (unsigned i = 0; i < 3; i++) {
		assert_int_equal(stage->members[i].member->level, LEVEL_NEWEST);
		assert_int_equal(stage->members[i].member->identity.level, LEVEL_NEWEST);
	}
	assert_int_equal(greet(stage, LEVEL_NEWEST, why), SYNOD_OK);
	assert_int_equal(greet(stage, 0, why), SYNOD_WRONG_PROTOCOL);
	assert_int_equal(greet(stage, LEVEL_NEWEST - 1, why), SYNOD_WRONG_PROTOCOL);
	assert_non_null(strstr(why, "upgrade it to synod 0.11.0 or later"));
	stage_free(stage);
}

static void
the_promise_file_knows_the_level_after_a_power_cut(void **state)
{
	struct stage *stage = stage_new(3);

	(void)state;
	stage_run(stage, 1000);
	for (unsigned i = 0; i < 3; i++) {
		struct identity identity;
		struct identity_store *store;
		char why[512];

		stage_stop(stage, i);
		memory_disk_crash(stage->members[i].disk, CRASH_LOSE);
		assert_int_equal(identity_open(stage->members[i].disk, stage->members[i].name,
		                               &identity, &store, why),
		                 SYNOD_OK);
		assert_int_equal(identity.level, LEVEL_NEWEST);
		assert_string_equal(identity.release, level_release(LEVEL_NEWEST));
		identity_close(store);
	}
	stage_free(stage);
}

/* The level is proposed only to those that are there: who is away may come back as an older one. */
static void
the_level_waits_for_a_member_that_is_away(void **state)
{
	struct stage *stage = stage_new(3);
	struct member *leader = stage->members[0].member;
	uint64_t length;

	(void)state;
	stage_run(stage, 1000);
	stage_stop(stage, 2);
	stage_run(stage, 5000);           /* as long as one proposal keeps the next one waiting */
	leader->level = LEVEL_NEWEST - 1; /* as if it had not risen yet */
	length = leader->view.length;
	stage_run(stage, 2000);
	assert_int_equal(leader->view.length, length);
	assert_int_equal(stage_start(stage, 2), SYNOD_OK);
	stage_run(stage, 2000);
	assert_int_equal(leader->view.length, length + 1);
	assert_int_equal(leader->level, LEVEL_NEWEST);
	stage_free(stage);
}

static void
a_new_ensemble_has_an_id_of_its_own_that_its_members_share(void **state)
{
	struct stage *stage = stage_new(3);
	uint8_t id[CLUSTER_ID_SIZE];

	(void)state;
	stage_run(stage, 2000);
	memcpy(id, stage->members[0].member->identity.ensemble_id, sizeof id);
	stage_stop(stage, 1);
	assert_int_equal(stage_start(stage, 1), SYNOD_OK);
	stage_run(stage, 2000);
	for (unsigned i = 0; i < 3; i++) {
		const struct identity *identity = &stage->members[i].member->identity;

		assert_true(identity->has_ensemble_id);
		assert_memory_equal(identity->ensemble_id, id, sizeof id);
		assert_memory_not_equal(identity->ensemble_id, identity->cluster_id, sizeof id);
	}
	stage_free(stage);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(members_that_all_know_a_level_reach_it_and_let_no_older_one_in),
		cmocka_unit_test(the_promise_file_knows_the_level_after_a_power_cut),
		cmocka_unit_test(a_new_ensemble_has_an_id_of_its_own_that_its_members_share),
		cmocka_unit_test(the_level_waits_for_a_member_that_is_away),
	};

	alarm(120);
	log_open("/dev/null", "stage", LOG_LEVEL_ERROR);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
