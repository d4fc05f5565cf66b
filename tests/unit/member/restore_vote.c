/* The vote on the time of a restore: members that hear each other in any order find one result. */
/* test: subject=backup */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "server/member/startup/restore_vote.h"

#define MEMBERS 5
#define RUNS    20000
#define STEPS   40

static void
minority_does_not_vote(void **state)
{
	struct restore_report reports[MEMBERS] = {{.clock_ms = 10}, {.clock_ms = 20}};

	(void)state;
	assert_int_equal(restore_vote_cast(reports, MEMBERS, 0), 0);
	assert_int_equal(restore_vote_result(reports, MEMBERS), 0);
}

static void
lowest_id_of_a_majority_votes_for_the_latest_clock(void **state)
{
	struct restore_report reports[] = {{0}, {.clock_ms = 10}, {.clock_ms = 20}};

	(void)state;
	assert_int_equal(restore_vote_cast(reports, 3, 2), 0);
	assert_int_equal(restore_vote_cast(reports, 3, 1), 20);
	reports[1].vote_ms = 20;
	assert_int_equal(restore_vote_result(reports, 3), 0);
	reports[2].vote_ms = restore_vote_cast(reports, 3, 2);
	assert_int_equal(restore_vote_result(reports, 3), 20);
}

static void
late_member_takes_the_result_from_one_member(void **state)
{
	struct restore_report reports[MEMBERS] = {{.clock_ms = 99}, {0}, {99, 20, true}};

	(void)state;
	assert_int_equal(restore_vote_result(reports, MEMBERS), 20);
}

/* views[i][k] is what member i last heard from member k; views[i][i] is its own state. */
struct run {
	struct restore_report views[MEMBERS][MEMBERS];
	unsigned count;
	uint64_t now_ms;
	uint64_t random;
};

static unsigned
draw(struct run *run, unsigned below)
{
	run->random = run->random * UINT64_C(6364136223846793005) + 1;
	return (unsigned)(run->random >> 33) % below;
}

static void
deliver(struct run *run, unsigned from, unsigned to)
{
	struct restore_report *view = run->views[to], *own = &view[to];

	if (from == to || own->is_agreed)
		return;
	view[from] = run->views[from][from];
	view[from].clock_ms = ++run->now_ms;
	own->clock_ms = ++run->now_ms;
	own->vote_ms = restore_vote_cast(view, run->count, to);
	uint64_t result_ms = restore_vote_result(view, run->count);
	if (result_ms != 0)
		*own = (struct restore_report){own->clock_ms, result_ms, true};
}

static bool
is_split(const struct run *run)
{
	for (unsigned i = 0; i < run->count; i++)
		for (unsigned k = 0; k < i; k++)
			if (run->views[i][i].vote_ms != 0 && run->views[k][k].vote_ms != 0 &&
			    run->views[i][i].vote_ms != run->views[k][k].vote_ms)
				return true;
	return false;
}

static void
any_order_of_reports_gives_one_result(void **state)
{
	unsigned splits = 0;

	(void)state;
	for (unsigned seed = 0; seed < RUNS; seed++) {
		struct run run = {.count = 2 + seed % (MEMBERS - 1), .random = seed};
		bool was_split = false;

		for (unsigned step = 0; step < STEPS; step++) {
			unsigned from = draw(&run, run.count), to = draw(&run, run.count);

			if (from != to && draw(&run, 4) == 0)
				run.views[to][from].clock_ms = 0; /* the link is down */
			else
				deliver(&run, from, to);
			was_split |= is_split(&run);
		}
		for (unsigned step = 0; step < 4 * run.count * run.count; step++)
			deliver(&run, step % run.count, step / run.count % run.count);
		for (unsigned i = 0; i < run.count; i++)
			assert_true(run.views[i][i].is_agreed);
		assert_false(is_split(&run));
		splits += was_split;
	}
	assert_true(splits > RUNS / 100);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(minority_does_not_vote),
		cmocka_unit_test(lowest_id_of_a_majority_votes_for_the_latest_clock),
		cmocka_unit_test(late_member_takes_the_result_from_one_member),
		cmocka_unit_test(any_order_of_reports_gives_one_result),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
