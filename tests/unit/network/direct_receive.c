/* Direct receiving from nng's streams: the self-test, the change to it, and its fallbacks. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <arpa/inet.h>
#include <errno.h>
#include <linux/sockios.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include "server/network/peer/link_transport.h"
#include "shared/base/error.h"
#include "shared/net/poller.h"

#define PATIENCE_MS 30000
#define AFTER       3   /* receives with callbacks */
#define BACKLOG     512 /* events: several turns of the poller */

#define wait_until(condition)                                                                      \
	do {                                                                                       \
		for (unsigned i_ = 0; !(condition) && i_ < PATIENCE_MS; i_++)                      \
			usleep(1000);                                                              \
		assert_true(condition);                                                            \
	} while (0)

static struct poller *poller;
static struct transport *transport;
static struct listener *listener;
static _Atomic(struct stream *) accepted;
static int peer; /* a plain socket */
static size_t sent;
static atomic_size_t received, received_directly, wrong;
static atomic_bool is_closed, is_listener_closed;
static atomic_int close_error;

/* ---- an nng that does not read at once ---- */

static atomic_bool reads_nothing, defers_reads;

/* Replaces the C library's function for libnng, whose parameters have reserved names. */
/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name) */
__attribute__((visibility("default"))) ssize_t
readv(int fd, const struct iovec *parts, int count)
{
	if (reads_nothing || (defers_reads && poller_is_inside(poller))) {
		errno = EAGAIN;
		return -1;
	}
	return syscall(SYS_readv, fd, parts, count);
}
/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */

/* ---- one connection ---- */

static uint8_t
pattern(size_t at)
{
	return (uint8_t)(at * 31 + (at >> 8));
}

static void
on_data(void *context, struct slice bytes)
{
	size_t at = received;

	for (size_t i = 0; i < bytes.size; i++)
		wrong += bytes.bytes[i] != pattern(at + i);
	if (poller_is_inside(poller))
		received_directly += bytes.size;
	received += bytes.size;
	stream_receive(context);
}

static void
on_close(void *context, int error)
{
	(void)context;
	close_error = error;
	is_closed = true;
}

static void
on_accept(void *context, struct stream *stream)
{
	static const struct stream_handler handler = {.on_data = on_data, .on_close = on_close};

	(void)context;
	stream_start(stream, &handler, stream);
	accepted = stream;
}

static void
on_listener_close(void *context)
{
	(void)context;
	is_listener_closed = true;
}

static void
connect_peer(void)
{
	static const struct listener_handler handler = {.on_accept = on_accept,
	                                                .on_close = on_listener_close};
	struct sockaddr_in address = {.sin_family = AF_INET,
	                              .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	const char *port;

	assert_int_equal(
		transport->ops->listen(transport, "127.0.0.1:0", &handler, NULL, &listener),
		SYNOD_OK);
	port = strrchr(listener->ops->listener_address(listener), ':') + 1;
	address.sin_port = htons((uint16_t)strtoul(port, NULL, 10));
	assert_int_equal(connect(peer, (struct sockaddr *)&address, sizeof address), 0);
	wait_until(accepted != NULL);
}

static void
send_bytes(size_t size)
{
	uint8_t bytes[8192];

	assert_true(size <= sizeof bytes);
	for (size_t i = 0; i < size; i++)
		bytes[i] = pattern(sent++);
	assert_int_equal(send(peer, bytes, size, 0), size);
}

static void
transfer(size_t size)
{
	send_bytes(size);
	wait_until(received == sent);
}

static void
connect_directly(void)
{
	assert_null(transport_nng_receive_in(transport, poller, AFTER));
	connect_peer();
	for (unsigned i = 0; i < AFTER; i++)
		transfer(1);
	assert_int_equal(received_directly, 0);
	for (unsigned i = 0; i < PATIENCE_MS && received_directly == 0; i++)
		transfer(1);
	assert_true(received_directly > 0);
}

static int
start(void **state)
{
	(void)state;
	sent = 0;
	received = 0;
	received_directly = 0;
	wrong = 0;
	is_closed = false;
	is_listener_closed = false;
	defers_reads = false;
	accepted = NULL;
	poller = poller_new("poller", true);
	transport = transport_nng_new();
	peer = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	return poller == NULL || transport == NULL || peer < 0;
}

static int
stop(void **state)
{
	(void)state;
	close(peer);
	wait_until(is_closed);
	stream_release(accepted);
	listener->ops->listener_close(listener);
	wait_until(is_listener_closed);
	poller_end(poller);
	poller_free(poller);
	transport->ops->free(transport);
	return wrong != 0;
}

/* ---- holding the poller ---- */

static atomic_bool is_held;

static void
on_hold(struct poller_task *task)
{
	(void)task;
	is_held = true;
	while (is_held)
		usleep(1000);
}

static void
hold_poller(void)
{
	static struct poller_task task = {.run = on_hold};

	poller_post(poller, &task);
	wait_until(is_held);
}

/* ---- tests ---- */

static void
a_failed_self_test_keeps_the_callbacks(void **state)
{
	const char *failure;

	(void)state;
	reads_nothing = true;
	failure = transport_nng_receive_in(transport, poller, 1);
	reads_nothing = false;
	assert_non_null(failure);
	assert_string_equal(failure, "nng does not complete a receive immediately");
	connect_peer();
	for (unsigned i = 0; i < 20; i++)
		transfer(100);
	assert_int_equal(received_directly, 0);
}

static void
input_that_fills_the_buffer_is_received_completely(void **state)
{
	(void)state;
	connect_directly();
	transfer(1024);
	transfer(4097);
	transfer(1);
}

static void
a_receive_that_nng_defers_loses_nothing(void **state)
{
	(void)state;
	connect_directly();
	defers_reads = true;
	for (unsigned i = 0; i < 50; i++)
		transfer(1 + i * 100);
	defers_reads = false;
	received_directly = 0;
	for (unsigned i = 0; i < PATIENCE_MS && received_directly == 0; i++)
		transfer(1);
	assert_true(received_directly > 0);
}

static void
the_end_is_seen_if_it_arrives_with_the_last_bytes(void **state)
{
	(void)state;
	connect_directly();
	hold_poller();
	send_bytes(10);
	shutdown(peer, SHUT_WR);
	is_held = false;
	wait_until(is_closed);
	assert_int_equal(received, sent);
	assert_int_equal(close_error, SYNOD_CLOSED);
}

static void
a_reset_closes_the_stream(void **state)
{
	const struct linger reset = {.l_onoff = 1};

	(void)state;
	connect_directly();
	assert_int_equal(setsockopt(peer, SOL_SOCKET, SO_LINGER, &reset, sizeof reset), 0);
	close(peer);
	peer = -1;
	wait_until(is_closed);
	assert_int_equal(close_error, SYNOD_CLOSED);
}

static atomic_uint backlog_count, backlog_before_link;

static void
on_backlog(struct watched *watched, uint32_t events)
{
	(void)watched;
	(void)events;
	backlog_before_link += received_directly == 0;
	backlog_count++;
}

static void
a_link_does_not_wait_behind_a_backlog_of_events(void **state)
{
	static struct watched others[BACKLOG];
	int unsent;

	(void)state;
	connect_directly();
	hold_poller();
	received_directly = 0;
	for (unsigned i = 0; i < BACKLOG; i++) {
		others[i].on_events = on_backlog;
		descriptor_set(&others[i].descriptor, eventfd(1, EFD_CLOEXEC));
		assert_true(poller_watch(poller, &others[i], EPOLLIN));
	}
	send_bytes(1);
	wait_until(ioctl(peer, SIOCOUTQ, &unsent) == 0 && unsent == 0);
	is_held = false;
	wait_until(backlog_count == BACKLOG && received == sent);
	assert_true(backlog_before_link <= BACKLOG / 2);
	for (unsigned i = 0; i < BACKLOG; i++)
		poller_close(poller, &others[i]);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_failed_self_test_keeps_the_callbacks),
		TEST(input_that_fills_the_buffer_is_received_completely),
		TEST(a_receive_that_nng_defers_loses_nothing),
		TEST(the_end_is_seen_if_it_arrives_with_the_last_bytes),
		TEST(a_reset_closes_the_stream),
		TEST(a_link_does_not_wait_behind_a_backlog_of_events),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
