/* Whose write is carried out next, at whole members. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <unistd.h>

#include "server/base/log.h"
#include "server/member/request/turns.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "tests/support/stage.h"

#define PATIENCE_MS 10000
#define TIMEOUT_MS  60000

#define LARGE_SIZE  500000
#define LARGE_COUNT 12
#define FLOOD_COUNT 1000
#define CROWD       40
#define RIVALS      (TURNS_UNDER_WAY_MAX / LARGE_SIZE + 4)

static char large[LARGE_SIZE + 1];

static uint64_t
write_large(struct caller *caller, unsigned count)
{
	uint64_t first = caller->last_xid + 1;

	for (unsigned i = 0; i < count; i++)
		caller_write(caller, OP_PUT, "/large", large);
	return first;
}

static uint64_t
revision_of(struct caller *caller, uint64_t xid)
{
	const struct told *told = caller_await(caller, xid, PATIENCE_MS);

	assert_non_null(told);
	assert_int_equal(told->error, SYNOD_OK);
	return told->revision;
}

struct scene {
	struct stage *stage;
	struct caller flood, other;
};

/* Two clients of member INDEX; the first one sends more than may be under way. */
static void
begin(struct scene *scene, unsigned members, unsigned index)
{
	memset(large, 'x', LARGE_SIZE);
	scene->stage = stage_new(members);
	caller_open(&scene->flood, scene->stage, index);
	caller_open_session(&scene->flood, TIMEOUT_MS);
	caller_open(&scene->other, scene->stage, index);
	caller_open_session(&scene->other, TIMEOUT_MS);
}

static void
end(struct scene *scene)
{
	caller_close(&scene->flood);
	caller_close(&scene->other);
	stage_run(scene->stage, 100);
	for (unsigned i = 0; i < scene->stage->count; i++) {
		assert_int_equal(scene->stage->members[i].member->requests.pending_count, 0);
		assert_int_equal(turns_under_way(scene->stage->members[i].member), 0);
	}
	stage_free(scene->stage);
}

static void
large_writes_wait_for_those_before_them(void **state)
{
	struct member *member;
	struct scene scene;
	uint64_t first, applied, small;

	(void)state;
	begin(&scene, 1, 0);
	member = scene.stage->members[0].member;
	applied = member->applied;
	scene.stage->members[0].is_executor_stuck = true;
	first = write_large(&scene.flood, LARGE_COUNT);
	small = caller_write(&scene.flood, OP_PUT, "/small", "x");
	stage_run(scene.stage, 100);
	assert_in_range(turns_under_way(member), 1, TURNS_UNDER_WAY_MAX + LARGE_SIZE + 2000);
	assert_in_range(member->view.length - applied, 1, TURNS_UNDER_WAY_MAX / LARGE_SIZE + 2);
	scene.stage->members[0].is_executor_stuck = false;
	for (uint64_t xid = first; xid <= small; xid++)
		revision_of(&scene.flood, xid); /* in their order, or they were OUT_OF_ORDER */
	end(&scene);
}

static void
where_they_take_long_fewer_are_under_way(void **state)
{
	struct scene scene;
	struct stage_member *place;

	(void)state;
	begin(&scene, 1, 0);
	place = &scene.stage->members[0];
	for (unsigned i = 0; i < 5; i++) {
		unsigned count = i < 4 ? 1 : LARGE_COUNT;
		uint64_t xid = caller_write(&scene.other, OP_PUT, "/small", "x");

		revision_of(&scene.other, xid); /* quick */
		place->is_executor_stuck = true;
		xid = write_large(&scene.flood, count);
		stage_run(scene.stage, 100);
		if (i == 4)
			assert_in_range(turns_under_way(place->member), 1,
			                TURNS_UNDER_WAY_MIN + LARGE_SIZE + 2000);
		place->is_executor_stuck = false;
		revision_of(&scene.flood, xid + count - 1);
	}
	end(&scene);
}

/* Member INDEX leads, or forwards to the one that does. */
static void
compete(unsigned members, unsigned index)
{
	struct scene scene;
	uint64_t first, own, small;

	begin(&scene, members, index);
	scene.stage->members[0].is_recorder_stuck = true;
	first = write_large(&scene.flood, LARGE_COUNT);
	stage_run(scene.stage, 20);
	own = write_large(&scene.other, 1);
	small = caller_write(&scene.other, OP_PUT, "/small", "x");
	stage_run(scene.stage, 20);
	scene.stage->members[0].is_recorder_stuck = false;
	assert_true(revision_of(&scene.other, small) > revision_of(&scene.other, own));
	assert_true(revision_of(&scene.other, small) <
	            revision_of(&scene.flood, first + LARGE_COUNT - 3));
	end(&scene);
}

static void
sessions_take_turns(void **state)
{
	(void)state;
	compete(1, 0);
	compete(3, 2);
}

static void
who_has_little_under_way_waits_for_nobody(void **state)
{
	struct scene scene;
	uint64_t first, small;

	(void)state;
	begin(&scene, 1, 0);
	scene.stage->members[0].is_recorder_stuck = true;
	first = write_large(&scene.flood, LARGE_COUNT);
	stage_run(scene.stage, 20);
	small = caller_write(&scene.other, OP_PUT, "/small", "x");
	stage_run(scene.stage, 20);
	scene.stage->members[0].is_recorder_stuck = false;
	assert_true(revision_of(&scene.other, small) <
	            revision_of(&scene.flood, first + TURNS_UNDER_WAY_MAX / LARGE_SIZE + 1));
	revision_of(&scene.flood, first + LARGE_COUNT - 1);
	end(&scene);
}

static void
who_asks_for_little_does_not_wait_for_a_flood(void **state)
{
	struct stage_member *place;
	struct scene scene;
	uint64_t first, small;

	(void)state;
	begin(&scene, 1, 0);
	place = &scene.stage->members[0];
	revision_of(&scene.other, caller_write(&scene.other, OP_PUT, "/small", "x"));
	place->is_recorder_stuck = true;
	first = scene.flood.last_xid + 1;
	for (unsigned i = 0; i < FLOOD_COUNT; i++)
		caller_write(&scene.flood, OP_PUT, "/flood", "x");
	stage_run(scene.stage, 20);
	small = caller_write(&scene.other, OP_PUT, "/small", "x");
	stage_run(scene.stage, 20);
	place->is_recorder_stuck = false;
	revision_of(&scene.flood, first + FLOOD_COUNT - 1);
	assert_true(revision_of(&scene.other, small) <
	            revision_of(&scene.flood, first + FLOOD_COUNT / 4));
	end(&scene);
}

/* They always have something under way. */
static void
many_who_ask_for_little_do_not_keep_others_waiting(void **state)
{
	static struct caller callers[CROWD];
	char medium[40001];
	struct scene scene;
	size_t before;

	(void)state;
	begin(&scene, 1, 0);
	for (unsigned i = 0; i < CROWD; i++) {
		caller_open(&callers[i], scene.stage, 0);
		caller_open_session(&callers[i], TIMEOUT_MS);
	}
	scene.stage->members[0].is_recorder_stuck = true;
	for (unsigned i = 0; i < CROWD; i++)
		caller_write(&callers[i], OP_PUT, "/small", "x");
	stage_run(scene.stage, 20);
	before = turns_under_way(scene.stage->members[0].member);
	memset(medium, 'x', sizeof medium - 1);
	medium[sizeof medium - 1] = '\0';
	caller_write(&scene.other, OP_PUT, "/medium", medium);
	stage_run(scene.stage, 20);
	assert_true(turns_under_way(scene.stage->members[0].member) > before + sizeof medium);
	scene.stage->members[0].is_recorder_stuck = false;
	stage_run(scene.stage, 100);
	for (unsigned i = 0; i < CROWD; i++)
		caller_close(&callers[i]);
	end(&scene);
}

/* With the journal stuck, each of CALLERS sends COUNT large writes.  Return the first xid, which is
 * the same for all.  There are so many sessions that one large write exceeds a session's share. */
static uint64_t
write_beyond_shares(struct scene *scene, struct caller callers[RIVALS], unsigned count)
{
	uint64_t first = 0;

	for (unsigned i = 0; i < RIVALS; i++) {
		caller_open(&callers[i], scene->stage, 0);
		caller_open_session(&callers[i], TIMEOUT_MS);
	}
	scene->stage->members[0].is_recorder_stuck = true;
	for (unsigned i = 0; i < RIVALS; i++) {
		first = write_large(&callers[i], count);
		stage_run(scene->stage, 20);
	}
	return first;
}

static void
small_write_waits_behind_a_queued_write_of_its_session(void **state)
{
	static struct caller callers[RIVALS];
	struct scene scene;
	uint64_t own, small;
	size_t before;

	(void)state;
	begin(&scene, 1, 0);
	write_beyond_shares(&scene, callers, 2);
	before = turns_under_way(scene.stage->members[0].member);
	own = write_large(&scene.other, 1);
	small = caller_write(&scene.other, OP_PUT, "/small", "x");
	stage_run(scene.stage, 20);
	assert_int_equal(turns_under_way(scene.stage->members[0].member), before);
	scene.stage->members[0].is_recorder_stuck = false;
	assert_true(revision_of(&scene.other, small) > revision_of(&scene.other, own));
	for (unsigned i = 0; i < RIVALS; i++)
		caller_close(&callers[i]);
	end(&scene);
}

static void
sessions_beyond_their_shares_are_served_in_rotation(void **state)
{
	static struct caller callers[RIVALS];
	struct scene scene;
	uint64_t first, latest_first;

	(void)state;
	begin(&scene, 1, 0);
	first = write_beyond_shares(&scene, callers, 3);
	scene.stage->members[0].is_recorder_stuck = false;
	latest_first = revision_of(&callers[RIVALS - 1], first);
	/* The first two sessions had a head start. */
	for (unsigned i = 2; i < RIVALS; i++)
		assert_true(latest_first < revision_of(&callers[i], first + 2));
	for (unsigned i = 0; i < RIVALS; i++)
		caller_close(&callers[i]);
	end(&scene);
}

static void
who_lets_too_much_wait_is_told_so(void **state)
{
	unsigned count = TURNS_WAITING_MAX / LARGE_SIZE + TURNS_UNDER_WAY_MAX / LARGE_SIZE + 3;
	const struct told *told;
	struct scene scene;
	uint64_t first;

	(void)state;
	begin(&scene, 1, 0);
	scene.stage->members[0].is_recorder_stuck = true;
	first = write_large(&scene.flood, count);
	told = caller_await(&scene.flood, first + count - 1, 100);
	assert_non_null(told);
	assert_int_equal(told->error, SYNOD_BUSY);
	scene.stage->members[0].is_recorder_stuck = false;
	revision_of(&scene.flood, first);
	revision_of(&scene.other, caller_write(&scene.other, OP_PUT, "/small", "x"));
	end(&scene);
}

static void
what_waits_goes_with_its_connection(void **state)
{
	struct scene scene;
	struct member *member;
	uint64_t length;

	(void)state;
	begin(&scene, 1, 0);
	member = scene.stage->members[0].member;
	length = member->view.length;
	scene.stage->members[0].is_recorder_stuck = true;
	write_large(&scene.flood, LARGE_COUNT);
	stage_run(scene.stage, 20);
	assert_true(member->requests.pending_bytes > LARGE_SIZE);
	caller_close(&scene.flood);
	stage_run(scene.stage, 20);
	scene.stage->members[0].is_recorder_stuck = false;
	stage_run(scene.stage, 500);
	assert_int_equal(member->requests.pending_count, 0);
	assert_int_equal(member->requests.pending_bytes, 0);
	assert_true(member->view.length < length + LARGE_COUNT);
	caller_close(&scene.other);
	stage_free(scene.stage);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(where_they_take_long_fewer_are_under_way),
		cmocka_unit_test(large_writes_wait_for_those_before_them),
		cmocka_unit_test(sessions_take_turns),
		cmocka_unit_test(who_has_little_under_way_waits_for_nobody),
		cmocka_unit_test(who_asks_for_little_does_not_wait_for_a_flood),
		cmocka_unit_test(many_who_ask_for_little_do_not_keep_others_waiting),
		cmocka_unit_test(small_write_waits_behind_a_queued_write_of_its_session),
		cmocka_unit_test(sessions_beyond_their_shares_are_served_in_rotation),
		cmocka_unit_test(who_lets_too_much_wait_is_told_so),
		cmocka_unit_test(what_waits_goes_with_its_connection),
	};

	alarm(120);
	log_open("/dev/null", "stage", LOG_LEVEL_ERROR);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
