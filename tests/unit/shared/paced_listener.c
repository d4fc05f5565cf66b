/* A TLS port on real sockets: connected clients come before new ones. */
/* test: subject=tls */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "shared/base/error.h"
#include "shared/net/poller.h"
#include "shared/tls/transport_tls.h"
#include "tests/support/certificates.h"

#define PEERS_MAX 40
#define TURNS_MAX 20000

struct port {
	struct listener *listener;
	struct stream *streams[PEERS_MAX];
	unsigned accepted_count, closed_count;
	bool is_busy; /* its owner starts no stream */
	bool is_closed;
	size_t received_bytes;
	unsigned accepted_at_data; /* accepted_count when the last bytes were delivered */
};

static struct transport *sockets, *transport;
static struct tls *certificates;
static SSL_CTX *client_context;
static struct port ports[2];
static SSL *clients[PEERS_MAX];
static unsigned client_count;

static void
turn(void)
{
	struct pollfd input = {.fd = poller_fd(transport_poller(sockets)), .events = POLLIN};

	poll(&input, 1, 1);
	poller_turn(transport_poller(sockets));
}

#define turn_until(condition)                                                                      \
	for (unsigned turns = 0; !(condition); turn())                                             \
	assert_true(turns++ < TURNS_MAX)

/* ---- the server ---- */

static struct port *
port_of(struct stream **stream)
{
	return (void *)stream < (void *)&ports[1] ? &ports[0] : &ports[1];
}

static void
on_data(void *context, struct slice bytes)
{
	struct port *port = port_of(context);

	port->received_bytes += bytes.size;
	port->accepted_at_data = port->accepted_count;
	stream_receive(*(struct stream **)context);
}

static void
on_close(void *context, int error)
{
	(void)error;
	port_of(context)->closed_count++;
}

static void
start(struct stream **stream)
{
	static const struct stream_handler handler = {.on_data = on_data, .on_close = on_close};

	stream_start(*stream, &handler, stream);
}

static void
on_accept(void *context, struct stream *stream)
{
	struct port *port = context;

	port->streams[port->accepted_count] = stream;
	if (!port->is_busy)
		start(&port->streams[port->accepted_count]);
	port->accepted_count++;
}

static void
on_listener_close(void *context)
{
	((struct port *)context)->is_closed = true;
}

static void
drop(struct stream **stream)
{
	stream_release(*stream);
	*stream = NULL;
}

/* ---- clients ---- */

static SSL *
connect_silently(const struct port *port)
{
	const char *address = port->listener->ops->listener_address(port->listener);
	const struct sockaddr_in to = {
		.sin_family = AF_INET,
		.sin_port = htons((uint16_t)strtoul(strrchr(address, ':') + 1, NULL, 10)),
		.sin_addr.s_addr = htonl(INADDR_LOOPBACK),
	};
	int fd = socket(AF_INET, SOCK_STREAM, 0), yes = 1;
	SSL *client = SSL_new(client_context);

	assert_int_equal(connect(fd, (const struct sockaddr *)&to, sizeof to), 0);
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
	fcntl(fd, F_SETFL, O_NONBLOCK);
	SSL_set_fd(client, fd);
	clients[client_count++] = client;
	return client;
}

static SSL *
send_client_hello(const struct port *port)
{
	SSL *client = connect_silently(port);

	assert_int_equal(SSL_get_error(client, SSL_connect(client)), SSL_ERROR_WANT_READ);
	return client;
}

/* The server has not yet read the client's last step when this returns. */
static SSL *
finish_handshake(SSL *client)
{
	turn_until(SSL_connect(client) == 1);
	assert_int_equal(SSL_write(client, "x", 1), 1);
	return client;
}

static int
set_up(void **state)
{
	static const struct listener_handler handler = {.on_accept = on_accept,
	                                                .on_close = on_listener_close};

	(void)state;
	certificates = certificates_use("a", "clients", "members");
	sockets = transport_epoll_new(false);
	transport = transport_tls_new(
		&(struct transport_tls_options){.inner = sockets, .tls = certificates});
	client_context = SSL_CTX_new(TLS_client_method());
	SSL_CTX_use_certificate_chain_file(client_context, certificates_path("ann.crt"));
	SSL_CTX_use_PrivateKey_file(client_context, certificates_path("ann.key"), SSL_FILETYPE_PEM);
	for (unsigned i = 0; i < 2; i++) {
		ports[i] = (struct port){0};
		assert_int_equal(transport->ops->listen(transport, "127.0.0.1:0", &handler,
		                                        &ports[i], &ports[i].listener),
		                 SYNOD_OK);
	}
	return 0;
}

/* A stream that was never started outlives its listener here. */
static void
close_port(struct port *port)
{
	port->listener->ops->listener_close(port->listener);
	turn_until(port->is_closed);
	for (unsigned i = 0; i < port->accepted_count; i++) {
		if (port->streams[i] == NULL)
			continue;
		stream_close(port->streams[i]);
		drop(&port->streams[i]);
	}
	turn();
}

static int
tear_down(void **state)
{
	(void)state;
	close_port(&ports[0]);
	close_port(&ports[1]);
	while (client_count > 0) {
		close(SSL_get_fd(clients[--client_count]));
		SSL_free(clients[client_count]);
	}
	SSL_CTX_free(client_context);
	transport->ops->free(transport);
	sockets->ops->free(sockets);
	tls_release(certificates);
	return 0;
}

/* ---- tests ---- */

static void
a_connected_client_does_not_wait_for_a_storm(void **state)
{
	SSL *connected = finish_handshake(send_client_hello(&ports[0]));

	(void)state;
	turn_until(ports[0].received_bytes == 1);
	while (client_count < PEERS_MAX)
		send_client_hello(&ports[0]);
	poller_turn(transport_poller(sockets));
	assert_int_equal(ports[0].accepted_count, 2);
	assert_int_equal(SSL_write(connected, "x", 1), 1);
	turn_until(ports[0].received_bytes == 2);
	assert_int_equal(ports[0].accepted_at_data, 2);
	turn_until(ports[0].accepted_count == PEERS_MAX);
}

static void
a_busy_owner_gets_one_stream_and_blocks_no_other_port(void **state)
{
	(void)state;
	ports[0].is_busy = true;
	for (unsigned i = 0; i < 5; i++)
		send_client_hello(&ports[0]);
	finish_handshake(send_client_hello(&ports[1]));
	turn_until(ports[1].received_bytes == 1);
	assert_int_equal(ports[0].accepted_count, 1);
	start(&ports[0].streams[0]);
	turn_until(ports[0].accepted_count == 2);
	drop(&ports[0].streams[1]);
	turn_until(ports[0].accepted_count == 3);
}

static void
silent_and_stalled_clients_block_no_other(void **state)
{
	(void)state;
	connect_silently(&ports[0]);
	send_client_hello(&ports[0]);
	finish_handshake(send_client_hello(&ports[0]));
	turn_until(ports[0].received_bytes == 1);
	/* The owner must get the silent one too, so that it can time out. */
	turn_until(ports[0].accepted_count == 3);
}

static void
a_closed_client_gets_no_server_hello(void **state)
{
	struct pollfd client = {SSL_get_fd(send_client_hello(&ports[0])), POLLIN, 0};
	char byte;

	(void)state;
	shutdown(client.fd, SHUT_WR);
	turn_until(poll(&client, 1, 0) == 1);
	assert_true(recv(client.fd, &byte, 1, 0) <= 0);
}

static void
the_certificate_of_a_closed_client_is_not_verified(void **state)
{
	(void)state;
	shutdown(SSL_get_fd(finish_handshake(send_client_hello(&ports[0]))), SHUT_WR);
	turn_until(ports[0].closed_count == 1);
	assert_int_equal(ports[0].received_bytes, 0);
}

static void
a_request_before_a_half_close_is_delivered(void **state)
{
	SSL *client = send_client_hello(&ports[0]);

	(void)state;
	ports[0].is_busy = true;
	turn_until(ports[0].accepted_count == 1);
	ports[0].streams[0]->ops->allow_half_close(ports[0].streams[0]);
	start(&ports[0].streams[0]);
	shutdown(SSL_get_fd(finish_handshake(client)), SHUT_WR);
	turn_until(ports[0].received_bytes == 1);
}

static void
the_alert_of_a_closed_client_is_reported(void **state)
{
	SSL *client = send_client_hello(&ports[0]);
	char reason[400];

	(void)state;
	SSL_set_verify(client, SSL_VERIFY_PEER, NULL);
	turn_until(SSL_get_error(client, SSL_connect(client)) == SSL_ERROR_SSL);
	shutdown(SSL_get_fd(client), SHUT_WR);
	turn_until(ports[0].closed_count == 1);
	ports[0].streams[0]->ops->reason(ports[0].streams[0], reason, sizeof reason);
	assert_string_not_equal(reason, "");
}

int
main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(a_connected_client_does_not_wait_for_a_storm),
		TEST(a_busy_owner_gets_one_stream_and_blocks_no_other_port),
		TEST(silent_and_stalled_clients_block_no_other),
		TEST(a_closed_client_gets_no_server_hello),
		TEST(the_certificate_of_a_closed_client_is_not_verified),
		TEST(a_request_before_a_half_close_is_delivered),
		TEST(the_alert_of_a_closed_client_is_reported),
	};
#undef TEST

	return cmocka_run_group_tests(tests, NULL, NULL);
}
