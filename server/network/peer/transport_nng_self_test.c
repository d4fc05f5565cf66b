/* Checks on a loopback connection that this build of nng supports direct receiving. */
#include <arpa/inet.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "server/network/peer/transport_nng.h"
#include "server/network/peer/transport_nng_direct.h"

#define TIMEOUT_MS 5000 /* only reached if loopback packets are dropped */
#define ROUNDS     3

/* A connection from nng to a plain socket. */
struct test_pair {
	int listener, peer;
	nng_stream_dialer *dialer;
	nng_stream *pipe;
	nng_aio *dial_aio, *receive_aio;
};

static bool
listen_on_loopback(struct test_pair *pair, char *url)
{
	struct sockaddr_in address = {.sin_family = AF_INET,
	                              .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t size = sizeof address;
	struct address_number number;

	pair->listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (pair->listener < 0 || bind(pair->listener, (struct sockaddr *)&address, size) != 0 ||
	    listen(pair->listener, 1) != 0 ||
	    getsockname(pair->listener, (struct sockaddr *)&address, &size) != 0)
		return false;
	snprintf(number.text, sizeof number.text, "127.0.0.1:%u", ntohs(address.sin_port));
	tcp_url(&number, url);
	return true;
}

static bool
open_pair(struct test_pair *pair)
{
	char url[TCP_URL_SIZE];

	if (!listen_on_loopback(pair, url) || nng_aio_alloc(&pair->dial_aio, NULL, NULL) != 0 ||
	    nng_aio_alloc(&pair->receive_aio, NULL, NULL) != 0 ||
	    nng_stream_dialer_alloc(&pair->dialer, url) != 0)
		return false;
	nng_aio_set_timeout(pair->dial_aio, TIMEOUT_MS);
	nng_stream_dialer_dial(pair->dialer, pair->dial_aio);
	nng_aio_wait(pair->dial_aio);
	if (nng_aio_result(pair->dial_aio) != 0)
		return false;
	pair->pipe = nng_aio_get_output(pair->dial_aio, 0);
	if (direct_has_input(pair->listener, TIMEOUT_MS))
		pair->peer = accept4(pair->listener, NULL, NULL, SOCK_CLOEXEC);
	return pair->peer >= 0;
}

static void
close_pair(struct test_pair *pair)
{
	if (pair->pipe != NULL) {
		nng_stream_close(pair->pipe);
		nng_stream_free(pair->pipe);
	}
	if (pair->dialer != NULL)
		nng_stream_dialer_free(pair->dialer);
	if (pair->dial_aio != NULL)
		nng_aio_free(pair->dial_aio);
	if (pair->receive_aio != NULL)
		nng_aio_free(pair->receive_aio);
	if (pair->peer >= 0)
		close(pair->peer);
	if (pair->listener >= 0)
		close(pair->listener);
}

static const char *
test_receive(struct test_pair *pair, int fd)
{
	static const char message[] = "self-test";
	char input[2 * sizeof message];
	nng_iov iov = {input, sizeof input};
	size_t count;

	if (direct_receive(pair->pipe, pair->receive_aio, iov, &count) != NNG_ECANCELED)
		return "nng cannot cancel a receive";
	if (send(pair->peer, message, sizeof message, MSG_NOSIGNAL) != (ssize_t)sizeof message ||
	    !direct_has_input(fd, TIMEOUT_MS))
		return "bytes do not stay in nng's socket until they are requested";
	if (direct_receive(pair->pipe, pair->receive_aio, iov, &count) != 0 ||
	    count != sizeof message || memcmp(input, message, count) != 0)
		return "nng does not complete a receive immediately";
	return NULL;
}

static const char *
test_pair(struct test_pair *pair)
{
	int fd = direct_find_socket(pair->pipe);
	const char *failure = fd < 0 ? "nng's socket cannot be found" : NULL;

	for (unsigned i = 0; i < ROUNDS && failure == NULL; i++)
		failure = test_receive(pair, fd);
	if (failure != NULL)
		return failure;
	nng_stream_close(pair->pipe);
	return fcntl(fd, F_GETFD) < 0 ? "nng closes its socket before the stream is freed" : NULL;
}

const char *
direct_self_test(void)
{
	struct test_pair pair = {.listener = -1, .peer = -1};
	const char *failure = open_pair(&pair) ? test_pair(&pair) : "cannot connect to 127.0.0.1";

	close_pair(&pair);
	return failure;
}
