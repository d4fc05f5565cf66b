/* Classifies instances, and decides whether a service falls back on its silent ones. */
#include "client/record/usable.h"

#include "shared/base/planted.h"
#include "shared/protocol/protocol.h"

bool
instance_is_silent(const struct synod_instance *instance)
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
	return instance_is_silent(instance) ? LIVENESS_KEPT : LIVENESS_HEALTHY;
}

struct brake_setting
brake_setting_of(const struct synod_stat *stat)
{
	if (stat == NULL || stat->kind != SYNOD_SERVICE || stat->mode < 1 || stat->mode > 100)
		return (struct brake_setting){BRAKE_PERCENT, false};
	return (struct brake_setting){(unsigned)stat->mode,
	                              brake_is_explicit(stat->mode, stat->ttl_ms)};
}

bool
service_uses_kept(struct service_counts counts, struct brake_setting brake)
{
	if (counts.healthy == 0 || PLANTED(SUSPECTS_PICKED))
		return true;
	return (brake.is_explicit || PLANTED(KEPT_LISTED_BY_DEFAULT)) &&
	       (counts.protected > 0 ||
	        brake_holds(counts.suspects, counts.instances, brake.percent));
}
