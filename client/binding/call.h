/*
 * Operations with one outcome: asynchronous calls, and blocking functions on a worker thread.
 *
 *     struct synod_read_options options = *given;
 *     struct binding_call *call;
 *     int error = binding_call_begin(id, client, trace, &options.call, &call);
 *
 *     if (error != SYNOD_OK)
 *             return error;
 *     return binding_call_end(call, synod_get(call->object.synod, path, &options, &call->refusal));
 */
#ifndef CLIENT_BINDING_CALL_H
#define CLIENT_BINDING_CALL_H

#include "client/binding/binding.h"

struct binding_call {
	struct binding_object object;
	struct synod_cancel *cancel;
	struct synod_result *refusal; /* optional: explains why the call did not start */
	/* May be replaced between begin and end; the default is binding_put_result(). */
	void (*encode)(struct buffer *out, const struct synod_result *result);
};

/* Create a call, point HOW at it, and attach its cancellation token and TRACE (may be NULL) to this
 * thread.  After SYNOD_OK, make one asynchronous call and pass its code to binding_call_end(). */
int binding_call_begin(uint64_t id, uint64_t client, const char *trace, struct synod_call *how,
                       struct binding_call **result);

/* ERROR, unless it is SYNOD_OK, becomes the outcome.  Returns SYNOD_OK. */
int binding_call_end(struct binding_call *call, int error);

/* What a job's function gets and fills in. */
struct binding_work {
	struct synod *synod;
	const char *texts[3]; /* copied by binding_job_start(); each may be NULL */
	uint64_t numbers[3];
	unsigned timeout_ms;
	struct buffer payload;
	char message[512];
};

/* Run FUNCTION on a worker thread, with a copy of WORK, a cancellation token and TRACE.  Its code,
 * message and payload become the outcome.  Returns as binding_new(), or SYNOD_BUSY. */
int binding_job_start(uint64_t id, uint64_t client, const char *trace,
                      int (*function)(struct binding_work *work), const struct binding_work *work);

#endif
