/*
 * Visitors: connections over which HTTP is spoken, one request after the other.
 *
 * What arrives is taken only as fast as it is answered, so a visitor that asks
 * without end holds up nobody but itself.  Requests that come too slowly, too large or
 * malformed are refused in words, and the connection ends.
 *
 * A client may end its own direction after its requests (RFC 9112, 9.6), and still gets the
 * responses.  On the wire that looks like a client that has closed the connection, until something
 * is sent: only the second answers with a reset.  So while such a request waits, the constant
 * beginning of its response is sent ahead, a byte at a time, as a probe.
 */
#ifndef SERVER_GATEWAY_HTTP_VISITOR_H
#define SERVER_GATEWAY_HTTP_VISITOR_H

#include <sys/queue.h>

#include "server/gateway/http/exchange.h"
#include "server/gateway/http/parcel.h"
#include "shared/net/transport.h"

#define VISITORS_MAX 10000
/* Of all bodies that are being received or worked at, beyond which requests with one are refused.
 */
#define BODIES_SIZE_MAX   (64u << 20)

#define STATUS_LINE_START "HTTP/1.1 "

struct visitor {
	struct visitor *next, *previous;
	struct door *door;
	struct stream *stream;
	char *name;          /* of its certificate; "": none; NULL: nobody has looked yet */
	struct buffer input; /* arrived, and not used yet */
	size_t looked;       /* so much of it has no end of a head */
	struct exchange *exchange;
	enum {
		VISITOR_ASKS,    /* nothing, or a part of a head, has come */
		VISITOR_SENDS,   /* a body */
		VISITOR_WAITS,   /* for the answer */
		VISITOR_TAKES,   /* what is left of a large one */
		VISITOR_LISTENS, /* to an answer without an end */
		VISITOR_LEAVES,  /* it has been told everything */
	} state;
	struct parcel *parcel; /* that it takes */
	size_t handed;         /* so much of it was written */
	bool is_last;          /* it leaves then */
	TAILQ_ENTRY(visitor) taking;
	uint64_t since_ms; /* the state began, or such an answer was last written to */
	bool is_armed;     /* a receive is outstanding */
	bool is_finishing; /* the stream is to close once the visitor has closed it */
	bool is_gone;      /* the stream has closed: freed at the end of the turn */
	bool is_at_work;   /* the loop is serving it */
	bool is_scheduled; /* in door->scheduled */
	TAILQ_ENTRY(visitor) scheduling;
	bool is_half_closed; /* the client sends nothing more */
	uint64_t probe_ms;   /* when to check next whether it is still there */
	unsigned probed;     /* bytes of STATUS_LINE_START that were sent ahead of the response */
};

void visitor_accept(void *door, struct stream *stream);

/* Whom its certificate names; "": it has shown none, or speaks plain text. */
const char *visitor_name(struct visitor *visitor);

/* Its exchange was answered: schedule the next request, or the end of the connection. */
void visitor_on_answered(struct visitor *visitor, bool is_last);

/* Once a second: who is too slow leaves, and endless answers show that they live. */
void visitor_tick(struct visitor *visitor, uint64_t now_ms);

/* Serve the scheduled connections, and free the closed ones.  Once a turn, outside all handlers. */
void visitors_turn(struct door *door);

/* Close the connection now, in an orderly way (close_notify over TLS) if all output has left. */
void visitor_close(struct visitor *visitor);

#endif
