/*
 * Streams large response bodies.
 *
 * A body is written in chunks, the next one when the client has read most of the previous one, and
 * connections take turns.  So copying and encrypting a large body delays no other client, and
 * identical requests share one copy.
 */
#ifndef SERVER_GATEWAY_HTTP_BODY_STREAM_H
#define SERVER_GATEWAY_HTTP_BODY_STREAM_H

#include <stdbool.h>

#include "shared/base/buffer.h"

#define BODY_CHUNK_SIZE      (256u << 10) /* larger bodies are streamed */
#define SHARED_BODY_SIZE_MAX (256U << 20)

struct http_connection;
struct http_server;

struct shared_body {
	struct http_server *server;
	unsigned references;
	struct buffer text;
	size_t charged; /* shared/net/budget.h */
};

/* Return true if a body of SIZE bytes must wait for another very large one.  GRANTED bytes are not
 * charged yet. */
bool shared_body_is_blocked(const struct http_server *server, size_t size, size_t granted);

/* Take ownership of TEXT and return a body with one reference.  If it is large and memory is
 * short, free TEXT and return NULL. */
struct shared_body *shared_body_new(struct http_server *server, struct buffer *text);
void shared_body_release(struct shared_body *body);

/* Send BODY after the header that CONNECTION has sent.  If the connection still has its exchange,
 * BODY begins an event stream, and exchange->resume is called afterwards. */
void body_stream_start(struct http_connection *connection, struct shared_body *body, bool is_last);
/* Release the body of CONNECTION, if it has one. */
void body_stream_stop(struct http_connection *connection);

/* Write the next chunks.  Return true if more may be writable at once. */
bool body_streams_turn(struct http_server *server);

#endif
