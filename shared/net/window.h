/*
 * Sizing a window of unanswered writes for a long round trip.
 *
 * A path carries (rate x distance) bytes without queueing any, where the distance is its round-trip
 * time when nothing is queued.  The window is twice that, with the rate at which writes have
 * recently completed.  While the window limits the rate, it therefore doubles with every round
 * trip.  Once a link or a disk limits the rate, the window stops growing, and writes queue for
 * about one more round trip (Cardwell et al., "BBR: Congestion-Based Congestion Control").
 *
 * That holds only if queueing never counts as distance: a larger window would lengthen the queue,
 * and so enlarge itself.  Any round trip can lower the distance, but only those on a quiet path can
 * raise it.
 *
 * Both structures start zeroed.
 */
#ifndef SHARED_NET_WINDOW_H
#define SHARED_NET_WINDOW_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A shorter round trip is a local network, and counts as no distance. */
#define DISTANCE_MIN_US 1000

/* A path with no more than this in flight is quiet. */
#define DISTANCE_QUIET_BYTES (16u << 10)

struct distance {
	uint64_t least_us;
	uint64_t longer_us;    /* the least of the latest quiet round trips that exceeded it */
	unsigned longer_count; /* their number */
	unsigned sample_count; /* stops growing once the distance is known */
};

void distance_note(struct distance *distance, uint64_t round_trip_us, bool is_quiet);

/* 0 on a local network, and until enough round trips are known. */
uint64_t distance_us(const struct distance *distance);

struct window {
	/* A round ends when a write that began during it completes. */
	uint64_t round_us;
	uint64_t round_bytes; /* completed since then */
	uint64_t period_us;
	uint64_t peak_bytes[2]; /* the largest size for a round of this period, and of the last */
};

/* A write of BYTES that began at BEGUN_US has completed, on a path of PATH_US distance. */
void window_note(struct window *window, size_t bytes, uint64_t begun_us, uint64_t now_us,
                 uint64_t path_us);

/* The size, at most MAX_BYTES.  It is 0 without distance, and after a few idle seconds. */
size_t window_bytes(const struct window *window, uint64_t now_us, size_t max_bytes);

#endif
