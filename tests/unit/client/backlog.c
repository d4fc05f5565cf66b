/* The order of calls, and the pauses before they are sent again. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <unistd.h>

#include "client/session/backlog.h"
#include "shared/base/error.h"
#include "shared/protocol/protocol.h"

#define COUNT 5

static struct backlog backlog;
static struct call calls[COUNT];

static int
set_up(void **state)
{
	(void)state;
	backlog_init(&backlog);
	for (unsigned i = 0; i < COUNT; i++) {
		calls[i] = (struct call){.seq = i + 1};
		TAILQ_INSERT_TAIL(&backlog.queue, &calls[i], link);
	}
	return 0;
}

static void
assert_order(const unsigned *expected, unsigned count)
{
	struct call *call = TAILQ_FIRST(&backlog.queue);

	for (unsigned i = 0; i < count; i++) {
		assert_non_null(call);
		assert_int_equal(call->seq, expected[i]);
		call = TAILQ_NEXT(call, link);
	}
	assert_null(call);
}

static void
goes_back_to_the_first_that_was_sent(void **state)
{
	const unsigned expected[] = {1, 3, 4, 5};

	(void)state;
	for (unsigned i = 0; i < 3; i++)
		assert_ptr_equal(backlog_send(&backlog), &calls[i]);
	backlog_remove(&backlog, &calls[1], true);
	assert_int_equal(backlog.sent_count, 2);
	backlog_go_back(&backlog);
	assert_order(expected, 4);
	assert_int_equal(backlog.sent_count, 0);
}

/* Pings and keepalives leave behind what was sent. */
static void
sends_no_more_than_so_many_bytes_ahead(void **state)
{
	(void)state;
	for (unsigned i = 0; i < COUNT; i++)
		calls[i].body.size = BACKLOG_SENT_MAX / 2;
	backlog_send(&backlog);
	assert_true(backlog_is_open(&backlog));
	backlog_send(&backlog);
	assert_false(backlog_is_open(&backlog));
	backlog_remove(&backlog, &calls[0], true);
	assert_true(backlog_is_open(&backlog));
	backlog_send(&backlog);
	assert_false(backlog_is_open(&backlog));
	backlog_go_back(&backlog);
	assert_true(backlog_is_open(&backlog));
}

/* Send the next call and answer it after TOOK_US. */
static void
exchange(uint64_t *now_us, uint64_t took_us)
{
	struct call *call = backlog_send(&backlog);

	call->sent_us = *now_us;
	*now_us += took_us;
	backlog_measure(&backlog, call, *now_us);
	backlog_remove(&backlog, call, true);
	TAILQ_INSERT_TAIL(&backlog.queue, call, link);
}

/* Send as much as is allowed, and answer all of it after TOOK_US.  Returns the number of calls. */
static unsigned
burst(uint64_t *now_us, uint64_t took_us)
{
	unsigned count = 0;

	for (; backlog_is_open(&backlog); count++)
		backlog_send(&backlog)->sent_us = *now_us;
	*now_us += took_us;
	for (unsigned i = 0; i < count; i++) {
		struct call *call = TAILQ_FIRST(&backlog.sent);

		backlog_measure(&backlog, call, *now_us);
		backlog_remove(&backlog, call, true);
		TAILQ_INSERT_TAIL(&backlog.queue, call, link);
	}
	return count;
}

/* The calls per burst in the end, if a lone write takes ALONE_US and a burst 80 ms. */
static unsigned
settled_burst(uint64_t alone_us)
{
	uint64_t now_us = 100000000;

	for (unsigned i = 0; i < 3; i++)
		exchange(&now_us, alone_us);
	for (unsigned i = 0; i < COUNT; i++)
		calls[i].body.size = BACKLOG_SENT_MAX;
	for (unsigned i = 0; i < 20; i++)
		burst(&now_us, 80000);
	return burst(&now_us, 80000);
}

static void
sends_further_ahead_over_a_long_round_trip_but_not_into_a_queue(void **state)
{
	assert_int_equal(settled_burst(80000), BACKLOG_DISTANT_MAX / BACKLOG_SENT_MAX);
	set_up(state);
	assert_int_equal(settled_burst(5000), 1);
}

static void
puts_a_number_back_in_its_place(void **state)
{
	const unsigned expected[] = {1, 2, 3, 4, 0};

	(void)state;
	calls[4].seq = 0;
	backlog_remove(&backlog, &calls[2], false);
	backlog_insert_by_seq(&backlog, &calls[2]);
	assert_order(expected, COUNT);
	backlog_remove(&backlog, &calls[3], false);
	backlog_insert_by_seq(&backlog, &calls[3]);
	assert_order(expected, COUNT);
}

/* All at once would be refused again by a member that could not take them all. */
static void
sends_one_more_for_each_that_gets_through(void **state)
{
	(void)state;
	backlog_on_refusal(&backlog, SYNOD_BUSY, 1000000, 0);
	backlog_go_back(&backlog);
	assert_ptr_equal(backlog_send(&backlog), &calls[0]);
	backlog_remove(&backlog, &calls[0], true);
	backlog_on_answer(&backlog);
	backlog_send(&backlog);
	assert_true(backlog_is_open(&backlog));
	backlog_send(&backlog);
	assert_false(backlog_is_open(&backlog));
	for (unsigned i = 0; i < 2 * SESSION_WINDOW; i++)
		backlog_on_answer(&backlog);
	assert_int_equal(backlog.window, SESSION_WINDOW);
}

static void
sends_one_at_a_time_until_one_gets_through(void **state)
{
	(void)state;
	backlog_send(&backlog);
	backlog_send(&backlog);
	backlog_on_refusal(&backlog, SYNOD_RETRY, 1000000, 0);
	assert_false(backlog_is_open(&backlog));
	backlog_go_back(&backlog);
	assert_true(backlog_is_open(&backlog));
	backlog_send(&backlog);
	assert_false(backlog_is_open(&backlog));
	backlog_on_answer(&backlog);
	assert_true(backlog_is_open(&backlog));
	assert_int_equal(backlog.trouble_error, SYNOD_OK);
}

static void
pauses_for_an_eighth_of_the_trouble(void **state)
{
	static const struct {
		uint64_t after_us;
		uint64_t pause_us;
	} cases[] = {{0, 5000}, {80000, 10000}, {800000, 100000}, {10000000, 250000}};

	(void)state;
	for (unsigned i = 0; i < 4; i++) {
		for (uint64_t chance = 0; chance < 100000; chance += 1237) {
			uint64_t now_us = 1000000 + cases[i].after_us;

			backlog.retry_us = 0;
			backlog.trouble_since_us = 1000000;
			backlog_on_refusal(&backlog, SYNOD_RETRY, now_us, chance);
			assert_in_range(backlog.retry_us, now_us + cases[i].pause_us * 3 / 4,
			                now_us + cases[i].pause_us * 5 / 4);
		}
	}
}

static void
does_not_pause_anew_for_each_of_many_refusals(void **state)
{
	uint64_t retry_us;

	(void)state;
	backlog_on_refusal(&backlog, SYNOD_RETRY, 1000000, 0);
	retry_us = backlog.retry_us;
	backlog_on_refusal(&backlog, SYNOD_OUT_OF_ORDER, 1003000, 0);
	assert_int_equal(backlog.retry_us, retry_us);
}

static void
has_the_window_of_a_session(void **state)
{
	(void)state;
	backlog.sent_count = SESSION_WINDOW - 1;
	assert_true(backlog_is_open(&backlog));
	backlog.sent_count = SESSION_WINDOW;
	assert_false(backlog_is_open(&backlog));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(goes_back_to_the_first_that_was_sent, set_up),
		cmocka_unit_test_setup(sends_no_more_than_so_many_bytes_ahead, set_up),
		cmocka_unit_test_setup(
			sends_further_ahead_over_a_long_round_trip_but_not_into_a_queue, set_up),
		cmocka_unit_test_setup(puts_a_number_back_in_its_place, set_up),
		cmocka_unit_test_setup(sends_one_more_for_each_that_gets_through, set_up),
		cmocka_unit_test_setup(sends_one_at_a_time_until_one_gets_through, set_up),
		cmocka_unit_test_setup(pauses_for_an_eighth_of_the_trouble, set_up),
		cmocka_unit_test_setup(does_not_pause_anew_for_each_of_many_refusals, set_up),
		cmocka_unit_test_setup(has_the_window_of_a_session, set_up),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
