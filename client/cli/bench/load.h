/*
 * A closed loop of calls, to measure it or to measure something else beside it.
 *
 * Exactly `outstanding` calls are in flight, spread over `connections` handles.
 * Each is a slot; the callback of a slot's call records its time and makes the
 * slot's next call, so that no thread of ours is woken in between.  All paths and
 * the value are made beforehand: the generator shares its processors with the
 * members that it measures.
 */
#ifndef CLIENT_CLI_LOAD_H
#define CLIENT_CLI_LOAD_H

#include <stdatomic.h>

#include "client/cli/bench/histogram.h"
#include "client/cli/cli.h"
#include "client/cli/util/pipeline.h"

#define LOAD_ERRORS_MAX     256
#define LOAD_CONNECTION_MAX 1024 /* calls in flight that one session may have */

/* Zeroed, then filled up to write_share by the caller. */
struct load {
	const struct cli *cli;
	const char *kind;
	const char *prefix;
	uint64_t outstanding;
	uint64_t connections;
	uint64_t size_bytes;
	uint64_t nodes;
	uint64_t seconds_ms;
	uint64_t warmup_ms;
	struct synod_read_options read;
	bool creates_nodes;   /* every call creates an ephemeral node with a random name */
	unsigned write_share; /* in 256ths of all calls */
	char *value;
	char **paths;
	uint64_t measure_start_ns;
	uint64_t measure_end_ns;
	struct pipeline running; /* counts the slots that still make calls */
	struct load_connection *connection;
	_Atomic int refused;        /* the first error of a call that was refused at once */
	const atomic_bool *is_over; /* set: end before the time is over; may be NULL */
};

/* What the callbacks of one handle touch.  They are never run two at a time, so a cache line
 * boundary between connections is all the separation needed. */
struct load_connection {
	_Alignas(64) struct load *load;
	struct synod *synod;
	struct histogram histogram;
	uint64_t errors[LOAD_ERRORS_MAX];
	struct slot *slots;
	size_t slot_count;
};

/* Open the handles, and make what is written.  Returns 0 or an exit code. */
int load_open(struct load *load);
/* Create or replace every node.  Returns 0 or an exit code. */
int load_create_nodes(struct load *load);
/* Make calls for warmup_ms and then seconds_ms; returns when the last is over. */
void load_run(struct load *load);
void load_close(struct load *load);

#endif
