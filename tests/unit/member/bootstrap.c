/* New members do not found a second ensemble beside an existing one. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/log.h"
#include "shared/base/error.h"
#include "tests/support/disk_memory.h"
#include "tests/support/stage.h"

#define LONG_MS (3 * BOOTSTRAP_WAIT_MS)

static struct stage *stage;

static int
tear_down(void **state)
{
	(void)state;
	stage_free(stage);
	return 0;
}

static void
start(unsigned index)
{
	assert_int_equal(stage_start(stage, index), SYNOD_OK);
}

/* Stop member INDEX, and give it an empty volume. */
static void
empty(unsigned index)
{
	static const char *const files[] = {"namespace.db", "namespace.db-wal"};
	struct stage_member *row = &stage->members[index];
	char path[64];

	stage_stop(stage, index);
	memory_disk_free(row->disk);
	row->disk = memory_disk_new(100 + index);
	memory_disk_set_capacity(row->disk, STAGE_ROOM);
	for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
		snprintf(path, sizeof path, "%s/%s", row->name, files[i]);
		unlink(path);
	}
}

/* An ensemble of "a" alone, which is stopped; from now on the peers are a, b and c. */
static void
edit_peers_from_one_to_three(void)
{
	stage = stage_new(3);
	for (unsigned i = 0; i < 3; i++)
		empty(i);
	stage->count = 1;
	start(0);
	stage_run(stage, 1000);
	assert_int_equal(stage_leader(stage), 0);
	stage_stop(stage, 0);
	stage->count = 3;
}

static void
assert_refused(unsigned index, const char *error)
{
	const struct member *member = stage->members[index].member;
	struct caller caller;
	char text[128] = "";

	assert_true(ballot_is_none(member->view.ballot));
	assert_true(bootstrap_describe(member, text, sizeof text));
	assert_non_null(strstr(text, error));
	caller_open(&caller, stage, index);
	assert_int_equal(caller_result(&caller, caller_read(&caller, "/", CONSISTENCY_LOCAL, 0)),
	                 SYNOD_RETRY);
	caller_close(&caller);
}

static void
edited_peers_found_no_second_ensemble(void **state)
{
	(void)state;
	edit_peers_from_one_to_three();
	start(1);
	start(2);
	stage_run(stage, BOOTSTRAP_WAIT_MS - 1000);
	start(0);
	stage_run(stage, LONG_MS);
	assert_refused(1, "WRONG_CLUSTER");
	assert_refused(2, "WRONG_CLUSTER");
	assert_int_equal(stage_leader(stage), 0);
	assert_int_equal(stage->members[0].fatal_count, 0);

	stage_stop(stage, 0); /* the refusal still counts */
	stage_run(stage, LONG_MS);
	assert_int_equal(stage_leader(stage), -1);
}

static bool
first_has_stopped(void *context)
{
	(void)context;
	assert_false(stage->members[0].member->view.is_serving);
	return stage->members[0].fatal_count > 0;
}

static void
old_member_stops_before_serving_if_its_peers_have_founded(void **state)
{
	(void)state;
	edit_peers_from_one_to_three();
	start(1);
	start(2);
	stage_run(stage, LONG_MS);
	assert_true(stage_leader(stage) > 0);
	start(0);
	assert_true(stage_run_until(stage, LONG_MS, first_has_stopped, NULL));
	assert_int_equal(stage->members[0].fatal_error, SYNOD_WRONG_CLUSTER);
}

/* The survivor has the lowest id in one round and the highest in the other: either end dials. */
static void
emptied_majority_does_not_found(void **state)
{
	(void)state;
	for (unsigned first = 0; first < 2; first++) {
		if (first > 0)
			stage_free(stage);
		stage = stage_new(3);
		stage_run(stage, 1000);
		empty(first);
		empty(first + 1);
		start(first);
		start(first + 1);
		stage_run(stage, LONG_MS);
		assert_refused(first, "WRONG_DISK");
		assert_refused(first + 1, "WRONG_DISK");
		assert_int_equal(stage_leader(stage), -1);
	}
}

/* Only the dialling end hears this refusal, and the lower ids do not normally dial. */
static void
founders_dial_a_higher_id_of_another_ensemble(void **state)
{
	(void)state;
	stage = stage_new(3);
	empty(0);
	empty(1);
	stage->members[2].member->identity.cluster_id[0] ^= 1;
	start(0);
	start(1);
	stage_run(stage, LONG_MS);
	assert_refused(0, "WRONG_CLUSTER");
	assert_refused(1, "WRONG_CLUSTER");

	empty(2); /* it is corrected */
	start(2);
	stage_run(stage, 2000);
	assert_true(stage_leader(stage) >= 0);
}

static void
late_founder_does_not_wait_for_an_ensemble_that_exists(void **state)
{
	(void)state;
	stage = stage_new(3);
	for (unsigned i = 0; i < 3; i++)
		empty(i);
	start(0);
	start(1);
	stage_run(stage, BOOTSTRAP_WAIT_MS + 2000);
	assert_true(stage_leader(stage) >= 0);
	stage_stop(stage, 1);
	start(2);
	stage_run(stage, BOOTSTRAP_WAIT_MS / 2);
	assert_false(ballot_is_none(stage->members[2].member->view.ballot));
	assert_true(stage_leader(stage) >= 0);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(edited_peers_found_no_second_ensemble, tear_down),
		cmocka_unit_test_teardown(old_member_stops_before_serving_if_its_peers_have_founded,
	                                  tear_down),
		cmocka_unit_test_teardown(emptied_majority_does_not_found, tear_down),
		cmocka_unit_test_teardown(founders_dial_a_higher_id_of_another_ensemble, tear_down),
		cmocka_unit_test_teardown(late_founder_does_not_wait_for_an_ensemble_that_exists,
	                                  tear_down),
	};

	alarm(300);
	log_threshold = LOG_LEVEL_ERROR;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
