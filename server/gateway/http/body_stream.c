/* Writes large response bodies in chunks, round-robin across connections. */
#include "server/gateway/http/body_stream.h"

#include <stdlib.h>

#include "server/gateway/http/connection.h"
#include "server/gateway/http/server.h"
#include "shared/base/check.h"

/* The most that is written in one turn of the event loop. */
#define TURN_SIZE (4 * BODY_CHUNK_SIZE)

struct shared_body *
shared_body_new(struct http_server *server, struct buffer *text)
{
	struct shared_body *body;

	CHECK(!text->failed);
	if (server->response_bodies_size + text->size > RESPONSE_BODIES_SIZE_MAX) {
		buffer_fini(text);
		return NULL;
	}
	body = check_malloc(sizeof *body);
	*body = (struct shared_body){.server = server, .references = 1, .text = *text};
	*text = BUFFER_EMPTY;
	server->response_bodies_size += body->text.size;
	return body;
}

void
shared_body_release(struct shared_body *body)
{
	if (--body->references > 0)
		return;
	body->server->response_bodies_size -= body->text.size;
	buffer_fini(&body->text);
	free(body);
}

void
body_stream_start(struct http_connection *connection, struct shared_body *body, bool is_last)
{
	body->references++;
	connection->body = body;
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
	shared_body_release(connection->body);
	connection->body = NULL;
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

/* Return the number of bytes written: 0 if the client has too much unread output. */
static size_t
write_chunk(struct http_connection *connection)
{
	struct slice rest;

	CHECK(connection->body != NULL);

	rest = buffer_slice(&connection->body->text);
	if (connection->is_gone ||
	    connection->stream->ops->pending(connection->stream) > BODY_CHUNK_SIZE)
		return 0;
	rest.bytes += connection->body_written;
	rest.size -= connection->body_written;
	if (rest.size > BODY_CHUNK_SIZE)
		rest.size = BODY_CHUNK_SIZE;
	connection->body_written += rest.size;
	connection->since_ms = connection->server->loop.now_ms;
	stream_write(connection->stream, rest);
	stream_flush(connection->stream);
	if (!connection->is_gone && connection->body_written == connection->body->text.size) {
		body_stream_stop(connection);
		on_body_sent(connection);
	}
	return rest.size;
}

/* Each connection that was tried moves to the end of the queue, which may change meanwhile. */
bool
body_streams_turn(struct http_server *server)
{
	size_t written = 0;

	for (size_t i = server->streaming_count; i > 0 && written < TURN_SIZE; i--) {
		struct http_connection *connection = TAILQ_FIRST(&server->streaming);

		if (connection == NULL)
			break;
		TAILQ_REMOVE(&server->streaming, connection, streaming_link);
		TAILQ_INSERT_TAIL(&server->streaming, connection, streaming_link);
		written += write_chunk(connection);
	}
	return written > 0;
}
