/* When events are sent for paths with many watches, and to the gateways. */
#include "server/watch/table.h"
#include "tests/unit/watch/watching.h"

#define TICK_MS 100

static struct hall hall;
static struct onlooker watchers[PACED_WATCHES_MIN], bystander;

static int
set_up(void **state)
{
	(void)state;
	hall_open(&hall, NULL);
	for (unsigned i = 0; i < PACED_WATCHES_MIN; i++) {
		onlooker_come(&watchers[i]);
		assert_int_equal(
			watch_from(&hall, &watchers[i], 1, "/a", WATCH_SUBTREE, WATCH_WITH_DATA, 0),
			SYNOD_OK);
	}
	onlooker_come(&bystander);
	assert_int_equal(watch_from(&hall, &bystander, 1, "/a/b", WATCH_NODE, WATCH_WITH_DATA, 0),
	                 SYNOD_OK);
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	for (unsigned i = 0; i < PACED_WATCHES_MIN; i++)
		onlooker_go(&hall, &watchers[i]);
	onlooker_go(&hall, &bystander);
	hall_close(&hall);
	return 0;
}

static void
change(unsigned count, size_t size)
{
	for (unsigned i = 0; i < count; i++) {
		hall_put_bytes(&hall, "/a/b", size);
		flusher_flush(&hall.flusher);
	}
}

static void
assert_received_all(struct onlooker *watcher, unsigned send_count)
{
	assert_int_equal(watcher->sink.flush_count, send_count);
	hear_all(&hall, watcher);
	assert_told_up_to(&hall, &watcher->views[0], hall.fixture.slot);
}

static void
a_burst_takes_one_send_per_tick(void **state)
{
	(void)state;
	change(1, 10);
	assert_received_all(&watchers[0], 1);
	for (unsigned tick = 1; tick <= 2; tick++) {
		change(20, 10);
		hall_tick(&hall, TICK_MS);
		for (unsigned i = 0; i < PACED_WATCHES_MIN; i++)
			assert_received_all(&watchers[i], 1 + tick);
	}
	hall_tick(&hall, TICK_MS);
	change(1, 10);
	assert_received_all(&watchers[0], 4);
}

/* Otherwise many monitors of a subtree would slow down the locks in it. */
static void
a_watch_of_another_path_is_not_delayed(void **state)
{
	(void)state;
	change(20, 10);
	assert_int_equal(watchers[0].sink.flush_count, 1);
	assert_received_all(&bystander, 20);
}

static void
fewer_watches_are_not_delayed(void **state)
{
	(void)state;
	watches_forget(hall.watches, watchers[1].sink.connection->id);
	change(20, 10);
	assert_received_all(&watchers[0], 20);
}

static void
delayed_events_are_limited_in_size(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 20; i++) {
		change(1, PACED_BYTES_MAX / 5);
		assert_true(watchers[0].sink.written.size <= PACED_BYTES_MAX);
	}
	assert_in_range(watchers[0].sink.flush_count, 4, 6);
}

static void
a_gateway_is_refilled_between_ticks(void **state)
{
	static struct transport_ops ops;

	(void)state;
	for (unsigned i = 0; i < PACED_WATCHES_MIN; i++)
		watches_forget(hall.watches, watchers[i].sink.connection->id);
	ops = *bystander.sink.base.ops;
	ops.is_in_process = true;
	bystander.sink.base.ops = &ops;
	bystander.sink.is_stuck = true;
	change(6, WATCH_OUTPUT_MAX / 4);
	watches_resume(hall.watches);
	assert_true(watches_are_waiting(hall.watches));
	hear_all(&hall, &bystander);
	watches_resume(hall.watches);
	assert_false(watches_are_waiting(hall.watches));
	hall_settle(&hall);
	hear_all(&hall, &bystander);
	assert_told_up_to(&hall, &bystander.views[0], hall.fixture.slot);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_burst_takes_one_send_per_tick),
		TEST(a_watch_of_another_path_is_not_delayed),
		TEST(fewer_watches_are_not_delayed),
		TEST(delayed_events_are_limited_in_size),
		TEST(a_gateway_is_refilled_between_ticks),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
