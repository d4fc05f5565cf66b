/* What has held an actor is kept under its cause: the longest, for some minutes, and the latest. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <unistd.h>

#include "server/storage/stalls.h"

#define MS     1000u
#define MINUTE (60 * UINT64_C(1000000))

static uint64_t now_us;

static uint64_t
read_now(struct clock *clock)
{
	(void)clock;
	return now_us;
}

static const struct clock_ops ops = {.now_us = read_now};
static struct clock fake_clock = {&ops};

static struct stalls *stalls;
static struct stall rows[2 * STALLS_KEPT];

static size_t
list(void)
{
	uint64_t at_us;
	size_t count = stalls_list(stalls, rows, &at_us);

	assert_int_equal(at_us, now_us);
	return count;
}

static int
setup(void **state)
{
	(void)state;
	now_us = 7 * MINUTE;
	stalls = stalls_new(&fake_clock);
	return 0;
}

static int
teardown(void **state)
{
	(void)state;
	stalls_free(stalls);
	return 0;
}

static void
names_what_took_long_and_forgets_the_rest(void **state)
{
	struct stall_meter meter;

	(void)state;
	stall_meter_init(&meter, stalls, false);
	stall_enter(&meter);
	now_us += 4 * MS;
	stall_end(&meter, STALL_COMMAND);
	now_us += 30 * MS;
	stall_end(&meter, STALL_WRITE_BACK);
	now_us += 40 * MS;
	stall_end(&meter, STALL_COMMIT);
	stall_leave(&meter);
	assert_int_equal(list(), 2);
	assert_int_equal(rows[0].cause, STALL_COMMIT);
	assert_int_equal(rows[0].duration_us, 40 * MS);
	assert_int_equal(rows[0].end_us, now_us);
	assert_int_equal(rows[1].cause, STALL_WRITE_BACK);
	assert_string_equal(stall_word(rows[1].cause), "write-back");
}

static void
small_things_in_a_row_add_up(void **state)
{
	struct stall_meter meter;

	(void)state;
	stall_meter_init(&meter, stalls, false);
	for (unsigned round = 0; round < 2; round++) {
		stall_enter(&meter);
		for (unsigned i = 0; i < 10; i++) {
			now_us += 2 * MS;
			stall_end(&meter, STALL_COMMAND);
		}
		now_us += 50 * MS;
		stall_end(&meter, STALL_COMMIT);
		stall_leave(&meter);
		now_us += MINUTE; /* idle, which holds nobody */
	}
	assert_int_equal(list(), 4);
	assert_int_equal(rows[1].cause, STALL_COMMIT);
	assert_int_equal(rows[2].cause, STALL_REQUESTS);
	assert_int_equal(rows[2].duration_us, 20 * MS);
}

static void
keeps_the_longest_of_five_minutes_and_the_latest(void **state)
{
	size_t count;

	(void)state;
	stalls_note(stalls, STALL_QUORUM, 900 * MS);
	for (unsigned i = 0; i < 100; i++) {
		now_us += MS;
		stalls_note(stalls, STALL_SYNC, (100 + i % 50) * MS);
		stalls_note(stalls, STALL_SYNC, STALL_MIN_US - 1);
	}
	now_us += MS;
	stalls_note(stalls, STALL_READ, 6 * MS);
	count = list();
	assert_in_range(count, STALLS_KEPT + 1, 2 * STALLS_KEPT);
	assert_int_equal(rows[0].cause, STALL_QUORUM);
	assert_int_equal(rows[1].duration_us, 149 * MS);
	assert_int_equal(rows[count - 1].cause, STALL_READ);
	for (size_t i = 1; i < count; i++)
		assert_true(rows[i - 1].duration_us >= rows[i].duration_us);
	now_us += 4 * MINUTE;
	stalls_note(stalls, STALL_COMMIT, 7 * MS);
	now_us += MINUTE + MS;
	assert_int_equal(list(), 1);
	assert_int_equal(rows[0].cause, STALL_COMMIT);
}

/* Either thread may be the first to notice that the process has resumed. */
static void
a_pause_is_not_blamed_on_the_work_that_it_interrupts(void **state)
{
	(void)state;
	stalls_note(stalls, STALL_CHECKPOINT, 2050 * MS);
	stalls_note_pause(stalls, 2000 * MS);
	stalls_note(stalls, STALL_SYNC, 2010 * MS);
	assert_int_equal(list(), 3);
	for (unsigned i = 0; i < 3; i++)
		assert_int_equal(rows[i].cause, STALL_PROCESSOR);
	now_us += 1000 * MS;
	stalls_note(stalls, STALL_COMMIT, 3000 * MS);
	list();
	assert_int_equal(rows[0].cause, STALL_COMMIT);
}

static void
without_a_place_to_keep_them_nothing_happens(void **state)
{
	struct stall_meter meter;
	uint64_t at_us;

	(void)state;
	stall_meter_init(&meter, NULL, true);
	stall_enter(&meter);
	now_us += MINUTE;
	stall_end(&meter, STALL_COMMIT);
	stall_leave(&meter);
	stalls_note(NULL, STALL_COMMIT, MINUTE);
	assert_int_equal(stalls_list(NULL, rows, &at_us), 0);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(names_what_took_long_and_forgets_the_rest, setup,
	                                        teardown),
		cmocka_unit_test_setup_teardown(
			a_pause_is_not_blamed_on_the_work_that_it_interrupts, setup, teardown),
		cmocka_unit_test_setup_teardown(small_things_in_a_row_add_up, setup, teardown),
		cmocka_unit_test_setup_teardown(keeps_the_longest_of_five_minutes_and_the_latest,
	                                        setup, teardown),
		cmocka_unit_test_setup_teardown(without_a_place_to_keep_them_nothing_happens, setup,
	                                        teardown),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
