/* The distance of a path and the window that fills it, against a model of a link with a queue. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "shared/net/window.h"

#define WRITE_BYTES 16384
#define BASE_BYTES  (32u << 10)
#define MAX_BYTES   (8u << 20)
#define RING_SIZE   1024 /* holds more writes than MAX_BYTES */
#define PATH_US     80000
#define START_US    UINT64_C(100000000)
#define RUN_US      UINT64_C(10000000)

/* Keep the window full for RUN_US on a path that completes BYTES_PER_S.  Returns its last size. */
static size_t
saturate(struct window *window, uint64_t path_us, uint64_t bytes_per_s)
{
	uint64_t begun_us[RING_SIZE] = {0}, done_us[RING_SIZE] = {0};
	uint64_t now_us = START_US, free_us = 0;
	size_t first = 0, end = 0;

	for (; now_us < START_US + RUN_US; first++) {
		while ((end - first) * WRITE_BYTES <
		       BASE_BYTES + window_bytes(window, now_us, MAX_BYTES)) {
			free_us = free_us > now_us ? free_us : now_us;
			free_us += WRITE_BYTES * UINT64_C(1000000) / bytes_per_s;
			begun_us[end % RING_SIZE] = now_us;
			done_us[end++ % RING_SIZE] = free_us + path_us;
		}
		now_us = done_us[first % RING_SIZE];
		window_note(window, WRITE_BYTES, begun_us[first % RING_SIZE], now_us, path_us);
	}
	return window_bytes(window, now_us, MAX_BYTES);
}

static void
the_window_is_twice_what_the_path_carries(void **state)
{
	(void)state;
	for (uint64_t rate = 500000; rate <= 50000000; rate *= 10) {
		struct window window = {0};
		uint64_t carried = rate * PATH_US / 1000000;

		assert_in_range(saturate(&window, PATH_US, rate), carried * 19 / 10,
		                carried * 21 / 10);
	}
}

static void
the_window_is_bounded_and_ends_with_the_traffic(void **state)
{
	struct window window = {0};

	(void)state;
	assert_int_equal(saturate(&window, PATH_US, 1000000000), MAX_BYTES);
	assert_int_equal(window_bytes(&window, START_US + RUN_US + 3000000, MAX_BYTES), 0);
}

static void
a_local_network_and_refused_writes_open_no_window(void **state)
{
	struct window window = {0};

	(void)state;
	assert_int_equal(saturate(&window, 0, 1000000), 0);
	for (uint64_t now_us = START_US; now_us < START_US + 1000; now_us++)
		window_note(&window, WRITE_BYTES, now_us - 1, now_us, PATH_US);
	assert_int_equal(window_bytes(&window, START_US + 1000, MAX_BYTES), 0);
}

static void
only_repeated_quiet_round_trips_raise_the_distance(void **state)
{
	struct distance distance = {0};

	(void)state;
	distance_note(&distance, 900000, true);
	assert_int_equal(distance_us(&distance), 0);
	for (unsigned i = 0; i < 100; i++)
		distance_note(&distance, 20000 + (i * 1000), i % 3 != 0);
	assert_int_equal(distance_us(&distance), 20000);
	distance_note(&distance, 90000, true);
	distance_note(&distance, 80000, true);
	assert_int_equal(distance_us(&distance), 20000);
	distance_note(&distance, 3000000, true);
	assert_int_equal(distance_us(&distance), 80000);
	distance_note(&distance, DISTANCE_MIN_US - 1, false);
	assert_int_equal(distance_us(&distance), 0);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_window_is_twice_what_the_path_carries),
		cmocka_unit_test(the_window_is_bounded_and_ends_with_the_traffic),
		cmocka_unit_test(a_local_network_and_refused_writes_open_no_window),
		cmocka_unit_test(only_repeated_quiet_round_trips_raise_the_distance),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
