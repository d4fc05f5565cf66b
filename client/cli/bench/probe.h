/*
 * A thread that makes small calls, one at a time, and keeps how long each had to wait.
 *
 * A call that fails is made again, and its wait goes on: what counts is the time until somebody who
 * wants one thing done has it done.
 */
#ifndef CLIENT_CLI_PROBE_H
#define CLIENT_CLI_PROBE_H

#include <pthread.h>
#include <stdatomic.h>

#include "client/cli/bench/histogram.h"
#include "client/synod.h"

struct probe {
	struct synod *synod; /* its own handle */
	const char *path;    /* a node that exists */
	bool is_writer;
	/* (the probe's thread) A wait was the longest so far.  May be NULL. */
	void (*on_longest)(void *context, struct probe *probe);
	void *context;

	atomic_bool is_over;
	pthread_t thread;
	struct histogram waits; /* nanoseconds */
	uint64_t failures;
	int error; /* of the last failure */
	uint64_t longest_start_ns;
	uint64_t longest_end_ns;
};

/* The fields before `is_over` are set, the others zero.  Returns 0 or an errno. */
int probe_start(struct probe *probe);
/* Wait until its last call is over.  What it has found stays. */
void probe_stop(struct probe *probe);

#endif
