/*
 * One HTTP request and its response.
 *
 * A route's handler is called once the request is complete.  It answers at once, or keeps the
 * exchange until a call of the library has its result.  Everything runs on the thread of the HTTP
 * server, except for jobs (worker_pool.h).
 *
 * Ownership.  The event loop owns every exchange and every connection, and is the only code that
 * frees one: at the end of a turn, when no handler is running.  A route only *finishes* its
 * exchange, with exchange_answer(), exchange_fail(), exchange_end() or exchange_free().  The memory
 * stays valid until the handler returns to the loop, and finishing it again has no effect.
 *
 * Handlers (routes, library callbacks, on_gone, timers) run to completion, never one inside
 * another.  Writing to a connection can only mark it closed, and finishing an exchange only
 * schedules the next request of its connection; the loop acts on both later.  Closing a watch
 * runs no callback.  So the state of a route cannot change under it, whatever it calls.
 *
 * A client that disconnects does not finish the exchange: `connection` becomes NULL, and the loop
 * calls on_gone, if the route has set it or sets it later.
 */
#ifndef SERVER_GATEWAY_HTTP_EXCHANGE_H
#define SERVER_GATEWAY_HTTP_EXCHANGE_H

#include <sys/queue.h>

#include "client/synod.h"
#include "server/base/tally.h"
#include "server/gateway/http/chunks.h"
#include "server/gateway/http/head.h"
#include "shared/base/json_writer.h"
#include "shared/protocol/trace.h"

#define BODY_SIZE_MAX  (4u << 20)
#define PARAMETERS_MAX 32
#define FAILURE_SIZE   1400 /* of a member's message, which may name a user and a path */

struct exchange;
struct http_api;
struct http_route;
struct http_server;
struct watch_spec;

typedef void exchange_handler(struct exchange *exchange);

struct parameter {
	const char *name;
	const char *value; /* "" when there is none */
};

/* The first error of several calls that a route has in flight, with the member's message. */
struct failure {
	int error;
	char why[FAILURE_SIZE];
};

/* Record ERROR and WHY (may be NULL), unless ERROR is SYNOD_OK or there is an error already. */
void failure_set(struct failure *failure, int error, const char *why);

struct exchange {
	LIST_ENTRY(exchange) link; /* among the server's orphaned or finished exchanges */
	bool is_orphaned;          /* its client has disconnected */
	size_t charged;            /* since then: shared/net/budget.h */
	bool is_finished;          /* it is freed at the end of the turn */
	struct user_context *user; /* the server's own until the request is authenticated */
	struct http_connection *connection; /* NULL: the client has disconnected */
	struct buffer text;                 /* the header, as received */
	struct head head;
	struct chunks chunks;
	struct buffer body;
	char *path; /* decoded; after routing, the part that follows the route's path */
	char *decoded;
	const struct http_api *api; /* the one that has a route for the path, or NULL */
	bool indents_json;          /* in the response */
	struct parameter parameters[PARAMETERS_MAX];
	unsigned parameter_count;
	const char *headers;  /* the names of those that its route reads */
	struct tally *tally;  /* where it is counted when it is answered */
	uint64_t begun_us;    /* when it was routed, or its wait ended */
	bool has_own_timeout; /* its SYNOD_TIMEOUT is no sign of an overload */
	struct trace trace;   /* from the traceparent header */
	struct buffer fields; /* the response header, so far */
	/* Called once if the client disconnects.  It must finish the exchange, now or later. */
	void (*on_gone)(struct exchange *exchange);
	void *work; /* the handler's own state */
	/* A list of identical requests, which get the same response. */
	struct exchange *followers;
	/* Of a blocking query (consul/blocking_query.h); zero for other requests. */
	struct {
		const struct http_route *route;
		bool (*watch)(struct exchange *exchange, struct watch_spec *spec);
		uint64_t index, deadline_ms;
	} blocking;
	struct {
		TAILQ_ENTRY(exchange) link;
		exchange_handler *retry; /* NULL: it does not wait */
		size_t size;
	} memory_wait;
	/* Set by a read that can start again if its response finds no memory (memory_wait.h). */
	exchange_handler *repeat;
	/* Set in the copy that a worker handles (worker_pool.h). */
	struct job *job;
	/* For an event stream that begins with a worker's snapshot: called when the client has
	 * received the snapshot, which is as of `snapshot_revision`, or with an error. */
	void (*resume)(struct exchange *exchange, int error, const char *why);
	bool is_head_withheld; /* an event stream that waits for its first ID */
	uint64_t snapshot_revision;
	uint64_t resume_ordinal; /* the changes of the next revision below this have been sent */
	/* Of a conditional write: the node was looked up first, and was last modified at this
	 * revision (0: it does not exist). */
	bool is_looked_up;
	uint64_t modified;
};

/* Return a query parameter: NULL if it is absent, "" if it has no value. */
const char *exchange_parameter(const struct exchange *exchange, const char *name);
bool exchange_has(const struct exchange *exchange, const char *name);
/* Store the values of all `tag` parameters, and return their number. */
unsigned exchange_tags(const struct exchange *exchange, const char *tags[PARAMETERS_MAX]);

/* Parse an integer parameter, whose default is OTHERWISE.  Return false if it is malformed and
 * the exchange has been answered. */
bool exchange_number(struct exchange *exchange, const char *name, uint64_t otherwise,
                     uint64_t *number);

/* Parse a parameter in seconds.  Return false if it is absent or malformed. */
bool exchange_seconds(const struct exchange *exchange, const char *name, uint64_t *milliseconds);

/* Parse the session or lease ID that follows the route's path.  Return false if there is none
 * and the exchange has been answered. */
bool exchange_id(struct exchange *exchange, uint64_t *id);

/* Return the header NAME, which the route must list; its `bytes` are NULL if it is absent. */
struct slice exchange_header(const struct exchange *exchange, const char *name);

/* Store the client's IP address, without port or brackets; "" if it has disconnected, or on a
 * worker. */
#define CLIENT_IP_SIZE 64
void exchange_client_ip(const struct exchange *exchange, char ip[CLIENT_IP_SIZE]);

/* Write the present time as the Date field has it (RFC 9110, 5.6.7). */
#define DATE_SIZE 32
void exchange_format_date(char text[DATE_SIZE]);

/* Add "NAME: VALUE" to the response header. */
void exchange_field(struct exchange *exchange, const char *name, const char *value);
void exchange_field_number(struct exchange *exchange, const char *name, uint64_t number);

/* Send a complete response, and finish the exchange. */
void exchange_answer(struct exchange *exchange, unsigned status, const char *type,
                     struct slice body);
/* The same, but take ownership of TEXT, which saves copying a large body. */
void exchange_answer_text(struct exchange *exchange, unsigned status, const char *type,
                          struct buffer *text);

/* The same for JSON; BODY is freed. */
void exchange_answer_json(struct exchange *exchange, unsigned status, struct json_writer *body);

/* Respond with {"error", "message", "hint"} and the status for ERROR, unless the API has its own
 * format.  WHY may be NULL. */
void exchange_fail(struct exchange *exchange, int error, const char *why);
/* The same for a request that is invalid at the HTTP level. */
void exchange_refuse(struct exchange *exchange, unsigned status, const char *why, const char *hint);
/* Return the status for ERROR.  If the client must log in, that is 401, and WWW-Authenticate is
 * added to the response. */
unsigned exchange_status(struct exchange *exchange, int error);

/* Send an event stream: its header, then chunks.  If exchange_write() returns false, the client
 * has gone or has more than UNREAD_MAX bytes unread, and the caller must end the stream. */
void exchange_begin(struct exchange *exchange, const char *type);
bool exchange_write(struct exchange *exchange, struct slice chunk, size_t unread_max);
void exchange_end(struct exchange *exchange);

/* Restart the clock of EXCHANGE, so that a requested wait is not counted as latency. */
void exchange_waited(struct exchange *exchange);

/* ---- for connection.c and server.c ---- */

/* Parse HEAD, which is empty if it was too large.  Return 0, or the status to reject it with; the
 * exchange is created in either case. */
unsigned exchange_new(struct http_server *server, struct slice head, struct exchange **exchange,
                      const char **why);
/* Return the memory that the request takes beyond its structure, with the copies that routes make.
 */
size_t exchange_size(const struct exchange *exchange);
/* Finish EXCHANGE without a response. */
void exchange_free(struct exchange *exchange);
/* Detach EXCHANGE from its connection, and call its on_gone.  For the event loop only. */
void exchange_orphan(struct exchange *exchange);
/* Call on_gone where it was set after the client had disconnected.  For the event loop only. */
void exchanges_cancel_orphans(struct http_server *server);
/* Free the finished exchanges.  For the event loop only, at the end of a turn. */
void exchanges_reap(struct http_server *server);

#endif
