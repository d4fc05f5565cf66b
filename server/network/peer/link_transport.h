/* What the server can ask of the transport over nng beyond shared/net/transport.h. */
#ifndef SERVER_NETWORK_PEER_LINK_TRANSPORT_H
#define SERVER_NETWORK_PEER_LINK_TRANSPORT_H

#include "shared/net/transport.h"

/*
 * Let POLLER receive for the streams of TRANSPORT (server/network/peer/transport_nng_direct.h), if
 * nng passes a self-test.  Call this before there is a stream, and close all streams before the
 * poller ends.  Finding a stream's socket is costly, so a stream changes over only after AFTER
 * receives, which must be at least 1.
 *
 * Returns NULL, or a static text that says why nng's threads continue to receive.
 */
const char *transport_nng_receive_in(struct transport *transport, struct poller *poller,
                                     unsigned after);

/* Return the number of nng's threads that depend on the host's CPUS.  nng ignores CPU affinity and
 * quotas, and deadlocks if it cannot start them all. */
unsigned transport_nng_threads(unsigned cpus);

#endif
