/* Classifies and counts instances, and decides which of them a lookup returns. */
#include "client/record/usable.h"

#include "shared/protocol/protocol.h"

bool
instance_is_fallback(const struct synod_instance *instance)
{
	for (size_t i = 0; i < instance->check_count; i++)
		if (instance->checks[i].is_protected)
			return true;
	return instance->is_suspect;
}

enum liveness
instance_liveness(const struct synod_instance *instance)
{
	if (instance->health != SYNOD_PASSING && instance->health != SYNOD_WARNING)
		return LIVENESS_FAILED;
	return instance_is_fallback(instance) ? LIVENESS_KEPT : LIVENESS_HEALTHY;
}

struct brake_setting
brake_setting_of(const struct synod_stat *stat)
{
	if (stat == NULL || stat->kind != SYNOD_SERVICE || stat->mode < 1 || stat->mode > 100)
		return (struct brake_setting){BRAKE_PERCENT, false};
	return (struct brake_setting){(unsigned)stat->mode,
	                              brake_is_explicit(stat->mode, stat->ttl_ms)};
}

void
service_counts_add(struct service_counts *counts, enum liveness liveness, bool is_suspect,
                   size_t step)
{
	counts->instances += step;
	counts->suspects += is_suspect ? step : 0;
	counts->healthy += liveness == LIVENESS_HEALTHY ? step : 0;
	counts->kept += liveness == LIVENESS_KEPT ? step : 0;
	counts->protected += liveness == LIVENESS_KEPT && !is_suspect ? step : 0;
}

bool
service_uses_kept(struct service_counts counts, struct brake_setting brake)
{
	if (counts.healthy == 0)
		return true;
	return brake.is_explicit && (counts.protected > 0 ||
	                             brake_holds(counts.suspects, counts.instances, brake.percent));
}

bool
query_returns(const struct instance_query *query, const struct synod_instance *instance,
              enum liveness liveness)
{
	if (!query_matches(query, instance))
		return false;
	if (instance->health > SYNOD_WARNING) /* the filter has asked for this state */
		return query->uses_kept || !instance_is_fallback(instance);
	return liveness == LIVENESS_HEALTHY || (liveness == LIVENESS_KEPT && query->uses_kept);
}
