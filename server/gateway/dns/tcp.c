/* DNS over TCP, with pipelined queries. */
#include <stdlib.h>

#include "server/gateway/dns/port.h"
#include "shared/base/check.h"
#include "shared/net/budget.h"

#define CONNECTIONS_MAX 1000
#define PIPELINE_MAX    64          /* unanswered queries per connection */
#define PIPELINES_MAX   256         /* of all connections; beyond it, each has one */
#define UNREAD_MAX      (64U << 10) /* with more unread output, no further query is read */

/* Each message on a connection is preceded by its two-byte length (RFC 1035, 4.2.2). */
struct dns_connection {
	struct dns_connection *next, *previous;
	struct dns_port *port;
	struct stream *stream;
	struct buffer input;
	size_t charged; /* for `input`: shared/net/budget.h */
	unsigned pending;
	uint64_t active_ms;
	bool is_receiving;
	bool is_parsing; /* parse_queries() is running, and a response must not re-enter it */
	bool has_ended;  /* the client has half-closed the stream, and may still await answers */
	bool is_closed;  /* freed when no query is pending */
};

/* Finishing a stream starts a short deadline, so at the end all output must have left. */
static bool
is_behind(const struct dns_connection *connection)
{
	struct stream *stream = connection->stream;

	return stream->ops->pending(stream) >
	       (connection->has_ended ? 0 : budget_allowance(stream, UNREAD_MAX));
}

/* A response may have 64 KiB, and cannot wait once its query has been taken. */
static bool
is_pipeline_full(const struct dns_connection *connection)
{
	return connection->pending >= PIPELINE_MAX ||
	       (connection->pending > 0 && connection->port->tcp_pending >= PIPELINES_MAX);
}

/* Return false if the client must read first. */
static bool
parse_queries(struct dns_connection *connection)
{
	const struct dns_peer peer = {.connection = connection};
	bool is_reading = !is_behind(connection);

	connection->is_parsing = true;
	while (connection->input.size >= 2 && !is_pipeline_full(connection) &&
	       !connection->is_closed && is_reading) {
		const uint8_t *bytes = connection->input.bytes;
		size_t size = (size_t)bytes[0] << 8 | bytes[1];

		if (connection->input.size < size + 2)
			break;
		connection->port->on_query(connection->port->context,
		                           (struct slice){bytes + 2, size}, &peer);
		buffer_consume(&connection->input, size + 2);
		is_reading = !is_behind(connection);
	}
	connection->is_parsing = false;
	budget_trim(&connection->input);
	budget_charge(connection->stream, BUDGET_INPUT, &connection->charged,
	              budget_size(&connection->input));
	return is_reading;
}

static void
resume(struct dns_connection *connection)
{
	if (connection->is_closed || connection->is_parsing || connection->is_receiving ||
	    atomic_load(&connection->port->loop->is_closing))
		return;
	if (!parse_queries(connection)) {
		connection->port->awaits_readers = true;
		return;
	}
	if (is_pipeline_full(connection) || (connection->has_ended && connection->pending > 0))
		return;
	if (connection->has_ended)
		connection->stream->ops->finish(connection->stream);
	connection->is_receiving = true;
	stream_receive(connection->stream);
}

void
dns_tcp_send(struct dns_connection *connection, struct slice response)
{
	const uint8_t size[] = {(uint8_t)(response.size >> 8), (uint8_t)response.size};

	if (connection->is_closed)
		return;
	connection->active_ms = connection->port->loop->now_ms;
	stream_write(connection->stream, (struct slice){size, 2});
	stream_write(connection->stream, response);
	stream_flush(connection->stream);
}

struct stream *
dns_tcp_stream(const struct dns_connection *connection)
{
	return connection->stream;
}

void
dns_tcp_hold(struct dns_connection *connection)
{
	connection->pending++;
	connection->port->tcp_pending++;
}

void
dns_tcp_release(struct dns_connection *connection)
{
	connection->pending--;
	connection->port->tcp_pending--;
	resume(connection);
}

static void
on_data(void *context, struct slice bytes)
{
	struct dns_connection *connection = context;

	connection->is_receiving = false;
	connection->active_ms = connection->port->loop->now_ms;
	connection->has_ended = bytes.size == 0;
	if (bytes.size > 0)
		buffer_append(&connection->input, bytes.bytes, bytes.size);
	CHECK(!connection->input.failed);
	resume(connection);
}

static void
on_close(void *context, int error)
{
	struct dns_connection *connection = context;
	struct dns_port *port = connection->port;

	(void)error;
	connection->is_closed = true;
	if (connection->previous != NULL)
		connection->previous->next = connection->next;
	else
		port->connections = connection->next;
	if (connection->next != NULL)
		connection->next->previous = connection->previous;
	port->connection_count--;
	connection->next = port->closed;
	port->closed = connection;
}

static const struct stream_handler connection_handler = {NULL, on_data, on_close};

static void
on_accept(void *context, struct stream *stream)
{
	struct dns_port *port = context;
	struct dns_connection *connection;

	if (port->connection_count >= CONNECTIONS_MAX) {
		stream_release(stream);
		return;
	}
	connection = check_calloc(1, sizeof *connection);
	*connection = (struct dns_connection){.next = port->connections,
	                                      .port = port,
	                                      .stream = stream,
	                                      .active_ms = port->loop->now_ms,
	                                      .is_receiving = true};
	if (port->connections != NULL)
		port->connections->previous = connection;
	port->connections = connection;
	port->connection_count++;
	stream->ops->allow_half_close(stream);
	stream_start(stream, &connection_handler, connection);
}

static void
on_listener_closed(void *context)
{
	struct dns_port *port = context;

	port->is_listener_closed = true;
}

const struct listener_handler dns_tcp_handler = {.on_accept = on_accept,
                                                 .on_close = on_listener_closed};

void
dns_tcp_resume(struct dns_port *port)
{
	struct dns_connection *next = port->awaits_readers ? port->connections : NULL;

	port->awaits_readers = false;
	while (next != NULL) {
		struct dns_connection *connection = next;

		next = connection->next;
		resume(connection);
	}
}

void
dns_tcp_free_closed(struct dns_port *port)
{
	struct dns_connection **link = &port->closed;

	while (*link != NULL) {
		struct dns_connection *connection = *link;

		if (connection->pending > 0) {
			link = &connection->next;
			continue;
		}
		*link = connection->next;
		budget_charge(connection->stream, BUDGET_INPUT, &connection->charged, 0);
		stream_release(connection->stream);
		buffer_fini(&connection->input);
		free(connection);
	}
}

void
dns_tcp_close_idle(struct dns_port *port, uint64_t cutoff_ms)
{
	struct dns_connection *connection = port->connections;

	while (connection != NULL) {
		struct dns_connection *next = connection->next;

		if (connection->active_ms <= cutoff_ms)
			stream_close(connection->stream);
		/* A stream reports its close only while it is receiving. */
		if (connection->active_ms <= cutoff_ms && !connection->is_receiving) {
			connection->is_receiving = true;
			stream_receive(connection->stream);
		}
		connection = next;
	}
}
