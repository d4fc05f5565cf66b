/*
 * In-process streams, as a filter over another transport.
 *
 * A listener of the filter accepts from the transport below, and also from filters in the same
 * process that name this one as their server.  Those reach it through memory, without a descriptor
 * or TLS.  Every other address, and all timers, go to the transport below.
 *
 * The accepted stream reports the caller's address as its peer, and stream_is_in_process() is true.
 * That is a property of the operation table, so no bytes from the network can produce it.
 *
 * The reader gets slices of the writer's output buffer.  A slow reader therefore applies
 * backpressure as over a socket, and STREAM_OUTPUT_MAX bounds each direction.
 */
#ifndef SHARED_NET_TRANSPORT_LOCAL_H
#define SHARED_NET_TRANSPORT_LOCAL_H

#include "shared/net/transport.h"

/* The peer address of a stream whose caller has none. */
#define TRANSPORT_LOCAL_PEER "in-process"

struct transport_local_options {
	struct transport *inner; /* must outlive the filter, which does not free it */
	/* Calls the handlers on this side.  Required for listening.  NULL: any thread that uses
	 * either end of a stream calls them, which saves a thread switch if they only enqueue. */
	struct poller *poller;
	/* The filter whose listener is dialled in process; it must outlive this one.  NULL: this
	 * filter itself. */
	struct transport *server;
	const char *alias;  /* another address of that listener, or NULL; copied */
	const char *caller; /* the peer address that the server sees, or NULL; copied */
};

/* Returns NULL when memory runs out.  Only one listener at a time accepts in process. */
struct transport *transport_local_new(const struct transport_local_options *options);

#endif
