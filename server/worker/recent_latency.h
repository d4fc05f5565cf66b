/* The latencies of the last five minutes.  One thread adds them, and any thread may read them. */
#ifndef SERVER_WORKER_RECENT_LATENCY_H
#define SERVER_WORKER_RECENT_LATENCY_H

#include <stdint.h>

enum {
	LATENCY_PERIODS = 10, /* of 30 s each */
	LATENCY_BUCKETS = 96, /* powers of two of microseconds, four steps each */
};

/* All zero is empty. */
struct recent_latency {
	struct latency_period {
		_Atomic uint64_t number;
		_Atomic uint32_t counts[LATENCY_BUCKETS];
	} periods[LATENCY_PERIODS];
};

void recent_latency_add(struct recent_latency *recent, uint64_t latency_us, uint64_t now_us);

/* Return the 99th percentile, or 0 for fewer than two samples.  The slowest sample never counts, so
 * that a single pause does not decide the result of a quiet member. */
[[nodiscard]] uint64_t recent_latency_p99_us(const struct recent_latency *recent, uint64_t now_us);

#endif
