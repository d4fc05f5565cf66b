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

#define LONG_MS 15000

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

static void
replace_disk(unsigned index, struct disk *disk)
{
	static const char *const files[] = {"namespace.db", "namespace.db-wal"};
	struct stage_member *row = &stage->members[index];
	char path[64];

	memory_disk_free(row->disk);
	row->disk = disk;
	memory_disk_set_capacity(row->disk, STAGE_ROOM);
	for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
		snprintf(path, sizeof path, "%s/%s", row->name, files[i]);
		unlink(path);
	}
}

/* Stop member INDEX, and give it an empty volume. */
static void
empty(unsigned index)
{
	stage_stop(stage, index);
	replace_disk(index, memory_disk_new(100 + index));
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
	stage_run(stage, 2 * BOOTSTRAP_LISTEN_MS);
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
	stage_run(stage, LONG_MS);
	assert_int_equal(stage_leader(stage), -1);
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
	struct disk *unmounted;

	(void)state;
	edit_peers_from_one_to_three();
	unmounted = stage->members[0].disk;
	stage->members[0].disk = memory_disk_new(99);
	replace_disk(0, memory_disk_new(100));
	for (unsigned i = 0; i < 3; i++)
		start(i);
	stage_run(stage, LONG_MS);
	assert_true(stage_leader(stage) >= 0);
	stage_stop(stage, 0);
	replace_disk(0, unmounted);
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
assert_waits_for(unsigned index, const char *names)
{
	char text[128] = "";

	assert_true(bootstrap_describe(stage->members[index].member, text, sizeof text));
	assert_string_equal(strstr(text, "waiting for ") + strlen("waiting for "), names);
	assert_int_equal(stage->members[index].member->watchdog.state, READINESS_FOUNDING);
	assert_int_equal(stage_leader(stage), -1);
}

static void
new_ensemble_waits_for_every_founder(void **state)
{
	(void)state;
	stage = stage_new(3);
	for (unsigned i = 0; i < 3; i++)
		empty(i);
	start(0);
	stage_run(stage, LONG_MS);
	assert_waits_for(0, "b, c");
	start(1);
	stage_run(stage, LONG_MS);
	assert_waits_for(0, "c");
	assert_waits_for(1, "c");
	start(2);
	stage_run(stage, 2 * BOOTSTRAP_LISTEN_MS);
	assert_true(stage_leader(stage) >= 0);

	/* From now on a majority is enough. */
	for (unsigned i = 0; i < 3; i++)
		stage_stop(stage, i);
	start(1);
	start(2);
	stage_run(stage, 2000);
	assert_true(stage_leader(stage) > 0);
}

static void
grow_from_one_to_two(void)
{
	static struct caller caller; /* its connection closes later */

	stage = stage_new(1);
	stage_run(stage, 1000);
	caller_open(&caller, stage, 0);
	caller_open_session(&caller, 10000);
	assert_int_equal(
		caller_result(&caller,
	                      caller_request(&caller,
	                                     &(struct operation){
						     .op = OP_MEMBER_ADD,
						     .member = slice_of("b"),
						     .address = slice_of(stage_next_peers(stage)),
						     .secret = slice_of(STAGE_TOKEN),
						     .replaced = slice_of("")})),
		SYNOD_OK);
	caller_close(&caller);
	assert_int_equal(stage_join(stage), SYNOD_OK);
	stage_run(stage, LONG_MS);
}

/* Start "a" with its original list of peers. */
static void
start_founder(void)
{
	stage->count = 1;
	start(0);
	stage->count = 2;
}

static void
emptied_founder_of_a_grown_ensemble_stops_before_serving(void **state)
{
	(void)state;
	grow_from_one_to_two();
	stage_stop(stage, 0);
	start_founder(); /* with its data, it goes on */
	stage_run(stage, LONG_MS);
	assert_true(stage_leader(stage) >= 0);
	assert_int_equal(stage->members[0].fatal_count, 0);

	empty(0);
	stage_run(stage, LONG_MS);
	start_founder();
	assert_true(stage_run_until(stage, LONG_MS, first_has_stopped, NULL));
	assert_int_equal(stage->members[0].fatal_error, SYNOD_WRONG_DISK);

	/* It remembers the other member, also while that is down. */
	stage_stop(stage, 0);
	stage_stop(stage, 1);
	start_founder();
	stage_run(stage, LONG_MS);
	assert_waits_for(0, "b");
}

static void
emptied_founder_of_a_restored_ensemble_stops_before_serving(void **state)
{
	(void)state;
	grow_from_one_to_two();
	empty(0);
	stage->members[1].member->identity.cluster_id[0] ^= 1;
	start_founder();
	assert_true(stage_run_until(stage, LONG_MS, first_has_stopped, NULL));
	assert_int_equal(stage->members[0].fatal_error, SYNOD_WRONG_CLUSTER);
}

static bool
first_has_failed(void *context)
{
	(void)context;
	return stage->members[0].fatal_count > 0;
}

static void
emptied_founder_stops_when_it_is_reached_late(void **state)
{
	(void)state;
	grow_from_one_to_two();
	empty(0);
	stage_stop(stage, 1);
	start_founder();
	stage_run(stage, LONG_MS);
	start(1);
	assert_true(stage_run_until(stage, LONG_MS, first_has_failed, NULL));
	assert_int_equal(stage->members[0].fatal_error, SYNOD_WRONG_DISK);
	assert_int_equal(stage->members[1].fatal_count, 0);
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
		cmocka_unit_test_teardown(new_ensemble_waits_for_every_founder, tear_down),
		cmocka_unit_test_teardown(emptied_founder_of_a_grown_ensemble_stops_before_serving,
	                                  tear_down),
		cmocka_unit_test_teardown(
			emptied_founder_of_a_restored_ensemble_stops_before_serving, tear_down),
		cmocka_unit_test_teardown(emptied_founder_stops_when_it_is_reached_late, tear_down),
	};

	alarm(300);
	log_threshold = LOG_LEVEL_ERROR;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
