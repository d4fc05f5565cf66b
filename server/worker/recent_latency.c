/* Keeps a ring of histograms, one for each period. */
#include "server/worker/recent_latency.h"

#include <sys/param.h>

static constexpr uint64_t PERIOD_US = 30'000'000;

static unsigned
bucket_of(uint64_t us)
{
	if (us < 4)
		return (unsigned)us;

	unsigned power = 63 - (unsigned)__builtin_clzll(us);

	if (power > 24)
		return LATENCY_BUCKETS - 1;
	return ((power - 1) * 4) + (unsigned)((us >> (power - 2)) & 3);
}

static uint64_t
top_of(unsigned bucket)
{
	if (bucket < 4)
		return bucket;
	return ((uint64_t)(4 + (bucket % 4) + 1) << ((bucket / 4) - 1)) - 1;
}

void
recent_latency_add(struct recent_latency *recent, uint64_t latency_us, uint64_t now_us)
{
	uint64_t number = now_us / PERIOD_US;
	struct latency_period *period = &recent->periods[number % LATENCY_PERIODS];

	if (period->number != number) {
		for (unsigned i = 0; i < LATENCY_BUCKETS; i++)
			period->counts[i] = 0;
		period->number = number;
	}
	period->counts[bucket_of(latency_us)]++;
}

uint64_t
recent_latency_p99_us(const struct recent_latency *recent, uint64_t now_us)
{
	uint64_t counts[LATENCY_BUCKETS] = {};
	uint64_t total = 0;

	for (unsigned at = 0; at < LATENCY_PERIODS; at++) {
		const struct latency_period *period = &recent->periods[at];

		if (period->number + LATENCY_PERIODS <= now_us / PERIOD_US)
			continue;
		for (unsigned i = 0; i < LATENCY_BUCKETS; i++) {
			uint32_t count = period->counts[i];

			counts[i] += count;
			total += count;
		}
	}

	uint64_t ignored = MAX(total / 100, 1), seen = 0;

	for (unsigned i = LATENCY_BUCKETS; i-- > 0;) {
		seen += counts[i];
		if (seen > ignored)
			return top_of(i);
	}
	return 0;
}
