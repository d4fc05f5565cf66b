/* Finds the socket of an nng stream, and receives from the stream without a callback. */
#include "server/network/peer/transport_nng_direct.h"

#include <netinet/in.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define DESCRIPTORS_MAX (1 << 20) /* searched if the limit is higher */

union inet_address {
	struct sockaddr any;
	struct sockaddr_in v4;
	struct sockaddr_in6 v6;
};

static bool
is_same_address(const union inet_address *found, const nng_sockaddr *wanted)
{
	if (found->any.sa_family == AF_INET && wanted->s_family == NNG_AF_INET)
		return found->v4.sin_port == wanted->s_in.sa_port &&
		       found->v4.sin_addr.s_addr == wanted->s_in.sa_addr;
	return found->any.sa_family == AF_INET6 && wanted->s_family == NNG_AF_INET6 &&
	       found->v6.sin6_port == wanted->s_in6.sa_port &&
	       memcmp(&found->v6.sin6_addr, wanted->s_in6.sa_addr, sizeof found->v6.sin6_addr) == 0;
}

static bool
is_connection(int fd, const nng_sockaddr *local, const nng_sockaddr *remote)
{
	union inet_address here = {}, there = {};
	int type = 0;
	socklen_t here_size = sizeof here, there_size = sizeof there, type_size = sizeof type;

	return getpeername(fd, &there.any, &there_size) == 0 && is_same_address(&there, remote) &&
	       getsockname(fd, &here.any, &here_size) == 0 && is_same_address(&here, local) &&
	       getsockopt(fd, SOL_SOCKET, SO_TYPE, &type, &type_size) == 0 && type == SOCK_STREAM;
}

int
direct_find_socket(nng_stream *pipe)
{
	long limit = sysconf(_SC_OPEN_MAX);
	nng_sockaddr local, remote;

	if (limit < 0 || limit > DESCRIPTORS_MAX)
		limit = DESCRIPTORS_MAX;
	if (nng_stream_get_addr(pipe, NNG_OPT_LOCADDR, &local) != 0 ||
	    nng_stream_get_addr(pipe, NNG_OPT_REMADDR, &remote) != 0)
		return -1;
	for (int fd = 0; fd < limit; fd++) {
		/* After a reset, a new connection may have the same addresses. */
		if (is_connection(fd, &local, &remote))
			return nng_stream_get_addr(pipe, NNG_OPT_REMADDR, &remote) == 0 ? fd : -1;
	}
	return -1;
}

/* The receive may complete just before it is cancelled, so the count decides, not the result. */
int
direct_receive(nng_stream *pipe, nng_aio *aio, nng_iov iov, size_t *count)
{
	nng_aio_set_iov(aio, 1, &iov);
	nng_stream_recv(pipe, aio);
	if (nng_aio_result(aio) == 0 && nng_aio_count(aio) == 0)
		nng_aio_abort(aio, NNG_ECANCELED);
	nng_aio_wait(aio);
	*count = nng_aio_count(aio);
	if (*count > 0)
		return 0;
	if (nng_aio_result(aio) == NNG_ECONNRESET)
		return NNG_ECONNSHUT; /* as nng's poller reports it */
	return nng_aio_result(aio) != 0 ? nng_aio_result(aio) : NNG_ECANCELED;
}

bool
direct_has_input(int fd, int timeout_ms)
{
	struct pollfd readable = {.fd = fd, .events = POLLIN};

	return poll(&readable, 1, timeout_ms) != 0;
}
