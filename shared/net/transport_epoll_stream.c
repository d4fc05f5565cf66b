/*
 * Streams on epoll: receiving, sending, closing.
 *
 * A socket is registered once, edge-triggered.  So what an event said is kept until
 * a call to the system has shown the contrary: `is_readable` is cleared before
 * recv(), and events of room are counted around send(), or one that comes in between
 * would be lost.
 *
 * Receiving.  Whoever finds input and has the turn takes it: the thread inside the
 * poller, or the one that gives the last bytes back if more came meanwhile, without
 * waking anybody.
 *
 * Sending.  Whoever flushes sends, on the spot; the poller only finishes what did not
 * fit.
 *
 * Closing.  The descriptor is closed, and on_close called, by whoever finds that
 * nobody is at work on the stream any more (settle).
 */
#include <errno.h>
#include <linux/sock_diag.h>
#include <linux/sockios.h>
#include <linux/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/socket.h>

#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/base/hash_map.h"
#include "shared/net/transport_epoll.h"

#define INTERFACE_WAIT_MIN_US 5000 /* a shorter queue starves no connection */

#define EVENTS                (EPOLLIN | EPOLLOUT | EPOLLRDHUP)

/* Buffers start small, because most connections are idle, and follow what passes through. */
#define INPUT_SIZE_MIN  1024
#define INPUT_SIZE_MAX  (256u << 10)
#define INPUT_GROWTH    4
#define LARGE_READ_MIN  (16u << 10)

#define DIRECT_SEND_MIN (64u << 10) /* copying so much costs more than a send of its own */

/* The stream whose on_data or on_open this thread is calling. */
static _Thread_local const struct epoll_stream *being_told;

int
epoll_error(int system_error)
{
	switch (system_error) {
	case 0: return SYNOD_OK;
	case EPIPE: return SYNOD_CLOSED;
	case ETIMEDOUT: return SYNOD_TIMEOUT;
	case ENOBUFS:
	case ENOMEM: return SYNOD_NO_MEMORY;
	default: return SYNOD_IO;
	}
}

/* ---- the memory budget; the stream is locked ---- */

static atomic_uint_fast64_t evicted_count;

static void
charge_output(struct epoll_stream *stream)
{
	if (stream->base.account != NULL)
		budget_charge(&stream->base, BUDGET_OUTPUT, &stream->charged_output,
		              outgoing_trim(&stream->output));
}

static void
forget_output(struct epoll_stream *stream)
{
	outgoing_fini(&stream->output);
	charge_output(stream);
}

static void
forget_input(struct epoll_stream *stream)
{
	free(stream->input);
	stream->input = NULL;
	budget_charge(&stream->base, BUDGET_REQUESTS, &stream->charged_input, 0);
}

/* A reset also frees what the kernel holds for the peer. */
static void
evict(struct epoll_stream *stream)
{
	const struct linger reset = {.l_onoff = 1};

	if (stream->is_closing)
		return;
	setsockopt(stream->socket.descriptor.fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
	evicted_count++;
	epoll_stream_fail(stream, SYNOD_BUSY, "the member has reached connection_memory_bytes", 0);
}

/* The memory that a complete message of SIZE bytes takes: a buffer doubles when it grows. */
static size_t
memory_of(size_t size)
{
	size_t capacity = BUDGET_SMALL;

	while (capacity < size && capacity < BUDGET_LARGE)
		capacity *= 2;
	return MAX(capacity, size);
}

static void
charge_rest(struct epoll_stream *stream)
{
	const struct budget_account *account = &stream->account;
	size_t rest = 0;

	if (account->is_reserved && !stream->is_closing) {
		size_t size = memory_of(account->expected), held = account->held[BUDGET_INPUT];

		rest = size > held + BUDGET_UNIT ? size - held : BUDGET_UNIT;
	}
	budget_charge(&stream->base, BUDGET_RESERVED, &stream->charged_rest, rest);
}

/* A message that declares its size gets all of its memory at once, and then never waits. */
static bool
may_receive(struct epoll_stream *stream)
{
	struct budget_account *account = &stream->account;
	size_t expected = account->expected, held = account->held[BUDGET_INPUT];

	if (stream->received_bytes == 0) /* these bytes may begin a TLS handshake */
		return budget_admits_handshake(&stream->base);
	if (account->is_reserved || stream->is_finishing)
		return true;
	if (expected <= BUDGET_SMALL)
		return held <= BUDGET_SMALL || budget_admits_input(&stream->base, held);
	if (!budget_admits_input(&stream->base, memory_of(expected)))
		return false;
	account->is_reserved = true;
	charge_rest(stream);
	return true;
}

static bool
pause_if_needed(struct epoll_stream *stream)
{
	stream->is_paused = stream->base.account != NULL && !may_receive(stream);
	if (stream->is_paused)
		budget_note_wait(&stream->base);
	return stream->is_paused;
}

/* ---- making and freeing ---- */

static void
run_freeing(struct poller_task *task)
{
	struct epoll_stream *stream =
		(struct epoll_stream *)((char *)task - offsetof(struct epoll_stream, freeing));
	struct poller *poller = stream->transport->poller;

	if (stream->patience != NULL)
		timer_fini(stream->patience);
	free(stream->patience);
	forget_output(stream);
	forget_input(stream);
	pthread_mutex_destroy(&stream->mutex);
	free(stream);
	poller_discount(poller);
}

void
epoll_stream_retain(struct epoll_stream *stream)
{
	atomic_fetch_add_explicit(&stream->references, 1, memory_order_relaxed);
}

/* Let a paced listener accept the next connection. */
static void
report_taken(struct epoll_stream *stream)
{
	if (stream->on_taken != NULL)
		poller_post(stream->transport->poller, stream->on_taken);
	stream->on_taken = NULL;
}

void
epoll_stream_release(struct epoll_stream *stream)
{
	struct poller *poller = stream->transport->poller;

	if (atomic_fetch_sub_explicit(&stream->references, 1, memory_order_acq_rel) > 1)
		return;
	poller_close(poller, &stream->socket); /* of one that was never started */
	report_taken(stream);
	stream->freeing.run = run_freeing;
	poller_post(poller, &stream->freeing);
}

static void on_events(struct watched *socket, uint32_t events);

struct epoll_stream *
epoll_stream_new(struct epoll_transport *transport)
{
	struct epoll_stream *stream = calloc(1, sizeof *stream);

	if (stream == NULL)
		return NULL;
	stream->base.ops = &transport_epoll_ops;
	stream->base.account = budget_bytes() > 0 ? &stream->account : NULL;
	stream->account.socket = &stream->base;
	stream->transport = transport;
	stream->socket = (struct watched){DESCRIPTOR_NONE, on_events};
	atomic_init(&stream->references, 1);
	pthread_mutex_init(&stream->mutex, NULL);
	poller_count(transport->poller);
	return stream;
}

/* ---- closing ---- */

void
epoll_stream_fail(struct epoll_stream *stream, int error, const char *reason, int system_error)
{
	if (stream->is_closing)
		return;
	stream->is_closing = true;
	stream->account.is_closing = true;
	stream->error = error;
	stream->reason = reason;
	stream->system_error = system_error;
	if (stream->dial != NULL)
		dial_wake(stream->dial);
}

static void
fail_by_system(struct epoll_stream *stream, int system_error)
{
	epoll_stream_fail(stream, epoll_error(system_error), NULL, system_error);
}

/* The peer shall learn of the end even if some other process has a copy of the descriptor. */
static void
close_socket(struct epoll_stream *stream)
{
	if (stream->socket.descriptor.fd >= 0)
		shutdown(stream->socket.descriptor.fd, SHUT_RDWR);
	poller_close(stream->transport->poller, &stream->socket);
}

void
epoll_stream_settle(struct epoll_stream *stream)
{
	bool is_end = stream->is_started && stream->is_closing && !stream->is_closed &&
	              !stream->is_sending && stream->dial == NULL &&
	              stream->turn != EPOLL_TURN_READING && stream->turn != EPOLL_TURN_HANDLER;
	int error = stream->error;

	if (is_end) {
		stream->is_closed = true;
		forget_output(stream);
		charge_rest(stream);
	}
	pthread_mutex_unlock(&stream->mutex);
	if (!is_end)
		return;
	if (stream->base.account != NULL)
		budget_remove(&stream->account);
	close_socket(stream);
	stream->handler->on_close(stream->context, error);
	epoll_stream_release(stream);
}

/* ---- receiving ---- */

/* Locked.  Room for the next input; false without memory. */
static bool
make_input(struct epoll_stream *stream)
{
	if (stream->input_capacity == 0 || stream->quiet_receives > QUIET_MAX) {
		stream->input_capacity = INPUT_SIZE_MIN;
		stream->quiet_receives = 0;
	}
	if (stream->input_capacity > BUDGET_SMALL && !stream->account.is_reserved &&
	    !budget_admits_input(&stream->base, stream->input_capacity))
		stream->input_capacity = BUDGET_SMALL;
	stream->input = malloc(stream->input_capacity);
	budget_charge(&stream->base, BUDGET_REQUESTS, &stream->charged_input,
	              stream->input_capacity);
	return stream->input != NULL;
}

/* Locked.  SIZE bytes came; less than there was room for means that the socket is empty. */
static void
note_input(struct epoll_stream *stream, size_t size)
{
	stream->received_bytes += size;
	if (size == stream->input_capacity) {
		stream->is_readable = true;
		if (stream->input_capacity < INPUT_SIZE_MAX)
			stream->input_capacity *= INPUT_GROWTH;
	}
	/* A large read opens the window, so the rest of a message may be there by the next one.
	 * Without a budget, all ready streams would otherwise hold their first parts together. */
	if (stream->has_ended || (size >= LARGE_READ_MIN && stream->base.account == NULL))
		stream->is_readable = true;
	stream->quiet_receives =
		size < stream->input_capacity / 16 ? stream->quiet_receives + 1 : 0;
}

/* Locked; unlocks in between.  Call the handler; the turn is its own meanwhile, then the reader's,
 * unless it has passed on. */
static void
tell(struct epoll_stream *stream, const struct slice *bytes)
{
	const struct epoll_stream *before = being_told;
	uint64_t number = ++stream->turn_number;

	stream->turn = EPOLL_TURN_HANDLER;
	pthread_mutex_unlock(&stream->mutex);
	being_told = stream;
	if (bytes != NULL)
		stream->handler->on_data(stream->context, *bytes);
	else
		stream->handler->on_open(stream->context);
	being_told = before;
	pthread_mutex_lock(&stream->mutex);
	if (stream->turn == EPOLL_TURN_HANDLER && stream->turn_number == number)
		stream->turn = EPOLL_TURN_READER;
}

/* Locked; unlocks in between.  Take what the socket has and hand it over. */
static void
read_once(struct epoll_stream *stream)
{
	ssize_t got;
	int error;

	if (!make_input(stream)) {
		epoll_stream_fail(stream, SYNOD_NO_MEMORY, NULL, 0);
		return;
	}
	stream->turn = EPOLL_TURN_READING;
	stream->is_readable = false;
	pthread_mutex_unlock(&stream->mutex);
	got = recv(stream->socket.descriptor.fd, stream->input, stream->input_capacity,
	           MSG_DONTWAIT);
	error = errno;
	pthread_mutex_lock(&stream->mutex);
	stream->turn = EPOLL_TURN_SOCKET;
	if (got > 0) {
		struct slice bytes = {stream->input, (size_t)got};

		note_input(stream, bytes.size);
		if (!stream->is_finishing && !stream->is_closing) {
			tell(stream, &bytes);
			return;
		}
	} else if (got == 0 && stream->allows_half_close && !stream->is_finishing &&
	           !stream->is_closing) {
		struct slice none = {NULL, 0};

		stream->is_half_closed = true;
		tell(stream, &none);
		return;
	} else if (got == 0) {
		epoll_stream_fail(stream, SYNOD_CLOSED, NULL, 0);
	} else if (error == EINTR) {
		stream->is_readable = true;
	} else if (error != EAGAIN) {
		fail_by_system(stream, error);
	}
	forget_input(stream);
}

/* Locked; unlocks in between; the caller has a reference. */
static void
read_on(struct epoll_stream *stream)
{
	while (stream->turn == EPOLL_TURN_SOCKET && stream->is_readable && !stream->is_closing &&
	       !stream->is_half_closed && !pause_if_needed(stream))
		read_once(stream);
}

/* If a handler calls this, the one who called the handler reads on. */
void
epoll_receive(struct stream *base)
{
	struct epoll_stream *stream = (struct epoll_stream *)base;

	pthread_mutex_lock(&stream->mutex);
	if (stream->turn != EPOLL_TURN_HANDLER && stream->turn != EPOLL_TURN_READER) {
		pthread_mutex_unlock(&stream->mutex);
		return;
	}
	forget_input(stream);
	charge_rest(stream);
	stream->turn = EPOLL_TURN_SOCKET;
	if (being_told == stream || !stream->is_readable || stream->is_closing) {
		epoll_stream_settle(stream);
		return;
	}
	epoll_stream_retain(stream);
	read_on(stream);
	epoll_stream_settle(stream);
	epoll_stream_release(stream);
}

bool
epoll_has_input(struct stream *base)
{
	struct epoll_stream *stream = (struct epoll_stream *)base;
	bool is_delivering;
	int unread = 0;

	pthread_mutex_lock(&stream->mutex);
	is_delivering = stream->turn != EPOLL_TURN_NOBODY && stream->turn != EPOLL_TURN_SOCKET;
	if (!is_delivering && !stream->is_closing)
		ioctl(stream->socket.descriptor.fd, SIOCINQ, &unread);
	pthread_mutex_unlock(&stream->mutex);
	return is_delivering || unread > 0;
}

bool
epoll_has_ended(struct stream *base)
{
	struct epoll_stream *stream = (struct epoll_stream *)base;
	bool has_ended;

	pthread_mutex_lock(&stream->mutex);
	has_ended = stream->has_ended;
	pthread_mutex_unlock(&stream->mutex);
	return has_ended;
}

/* ---- sending ---- */

/* Locked; unlocks in between. */
static void
send_once(struct epoll_stream *stream)
{
	unsigned room_count = stream->room_count;
	ssize_t sent;
	int error;

	pthread_mutex_unlock(&stream->mutex);
	sent = send(stream->socket.descriptor.fd,
	            stream->output.sending.bytes + stream->output.sent,
	            stream->output.sending.size - stream->output.sent, MSG_DONTWAIT | MSG_NOSIGNAL);
	error = errno;
	pthread_mutex_lock(&stream->mutex);
	if (sent >= 0) {
		stream->output.sent += (size_t)sent;
		stream->sent_bytes += (size_t)sent;
	} else if (error == EAGAIN) {
		stream->is_full = stream->room_count == room_count;
	} else if (error != EINTR) {
		fail_by_system(stream, error);
	}
}

/* Locked; unlocks in between; the caller has a reference or settles with care.  After the last
 * words the peer is told that there will be no more. */
static void
send_all(struct epoll_stream *stream)
{
	if (stream->is_sending || stream->is_full || stream->socket.descriptor.fd < 0)
		return;
	stream->is_sending = true;
	while (!stream->is_closing && !stream->is_full && outgoing_take_filled(&stream->output))
		send_once(stream);
	stream->is_sending = false;
	charge_output(stream);
	if (!stream->is_finishing || stream->is_closing || stream->is_full)
		return;
	if (stream->is_half_closed)
		epoll_stream_fail(stream, SYNOD_CLOSED, NULL, 0);
	else
		shutdown(stream->socket.descriptor.fd, SHUT_WR);
}

/* Locked.  Send what the socket takes of BYTES, and return the rest.  Its flush reports a full
 * socket or a failure. */
static struct slice
send_directly(struct epoll_stream *stream, struct slice bytes)
{
	ssize_t sent = send(stream->socket.descriptor.fd, bytes.bytes, bytes.size,
	                    MSG_DONTWAIT | MSG_NOSIGNAL);

	if (sent <= 0)
		return bytes;
	stream->sent_bytes += (size_t)sent;
	return (struct slice){bytes.bytes + sent, bytes.size - (size_t)sent};
}

void
epoll_write(struct stream *base, struct slice bytes)
{
	struct epoll_stream *stream = (struct epoll_stream *)base;

	pthread_mutex_lock(&stream->mutex);
	if (!stream->is_closing && !stream->is_finishing) {
		size_t pending = outgoing_pending(&stream->output);

		if (bytes.size >= DIRECT_SEND_MIN && bytes.size <= STREAM_OUTPUT_MAX &&
		    pending == 0 && stream->socket.descriptor.fd >= 0)
			bytes = send_directly(stream, bytes);
		if (bytes.size > STREAM_OUTPUT_MAX - pending)
			epoll_stream_fail(stream, SYNOD_BUSY, STREAM_NOT_READ, 0);
		else
			buffer_append(&stream->output.filling, bytes.bytes, bytes.size);
		if (stream->output.filling.failed)
			epoll_stream_fail(stream, SYNOD_NO_MEMORY, NULL, 0);
		if (stream->output.filling.capacity >= BUDGET_UNIT)
			charge_output(stream);
	}
	epoll_stream_settle(stream);
}

void
epoll_flush(struct stream *base)
{
	struct epoll_stream *stream = (struct epoll_stream *)base;

	pthread_mutex_lock(&stream->mutex);
	if (!stream->is_closing && (stream->output.filling.size > 0 || stream->is_finishing))
		send_all(stream);
	/* A writer that cannot wait may be faster than the review. */
	if (stream->is_full && stream->charged_output > BUDGET_SMALL &&
	    budget_total() > (budget_bytes() / 4 * 9) + budget_held(&stream->account))
		evict(stream);
	epoll_stream_settle(stream);
}

size_t
epoll_pending(struct stream *base)
{
	struct epoll_stream *stream = (struct epoll_stream *)base;
	size_t pending;

	pthread_mutex_lock(&stream->mutex);
	pending = outgoing_pending(&stream->output);
	pthread_mutex_unlock(&stream->mutex);
	return pending;
}

/* ---- events ---- */

/* Without a reference: the stream is freed only when no event is left, and one that is not closing
 * has the reference until on_close. */
static void
on_events(struct watched *socket, uint32_t events)
{
	struct epoll_stream *stream =
		(struct epoll_stream *)((char *)socket - offsetof(struct epoll_stream, socket));

	pthread_mutex_lock(&stream->mutex);
	if (stream->is_closing) {
		pthread_mutex_unlock(&stream->mutex);
		return;
	}
	epoll_stream_retain(stream);
	if (events & EPOLLOUT) {
		stream->room_count++;
		if (stream->is_full) {
			stream->is_full = false;
			send_all(stream);
		}
	}
	if (events & ~(uint32_t)EPOLLOUT)
		stream->is_readable = true;
	if (events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR))
		stream->has_ended = true;
	read_on(stream);
	/* recv() keeps returning 0 after the end of the input, even when a reset has followed. */
	if (stream->is_half_closed && (events & (EPOLLHUP | EPOLLERR)))
		epoll_stream_fail(stream, SYNOD_CLOSED, NULL, 0);
	epoll_stream_settle(stream);
	epoll_stream_release(stream);
}

static struct slice
host_of(const struct socket_address *address)
{
	if (address->to.any.sa_family == AF_INET6)
		return (struct slice){address->to.v6.sin6_addr.s6_addr, sizeof(struct in6_addr)};
	return (struct slice){(const uint8_t *)&address->to.v4.sin_addr, sizeof(struct in_addr)};
}

/* The local address stands for the interface, but a peer on this host is reached over loopback. */
static uint64_t
interface_of(const struct epoll_stream *stream)
{
	struct socket_address local = {.size = sizeof local.to};

	getsockname(stream->socket.descriptor.fd, &local.to.any, &local.size);
	return slice_equal(host_of(&local), host_of(&stream->peer)) ? 0
	                                                            : hash_bytes(host_of(&local));
}

void
epoll_start(struct stream *base, const struct stream_handler *handler, void *context)
{
	struct epoll_stream *stream = (struct epoll_stream *)base;

	if (base->account != NULL) {
		base->account->interface = interface_of(stream);
		budget_add(base->account);
	}
	pthread_mutex_lock(&stream->mutex);
	CHECK(!stream->is_started);
	stream->handler = handler;
	stream->context = context;
	stream->is_started = true;
	stream->turn = EPOLL_TURN_SOCKET;
	epoll_stream_retain(stream);
	if (!poller_watch(stream->transport->poller, &stream->socket, EVENTS))
		fail_by_system(stream, errno);
	report_taken(stream);
	epoll_stream_settle(stream);
}

bool
epoll_stream_take(struct epoll_stream *stream, struct watched *attempt,
                  const struct socket_address *peer)
{
	stream->peer = *peer;
	return poller_hand_over(stream->transport->poller, attempt, &stream->socket, EVENTS);
}

void
epoll_stream_open(struct epoll_stream *stream)
{
	send_all(stream);
	if (!stream->is_closing)
		tell(stream, NULL);
}

/* ---- ending ---- */

void
epoll_close(struct stream *base)
{
	struct epoll_stream *stream = (struct epoll_stream *)base;

	pthread_mutex_lock(&stream->mutex);
	epoll_stream_fail(stream, SYNOD_CLOSED, NULL, 0);
	epoll_stream_settle(stream);
}

static void
lose_patience(void *context)
{
	epoll_close(context);
}

/* Locked. */
static bool
limit_finish(struct epoll_stream *stream)
{
	struct epoll_timer *timer = malloc(sizeof *timer);

	if (timer == NULL)
		return false;
	if (!timer_init(timer, &stream->transport->timers, lose_patience, stream)) {
		free(timer);
		return false;
	}
	stream->patience = timer;
	timer_arm(timer, STREAM_FINISH_MS * UINT64_C(1000));
	return true;
}

void
epoll_finish(struct stream *base)
{
	struct epoll_stream *stream = (struct epoll_stream *)base;

	pthread_mutex_lock(&stream->mutex);
	if (!stream->is_closing && !stream->is_finishing) {
		stream->is_finishing = true;
		if (stream->socket.descriptor.fd < 0 || !limit_finish(stream))
			epoll_stream_fail(stream, SYNOD_CLOSED, NULL, 0);
	}
	epoll_stream_settle(stream);
	epoll_flush(base);
}

void
epoll_allow_half_close(struct stream *base)
{
	struct epoll_stream *stream = (struct epoll_stream *)base;

	pthread_mutex_lock(&stream->mutex);
	stream->allows_half_close = true;
	pthread_mutex_unlock(&stream->mutex);
}

/* ---- for the review of the memory budget ---- */

/* The kernel's queues decide, because the stream's own thread may be the one that is late. */
enum stream_delay
epoll_delay(struct stream *base, uint64_t *moved_bytes)
{
	struct epoll_stream *stream = (struct epoll_stream *)base;
	const atomic_size_t *held = stream->account.held;
	bool is_partial = held[BUDGET_INPUT] + held[BUDGET_RESERVED] + held[BUDGET_TLS] > 0;
	enum stream_delay delay = STREAM_DELAY_NONE;
	size_t queued = epoll_unacknowledged(base, &delay);
	int unread = -1;

	pthread_mutex_lock(&stream->mutex);
	if (is_partial && stream->turn == EPOLL_TURN_SOCKET && !stream->is_paused)
		ioctl(stream->socket.descriptor.fd, SIOCINQ, &unread);
	*moved_bytes =
		stream->received_bytes + stream->sent_bytes - MIN(queued, stream->sent_bytes);
	pthread_mutex_unlock(&stream->mutex);
	return unread == 0 ? STREAM_DELAY_PEER : delay;
}

/* If the interface's queue is full and drops a socket's only packets, the kernel tries again after
 * pauses that soon last seconds.  Setting this option makes it try at once: tcp(7). */
static void
push_output(const struct epoll_stream *stream)
{
	const int yes = 1;

	setsockopt(stream->socket.descriptor.fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
}

/* Output waits for the interface if that has dropped the only packets, or if most packets in flight
 * have not left this host. */
static enum stream_delay
delay_in_transit(const struct epoll_stream *stream, const struct tcp_info *info)
{
	uint32_t memory[SK_MEMINFO_VARS] = {0};
	socklen_t size = sizeof memory;

	if (info->tcpi_ca_state == TCP_CA_CWR && info->tcpi_unacked == 0)
		return STREAM_DELAY_INTERFACE;
	getsockopt(stream->socket.descriptor.fd, SOL_SOCKET, SO_MEMINFO, memory, &size);
	if (memory[SK_MEMINFO_WMEM_ALLOC] <= (uint64_t)info->tcpi_unacked * info->tcpi_snd_mss / 2)
		return STREAM_DELAY_NETWORK;
	return info->tcpi_rtt < INTERFACE_WAIT_MIN_US ? STREAM_DELAY_LEAVING
	                                              : STREAM_DELAY_INTERFACE;
}

/* Kernels before 5.4 do not report the peer's window, which then counts as open. */
size_t
epoll_unacknowledged(struct stream *base, enum stream_delay *delay)
{
	struct epoll_stream *stream = (struct epoll_stream *)base;
	struct tcp_info info = {.tcpi_snd_wnd = UINT32_MAX};
	socklen_t size = sizeof info;
	int queued = 0;

	pthread_mutex_lock(&stream->mutex);
	if (!stream->is_closing)
		ioctl(stream->socket.descriptor.fd, SIOCOUTQ, &queued);
	if (queued > 0)
		getsockopt(stream->socket.descriptor.fd, IPPROTO_TCP, TCP_INFO, &info, &size);
	if (queued > 0 && info.tcpi_unacked == 0 && info.tcpi_snd_wnd >= info.tcpi_snd_mss)
		push_output(stream);
	if (info.tcpi_snd_wnd < info.tcpi_snd_mss)
		*delay = STREAM_DELAY_PEER;
	else if (info.tcpi_unacked > 0 && info.tcpi_backoff >= 2)
		*delay = STREAM_DELAY_UNREACHABLE;
	else
		*delay = queued > 0 ? delay_in_transit(stream, &info) : STREAM_DELAY_NONE;
	pthread_mutex_unlock(&stream->mutex);
	return (size_t)queued;
}

/* The kernel counts its overhead against the buffer too, and allows half for it: socket(7). */
size_t
epoll_room(struct stream *base)
{
	struct epoll_stream *stream = (struct epoll_stream *)base;
	uint32_t memory[SK_MEMINFO_VARS] = {0};
	socklen_t size = sizeof memory;

	pthread_mutex_lock(&stream->mutex);
	if (!stream->is_closing)
		getsockopt(stream->socket.descriptor.fd, SOL_SOCKET, SO_MEMINFO, memory, &size);
	pthread_mutex_unlock(&stream->mutex);
	if (memory[SK_MEMINFO_SNDBUF] < memory[SK_MEMINFO_WMEM_QUEUED])
		return 0;
	return (size_t)(memory[SK_MEMINFO_SNDBUF] - memory[SK_MEMINFO_WMEM_QUEUED]) / 2;
}

static void
run_waking(struct poller_task *task)
{
	struct epoll_stream *stream = CONTAINER_OF(task, struct epoll_stream, waking);

	pthread_mutex_lock(&stream->mutex);
	stream->is_waking = false;
	read_on(stream);
	epoll_stream_settle(stream);
	epoll_stream_release(stream);
}

/* Locked.  A gateway's handlers may only run on its own thread. */
static void
wake(struct epoll_stream *stream)
{
	if (stream->is_waking)
		return;
	stream->is_waking = true;
	stream->waking.run = run_waking;
	epoll_stream_retain(stream);
	poller_post(stream->transport->poller, &stream->waking);
}

void
epoll_resume(struct stream *base)
{
	struct epoll_stream *stream = (struct epoll_stream *)base;

	pthread_mutex_lock(&stream->mutex);
	if (stream->is_paused && !pause_if_needed(stream))
		wake(stream);
	pthread_mutex_unlock(&stream->mutex);
}

void
epoll_evict(struct stream *base)
{
	struct epoll_stream *stream = (struct epoll_stream *)base;

	pthread_mutex_lock(&stream->mutex);
	evict(stream);
	if (!stream->is_sending)
		forget_output(stream);
	wake(stream);
	pthread_mutex_unlock(&stream->mutex);
}

uint64_t
epoll_evicted_count(void)
{
	return evicted_count;
}

/* ---- references, names ---- */

void
epoll_retain(struct stream *stream)
{
	epoll_stream_retain((struct epoll_stream *)stream);
}

void
epoll_release(struct stream *stream)
{
	epoll_stream_release((struct epoll_stream *)stream);
}

void
epoll_peer_address(struct stream *base, char *text, size_t size)
{
	struct epoll_stream *stream = (struct epoll_stream *)base;
	struct socket_address peer;

	pthread_mutex_lock(&stream->mutex);
	peer = stream->peer;
	pthread_mutex_unlock(&stream->mutex);
	socket_address_format(&peer, text, size);
}

/* "connection refused" rather than "Connection refused": it stands inside a sentence. */
void
epoll_reason(struct stream *base, char *text, size_t size)
{
	struct epoll_stream *stream = (struct epoll_stream *)base;
	const char *reason;

	pthread_mutex_lock(&stream->mutex);
	reason = stream->reason;
	if (reason == NULL && stream->system_error != 0)
		reason = strerrordesc_np(stream->system_error);
	pthread_mutex_unlock(&stream->mutex);
	snprintf(text, size, "%s", reason != NULL ? reason : "");
	if (text[0] >= 'A' && text[0] <= 'Z')
		text[0] = (char)(text[0] - 'A' + 'a');
}
