/*
 * Listening on epoll.
 *
 * When the process has no descriptor left, accept() fails again and again, and those
 * who ask wait without a word.  So one descriptor is kept in reserve: it is given up
 * to accept them one at a time, to tell each why it is turned away, and to close.
 * Where the owner has nothing to say they wait.  Either way we look again a little
 * later whether there is room.  A connection that takes a descriptor of file_reserve.h
 * is always turned away.
 *
 * A paced listener accepts one connection per turn of the poller, so that a storm of handshakes
 * delays the other sockets by about one handshake.  It also waits until the owner has started that
 * stream: those that piled up at a busy owner would all begin their handshakes in one turn.  The
 * others wait in the kernel's queue, where no timeout of the owner runs.
 */
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/net/file_reserve.h"
#include "shared/net/transport_epoll.h"
#include "shared/net/wildcard.h"

/*
 * So many that nobody has taken yet are queued by the system, as far as
 * net.core.somaxconn lets it.  Then it ignores who asks, until it asks again a
 * second later: thousands of clients that reconnect at once must not wait for that.
 */
#define BACKLOG 65535

/* So many are accepted before others have their turn. */
#define ACCEPTS_MAX 64

#define PAUSE_US    50000

/* While others wait, a refused client has up to this long to read the reason and to close. */
#define FAREWELL_US 2000

/* A paced listener gets a connection with its first bytes, or after this long.  Connections that
 * are still silent cost nothing to accept, and would later begin their handshakes together. */
#define DEFER_S 1

struct epoll_listener {
	struct listener base;
	struct watched socket;
	struct poller_task task; /* to accept more, and at the end to close */
	struct epoll_transport *transport;
	const struct listener_handler *handler;
	void *context;
	struct epoll_timer pause;
	struct descriptor reserve;
	struct epoll_stream *farewell; /* in place of the reserve: somebody who is turned away */
	bool is_hurried;               /* the farewell ends at the next wake-up */
	struct poller_task taken;      /* see epoll_stream.on_taken */
	bool awaits_owner;             /* until that task has run */
	atomic_bool is_posted;
	atomic_bool is_closing;
	char address[ADDRESS_HOST_MAX + ADDRESS_PORT_MAX + 4];
};

static void
wake(void *context)
{
	struct epoll_listener *listener = context;

	if (!atomic_exchange(&listener->is_posted, true))
		poller_post(listener->transport->poller, &listener->task);
}

/* ---- accepting ---- */

/* The next one's stream, or NULL and errno. */
static struct epoll_stream *
accept_one(struct epoll_listener *listener)
{
	struct socket_address peer = {.size = sizeof peer.to};
	int fd = accept4(listener->socket.descriptor.fd, &peer.to.any, &peer.size,
	                 SOCK_NONBLOCK | SOCK_CLOEXEC);
	struct epoll_stream *stream;
	int yes = 1;

	if (fd < 0)
		return NULL;
	stream = epoll_stream_new(listener->transport);
	if (stream == NULL) {
		close(fd);
		errno = ENOMEM;
		return NULL;
	}
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
	descriptor_set(&stream->socket.descriptor, fd);
	stream->peer = peer;
	return stream;
}

/* ---- without descriptors ---- */

static void
keep_reserve(struct epoll_listener *listener)
{
	int fd;

	if (listener->reserve.fd >= 0 || listener->handler->on_no_room == NULL)
		return;
	fd = open("/dev/null", O_RDONLY | O_CLOEXEC);
	if (fd >= 0)
		descriptor_set(&listener->reserve, fd);
}

static void
on_farewell_data(void *context, struct slice bytes)
{
	(void)context;
	(void)bytes; /* never given back, nor read on: the stream is finishing */
}

static void
on_farewell_close(void *context, int error)
{
	struct epoll_listener *listener = context;

	(void)error;
	epoll_stream_release(listener->farewell);
	listener->farewell = NULL;
	keep_reserve(listener);
	if (!atomic_load(&listener->is_closing))
		wake(listener);
}

static void
say_farewell(struct epoll_listener *listener, struct epoll_stream *accepted)
{
	static const struct stream_handler farewell = {NULL, on_farewell_data, on_farewell_close};
	struct stream *stream = &accepted->base;

	listener->farewell = accepted;
	listener->is_hurried = false;
	if (listener->handler->on_no_room != NULL)
		epoll_write(stream, listener->handler->on_no_room(listener->context));
	epoll_stream_retain(accepted);
	epoll_start(stream, &farewell, listener);
	epoll_finish(stream);
	epoll_release(stream);
}

/* Otherwise each silent client would delay the refusal of all later ones. */
static void
hurry_farewell(struct epoll_listener *listener)
{
	struct pollfd queue = {.fd = listener->socket.descriptor.fd, .events = POLLIN};

	if (poll(&queue, 1, 0) != 1)
		return;
	if (listener->is_hurried) {
		epoll_close(&listener->farewell->base);
		return;
	}
	listener->is_hurried = true;
	timer_arm(&listener->pause, FAREWELL_US);
}

/* Give the reserve up for the next one who comes; false and errno when that did not help.  EAGAIN:
 * nobody has come, which the system does not say as long as there is no descriptor. */
static bool
turn_away(struct epoll_listener *listener)
{
	struct epoll_stream *stream;
	int error;

	if (listener->reserve.fd < 0)
		return false;
	descriptor_close(&listener->reserve);
	stream = accept_one(listener);
	if (stream == NULL) {
		error = errno;
		keep_reserve(listener);
		errno = error;
		return false;
	}
	say_farewell(listener, stream);
	return true;
}

/* ---- inside the poller ---- */

/* Linux also reports the network errors of the new connection: see accept(2). */
static bool
is_passing(int error)
{
	return error == EINTR || error == ECONNABORTED || error == EPROTO || error == EPERM ||
	       error == ENETDOWN || error == ENETUNREACH || error == ENONET || error == EHOSTDOWN ||
	       error == EHOSTUNREACH || error == ENOPROTOOPT || error == EOPNOTSUPP;
}

static void
hand_over(struct epoll_listener *listener, struct epoll_stream *stream)
{
	listener->awaits_owner = listener->handler->is_paced;
	if (listener->awaits_owner) {
		stream->on_taken = &listener->taken;
		poller_yield(listener->transport->poller);
	}
	listener->handler->on_accept(listener->context, &stream->base);
}

static bool
may_accept(const struct epoll_listener *listener)
{
	return listener->farewell == NULL && !listener->awaits_owner;
}

static void
accept_more(struct epoll_listener *listener)
{
	for (unsigned i = 0; i < ACCEPTS_MAX && may_accept(listener); i++) {
		struct epoll_stream *stream = accept_one(listener);

		if (stream != NULL &&
		    file_reserve_contains(stream->socket.descriptor.fd, FILE_USE_CLIENT)) {
			say_farewell(listener, stream);
		} else if (stream != NULL) {
			keep_reserve(listener);
			hand_over(listener, stream);
		} else if (errno == EAGAIN) {
			return;
		} else if (!is_passing(errno) && !turn_away(listener)) {
			if (errno != EAGAIN)
				timer_arm(&listener->pause, PAUSE_US);
			return;
		}
	}
	if (may_accept(listener))
		wake(listener);
	else if (listener->farewell != NULL)
		hurry_farewell(listener);
}

/* Nothing wakes the listener after this. */
static void
listener_stop(struct epoll_listener *listener)
{
	poller_close(listener->transport->poller, &listener->socket);
	descriptor_close(&listener->reserve);
	timer_fini(&listener->pause);
}

static void
listener_free(struct epoll_listener *listener)
{
	struct poller *poller = listener->transport->poller;

	free(listener);
	poller_discount(poller);
}

static void
run(struct poller_task *task)
{
	struct epoll_listener *listener =
		(struct epoll_listener *)((char *)task - offsetof(struct epoll_listener, task));

	atomic_store(&listener->is_posted, false);
	if (!atomic_load(&listener->is_closing)) {
		accept_more(listener);
		return;
	}
	if (listener->farewell != NULL)
		epoll_close(&listener->farewell->base);
	CHECK(listener->farewell == NULL); /* nobody else is at work on it */
	listener_stop(listener);
	listener->handler->on_close(listener->context);
	if (!listener->awaits_owner)
		listener_free(listener);
}

static void
run_taken(struct poller_task *task)
{
	struct epoll_listener *listener = CONTAINER_OF(task, struct epoll_listener, taken);

	listener->awaits_owner = false;
	if (listener->socket.descriptor.fd < 0)
		listener_free(listener);
	else if (!atomic_load(&listener->is_closing))
		accept_more(listener);
}

static void
on_events(struct watched *socket, uint32_t events)
{
	(void)events;
	wake((char *)socket - offsetof(struct epoll_listener, socket));
}

/* ---- opening and closing ---- */

/* The first usable address of TEXT. */
static int
find_address(const char *text, struct address *address, struct socket_address *local)
{
	struct socket_addresses addresses;
	struct address_number number;
	struct address numeric;
	unsigned count;
	int error = address_parse(text, address);

	if (error != SYNOD_OK)
		return error;
	wildcard_fit_to_host(address);
	error = address_resolve(address, &number, 1, &count);
	if (error == SYNOD_OK)
		error = address_parse(number.text, &numeric);
	if (error != SYNOD_OK)
		return error;
	if (!lookup_at_once(&numeric, &addresses) || addresses.count == 0)
		return SYNOD_IO;
	*local = addresses.all[0];
	return SYNOD_OK;
}

static int
error_of_listening(int system_error)
{
	switch (system_error) {
	case EADDRINUSE: return SYNOD_IN_USE;
	case EADDRNOTAVAIL: return SYNOD_BAD_ARGUMENT;
	default: return epoll_error(system_error);
	}
}

static int
open_socket(struct epoll_listener *listener, const struct socket_address *local)
{
	int fd = socket(local->to.any.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	int yes = 1, defer_s = DEFER_S;

	if (fd < 0)
		return error_of_listening(errno);
	descriptor_set(&listener->socket.descriptor, fd);
	if (listener->transport->allows_absent_addresses) /* this option also applies to IPv6 */
		setsockopt(fd, IPPROTO_IP, IP_FREEBIND, &yes, sizeof yes);
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
	if (listener->handler->is_paced)
		setsockopt(fd, IPPROTO_TCP, TCP_DEFER_ACCEPT, &defer_s, sizeof defer_s);
	if (bind(fd, &local->to.any, local->size) != 0 || listen(fd, BACKLOG) != 0)
		return error_of_listening(errno);
	return SYNOD_OK;
}

static void
name(struct epoll_listener *listener, const struct address *address)
{
	struct socket_address bound = {.size = sizeof bound.to};
	int fd = listener->socket.descriptor.fd;
	unsigned port = 0;

	/* The port stands at the same place for both families. */
	if (getsockname(fd, &bound.to.any, &bound.size) == 0)
		port = ntohs(bound.to.v4.sin_port);
	snprintf(listener->address, sizeof listener->address,
	         strchr(address->host, ':') != NULL ? "[%s]:%u" : "%s:%u", address->host, port);
}

int
epoll_listen(struct transport *base, const char *text, const struct listener_handler *handler,
             void *context, struct listener **out)
{
	struct epoll_transport *transport = (struct epoll_transport *)base;
	struct epoll_listener *listener;
	struct socket_address local;
	struct address address;
	int error = find_address(text, &address, &local);

	if (error != SYNOD_OK)
		return error;
	listener = calloc(1, sizeof *listener);
	if (listener == NULL)
		return SYNOD_NO_MEMORY;
	listener->base.ops = &transport_epoll_ops;
	listener->socket = (struct watched){DESCRIPTOR_NONE, on_events};
	listener->reserve = DESCRIPTOR_NONE;
	listener->task.run = run;
	listener->taken.run = run_taken;
	listener->transport = transport;
	listener->handler = handler;
	listener->context = context;
	if (!timer_init(&listener->pause, &transport->timers, wake, listener)) {
		free(listener);
		return SYNOD_NO_MEMORY;
	}
	poller_count(transport->poller);
	error = open_socket(listener, &local);
	if (error == SYNOD_OK) {
		name(listener, &address);
		keep_reserve(listener);
		*out = &listener->base;
		if (!poller_watch(transport->poller, &listener->socket, EPOLLIN))
			error = error_of_listening(errno);
	}
	if (error != SYNOD_OK) {
		listener_stop(listener);
		listener_free(listener);
	}
	return error;
}

const char *
epoll_listener_address(struct listener *listener)
{
	return ((struct epoll_listener *)listener)->address;
}

void
epoll_listener_close(struct listener *base)
{
	struct epoll_listener *listener = (struct epoll_listener *)base;

	CHECK(!atomic_load(&listener->is_closing));
	atomic_store(&listener->is_closing, true);
	wake(listener);
}
