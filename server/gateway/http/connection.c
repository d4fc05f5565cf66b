/* Reads requests from a connection, one at a time, and enforces limits and timeouts. */
#include "server/gateway/http/connection.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/log.h"
#include "server/gateway/http/router.h"
#include "server/gateway/http/server.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/net/budget.h"
#include "shared/tls/transport_tls.h"

/* Pipelined input that is buffered while an earlier request is being handled. */
#define READ_AHEAD_MAX 65536
/* Backpressure: with more unread output than this, no further request is read. */
#define UNREAD_MAX 262144
/* Scheduled connections per turn.  A paced listener accepts one connection in each turn, so this
 * bounds how many requests of connected clients come before a new client. */
#define SERVED_MAX      8

#define READ_TIMEOUT_MS 30000 /* for a header; for a body, plus 1 ms per byte received */
#define IDLE_MS         90000 /* between two requests */
#define DISTRUSTED_MS   5000  /* the same, after the client's CA has been removed */
#define HEARTBEAT_MS    15000 /* on an idle event stream */
#define PROBE_MS        250   /* from a half-close to the first probe */

#define TLS_HANDSHAKE   0x16 /* the first byte from a TLS client */
#define NATIVE_FRAME    0x00 /* the first byte from a libsynod client */
#define TLS_WARNING_MS  60000

const char *
http_connection_certificate_name(struct http_connection *connection)
{
	struct proof proof = {0};

	if (connection->certificate_name == NULL) {
		if (connection->stream->ops->proof != NULL)
			connection->stream->ops->proof(connection->stream, &proof);
		connection->certificate_name = check_strdup(proof.name);
	}
	return connection->certificate_name;
}

static void
set_state(struct http_connection *connection, enum http_state state)
{
	connection->state = state;
	connection->since_ms = connection->server->loop.now_ms;
}

/* A chunked body does not declare its size, so a large one reserves the most that it may have. */
static size_t
expected_size(const struct exchange *exchange)
{
	if (!exchange->head.has_chunks)
		return exchange->head.body_size;
	return exchange->body.size > BUDGET_ORDINARY ? BODY_SIZE_MAX : 0;
}

static void
charge(struct http_connection *connection)
{
	const struct exchange *exchange = connection->exchange;
	size_t input = 0, request = 0;

	if (exchange != NULL && connection->state == HTTP_READING_BODY)
		input = exchange_size(exchange) - exchange->body.size;
	else if (exchange != NULL)
		request = exchange_size(exchange);
	budget_expect(connection->stream, input > 0 ? expected_size(exchange) : 0);
	budget_trim(&connection->input);
	budget_charge(connection->stream, BUDGET_INPUT, &connection->charged_input,
	              input + budget_size(&connection->input));
	budget_charge(connection->stream, BUDGET_REQUESTS, &connection->charged_request, request);
}

/* Send an error and close the connection: the start of the next request cannot be found. */
static void
reject(struct http_connection *connection, unsigned status, const char *why, const char *hint)
{
	connection->exchange->head.is_last = true;
	set_state(connection, HTTP_HANDLING);
	exchange_refuse(connection->exchange, status, why, hint);
}

/* Parse a header of SIZE bytes (0: unreadable).  Return 0, or the status to reject it with. */
static unsigned
make_exchange(struct http_connection *connection, size_t size, const char **why)
{
	struct slice head = {connection->input.bytes, size};
	unsigned status = exchange_new(connection->server, head, &connection->exchange, why);

	connection->exchange->connection = connection;
	connection->scanned = 0;
	buffer_consume(&connection->input, size);
	set_state(connection, HTTP_READING_BODY);
	return status;
}

static void
begin_exchange(struct http_connection *connection, size_t size)
{
	const char *why = "";
	unsigned status = make_exchange(connection, size, &why);
	struct exchange *exchange = connection->exchange;

	if (transport_tls_is_distrusted(connection->stream))
		exchange->head.is_last = true;
	if (status != 0) {
		reject(connection, status, why, "nothing was changed");
	} else if (exchange->head.body_size > BODY_SIZE_MAX) {
		reject(connection, 413, "the body is larger than 4 MiB",
		       "a node holds at most 1 MiB: split the data across several nodes");
	} else if (exchange->head.wants_continue) {
		stream_write(connection->stream, slice_of("HTTP/1.1 100 Continue\r\n\r\n"));
		stream_flush(connection->stream);
	}
}

/* A TLS client cannot read the response, so the cause is also logged, at a limited rate. */
static void
reject_tls(struct http_connection *connection)
{
	struct http_server *server = connection->server;
	const char *why;
	char address[300];

	if (server->tls_warning_ms == 0 ||
	    server->loop.now_ms > server->tls_warning_ms + TLS_WARNING_MS) {
		connection->stream->ops->peer_address(connection->stream, address, sizeof address);
		log_warning("client %s sent a TLS handshake to the plain HTTP port: use http:// on "
		            "the client, or set tls on this member",
		            address);
		server->tls_warning_ms = server->loop.now_ms;
	}
	make_exchange(connection, 0, &why);
	reject(connection, 400, "received a TLS handshake, but this port serves plain HTTP",
	       "use http://");
}

static bool
read_head(struct http_connection *connection)
{
	size_t size = head_size(buffer_slice(&connection->input), connection->scanned);

	if (connection->input.size > 0 && connection->input.bytes[0] == TLS_HANDSHAKE) {
		reject_tls(connection);
		return true;
	}
	if (connection->input.size > 0 && connection->input.bytes[0] == NATIVE_FRAME) {
		const char *why;

		make_exchange(connection, 0, &why);
		reject(connection, 400, "this port serves HTTP, not the native protocol",
		       "connect libsynod clients to the client port");
		return true;
	}
	if (size == 0 && connection->input.size <= HEAD_SIZE_MAX) {
		connection->scanned = connection->input.size;
		return false;
	}
	begin_exchange(connection, size <= HEAD_SIZE_MAX ? size : 0);
	return true;
}

/* Move input to the request body.  Return true when the body is complete. */
static bool
take_body(struct http_connection *connection, struct exchange *exchange)
{
	struct slice input = buffer_slice(&connection->input);
	size_t size = exchange->head.body_size - exchange->body.size;

	if (exchange->head.has_chunks) {
		size = chunks_read(&exchange->chunks, input, &exchange->body, BODY_SIZE_MAX);
	} else {
		size = size < input.size ? size : input.size;
		buffer_append(&exchange->body, input.bytes, size);
	}
	buffer_consume(&connection->input, size);
	CHECK(!exchange->body.failed);
	return exchange->head.has_chunks ? exchange->chunks.state == CHUNKS_DONE
	                                 : exchange->body.size == exchange->head.body_size;
}

/* Return false if more input is needed. */
static bool
read_body(struct http_connection *connection)
{
	struct exchange *exchange = connection->exchange;

	if (take_body(connection, exchange)) {
		set_state(connection, HTTP_HANDLING);
		router_dispatch(exchange);
		return true;
	}
	if (exchange->chunks.state == CHUNKS_BROKEN)
		reject(connection, 400, "the chunked encoding of the body is malformed",
		       "nothing was changed");
	else if (connection->input.size > 0)
		reject(connection, 413, "the body is larger than 4 MiB",
		       "a node holds at most 1 MiB: split the data across several nodes");
	else
		return false;
	return true;
}

static bool
is_reading(const struct http_connection *connection)
{
	return connection->stream->ops->pending(connection->stream) <=
	       budget_allowance(connection->stream, UNREAD_MAX);
}

static void
schedule(struct http_connection *connection)
{
	if (connection->is_scheduled)
		return;
	connection->is_scheduled = true;
	TAILQ_INSERT_TAIL(&connection->server->scheduled, connection, scheduled_link);
	connection->server->scheduled_count++;
}

void
http_connection_on_answered(struct http_connection *connection, bool is_last)
{
	is_last = is_last || atomic_load(&connection->server->loop.is_closing);
	set_state(connection, is_last ? HTTP_CLOSING : HTTP_READING_HEAD);
	schedule(connection);
}

/* Some clients send an empty line after a body (RFC 9112, 2.2): that begins no request. */
static bool
has_text(struct slice bytes)
{
	for (size_t i = 0; i < bytes.size; i++)
		if (bytes.bytes[i] != '\r' && bytes.bytes[i] != '\n')
			return true;
	return false;
}

static bool
has_begun_request(const struct http_connection *connection)
{
	return has_text(buffer_slice(&connection->input));
}

static void
refuse_incomplete(struct http_connection *connection, unsigned status, const char *why)
{
	const char *ignored;

	if (connection->state == HTTP_READING_HEAD)
		make_exchange(connection, 0, &ignored);
	reject(connection, status, why, "retry the request");
}

/* Handle at most one request: the next one waits until other connections have had their turn. */
static void
read_request(struct http_connection *connection)
{
	if (connection->state == HTTP_READING_HEAD &&
	    (!is_reading(connection) || !read_head(connection))) {
		if (!connection->is_half_closed || !is_reading(connection))
			return;
		if (has_begun_request(connection))
			refuse_incomplete(connection, 400,
			                  "the request ends in the middle of its header");
		else
			set_state(connection, HTTP_CLOSING);
	} else if (connection->state == HTTP_READING_BODY && !read_body(connection) &&
	           connection->is_half_closed) {
		refuse_incomplete(connection, 400, "the request ends in the middle of its body");
	}
}

/* Finishing a stream starts a short deadline, so wait until a slow reader has all the output. */
static void
finish_stream(struct http_connection *connection)
{
	if (connection->is_finishing || connection->stream->ops->pending(connection->stream) > 0)
		return;
	connection->is_finishing = true;
	stream_finish(connection->stream);
}

/* Do what the input allows, and ask for more.  Never called from inside a route or callback. */
static void
serve(struct http_connection *connection)
{
	connection->is_being_served = true;
	read_request(connection);
	charge(connection);
	if (connection->state == HTTP_CLOSING)
		finish_stream(connection);
	if (!connection->is_receiving &&
	    (connection->state == HTTP_CLOSING || connection->input.size <= READ_AHEAD_MAX)) {
		connection->is_receiving = true;
		stream_receive(connection->stream);
	}
	connection->is_being_served = false;
}

static void
connection_free(struct http_connection *connection)
{
	struct http_server *server = connection->server;

	LIST_REMOVE(connection, link);
	server->connection_count--;
	link_slots_release(&server->link_slots, connection->stream);
	body_stream_stop(connection);
	if (connection->exchange != NULL && connection->state == HTTP_READING_BODY)
		exchange_free(connection->exchange); /* no route has seen it */
	else if (connection->exchange != NULL)
		exchange_orphan(connection->exchange);
	buffer_fini(&connection->input);
	charge(connection);
	stream_release(connection->stream);
	free(connection->certificate_name);
	free(connection);
}

void
http_connections_turn(struct http_server *server)
{
	unsigned served = 0;

	for (size_t count = server->scheduled_count; count > 0 && served < SERVED_MAX; count--) {
		struct http_connection *connection = TAILQ_FIRST(&server->scheduled);

		TAILQ_REMOVE(&server->scheduled, connection, scheduled_link);
		server->scheduled_count--;
		connection->is_scheduled = false;
		served += !connection->is_gone;
		if (connection->is_gone)
			connection_free(connection);
		else
			serve(connection);
	}
}

void
http_connection_close(struct http_connection *connection)
{
	finish_stream(connection);
	stream_close(connection->stream);
}

/* ---- stream callbacks ---- */

/* Called by the poller, or inside serve(), when that asks for more input. */
static void
on_data(void *context, struct slice bytes)
{
	struct http_connection *connection = context;
	uint64_t now_ms = connection->server->loop.now_ms;

	connection->is_receiving = false;
	if (bytes.size == 0) {
		connection->is_half_closed = true;
		connection->probe_ms = now_ms + PROBE_MS;
	}
	/* The time for a request counts from its first byte, not from the last response. */
	if (connection->state == HTTP_READING_HEAD && !has_begun_request(connection) &&
	    has_text(bytes))
		connection->since_ms = now_ms;
	/* Input is discarded during an event stream and after the last response. */
	if (connection->state != HTTP_SENDING_EVENTS && connection->state != HTTP_CLOSING)
		buffer_append(&connection->input, bytes.bytes, bytes.size);
	CHECK(!connection->input.failed);
	if (connection->is_being_served || connection->is_scheduled)
		schedule(connection);
	else
		serve(connection);
}

/* Called from inside any write to the stream, so it only takes note. */
static void
on_close(void *context, int error)
{
	struct http_connection *connection = context;

	(void)error;
	connection->is_gone = true;
	schedule(connection);
}

static const struct stream_handler handler = {NULL, on_data, on_close};

void
http_connection_accept(struct http_server *server, struct stream *stream)
{
	struct http_connection *connection = check_calloc(1, sizeof *connection);

	connection->server = server;
	connection->stream = stream;
	LIST_INSERT_HEAD(&server->connections, connection, link);
	server->connection_count++;
	connection->is_receiving = true;
	set_state(connection, server->connection_count > HTTP_CONNECTIONS_MAX ? HTTP_CLOSING
	                                                                      : HTTP_READING_HEAD);
	if (connection->state == HTTP_CLOSING)
		stream_write(stream, slice_of(HTTP_FULL_RESPONSE));
	if (stream->ops->allow_half_close != NULL)
		stream->ops->allow_half_close(stream);
	stream_start(stream, &handler, connection);
	if (connection->state == HTTP_CLOSING) {
		stream_flush(stream);
		schedule(connection);
	}
}

/* ---- timeouts ---- */

static void
tick_between_requests(struct http_connection *connection, uint64_t waited_ms)
{
	if (connection->input.size > 0 || connection->is_half_closed)
		schedule(connection); /* the client may have read its responses */
	if (!has_begun_request(connection)) {
		if (waited_ms > IDLE_MS)
			http_connection_on_answered(connection, true);
	} else if (waited_ms > READ_TIMEOUT_MS && !is_reading(connection)) {
		stream_close(connection->stream);
	} else if (waited_ms > READ_TIMEOUT_MS &&
	           head_size(buffer_slice(&connection->input), 0) == 0) {
		refuse_incomplete(connection, 408, "timed out while reading the request");
	}
}

/* Is it time to find out whether a half-closed client is still there? */
static bool
is_probe_due(struct http_connection *connection, uint64_t now_ms)
{
	if (!connection->is_half_closed || now_ms < connection->probe_ms)
		return false;
	connection->probe_ms = now_ms + HEARTBEAT_MS;
	return true;
}

/* Only requests that can be cancelled wait long enough to be worth a probe. */
static void
probe(struct http_connection *connection, uint64_t now_ms)
{
	static const char start[] = STATUS_LINE_START;

	if (connection->exchange->on_gone == NULL || connection->probed == sizeof start - 1 ||
	    !is_probe_due(connection, now_ms))
		return;
	stream_write(connection->stream,
	             (struct slice){(const uint8_t *)start + connection->probed++, 1});
	stream_flush(connection->stream);
}

/* The client may have a new certificate by now, and would use it for its next connection.  So the
 * connection ends between two requests, where an HTTP client cannot mistake that for a failure. */
static void
drain_distrusted(struct http_connection *connection, uint64_t waited_ms)
{
	if (connection->state == HTTP_SENDING_EVENTS)
		stream_close(connection->stream);
	else if (connection->state == HTTP_READING_BODY || connection->state == HTTP_HANDLING)
		connection->exchange->head.is_last = true;
	else if (connection->state == HTTP_READING_HEAD && !has_begun_request(connection) &&
	         waited_ms > DISTRUSTED_MS)
		http_connection_on_answered(connection, true);
}

void
http_connection_tick(struct http_connection *connection, uint64_t now_ms)
{
	uint64_t waited_ms = now_ms - connection->since_ms;

	if (!connection->is_gone && transport_tls_is_distrusted(connection->stream)) {
		drain_distrusted(connection, waited_ms);
		waited_ms = now_ms - connection->since_ms;
	}
	if (connection->is_gone)
		return;
	switch (connection->state) {
	case HTTP_READING_HEAD: tick_between_requests(connection, waited_ms); break;
	case HTTP_READING_BODY:
		if (budget_has_waited(connection->stream))
			connection->since_ms = now_ms;
		else if (waited_ms > READ_TIMEOUT_MS + connection->exchange->body.size)
			refuse_incomplete(connection, 408, "timed out while reading the request");
		break;
	case HTTP_SENDING_EVENTS:
		if (is_probe_due(connection, now_ms) || waited_ms >= HEARTBEAT_MS)
			exchange_write(connection->exchange, slice_of(":\n\n"), SIZE_MAX);
		break;
	case HTTP_CLOSING:
		if (waited_ms > READ_TIMEOUT_MS)
			stream_close(connection->stream);
		else
			schedule(connection);
		break;
	case HTTP_SENDING_BODY:
		if (waited_ms > IDLE_MS)
			stream_close(connection->stream);
		break;
	case HTTP_HANDLING: probe(connection, now_ms); break;
	}
}
