/*
 * An HTTP connection, which handles one request at a time.
 *
 * Input is read only as fast as it is answered, so a client that pipelines without limit delays
 * only itself.  A request that is too slow, too large or malformed gets an error response, and the
 * connection is closed.
 *
 * A client may half-close the connection after its requests (RFC 9112, 9.6), and still gets the
 * responses.  On the wire that looks like a client that has closed the connection, until something
 * is sent: only the second answers with a reset.  So while such a request waits, the constant
 * beginning of its response is sent ahead, a byte at a time, as a probe.
 */
#ifndef SERVER_GATEWAY_HTTP_CONNECTION_H
#define SERVER_GATEWAY_HTTP_CONNECTION_H

#include <sys/queue.h>

#include "server/gateway/http/body_stream.h"
#include "server/gateway/http/exchange.h"
#include "shared/net/transport.h"

#define HTTP_CONNECTIONS_MAX 10000
#define HTTP_FULL_RESPONSE                                                                         \
	"HTTP/1.1 503 Service Unavailable\r\nRetry-After: 5\r\nContent-Length: 0\r\n"              \
	"Connection: close\r\n\r\n"

#define STATUS_LINE_START "HTTP/1.1 "

enum http_state {
	HTTP_READING_HEAD, /* idle, or part of a header has arrived */
	HTTP_READING_BODY,
	HTTP_HANDLING,       /* a route has the request */
	HTTP_SENDING_BODY,   /* see body_stream.h */
	HTTP_SENDING_EVENTS, /* a response without an end */
	HTTP_CLOSING,        /* the last response has been written */
};

struct http_connection {
	LIST_ENTRY(http_connection) link;
	struct http_server *server;
	struct stream *stream;
	char *certificate_name; /* NULL until it is needed */
	struct buffer input;    /* received and not yet parsed */
	size_t scanned;         /* so many bytes of it do not contain the end of a header */
	struct exchange *exchange;
	size_t charged_input, charged_request; /* shared/net/budget.h */
	enum http_state state;
	uint64_t since_ms; /* when the state began, or a long response was last written to */

	/* body_stream.c */
	TAILQ_ENTRY(http_connection) streaming_link;
	struct shared_body *body;
	size_t body_written;
	bool is_last; /* the connection closes after the body */

	TAILQ_ENTRY(http_connection) scheduled_link;
	bool is_scheduled;
	bool is_receiving;    /* a receive is outstanding */
	bool is_being_served; /* serve() is running */
	bool is_finishing;    /* the stream closes once the client has closed it */
	bool is_gone;         /* the stream has closed: freed at the end of the turn */
	bool is_half_closed;  /* the client sends nothing more */
	uint64_t probe_ms;    /* when to check next whether the client is still there */
	unsigned probed;      /* bytes of STATUS_LINE_START that were sent ahead of the response */
};

void http_connection_accept(struct http_server *server, struct stream *stream);

/* Return the name in the client's certificate; "" if it has presented none. */
const char *http_connection_certificate_name(struct http_connection *connection);

/* The response is complete: schedule the next request, or the end of the connection. */
void http_connection_on_answered(struct http_connection *connection, bool is_last);

/* Enforce timeouts and send heartbeats on event streams.  Called once a second. */
void http_connection_tick(struct http_connection *connection, uint64_t now_ms);

/* Serve the first few scheduled connections, and free the closed ones among them.  Called once per
 * turn, outside all handlers. */
void http_connections_turn(struct http_server *server);

/* Close the connection now, in an orderly way (close_notify over TLS) if all output has left. */
void http_connection_close(struct http_connection *connection);

#endif
