/* The meters of a handle, for its application. */
#include "client/api/handle.h"

void
synod_statistics(struct synod *synod, struct synod_statistics *statistics)
{
	const struct meter *meter;

	if (statistics == NULL)
		return;
	*statistics = (struct synod_statistics){0};
	if (synod == NULL || handle_check(synod) != SYNOD_OK)
		return;
	meter = &synod->session->meter;
	*statistics = (struct synod_statistics){
		.succeeded = meter_get(&meter->succeeded),
		.refused = meter_get(&meter->refused),
		.unserved = meter_get(&meter->unserved),
		.unknown = meter_get(&meter->unknown),
		.abandoned = meter_get(&meter->abandoned),
		.repeats = meter_get(&meter->repeats),
		.round_trips = meter_get(&meter->round_trips),
		.round_trip_sum_us = meter_get(&meter->round_trip_sum_us),
		.round_trip_max_us = meter_get(&meter->round_trip_max_us),
		.round_trip_us = meter_get(&meter->round_trip_us),
		.connections = meter_get(&meter->connections),
		.failures = meter_get(&meter->failures),
		.sessions = meter_get(&meter->sessions),
		.sent_bytes = meter_get(&meter->sent_bytes),
		.received_bytes = meter_get(&meter->received_bytes),
		.events = meter_get(&meter->events),
		.outstanding = atomic_load(&synod->pool.outstanding_count),
		.outstanding_bytes = atomic_load(&synod->pool.outstanding_bytes),
		.awaited = meter_get(&meter->awaited),
		.watches = atomic_load(&synod->session->watches.count),
		.queued_events = atomic_load(&synod->session->watches.queued),
		.member = atomic_load(&meter->member),
		.moves = meter_get(&meter->moves),
	};
}
