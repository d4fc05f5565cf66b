/* Writes large response bodies in chunks, round-robin across connections. */
#include "server/gateway/http/body_stream.h"

#include <stdlib.h>

#include "server/gateway/http/connection.h"
#include "server/gateway/http/server.h"
#include "shared/base/check.h"
#include "shared/net/transport_epoll.h"

/* The most that is written in one turn of the event loop. */
#define TURN_SIZE (4 * BODY_CHUNK_SIZE)

/* The copies that all connections together may have in their streams. */
#define COPIES_SIZE (budget_bytes() / 8)

bool
shared_body_is_blocked(const struct http_server *server, size_t size, size_t granted)
{
	size_t quarter = budget_bytes() / 4;

	return quarter > 0 && size > quarter && (server->oversized != NULL || granted > 0) &&
	       budget_total() + granted + size > 6 * quarter;
}

/* One body at a time counts as at most a quarter of the budget, so that a client can read a
 * response of any allowed size without holding up the others. */
struct shared_body *
shared_body_new(struct http_server *server, struct buffer *text)
{
	size_t quarter = budget_bytes() / 4, size = budget_size(text);
	bool is_oversized = size > quarter && server->oversized == NULL;
	struct shared_body *body;

	CHECK(!text->failed);
	if (is_oversized)
		size = quarter;
	if (text->size > SHARED_BODY_SIZE_MAX ||
	    (text->size > BODY_CHUNK_SIZE && budget_total() + size > 7 * quarter &&
	     !budget_has_room(size))) {
		buffer_fini(text);
		return NULL;
	}
	body = check_malloc(sizeof *body);
	*body = (struct shared_body){.server = server, .references = 1, .text = *text};
	*text = BUFFER_EMPTY;
	if (is_oversized)
		server->oversized = body;
	budget_set(NULL, BUDGET_OUTPUT, &body->charged, size);
	return body;
}

/* Tell the budget what closing CONNECTION would free. */
static void
update_share(const struct http_connection *connection)
{
	const struct shared_body *body = connection->body;

	if (connection->stream->account != NULL)
		connection->stream->account->share =
			body != NULL ? body->charged / body->references : 0;
}

void
shared_body_release(struct shared_body *body)
{
	if (--body->references > 0)
		return;
	if (body->server->oversized == body)
		body->server->oversized = NULL;
	budget_set(NULL, BUDGET_OUTPUT, &body->charged, 0);
	buffer_fini(&body->text);
	free(body);
}

void
body_stream_start(struct http_connection *connection, struct shared_body *body, bool is_last)
{
	body->references++;
	connection->body = body;
	update_share(connection);
	connection->body_written = 0;
	connection->is_last = is_last;
	connection->state = HTTP_SENDING_BODY;
	connection->since_ms = connection->server->loop.now_ms;
	TAILQ_INSERT_TAIL(&connection->server->streaming, connection, streaming_link);
	connection->server->streaming_count++;
}

void
body_stream_stop(struct http_connection *connection)
{
	if (connection->body == NULL)
		return;
	TAILQ_REMOVE(&connection->server->streaming, connection, streaming_link);
	connection->server->streaming_count--;
	if (connection->server->first_waiter == connection)
		connection->server->first_waiter = TAILQ_FIRST(&connection->server->streaming);
	shared_body_release(connection->body);
	connection->body = NULL;
	update_share(connection);
}

static void
on_body_sent(struct http_connection *connection)
{
	if (connection->exchange == NULL) {
		http_connection_on_answered(connection, connection->is_last);
		return;
	}
	connection->state = HTTP_SENDING_EVENTS;
	connection->exchange->resume(connection->exchange, SYNOD_OK, NULL);
}

/* The stream keeps what the socket does not take.  So a chunk is as large as the room in the
 * socket, or as this connection's part of COPIES_SIZE.  The room is only an estimate, which
 * is not used while memory is short. */
static size_t
chunk_size(const struct http_connection *connection)
{
	const struct budget_account *account = connection->stream->account;
	size_t size = COPIES_SIZE / connection->server->streaming_count;

	if (account == NULL)
		return BODY_CHUNK_SIZE;
	if (size < BODY_CHUNK_SIZE && budget_level() == BUDGET_AMPLE)
		size += epoll_room(account->socket);
	return size < BODY_CHUNK_SIZE ? size : BODY_CHUNK_SIZE;
}

/* Once a connection has to wait, so do those behind it in this turn. */
static bool
take_link_slot(struct http_connection *connection)
{
	struct http_server *server = connection->server;

	if (connection->body->text.size < LINK_SLOT_BYTES_MIN)
		return true;
	if (server->first_waiter == NULL &&
	    !link_slots_have_room(&server->link_slots, server->loop.now_ms))
		server->first_waiter = connection;
	if (server->first_waiter != NULL)
		return false;
	link_slots_take(&server->link_slots, connection->stream);
	return true;
}

/* Return the number of bytes written: 0 if the client has unread output, or the link is full. */
static size_t
write_chunk(struct http_connection *connection)
{
	struct slice rest;
	size_t size;

	CHECK(connection->body != NULL);

	update_share(connection);
	rest = buffer_slice(&connection->body->text);
	if (connection->is_gone || connection->stream->ops->pending(connection->stream) > 0)
		return 0;
	connection->since_ms = connection->server->loop.now_ms;
	if (!take_link_slot(connection))
		return 0;
	rest.bytes += connection->body_written;
	rest.size -= connection->body_written;
	size = chunk_size(connection);
	if (rest.size > size)
		rest.size = size;
	connection->body_written += rest.size;
	stream_write(connection->stream, rest);
	stream_flush(connection->stream);
	if (!connection->is_gone && connection->body_written == connection->body->text.size) {
		body_stream_stop(connection);
		on_body_sent(connection);
	}
	return rest.size;
}

static struct http_connection *
rotate(struct http_server *server)
{
	struct http_connection *connection = TAILQ_FIRST(&server->streaming);

	TAILQ_REMOVE(&server->streaming, connection, streaming_link);
	TAILQ_INSERT_TAIL(&server->streaming, connection, streaming_link);
	return connection;
}

/* Each connection that was tried moves to the end of the queue, which may change meanwhile.  The
 * next turn begins with the first one that had to wait for the link. */
bool
body_streams_turn(struct http_server *server)
{
	size_t written = 0;

	server->first_waiter = NULL;
	for (size_t i = server->streaming_count;
	     i > 0 && written < TURN_SIZE && !TAILQ_EMPTY(&server->streaming); i--)
		written += write_chunk(rotate(server));
	while (server->first_waiter != NULL &&
	       TAILQ_FIRST(&server->streaming) != server->first_waiter)
		rotate(server);
	return written > 0;
}
