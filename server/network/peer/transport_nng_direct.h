/*
 * Direct receiving: taking bytes from an nng stream without nng's threads.
 *
 * A receive with a callback wakes nng's poller and then one of its task threads.  Instead, the
 * member's own poller watches nng's descriptor, and asks nng for the bytes once they are there.
 * The descriptor is only watched: nng still reads, writes and closes it.
 *
 * This depends on behaviour that nng does not promise, which direct_self_test() checks:
 *
 * - The stream is a socket of this process that can be found by its two addresses.
 * - A receive takes what the socket has before nng_stream_recv() returns.
 * - A receive that found nothing can be cancelled without losing later bytes.
 * - The descriptor stays open until the stream is freed.
 */
#ifndef SERVER_NETWORK_PEER_TRANSPORT_NNG_DIRECT_H
#define SERVER_NETWORK_PEER_TRANSPORT_NNG_DIRECT_H

#include <nng/nng.h>

/* Return the descriptor of PIPE, or -1.  Takes time linear in the number of open descriptors. */
int direct_find_socket(nng_stream *pipe);

/*
 * Receive into IOV without waiting for the network.  AIO has no callback.  Returns nng's result,
 * with *COUNT if it is 0; NNG_ECANCELED if nng delivered nothing at once.
 */
int direct_receive(nng_stream *pipe, nng_aio *aio, nng_iov iov, size_t *count);

/* Wait at most TIMEOUT_MS until FD has bytes, an error or the end of its input. */
bool direct_has_input(int fd, int timeout_ms);

/* Try all of this on a loopback connection.  Returns NULL, or a static text that says what
 * failed. */
const char *direct_self_test(void);

#endif
