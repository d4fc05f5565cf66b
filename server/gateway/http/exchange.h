/*
 * One request over HTTP, and its answer.
 *
 * A route's function is called once the request is whole.  It answers at once, or
 * keeps the exchange until a call of the library has its result.  Everything runs on the thread
 * of the HTTP server.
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
 * A client that disconnects does not finish the exchange: `visitor` becomes NULL, and the loop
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
struct http_server;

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
	bool is_finished;          /* it is freed at the end of the turn */
	union { struct user_context *user, *user_context; }; /* SHIM struct user_context *user; */
	union { struct http_connection *connection, *http_connection; }; /* SHIM struct http_connection *connection; */
	struct buffer text;      /* the head, as it came */
	struct head head;
	struct chunks chunks;
	struct buffer body;
	char *path; /* decoded: what is behind the route's own, or all of it */
	char *decoded;
	struct parameter parameters[PARAMETERS_MAX];
	unsigned parameter_count;
	const char *headers;  /* that its route looks at */
	struct tally *tally;  /* counts it, once it is answered */
	uint64_t begun_us;    /* when its route was found, or what it waited for has come */
	struct trace trace;   /* the request's */
	struct buffer fields; /* of the answer, so far */
	/* Of an exchange that goes on: told once when the visitor has gone.  It ends the exchange,
	 * or sees to it that somebody does. */
	void (*on_gone)(struct exchange *exchange);
	void *work; /* the route's own */
	/* Others who asked the same: they get the same answer.  A list. */
	union { struct exchange *followers, *alike; }; /* SHIM struct exchange *followers; */
	/* Of Consul's routes: any member that has this revision may answer; the index that the
	 * answer keeps.  0: none. */
	uint64_t at_least, index;
	/* It stands in for another one, on the thread of an annex (annex.h). */
	union { struct job *job, *order; }; /* SHIM struct job *job; */
	/* Of an answer without an end that an annex begins: called once the visitor has got that,
	 * which is true at TOLD; or with an error, if there is none. */
	void (*resume)(struct exchange *exchange, int error, const char *why);
	union { uint64_t snapshot_revision, told; }; /* SHIM uint64_t snapshot_revision; */
	/* Of a conditional write: the node was looked up first, and was last modified at this
	 * revision (0: it does not exist). */
	bool is_looked_up;
	uint64_t modified;
};

/* NULL: not given; "" for one without a value. */
const char *exchange_parameter(const struct exchange *exchange, const char *name);
bool exchange_has(const struct exchange *exchange, const char *name);
/* How many `tag` there are, and which. */
unsigned exchange_tags(const struct exchange *exchange, const char *tags[PARAMETERS_MAX]);

/* A whole number, or OTHERWISE if it is not given.  False: it is no such, and the exchange was
 * answered. */
bool exchange_number(struct exchange *exchange, const char *name, uint64_t otherwise,
                     uint64_t *number);

/* Seconds, perhaps with a fraction, as milliseconds.  False: it is not given, or no such. */
bool exchange_seconds(const struct exchange *exchange, const char *name, uint64_t *milliseconds);

/* The number behind the route's path: of a session or lease.  False: there is none, and the
 * exchange was answered. */
bool exchange_id(struct exchange *exchange, uint64_t *id);

/* The header field NAME, which the row of the route has; absent: there is none. */
struct slice exchange_header(const struct exchange *exchange, const char *name);

/* Write the present time as the Date field has it (RFC 9110, 5.6.7). */
#define DATE_SIZE 32
void exchange_format_date(char text[DATE_SIZE]);

/* Add "NAME: VALUE" to the answer. */
void exchange_field(struct exchange *exchange, const char *name, const char *value);
void exchange_field_number(struct exchange *exchange, const char *name, uint64_t number);

/* The whole answer. */
void exchange_answer(struct exchange *exchange, unsigned status, const char *type,
                     struct slice body);
/* The same; TEXT is taken over, which saves a copy of a large one. */
void exchange_answer_text(struct exchange *exchange, unsigned status, const char *type,
                          struct buffer *text);

/* The same for JSON; BODY is freed. */
void exchange_answer_json(struct exchange *exchange, unsigned status, struct json_writer *body);

/* {"error": "NOT_FOUND", "message": ..., "hint": ...}, with the status that fits ERROR.  WHY may be
 * NULL. */
void exchange_fail(struct exchange *exchange, int error, const char *why);
/* The same where the request itself is wrong in a way that only HTTP knows. */
void exchange_refuse(struct exchange *exchange, unsigned status, const char *why, const char *hint);
unsigned exchange_status_of(int error);
unsigned exchange_status_at(unsigned row); /* of statuses.def; 0: there is no such */
/* The same for an answer to EXCHANGE: 401, with the field that belongs to it, if he has to log in.
 */
unsigned exchange_status(struct exchange *exchange, int error);

/* An answer without an end: its head, and then pieces.  A piece returns false when the visitor
 * does not read: the caller ends the exchange. */
void exchange_begin(struct exchange *exchange, const char *type);
bool exchange_write(struct exchange *exchange, struct slice piece, size_t unread_max);
void exchange_end(struct exchange *exchange);

/* It was asked to wait, and has: that time does not count as work. */
void exchange_waited(struct exchange *exchange);

/* ---- for those who serve it (visitor.c, door.c) ---- */

/* HEAD is a whole one, or nothing: then it was too large.  0, or the status with which to refuse
 * it.
 */
unsigned exchange_new(struct http_server *server, struct slice head, struct exchange **exchange,
                      const char **why);
/* Finish EXCHANGE without an answer. */
void exchange_free(struct exchange *exchange);
/* Detach EXCHANGE from its connection, and call its on_gone.  For the event loop only. */
void exchange_orphan(struct exchange *exchange);
/* Call on_gone where it was set after the client had disconnected.  For the event loop only. */
void exchanges_cancel_orphans(struct http_server *server);
/* Free the finished exchanges.  For the event loop only, at the end of a turn. */
void exchanges_reap(struct http_server *server);
/* The path and the parameters.  0, or a status. */
unsigned exchange_decode(struct exchange *exchange, const char **why);

#endif
