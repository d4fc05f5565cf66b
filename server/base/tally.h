/*
 * Requests of each kind: how long they took, and how many ended with which error.
 *
 * Each tally has one writer at a time, and readers in any thread: adding costs a few loads and
 * stores.
 */
#ifndef SHARED_TALLY_H
#define SHARED_TALLY_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define TALLY_BUCKETS 12
#define TALLY_ERRORS  64 /* kinds of them, from 1; what is beyond counts as the last */

struct tally {
	atomic_uint_fast64_t total_us;
	/* Those that took no longer than tally_bounds_us[i], and longer than the one before; the
	 * last: all others. */
	atomic_uint_fast64_t buckets[TALLY_BUCKETS + 1];
	atomic_uint_fast64_t errors[TALLY_ERRORS];
};

extern const uint64_t tally_bounds_us[TALLY_BUCKETS];

/* Those of a process, whichever way they come. */
#define TALLY_OPS       64 /* numbers of operations: shared/protocol/ops.def */
#define TALLY_ROUTES    64 /* of HTTP, and as many of Consul's */
#define TALLY_QUESTIONS 8  /* of DNS */

struct tallies {
	struct tally native[TALLY_OPS];
	struct tally http[TALLY_ROUTES];
	struct tally consul[TALLY_ROUTES];
	struct tally dns[TALLY_QUESTIONS];
	struct tally syncs;       /* of the journal */
	struct tally checkpoints; /* of the database */
	union { atomic_uint_fast64_t stale_responses, dns_stale; }; /* SHIM atomic_uint_fast64_t stale_responses; */
};

/* ERROR 0: there was none. */
void tally_add(struct tally *tally, unsigned error, uint64_t duration_us);

#endif
