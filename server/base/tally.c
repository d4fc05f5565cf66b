/* Request metrics. */
#include "server/base/tally.h"

/* From a read served from memory to the usual client timeout. */
const uint64_t tally_bounds_us[TALLY_BUCKETS] = {100,   300,    1000,   3000,    10000,   30000,
                                                 60000, 100000, 300000, 1000000, 3000000, 10000000};

static void
increase(atomic_uint_fast64_t *number, uint64_t by)
{
	atomic_store_explicit(number, atomic_load_explicit(number, memory_order_relaxed) + by,
	                      memory_order_relaxed);
}

void
tally_add(struct tally *tally, unsigned error, uint64_t duration_us)
{
	unsigned bucket = 0;

	while (bucket < TALLY_BUCKETS && duration_us > tally_bounds_us[bucket])
		bucket++;
	increase(&tally->buckets[bucket], 1);
	increase(&tally->total_us, duration_us);
	if (error != 0)
		increase(&tally->errors[error < TALLY_ERRORS ? error : TALLY_ERRORS - 1], 1);
}
