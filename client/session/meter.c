/* What outcomes and answers add to the meters. */
#include "client/session/meter.h"

#include "shared/base/error.h"

void
meter_outcome(struct meter *meter, int error)
{
	switch (error) {
	case SYNOD_OK: meter_add(&meter->succeeded, 1); break;
	case SYNOD_UNKNOWN: meter_add(&meter->unknown, 1); break;
	case SYNOD_CLOSED:
	case SYNOD_CANCELLED: meter_add(&meter->abandoned, 1); break;
	case SYNOD_TIMEOUT:
	case SYNOD_NO_QUORUM:
	case SYNOD_BUSY:
	case SYNOD_NO_SPACE:
	case SYNOD_NO_MEMORY:
	case SYNOD_WRONG_PROTOCOL:
	case SYNOD_WRONG_CLUSTER: meter_add(&meter->unserved, 1); break;
	default: meter_add(&meter->refused, 1);
	}
}

/* The time of late is a mean in which each new one counts an eighth, as in RFC 6298. */
void
meter_round_trip(struct meter *meter, uint64_t us)
{
	uint64_t late_us = meter_get(&meter->round_trip_us);

	meter_add(&meter->round_trips, 1);
	meter_add(&meter->round_trip_sum_us, us);
	if (us > meter_get(&meter->round_trip_max_us))
		meter_set(&meter->round_trip_max_us, us);
	meter_set(&meter->round_trip_us, late_us == 0 ? us : (late_us * 7 + us) / 8);
}
