/*
 * Meters: what a handle has done, counted where it happens.
 *
 * The session's actor counts, whichever thread runs it, and any thread reads.  One writer at a time
 * needs no locked instruction, so that counting costs nothing to speak of.
 */
#ifndef CLIENT_SESSION_METER_H
#define CLIENT_SESSION_METER_H

#include <stdatomic.h>
#include <stdint.h>

struct meter {
	/* Calls by outcome. */
	atomic_uint_least64_t succeeded;
	atomic_uint_least64_t refused;
	atomic_uint_least64_t unserved;
	atomic_uint_least64_t unknown;
	atomic_uint_least64_t abandoned;

	atomic_uint_least64_t repeats;
	atomic_uint_least64_t round_trips;
	atomic_uint_least64_t round_trip_sum_us;
	atomic_uint_least64_t round_trip_max_us;
	atomic_uint_least64_t round_trip_us; /* of late */
	atomic_uint_least64_t connections;
	atomic_uint_least64_t failures;
	atomic_uint_least64_t moves;
	atomic_uint_least64_t sessions;
	atomic_uint_least64_t sent_bytes;
	atomic_uint_least64_t received_bytes;
	atomic_uint_least64_t events;

	atomic_uint_least64_t awaited; /* at this moment */
	_Atomic(const char *) member;  /* the address of the one that is connected; NULL: none */
};

static inline void
meter_set(atomic_uint_least64_t *number, uint64_t value)
{
	atomic_store_explicit(number, value, memory_order_relaxed);
}

static inline uint64_t
meter_get(const atomic_uint_least64_t *number)
{
	return atomic_load_explicit(number, memory_order_relaxed);
}

static inline void
meter_add(atomic_uint_least64_t *number, uint64_t amount)
{
	meter_set(number, meter_get(number) + amount);
}

/* The outcome of a call. */
void meter_outcome(struct meter *meter, int error);

/* An answer came after US. */
void meter_round_trip(struct meter *meter, uint64_t us);

#endif
