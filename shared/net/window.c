/* Estimates a path's distance, and the window that fills it. */
#include "shared/net/window.h"

/* A single round trip may include a stall of either end. */
#define FIRST_SAMPLES  2
#define LONGER_SAMPLES 3

#define GAIN           2
#define PERIOD_US      UINT64_C(1000000)

void
distance_note(struct distance *distance, uint64_t round_trip_us, bool is_quiet)
{
	if (distance->sample_count == 0 || round_trip_us <= distance->least_us) {
		distance->least_us = round_trip_us;
		distance->longer_count = 0;
	} else if (is_quiet) {
		if (distance->longer_count++ == 0 || round_trip_us < distance->longer_us)
			distance->longer_us = round_trip_us;
		if (distance->longer_count == LONGER_SAMPLES) {
			distance->least_us = distance->longer_us;
			distance->longer_count = 0;
		}
	} else {
		distance->longer_count = 0;
	}
	if (distance->sample_count < FIRST_SAMPLES)
		distance->sample_count++;
}

uint64_t
distance_us(const struct distance *distance)
{
	if (distance->sample_count < FIRST_SAMPLES || distance->least_us < DISTANCE_MIN_US)
		return 0;
	return distance->least_us;
}

static bool
is_outdated(const struct window *window, uint64_t now_us)
{
	return now_us >= window->period_us + (2 * PERIOD_US);
}

static void
note_size(struct window *window, uint64_t bytes, uint64_t now_us)
{
	if (now_us >= window->period_us + PERIOD_US) {
		window->peak_bytes[1] = is_outdated(window, now_us) ? 0 : window->peak_bytes[0];
		window->peak_bytes[0] = 0;
		window->period_us = now_us;
	}
	if (bytes > window->peak_bytes[0])
		window->peak_bytes[0] = bytes;
}

void
window_note(struct window *window, size_t bytes, uint64_t begun_us, uint64_t now_us,
            uint64_t path_us)
{
	/* A write that ended so soon was refused, and says nothing about the path. */
	if (path_us == 0 || now_us <= begun_us + (path_us / 2))
		return;
	window->round_bytes += bytes;
	if (begun_us < window->round_us)
		return;
	note_size(window, GAIN * window->round_bytes * path_us / (now_us - window->round_us),
	          now_us);
	window->round_us = now_us;
	window->round_bytes = 0;
}

size_t
window_bytes(const struct window *window, uint64_t now_us, size_t max_bytes)
{
	const uint64_t *peaks = window->peak_bytes;
	uint64_t bytes = peaks[0] > peaks[1] ? peaks[0] : peaks[1];

	if (is_outdated(window, now_us))
		return 0;
	return bytes < max_bytes ? (size_t)bytes : max_bytes;
}
