/*
 * The revision with which a restore starts, which is also the limit of a raise.
 *
 * The first slot of a restore is the number of microseconds since 2020.  No ensemble sustains a
 * million commands a second, so its slots stay behind the clock.  With the offset added, a double
 * (JSON) holds the revisions exactly until 2162.
 */
#ifndef SHARED_REVISION_LIMIT_H
#define SHARED_REVISION_LIMIT_H

#include <stdint.h>

#define REVISION_RESTORED_OFFSET (UINT64_C(1) << 52)
#define REVISION_EXACT_MAX       (UINT64_C(1) << 53)
#define REVISION_SLOTS_PER_MS    UINT64_C(1000)

/* Return the first slot of a restore at WALL_MS, or 0 if that is the time of an unset clock. */
static inline uint64_t
revision_slot_of_time(uint64_t wall_ms)
{
	const uint64_t origin_ms = UINT64_C(1577836800000);
	const uint64_t earliest_ms = UINT64_C(1609459200000); /* 2021 */
	const uint64_t latest_ms = UINT64_C(7258118400000);   /* 2200 */

	if (wall_ms < earliest_ms || wall_ms > latest_ms)
		return 0;
	return (wall_ms - origin_ms) * REVISION_SLOTS_PER_MS;
}

/* Return the highest argument of REVISION_RAISE at WALL_MS.  Any later restore begins above it. */
static inline uint64_t
revision_raise_limit(uint64_t wall_ms)
{
	uint64_t limit = REVISION_RESTORED_OFFSET + revision_slot_of_time(wall_ms);

	return limit < REVISION_EXACT_MAX ? limit : REVISION_EXACT_MAX;
}

#endif
