/* Connections to the peer port leave the storage its file descriptors. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <arpa/inet.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "shared/base/error.h"
#include "shared/net/file_reserve.h"
#include "shared/net/transport.h"

#define FILES_MAX   256
#define CONNECTIONS 200
#define POLL_US     1000
#define POLLS_MAX   20000

#define wait_until(condition)                                                                      \
	for (unsigned polls = 0; !(condition); usleep(POLL_US))                                    \
	assert_true(polls++ < POLLS_MAX)

static struct stream *streams[CONNECTIONS];
static atomic_uint started_count, accepted_count;
static atomic_bool is_closed;

static void
on_accept(void *, struct stream *stream)
{
	streams[atomic_fetch_add(&started_count, 1)] = stream;
	atomic_fetch_add(&accepted_count, 1);
}

static void
on_close(void *)
{
	atomic_store(&is_closed, true);
}

static void
connections_wait_while_the_reserve_is_reached(void **)
{
	static const struct listener_handler handler = {.on_accept = on_accept,
	                                                .on_close = on_close};
	struct transport *transport = transport_nng_new();
	struct sockaddr_in address = {.sin_family = AF_INET,
	                              .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	struct listener *listener;
	struct rlimit before, low;
	int sockets[CONNECTIONS], storage;

	assert_int_equal(
		transport->ops->listen(transport, "127.0.0.1:0", &handler, NULL, &listener),
		SYNOD_OK);
	address.sin_port = htons((uint16_t)strtoul(
		strchr(transport->ops->listener_address(listener), ':') + 1, NULL, 10));
	for (unsigned i = 0; i < CONNECTIONS; i++)
		sockets[i] = socket(AF_INET, SOCK_STREAM, 0);
	assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
	low = (struct rlimit){FILES_MAX, before.rlim_max};
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &low), 0);
	for (unsigned i = 0; i < CONNECTIONS; i++) {
		assert_int_equal(connect(sockets[i], (struct sockaddr *)&address, sizeof address),
		                 0);
		storage = dup(STDERR_FILENO);
		assert_return_code(storage, 0);
		close(storage);
	}
	wait_until(file_reserve_is_reached(FILE_USE_PEER));

	assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
	wait_until(atomic_load(&accepted_count) == CONNECTIONS);
	transport->ops->listener_close(listener);
	wait_until(atomic_load(&is_closed));
	for (unsigned i = 0; i < CONNECTIONS; i++) {
		stream_release(streams[i]);
		close(sockets[i]);
	}
	transport->ops->free(transport);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(connections_wait_while_the_reserve_is_reached),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
