/*
 * The traceparent of a request (W3C, Trace Context): by it people find again, in the logs of every
 * program on the way, what one of them began.
 *
 *   "00-" trace-id (32 digits) "-" parent-id (16 digits) "-" flags (2 digits)
 */
#ifndef SHARED_TRACE_H
#define SHARED_TRACE_H

#include <stdbool.h>

#include "shared/base/buffer.h"
#include "shared/protocol/client_info.h"

#define TRACE_SIZE 55

struct trace {
	char text[TRACE_SIZE + 1]; /* "": none */
	/* In a gateway: the address of the client that it serves, for the author of a write. */
	char caller[CLIENT_ADDRESS_MAX + sizeof "[]:65535"];
};

/* Of any version, as one of version 00.  False, and none: it is not what the standard allows. */
bool trace_read(struct slice text, struct trace *trace);

#endif
