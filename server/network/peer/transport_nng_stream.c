/*
 * Streams over nng: dialling, receiving, sending, closing.
 *
 * A stream has at most one operation of each sort outstanding in nng: an attempt
 * to connect, a receive, a send.  Closing closes nng's stream, which ends them
 * all; on_close is told by whoever finds that the last of them has ended
 * (settle), so nothing is called after it.
 *
 * Sending.  A send is first tried with an aio without callback, which nng does on
 * the spot when the socket has room: that saves the trip through nng's callback
 * threads and is worth 1.3 to 1.6 times the throughput with eight connections
 * and more.  If the socket is full, the try is withdrawn (after nng_aio_abort and
 * nng_aio_wait it is certain whether it happened) and the rest is sent with a
 * callback.
 *
 * Receiving.  A stream starts with callbacks.  If the transport has a poller, a
 * stream that lasts changes to direct receiving (transport_nng_direct.h).  Events are
 * edge-triggered, so `is_readable` is kept until a receive has emptied the socket.
 * Whenever nng does not deliver at once what the socket has, that receive is repeated
 * with a callback.
 */
#include <arpa/inet.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>

#include "server/network/peer/transport_nng.h"
#include "server/network/peer/transport_nng_direct.h"
#include "shared/base/check.h"
#include "shared/base/clock.h"
#include "shared/base/error.h"
#include "shared/net/address.h"
#include "shared/net/lookup.h"
#include "shared/net/outgoing.h"
#include "shared/net/poller.h"

/* Buffers start small, because most connections are idle, and follow what passes through. */
#define INPUT_SIZE_MIN        1024
#define INPUT_SIZE_MAX        (256u << 10)
#define INPUT_GROWTH          4
#define CLOSED_DIALER_KEEP_MS 1000 /* see transport_nng.h */

/* Whose turn it is with the input. */
enum turn {
	TURN_NOBODY,  /* nothing has been asked for yet, or never again */
	TURN_NNG,     /* a receive is outstanding */
	TURN_POLLER,  /* the next input is received directly as soon as there is some */
	TURN_HANDLER, /* on_open or on_data is being called */
	TURN_READER,  /* the handler returned; the reader still has the bytes */
};

struct tcp_stream {
	struct stream base;
	struct tcp_transport *transport;
	atomic_uint references; /* the users', one for the time until on_close, one per callback */
	const struct stream_handler *handler;
	void *context;
	pthread_mutex_t mutex; /* for all below */
	nng_stream *pipe;      /* NULL until connected */
	char peer[ADDRESS_NUMBER_MAX];

	nng_aio *receive_aio;
	uint8_t *input;
	size_t input_capacity;
	size_t input_size;       /* what arrived last */
	unsigned quiet_receives; /* in a row */
	enum turn turn;
	uint64_t turn_number; /* counts the handler calls */

	uint64_t callback_count;      /* of receives */
	struct urgent_watched socket; /* nng's descriptor */
	struct poller_task task;      /* begins to watch it, and ends that */
	nng_aio *direct_aio;          /* without callback */
	bool is_watched;
	bool is_readable;
	bool has_ended; /* the peer sends no more, so no further event comes */

	nng_aio *try_aio;       /* without callback */
	nng_aio *send_aio;      /* made when a try first fails */
	struct outgoing output; /* `sending` is of the one who set is_sending, as is try_aio */
	bool is_sending;

	struct attempt *attempt;
	struct address_number numbers[LOOKUP_ADDRESSES_MAX]; /* where to connect */
	unsigned number_count;
	unsigned number_index; /* the next to try */
	uint64_t dial_end_ms;
	const char *reason; /* static: why the name has no address */
	struct lookup *lookup;
	nng_aio *lookup_aio;   /* sleeps while the lookup is worth waiting for */
	nng_aio *deadline_aio; /* ends an attempt, or the dial */
	nng_aio *finish_aio;   /* ends stream_finish() */

	bool is_started;
	bool is_finishing;
	bool is_closing;
	bool is_closed; /* on_close has been or is being called */
	int error;      /* for on_close */
};

/* One attempt to connect, with a dialer of its own. */
struct attempt {
	struct tcp_transport *transport;
	struct tcp_stream *stream; /* NULL once the attempt has ended */
	nng_aio *aio;
	struct grave *grave; /* the dialer's */
};

/* The stream whose on_data this thread is calling after a direct receive. */
static _Thread_local const struct tcp_stream *being_told;

/* ---- making and freeing ---- */

static void receive_done(void *argument);
static void send_done(void *argument);

static void
stream_free(struct tcp_stream *stream)
{
	nng_aio *aios[] = {stream->receive_aio, stream->try_aio,      stream->send_aio,
	                   stream->lookup_aio,  stream->deadline_aio, stream->finish_aio,
	                   stream->direct_aio};

	for (unsigned i = 0; i < sizeof aios / sizeof aios[0]; i++)
		if (aios[i] != NULL)
			nng_aio_reap(aios[i]);
	if (stream->pipe != NULL) {
		nng_stream_close(stream->pipe);
		nng_stream_free(stream->pipe);
	}
	outgoing_fini(&stream->output);
	free(stream->input);
	pthread_mutex_destroy(&stream->mutex);
	free(stream);
}

static void
retain(struct tcp_stream *stream)
{
	atomic_fetch_add_explicit(&stream->references, 1, memory_order_relaxed);
}

static void
release(struct tcp_stream *stream)
{
	if (atomic_fetch_sub_explicit(&stream->references, 1, memory_order_acq_rel) == 1)
		stream_free(stream);
}

static struct tcp_stream *
stream_new(struct tcp_transport *transport)
{
	struct tcp_stream *stream = calloc(1, sizeof *stream);

	if (stream == NULL)
		return NULL;
	stream->base.ops = &transport_tcp_ops;
	stream->transport = transport;
	atomic_init(&stream->references, 1);
	pthread_mutex_init(&stream->mutex, NULL);
	snprintf(stream->peer, sizeof stream->peer, "?");
	if (nng_aio_alloc(&stream->receive_aio, receive_done, stream) != 0 ||
	    nng_aio_alloc(&stream->try_aio, NULL, NULL) != 0) {
		stream_free(stream);
		return NULL;
	}
	return stream;
}

static void
name_peer(struct tcp_stream *stream)
{
	nng_sockaddr address;
	char host[INET6_ADDRSTRLEN];

	if (nng_stream_get_addr(stream->pipe, NNG_OPT_REMADDR, &address) != 0)
		return;
	if (address.s_family == NNG_AF_INET &&
	    inet_ntop(AF_INET, &address.s_in.sa_addr, host, sizeof host) != NULL)
		snprintf(stream->peer, sizeof stream->peer, "%s:%u", host,
		         ntohs(address.s_in.sa_port));
	if (address.s_family == NNG_AF_INET6 &&
	    inet_ntop(AF_INET6, address.s_in6.sa_addr, host, sizeof host) != NULL)
		snprintf(stream->peer, sizeof stream->peer, "[%s]:%u", host,
		         ntohs(address.s_in6.sa_port));
}

/* ---- closing ---- */

static struct tcp_stream *
of_task(struct poller_task *task)
{
	return (struct tcp_stream *)((char *)task - offsetof(struct tcp_stream, task));
}

/* Release the poller's reference to the stream. */
static void
leave_poller(struct tcp_stream *stream)
{
	struct poller *poller = stream->transport->poller;

	release(stream);
	poller_discount(poller);
}

static void
end_watching(struct poller_task *task)
{
	struct tcp_stream *stream = of_task(task);

	poller_remove_urgent(stream->transport->poller, &stream->socket);
	leave_poller(stream);
}

/* Locked.  Close, for ERROR, unless that has happened. */
static void
begin_close(struct tcp_stream *stream, int error)
{
	if (stream->is_closing)
		return;
	stream->is_closing = true;
	stream->error = error;
	if (stream->is_watched) {
		poller_unwatch(stream->transport->poller, &stream->socket.watched);
		stream->task.run = end_watching;
		poller_post(stream->transport->poller, &stream->task);
	}
	if (stream->pipe != NULL)
		nng_stream_close(stream->pipe);
	if (stream->attempt != NULL)
		nng_stream_dialer_close(stream->attempt->grave->dialer);
	if (stream->lookup_aio != NULL)
		nng_aio_abort(stream->lookup_aio, NNG_ECANCELED);
	if (stream->deadline_aio != NULL)
		nng_aio_abort(stream->deadline_aio, NNG_ECANCELED);
	if (stream->finish_aio != NULL)
		nng_aio_abort(stream->finish_aio, NNG_ECANCELED);
}

/*
 * Unlock; call on_close if the stream is closing and nothing is outstanding.
 * Unless the caller has a reference, the stream may be gone afterwards.
 */
static void
settle(struct tcp_stream *stream)
{
	bool is_end = stream->is_started && stream->is_closing && !stream->is_closed &&
	              !stream->is_sending && stream->attempt == NULL && stream->lookup == NULL &&
	              stream->turn != TURN_NNG && stream->turn != TURN_HANDLER;
	int error = stream->error;

	if (is_end)
		stream->is_closed = true;
	pthread_mutex_unlock(&stream->mutex);
	if (!is_end)
		return;
	stream->handler->on_close(stream->context, error);
	release(stream);
}

/* ---- receiving ---- */

/* Locked, while the buffer is in nobody's hands. */
static void
fit_input(struct tcp_stream *stream)
{
	size_t capacity = stream->input_capacity;
	uint8_t *input;

	stream->quiet_receives =
		stream->input_size < capacity / 16 ? stream->quiet_receives + 1 : 0;
	if (capacity == 0 || stream->quiet_receives > QUIET_MAX)
		capacity = INPUT_SIZE_MIN;
	else if (stream->input_size == capacity && capacity < INPUT_SIZE_MAX)
		capacity *= INPUT_GROWTH;
	if (capacity == stream->input_capacity)
		return;
	input = malloc(capacity);
	if (input == NULL)
		return; /* go on with what there is */
	free(stream->input);
	stream->input = input;
	stream->input_capacity = capacity;
	stream->input_size = 0;
	stream->quiet_receives = 0;
}

/* Locked. */
static void
receive_by_callback(struct tcp_stream *stream)
{
	nng_iov iov = {stream->input, stream->input_capacity};

	nng_aio_set_iov(stream->receive_aio, 1, &iov);
	stream->turn = TURN_NNG;
	nng_stream_recv(stream->pipe, stream->receive_aio);
}

/* Locked. */
static void
arm_receive(struct tcp_stream *stream)
{
	stream->turn = TURN_NOBODY;
	if (stream->is_closing)
		return;
	fit_input(stream);
	if (stream->input == NULL) {
		begin_close(stream, SYNOD_NO_MEMORY);
		return;
	}
	if (stream->is_watched && !stream->is_finishing)
		stream->turn = TURN_POLLER;
	else
		receive_by_callback(stream);
}

/* Locked.  SIZE bytes came; fewer than there was room for mean that the socket is empty. */
static struct slice
note_input(struct tcp_stream *stream, size_t size)
{
	stream->input_size = size;
	if (size == stream->input_capacity || stream->has_ended)
		stream->is_readable = true;
	return (struct slice){stream->input, size};
}

/* Locked; unlocks in between; the caller has a reference. */
static void
tell_directly(struct tcp_stream *stream, struct slice bytes)
{
	const struct tcp_stream *before = being_told;
	uint64_t number = ++stream->turn_number;

	stream->turn = TURN_HANDLER;
	pthread_mutex_unlock(&stream->mutex);
	being_told = stream;
	stream->handler->on_data(stream->context, bytes);
	being_told = before;
	pthread_mutex_lock(&stream->mutex);
	if (stream->turn == TURN_HANDLER && stream->turn_number == number)
		stream->turn = TURN_READER;
}

/* Locked; unlocks in between; the caller has a reference. */
static void
receive_directly(struct tcp_stream *stream)
{
	while (stream->turn == TURN_POLLER && stream->is_readable && !stream->is_closing) {
		nng_iov iov = {stream->input, stream->input_capacity};
		size_t count;
		int result;

		if (stream->is_finishing) {
			receive_by_callback(stream);
			return;
		}
		stream->is_readable = false;
		result = direct_receive(stream->pipe, stream->direct_aio, iov, &count);
		if (result == 0)
			tell_directly(stream, note_input(stream, count));
		else if (result != NNG_ECANCELED)
			begin_close(stream, error_of_nng(result));
		else if (direct_has_input(stream->socket.watched.descriptor.fd, 0))
			receive_by_callback(stream);
	}
}

static void
on_socket_events(struct watched *socket, uint32_t events)
{
	struct tcp_stream *stream =
		(struct tcp_stream *)((char *)socket - offsetof(struct tcp_stream, socket));

	if (events == 0 && !direct_has_input(socket->descriptor.fd, 0))
		return;
	pthread_mutex_lock(&stream->mutex);
	stream->is_readable = true;
	if (events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR))
		stream->has_ended = true;
	receive_directly(stream);
	settle(stream);
}

static void
begin_watching(struct poller_task *task)
{
	struct tcp_stream *stream = of_task(task);
	struct poller *poller = stream->transport->poller;
	bool is_watched;

	pthread_mutex_lock(&stream->mutex);
	is_watched = !stream->is_closing && nng_aio_alloc(&stream->direct_aio, NULL, NULL) == 0 &&
	             poller_watch(poller, &stream->socket.watched, EPOLLIN | EPOLLRDHUP);
	stream->is_watched = is_watched;
	pthread_mutex_unlock(&stream->mutex);
	if (is_watched)
		poller_add_urgent(poller, &stream->socket);
	else
		leave_poller(stream);
}

/*
 * Change to direct receiving; if anything fails, callbacks continue.  The search is slow among many
 * descriptors, so it runs on a thread of nng, unlocked.  The caller has a reference.
 */
static void
move_to_poller(struct tcp_stream *stream)
{
	int fd = direct_find_socket(stream->pipe);

	pthread_mutex_lock(&stream->mutex);
	if (fd >= 0 && !stream->is_closing) {
		stream->socket.watched = (struct watched){{.fd = fd}, on_socket_events};
		stream->task.run = begin_watching;
		retain(stream);
		poller_count(stream->transport->poller);
		poller_post(stream->transport->poller, &stream->task);
	}
	pthread_mutex_unlock(&stream->mutex);
}

/* Locked; the turn is the handler's while it runs, then the reader's, unless it has passed on. */
static uint64_t
begin_handler(struct tcp_stream *stream)
{
	stream->turn = TURN_HANDLER;
	retain(stream);
	return ++stream->turn_number;
}

static void
end_handler(struct tcp_stream *stream, uint64_t number)
{
	pthread_mutex_lock(&stream->mutex);
	if (stream->turn == TURN_HANDLER && stream->turn_number == number)
		stream->turn = TURN_READER;
	settle(stream);
	release(stream);
}

static void
receive_done(void *argument)
{
	struct tcp_stream *stream = argument;
	struct slice bytes;
	uint64_t number;
	bool is_moving;
	int result;

	pthread_mutex_lock(&stream->mutex);
	result = nng_aio_result(stream->receive_aio);
	stream->turn = TURN_NOBODY;
	if (result != 0)
		begin_close(stream, error_of_nng(result));
	if (stream->is_finishing)
		arm_receive(stream); /* what arrives is of no interest any more */
	if (stream->is_closing || stream->is_finishing) {
		settle(stream);
		return;
	}
	bytes = note_input(stream, nng_aio_count(stream->receive_aio));
	is_moving = ++stream->callback_count == stream->transport->direct_after;
	number = begin_handler(stream);
	pthread_mutex_unlock(&stream->mutex);
	stream->handler->on_data(stream->context, bytes);
	if (is_moving)
		move_to_poller(stream);
	end_handler(stream, number);
}

/* If on_data calls this after a direct receive, the caller of on_data continues to receive. */
void
stream_tcp_receive(struct stream *base)
{
	struct tcp_stream *stream = (struct tcp_stream *)base;

	retain(stream);
	pthread_mutex_lock(&stream->mutex);
	if (stream->turn == TURN_HANDLER || stream->turn == TURN_READER)
		arm_receive(stream);
	if (being_told != stream)
		receive_directly(stream);
	settle(stream);
	release(stream);
}

void
stream_tcp_start(struct stream *base, const struct stream_handler *handler, void *context)
{
	struct tcp_stream *stream = (struct tcp_stream *)base;

	pthread_mutex_lock(&stream->mutex);
	CHECK(!stream->is_started);
	stream->handler = handler;
	stream->context = context;
	stream->is_started = true;
	retain(stream);
	arm_receive(stream);
	settle(stream);
}

/* ---- sending ---- */

static void
set_rest(struct tcp_stream *stream, nng_aio *aio)
{
	nng_iov iov = {stream->output.sending.bytes + stream->output.sent,
	               stream->output.sending.size - stream->output.sent};

	nng_aio_set_iov(aio, 1, &iov);
}

/*
 * Send on the spot, unlocked, as much as the socket takes.  Returns nng's result
 * with *COUNT, NNG_ECANCELED if the socket is full.  Never waits for the network:
 * once the abort is through, the aio has ended.
 */
static int
try_to_send(struct tcp_stream *stream, size_t *count)
{
	set_rest(stream, stream->try_aio);
	nng_stream_send(stream->pipe, stream->try_aio);
	if (nng_aio_result(stream->try_aio) == 0 && nng_aio_count(stream->try_aio) == 0)
		nng_aio_abort(stream->try_aio, NNG_ECANCELED);
	nng_aio_wait(stream->try_aio);
	*count = nng_aio_count(stream->try_aio);
	return nng_aio_result(stream->try_aio);
}

/* Locked.  The socket is full: nng sends the rest when there is room. */
static void
send_when_there_is_room(struct tcp_stream *stream)
{
	if (stream->send_aio == NULL && nng_aio_alloc(&stream->send_aio, send_done, stream) != 0) {
		stream->send_aio = NULL;
		stream->is_sending = false;
		begin_close(stream, SYNOD_NO_MEMORY);
		return;
	}
	set_rest(stream, stream->send_aio);
	nng_stream_send(stream->pipe, stream->send_aio);
}

/* Locked, is_sending set by the caller.  Send until nothing is left or the socket is full; settles.
 */
static void
send_all(struct tcp_stream *stream)
{
	while (!stream->is_closing && outgoing_take_filled(&stream->output)) {
		size_t count;
		int result;

		pthread_mutex_unlock(&stream->mutex);
		result = try_to_send(stream, &count);
		pthread_mutex_lock(&stream->mutex);
		if (result == 0) {
			stream->output.sent += count;
		} else if (result != NNG_ECANCELED) {
			begin_close(stream, error_of_nng(result));
		} else if (!stream->is_closing) {
			send_when_there_is_room(stream);
			settle(stream);
			return;
		}
	}
	stream->is_sending = false;
	settle(stream);
}

static void
send_done(void *argument)
{
	struct tcp_stream *stream = argument;
	int result;

	pthread_mutex_lock(&stream->mutex);
	result = nng_aio_result(stream->send_aio);
	if (result != 0)
		begin_close(stream, error_of_nng(result));
	else
		stream->output.sent += nng_aio_count(stream->send_aio);
	retain(stream); /* send_all() unlocks in between */
	send_all(stream);
	release(stream);
}

void
stream_tcp_write(struct stream *base, struct slice bytes)
{
	struct tcp_stream *stream = (struct tcp_stream *)base;

	pthread_mutex_lock(&stream->mutex);
	if (!stream->is_closing && !stream->is_finishing) {
		size_t pending = outgoing_pending(&stream->output);

		if (bytes.size > STREAM_OUTPUT_MAX - pending)
			begin_close(stream, SYNOD_BUSY);
		else
			buffer_append(&stream->output.filling, bytes.bytes, bytes.size);
		if (stream->output.filling.failed)
			begin_close(stream, SYNOD_NO_MEMORY);
	}
	settle(stream);
}

void
stream_tcp_flush(struct stream *base)
{
	struct tcp_stream *stream = (struct tcp_stream *)base;

	pthread_mutex_lock(&stream->mutex);
	if (stream->pipe == NULL || stream->is_sending || stream->is_closing ||
	    stream->output.filling.size == 0) {
		pthread_mutex_unlock(&stream->mutex);
		return;
	}
	stream->is_sending = true;
	send_all(stream);
}

size_t
stream_tcp_pending(struct stream *base)
{
	struct tcp_stream *stream = (struct tcp_stream *)base;
	size_t pending;

	pthread_mutex_lock(&stream->mutex);
	pending = outgoing_pending(&stream->output);
	pthread_mutex_unlock(&stream->mutex);
	return pending;
}

/* ---- ending ---- */

void
stream_tcp_close(struct stream *base)
{
	struct tcp_stream *stream = (struct tcp_stream *)base;

	pthread_mutex_lock(&stream->mutex);
	begin_close(stream, SYNOD_CLOSED);
	settle(stream);
}

static void
finish_expired(void *argument)
{
	struct tcp_stream *stream = argument;

	pthread_mutex_lock(&stream->mutex);
	begin_close(stream, SYNOD_CLOSED);
	settle(stream);
	release(stream);
}

void
stream_tcp_finish(struct stream *base)
{
	struct tcp_stream *stream = (struct tcp_stream *)base;

	pthread_mutex_lock(&stream->mutex);
	if (!stream->is_closing && !stream->is_finishing) {
		stream->is_finishing = true;
		if (stream->pipe == NULL ||
		    nng_aio_alloc(&stream->finish_aio, finish_expired, stream) != 0) {
			begin_close(stream, SYNOD_CLOSED);
		} else {
			retain(stream);
			nng_sleep_aio(STREAM_FINISH_MS, stream->finish_aio);
		}
	}
	settle(stream);
	stream_tcp_flush(base);
}

/* ---- dialling ---- */

static void attempt_done(void *argument);

/* Locked.  Connect to the next address. */
static int
attempt_start(struct tcp_stream *stream)
{
	struct attempt *attempt = calloc(1, sizeof *attempt);
	char url[TCP_URL_SIZE];

	if (attempt == NULL)
		return SYNOD_NO_MEMORY;
	memcpy(stream->peer, stream->numbers[stream->number_index].text, sizeof stream->peer);
	tcp_url(&stream->numbers[stream->number_index++], url);
	attempt->transport = stream->transport;
	attempt->stream = stream;
	attempt->grave = grave_new(stream->transport);
	if (attempt->grave == NULL || nng_aio_alloc(&attempt->aio, attempt_done, attempt) != 0 ||
	    nng_stream_dialer_alloc(&attempt->grave->dialer, url) != 0) {
		if (attempt->aio != NULL)
			nng_aio_free(attempt->aio);
		if (attempt->grave != NULL)
			grave_bury(stream->transport, attempt->grave);
		free(attempt);
		return SYNOD_NO_MEMORY;
	}
	nng_stream_dialer_set_bool(attempt->grave->dialer, NNG_OPT_TCP_NODELAY, true);
	retain(stream);
	stream->attempt = attempt;
	nng_stream_dialer_dial(attempt->grave->dialer, attempt->aio);
	return SYNOD_OK;
}

/* Locked; settles. */
static void
connected(struct tcp_stream *stream, nng_stream *pipe)
{
	uint64_t number;

	stream->pipe = pipe;
	nng_aio_abort(stream->deadline_aio, NNG_ECANCELED);
	number = begin_handler(stream);
	pthread_mutex_unlock(&stream->mutex);
	stream_tcp_flush(&stream->base);
	stream->handler->on_open(stream->context);
	end_handler(stream, number);
}

static void
attempt_free(struct attempt *attempt)
{
	nng_aio_reap(attempt->aio);
	grave_bury(attempt->transport, attempt->grave);
	free(attempt);
}

static void
attempt_done(void *argument)
{
	struct attempt *attempt = argument;
	struct tcp_stream *stream = attempt->stream;
	int result = nng_aio_result(attempt->aio);
	nng_stream *pipe = result == 0 ? nng_aio_get_output(attempt->aio, 0) : NULL;
	int error = error_of_nng(result);

	if (stream == NULL) {
		attempt_free(attempt);
		return;
	}
	pthread_mutex_lock(&stream->mutex);
	stream->attempt = NULL;
	attempt->stream = NULL;
	if (pipe != NULL && stream->is_closing) {
		nng_stream_close(pipe);
		nng_stream_free(pipe);
		pipe = NULL;
	}
	if (pipe == NULL && !stream->is_closing && stream->number_index < stream->number_count)
		error = attempt_start(stream);
	if (pipe == NULL && error != SYNOD_OK)
		begin_close(stream, error);
	if (result == NNG_ECLOSED)
		nng_sleep_aio(CLOSED_DIALER_KEEP_MS, attempt->aio);
	else
		attempt_free(attempt);
	if (pipe != NULL)
		connected(stream, pipe);
	else
		settle(stream);
	release(stream);
}

/* Whenever half of the remaining time has passed, a silent address gives way to the next one. */
static void
deadline_expired(void *argument)
{
	struct tcp_stream *stream = argument;
	uint64_t now_ms = clock_now_ms(clock_real());

	pthread_mutex_lock(&stream->mutex);
	if (stream->pipe == NULL && (stream->is_closing || now_ms >= stream->dial_end_ms)) {
		begin_close(stream, SYNOD_TIMEOUT);
	} else if (stream->pipe == NULL) {
		unsigned untried = stream->number_count - stream->number_index;
		nng_duration left_ms = (nng_duration)(stream->dial_end_ms - now_ms);

		if (stream->attempt != NULL && untried > 0)
			nng_stream_dialer_close(stream->attempt->grave->dialer);
		retain(stream);
		nng_sleep_aio(untried > 1 ? (left_ms + 1) / 2 : left_ms, stream->deadline_aio);
	}
	settle(stream);
	release(stream);
}

/* Locked.  ERROR is the outcome of turning the address into numbers. */
static void
dial_numbers(struct tcp_stream *stream, int error)
{
	if (!stream->is_closing && error == SYNOD_OK)
		error = attempt_start(stream);
	if (error != SYNOD_OK)
		begin_close(stream, error);
}

/* The lookup has finished or is slow, or the stream is closing. */
static void
lookup_done(void *argument)
{
	struct tcp_stream *stream = argument;
	struct socket_addresses addresses = {0};

	pthread_mutex_lock(&stream->mutex);
	if (stream->lookup != NULL)
		stream->reason = lookup_end(stream->lookup, &addresses);
	stream->lookup = NULL;
	stream->number_count =
		socket_addresses_format(&addresses, stream->numbers, LOOKUP_ADDRESSES_MAX);
	dial_numbers(stream, stream->number_count > 0 ? SYNOD_OK : SYNOD_IO);
	settle(stream);
	release(stream);
}

static void
on_resolved(void *context)
{
	nng_aio_abort(context, NNG_ECANCELED);
}

/* Locked.  Aborting `lookup_aio` moves the result to a thread of nng; the deadline does so too. */
static int
start_lookup(struct tcp_stream *stream, const struct address *address)
{
	struct socket_addresses unused;
	unsigned wait_ms = lookup_remembered(address, LOOKUP_FOR_PEER, LOOKUP_WAIT_MS, &unused);

	if (nng_aio_alloc(&stream->lookup_aio, lookup_done, stream) != 0)
		return SYNOD_NO_MEMORY;
	retain(stream);
	nng_sleep_aio(wait_ms > 0 ? (nng_duration)wait_ms : 1, stream->lookup_aio);
	return lookup_start(address, LOOKUP_FOR_PEER, on_resolved, stream->lookup_aio,
	                    &stream->lookup);
}

int
stream_tcp_dial(struct transport *transport, const char *text, unsigned timeout_ms,
                const struct stream_handler *handler, void *context, struct stream **out)
{
	struct tcp_stream *stream;
	struct address address;
	int error = address_parse(text, &address);

	if (error == SYNOD_OK && atoi(address.port) == 0)
		error = SYNOD_BAD_ARGUMENT;
	if (error != SYNOD_OK)
		return error;
	stream = stream_new((struct tcp_transport *)transport);
	if (stream == NULL || nng_aio_alloc(&stream->deadline_aio, deadline_expired, stream) != 0) {
		if (stream != NULL)
			release(stream);
		return SYNOD_NO_MEMORY;
	}
	snprintf(stream->peer, sizeof stream->peer, "%s", text);
	stream->handler = handler;
	stream->context = context;
	stream->is_started = true;
	*out = &stream->base;

	pthread_mutex_lock(&stream->mutex);
	retain(stream); /* until on_close */
	retain(stream); /* of the deadline */
	stream->dial_end_ms = clock_now_ms(clock_real()) + timeout_ms;
	nng_sleep_aio((nng_duration)(address.is_number ? timeout_ms : (timeout_ms + 1) / 2),
	              stream->deadline_aio);
	if (address.is_number) {
		error = address_resolve(&address, stream->numbers, LOOKUP_ADDRESSES_MAX,
		                        &stream->number_count);
		dial_numbers(stream, error);
	} else {
		error = start_lookup(stream, &address);
		if (error != SYNOD_OK)
			begin_close(stream, error);
	}
	settle(stream);
	return SYNOD_OK;
}

struct stream *
stream_tcp_accepted(struct tcp_transport *transport, nng_stream *pipe)
{
	struct tcp_stream *stream = stream_new(transport);

	if (stream == NULL) {
		nng_stream_close(pipe);
		nng_stream_free(pipe);
		return NULL;
	}
	stream->pipe = pipe;
	name_peer(stream);
	return &stream->base;
}

/* ---- references, names ---- */

void
stream_tcp_retain(struct stream *stream)
{
	retain((struct tcp_stream *)stream);
}

void
stream_tcp_release(struct stream *stream)
{
	release((struct tcp_stream *)stream);
}

void
stream_tcp_peer_address(struct stream *base, char *text, size_t size)
{
	struct tcp_stream *stream = (struct tcp_stream *)base;

	pthread_mutex_lock(&stream->mutex);
	snprintf(text, size, "%s", stream->peer);
	pthread_mutex_unlock(&stream->mutex);
}

void
stream_tcp_reason(struct stream *base, char *text, size_t size)
{
	struct tcp_stream *stream = (struct tcp_stream *)base;

	pthread_mutex_lock(&stream->mutex);
	snprintf(text, size, "%s", stream->reason != NULL ? stream->reason : "");
	pthread_mutex_unlock(&stream->mutex);
}
