/*
 * Request metrics: a latency histogram and a count per error.
 *
 * A tally has one writer at a time, and readers on any thread.  Adding costs a few loads and
 * stores.
 */
#ifndef SERVER_BASE_TALLY_H
#define SERVER_BASE_TALLY_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define TALLY_BUCKETS 12
#define TALLY_ERRORS  64 /* numbered from 1; larger numbers count as the last */

struct tally {
	atomic_uint_fast64_t total_us;
	/* Bucket i counts durations above the previous bound, up to tally_bounds_us[i].  The last
	 * one has no upper bound. */
	atomic_uint_fast64_t buckets[TALLY_BUCKETS + 1];
	atomic_uint_fast64_t errors[TALLY_ERRORS];
};

extern const uint64_t tally_bounds_us[TALLY_BUCKETS];

#define TALLY_OPS 64 /* operation numbers: shared/protocol/ops.def */

/* The member's metrics.  Each gateway has its own: struct gateway_counters. */
struct tallies {
	struct tally native[TALLY_OPS];
	struct tally zookeeper[TALLY_OPS];    /* the native requests of ZooKeeper clients */
	struct tally syncs;                   /* of the journal */
	struct tally checkpoints;             /* of the database */
	atomic_uint_fast64_t stale_responses; /* from a gateway's cache, without a quorum */
	atomic_uint_fast64_t hash_mismatches; /* connected members with another state */
	/* See server/member/fitness.h. */
	atomic_uint_fast64_t lateness_ppm, is_slow;
	/* Memory, in bytes. */
	atomic_uint_fast64_t node_cache, write_buffer, held_history, log_cache;
};

/* Count one request.  ERROR is 0 for success. */
void tally_add(struct tally *tally, unsigned error, uint64_t duration_us);

#endif
