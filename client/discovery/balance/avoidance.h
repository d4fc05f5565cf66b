/*
 * Avoiding an instance in proportion to its recent failures, as every library does.
 *
 * After a failed call, an instance is avoided for 8^k + n picks, and for at most 10 s.  k is the
 * number of failures among its last 16 calls, and n that of the instances to choose from.  Then it
 * gets one trial, which starts the same pause again.  A success ends the pause.
 *
 * Any thread may call these functions.  A race costs at most an additional trial.
 */
#ifndef CLIENT_DISCOVERY_AVOIDANCE_H
#define CLIENT_DISCOVERY_AVOIDANCE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define AVOIDANCE_MAX_MS 10000

/* The picks of one resolver.  All threads share the count, so it runs only after a failure. */
struct pick_counter {
	atomic_uint_fast64_t count;
	atomic_uint_fast64_t until_ms;
};

/* The state of one instance.  It begins as zero, like a counter. */
struct avoidance {
	atomic_uint outcomes; /* a set bit is a failure, and the lowest is the latest */
	/* The end of the pause, and the count at its start. */
	atomic_uint_fast64_t until_ms;
	atomic_uint_fast64_t pick;
};

static inline void
pick_counter_add(struct pick_counter *picks, uint64_t now_ms)
{
	if (now_ms < atomic_load_explicit(&picks->until_ms, memory_order_relaxed))
		atomic_fetch_add_explicit(&picks->count, 1, memory_order_relaxed);
}

static inline bool
avoidance_has_just_failed(const struct avoidance *avoidance)
{
	return (atomic_load_explicit(&avoidance->outcomes, memory_order_relaxed) & 1) != 0;
}

/* Return the end of the pause of one among COUNT instances, or 0 if enough picks have passed.  Call
 * it only for an instance that has just failed. */
uint64_t avoidance_until_ms(const struct avoidance *avoidance, const struct pick_counter *picks,
                            uint64_t count);

/* Start the pause, because a call has failed or a trial begins. */
void avoidance_pause(struct avoidance *avoidance, struct pick_counter *picks, uint64_t now_ms);

void avoidance_report(struct avoidance *avoidance, struct pick_counter *picks, bool has_failed,
                      uint64_t now_ms);

#endif
