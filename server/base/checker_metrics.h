/* What this member's health checker reports about itself.  Any thread may read it. */
#ifndef SERVER_BASE_CHECKER_METRICS_H
#define SERVER_BASE_CHECKER_METRICS_H

#include <stdatomic.h>

struct checker_metrics {
	atomic_uint_fast64_t defined;     /* HTTP, TCP and gRPC checks in the ensemble */
	atomic_uint_fast64_t assigned;    /* checks that this member probes */
	atomic_uint_fast64_t unconfirmed; /* failures that only this member has seen */
	atomic_uint_fast64_t protected;   /* checks under mass-expiry protection */
	atomic_uint_fast64_t delay_ms;    /* how long the oldest due probe has waited */
	atomic_uint_fast64_t probes;      /* counters from here on */
	atomic_uint_fast64_t failed_probes;
	atomic_uint_fast64_t writes;
	atomic_uint_fast64_t failed_writes;
	_Atomic(const char *) problem; /* set only through gateway_problem.h */
};

extern struct checker_metrics checker_metrics;

#endif
