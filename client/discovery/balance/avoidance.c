/* Avoiding an instance in proportion to its recent failures. */
#include "client/discovery/balance/avoidance.h"

#define OUTCOMES_MASK 0xffffu

uint64_t
avoidance_until_ms(const struct avoidance *avoidance, const struct pick_counter *picks,
                   uint64_t count)
{
	int failures = __builtin_popcount(atomic_load(&avoidance->outcomes));
	uint64_t end = atomic_load(&avoidance->pick) + (UINT64_C(1) << 3 * failures) + count;

	return atomic_load(&picks->count) <= end ? atomic_load(&avoidance->until_ms) : 0;
}

void
avoidance_pause(struct avoidance *avoidance, struct pick_counter *picks, uint64_t now_ms)
{
	atomic_store(&picks->until_ms, now_ms + AVOIDANCE_MAX_MS);
	atomic_store(&avoidance->until_ms, now_ms + AVOIDANCE_MAX_MS);
	atomic_store(&avoidance->pick, atomic_load(&picks->count));
}

void
avoidance_report(struct avoidance *avoidance, struct pick_counter *picks, bool has_failed,
                 uint64_t now_ms)
{
	unsigned old = atomic_load_explicit(&avoidance->outcomes, memory_order_relaxed);

	if (has_failed)
		avoidance_pause(avoidance, picks, now_ms);
	/* The successes of a healthy instance write nothing. */
	while ((old != 0 || has_failed) &&
	       !atomic_compare_exchange_weak(&avoidance->outcomes, &old,
	                                     (old << 1 | has_failed) & OUTCOMES_MASK))
		continue;
}
