/*
 * Many calls with few round trips, for blocking code.  The calls overlap, but the calling thread
 * gets their results in order, so no callback of the handle is involved.
 */
#ifndef CLIENT_INTERNAL_MULTICALL_H
#define CLIENT_INTERNAL_MULTICALL_H

#include "client/synod.h"

#define MULTICALL_READS_MAX  256 /* in flight */
#define MULTICALL_WRITES_MAX 128

struct multicall {
	size_t count;
	/* A read that times out behind others is started again, with fewer in flight.  A write is
	 * started once, and always finished. */
	bool is_write;
	/* Make the call INDEX with CALL in its options, and return what that returns.  The caller
	 * may set a timeout in a copy of CALL. */
	int (*start)(void *context, size_t index, const struct synod_call *call,
	             struct synod_result **refusal);
	/* Take over RESULT, which may be NULL after an error.  Return false to start no more calls;
	 * reads in flight are then discarded. */
	bool (*finish)(void *context, size_t index, int error, struct synod_result *result);
	void *context;
};

/* Run the calls 0 to count - 1.  Blocks.  If the handle is unusable, the first call is finished
 * with that error. */
void multicall_run(struct synod *synod, const struct multicall *multicall);

#endif
