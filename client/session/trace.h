/* The traceparent that calls of a thread carry to the member: see synod_trace_use(). */
#ifndef CLIENT_SESSION_TRACE_H
#define CLIENT_SESSION_TRACE_H

#include "shared/protocol/trace.h"

struct trace trace_of_thread(void);

/* Returns the one before. */
struct trace trace_use(struct trace trace);

#endif
