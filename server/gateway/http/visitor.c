/* Reads requests off a connection, one after the other. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/log.h"
#include "server/gateway/http/internal.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

/* Of what comes before the answer to the request in front of it was given. */
#define AHEAD_MAX 65536
/* Whoever does not read its answers gets no further ones. */
#define UNREAD_MAX    262144

#define SLOW_MS       30000 /* for a head; for a body, with a millisecond for each byte that came */
#define IDLE_MS       90000 /* between two requests */
#define SIGN_MS       15000 /* of life in an endless answer */
#define PROBE_MS      250   /* from a half-close to the first probe */

#define TLS_HANDSHAKE 0x16 /* the first byte of who speaks TLS */
#define FRAME_BEGINS  0x00 /* ... and of who takes this for the port of libsynod */
#define COMPLAINT_MS  60000

const char *
visitor_name(struct visitor *visitor)
{
	struct proof proof = {0};

	if (visitor->name == NULL) {
		if (visitor->stream->ops->proof != NULL)
			visitor->stream->ops->proof(visitor->stream, &proof);
		visitor->name = check_strdup(proof.name);
	}
	return visitor->name;
}

static void
enter(struct visitor *visitor, int state)
{
	visitor->state = state;
	visitor->since_ms = visitor->door->gate.now_ms;
}

/* Say why, and leave: what follows on this connection cannot be told from the rest. */
static void
turn_away(struct visitor *visitor, unsigned status, const char *why, const char *hint)
{
	visitor->exchange->head.is_last = true;
	enter(visitor, VISITOR_WAITS);
	exchange_refuse(visitor->exchange, status, why, hint);
}

/* With a head of SIZE bytes, or none that can be read.  0, or the status with which to refuse it.
 */
static unsigned
make_exchange(struct visitor *visitor, size_t size, const char **why)
{
	struct slice head = {visitor->input.bytes, size};
	unsigned status = exchange_new(visitor->door, head, &visitor->exchange, why);

	visitor->exchange->visitor = visitor;
	visitor->looked = 0;
	buffer_consume(&visitor->input, size);
	enter(visitor, VISITOR_SENDS);
	return status;
}

static void
begin_exchange(struct visitor *visitor, size_t size)
{
	const char *why = "";
	unsigned status = make_exchange(visitor, size, &why);
	struct exchange *exchange = visitor->exchange;

	if (status != 0) {
		turn_away(visitor, status, why, "nothing was changed");
	} else if (exchange->head.body_size > BODY_SIZE_MAX) {
		turn_away(visitor, 413, "the body is larger than 4 MiB",
		          "a node holds at most 1 MiB: store less in one");
	} else if (exchange->head.wants_continue) {
		stream_write(visitor->stream, slice_of("HTTP/1.1 100 Continue\r\n\r\n"));
		stream_flush(visitor->stream);
	}
}

/* Who is greeted with HTTP says at least that the other side speaks no TLS.  The log says more, now
 * and then. */
static void
turn_away_tls(struct visitor *visitor)
{
	struct door *door = visitor->door;
	const char *why;
	char address[300];

	if (door->complained_ms == 0 || door->gate.now_ms > door->complained_ms + COMPLAINT_MS) {
		visitor->stream->ops->peer_address(visitor->stream, address, sizeof address);
		log_warning("%s speaks TLS, and this member plain text: it has to ask with "
		            "http://, or the setting tls is missing here",
		            address);
		door->complained_ms = door->gate.now_ms;
	}
	make_exchange(visitor, 0, &why);
	turn_away(visitor, 400, "this port speaks plain text, and you TLS", "ask it with http://");
}

static bool
read_head(struct visitor *visitor)
{
	size_t size = head_size(buffer_slice(&visitor->input), visitor->looked);

	if (visitor->input.size > 0 && visitor->input.bytes[0] == TLS_HANDSHAKE) {
		turn_away_tls(visitor);
		return true;
	}
	if (visitor->input.size > 0 && visitor->input.bytes[0] == FRAME_BEGINS) {
		const char *why;

		make_exchange(visitor, 0, &why);
		turn_away(visitor, 400, "this port speaks HTTP",
		          "programs with libsynod connect to the port for clients");
		return true;
	}
	if (size == 0 && visitor->input.size <= HEAD_SIZE_MAX) {
		visitor->looked = visitor->input.size;
		return false;
	}
	begin_exchange(visitor, size <= HEAD_SIZE_MAX ? size : 0);
	return true;
}

/* Move what is of the body; true when it is whole. */
static bool
take_body(struct visitor *visitor, struct exchange *exchange)
{
	struct slice input = buffer_slice(&visitor->input);
	size_t size = exchange->head.body_size - exchange->body.size;

	if (exchange->head.has_chunks) {
		size = chunks_read(&exchange->chunks, input, &exchange->body, BODY_SIZE_MAX);
	} else {
		size = size < input.size ? size : input.size;
		buffer_append(&exchange->body, input.bytes, size);
	}
	buffer_consume(&visitor->input, size);
	CHECK(!exchange->body.failed);
	return exchange->head.has_chunks ? exchange->chunks.state == CHUNKS_DONE
	                                 : exchange->body.size == exchange->head.body_size;
}

/* Is there more to be done with what has arrived? */
static bool
read_body(struct visitor *visitor)
{
	struct exchange *exchange = visitor->exchange;
	size_t before = exchange->body.size;
	bool is_whole = take_body(visitor, exchange);

	visitor->door->bodies_size += exchange->body.size - before;
	if (is_whole) {
		enter(visitor, VISITOR_WAITS);
		route(exchange);
		return true;
	}
	if (exchange->chunks.state == CHUNKS_BROKEN)
		turn_away(visitor, 400, "the chunks of the body are malformed",
		          "nothing was changed");
	else if (visitor->input.size > 0)
		turn_away(visitor, 413, "the body is larger than 4 MiB",
		          "a node holds at most 1 MiB: store less in one");
	else if (visitor->door->bodies_size > BODIES_SIZE_MAX)
		turn_away(visitor, 503, "too much is being sent to this member",
		          "try again soon; nothing was changed");
	else
		return false;
	return true;
}

static bool
is_reading(const struct visitor *visitor)
{
	return visitor->stream->ops->pending(visitor->stream) <= UNREAD_MAX;
}

static void
schedule(struct visitor *visitor)
{
	if (visitor->is_scheduled)
		return;
	visitor->is_scheduled = true;
	TAILQ_INSERT_TAIL(&visitor->door->scheduled, visitor, scheduling);
	visitor->door->scheduled_count++;
}

void
visitor_on_answered(struct visitor *visitor, bool is_last)
{
	is_last = is_last || atomic_load(&visitor->door->gate.is_closing);
	enter(visitor, is_last ? VISITOR_LEAVES : VISITOR_ASKS);
	schedule(visitor);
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
has_begun_request(const struct visitor *visitor)
{
	return has_text(buffer_slice(&visitor->input));
}

static void
refuse_incomplete(struct visitor *visitor, unsigned status, const char *why)
{
	const char *ignored;

	if (visitor->state == VISITOR_ASKS)
		make_exchange(visitor, 0, &ignored);
	turn_away(visitor, status, why, "send it again");
}

/* Handle at most one request: the next one waits until other connections have had their turn. */
static void
read_request(struct visitor *visitor)
{
	if (visitor->state == VISITOR_ASKS && (!is_reading(visitor) || !read_head(visitor))) {
		if (!visitor->is_half_closed || !is_reading(visitor))
			return;
		if (has_begun_request(visitor))
			refuse_incomplete(visitor, 400,
			                  "the request ends in the middle of its header");
		else
			enter(visitor, VISITOR_LEAVES);
	} else if (visitor->state == VISITOR_SENDS && !read_body(visitor) &&
	           visitor->is_half_closed) {
		refuse_incomplete(visitor, 400, "the request ends in the middle of its body");
	}
}

/* Ending a stream gives what was written little time: a slow reader gets all of it before. */
static void
leave(struct visitor *visitor)
{
	if (visitor->is_finishing || visitor->stream->ops->pending(visitor->stream) > 0)
		return;
	visitor->is_finishing = true;
	stream_finish(visitor->stream);
}

/* Do what the input allows, and ask for more.  Never called from inside a route or callback. */
static void
serve(struct visitor *visitor)
{
	visitor->is_at_work = true;
	read_request(visitor);
	if (visitor->state == VISITOR_LEAVES)
		leave(visitor);
	if (!visitor->is_armed &&
	    (visitor->state == VISITOR_LEAVES || visitor->input.size <= AHEAD_MAX)) {
		visitor->is_armed = true;
		stream_receive(visitor->stream);
	}
	visitor->is_at_work = false;
}

static void
drop(struct visitor *visitor)
{
	struct door *door = visitor->door;

	if (visitor->previous != NULL)
		visitor->previous->next = visitor->next;
	else
		door->visitors = visitor->next;
	if (visitor->next != NULL)
		visitor->next->previous = visitor->previous;
	door->visitor_count--;
	parcel_take_back(visitor);
	if (visitor->exchange != NULL && visitor->state == VISITOR_SENDS)
		exchange_free(visitor->exchange); /* no route has seen it */
	else if (visitor->exchange != NULL)
		exchange_orphan(visitor->exchange);
	stream_release(visitor->stream);
	buffer_fini(&visitor->input);
	free(visitor->name);
	free(visitor);
}

void
visitors_turn(struct door *door)
{
	for (size_t count = door->scheduled_count; count > 0; count--) {
		struct visitor *visitor = TAILQ_FIRST(&door->scheduled);

		TAILQ_REMOVE(&door->scheduled, visitor, scheduling);
		door->scheduled_count--;
		visitor->is_scheduled = false;
		if (visitor->is_gone)
			drop(visitor);
		else
			serve(visitor);
	}
}

void
visitor_close(struct visitor *visitor)
{
	leave(visitor);
	stream_close(visitor->stream);
}

/* ---- the stream's ---- */

/* Called by the poller, or inside serve(), when that asks for more input. */
static void
on_data(void *context, struct slice bytes)
{
	struct visitor *visitor = context;
	uint64_t now_ms = visitor->door->gate.now_ms;

	visitor->is_armed = false;
	if (bytes.size == 0) {
		visitor->is_half_closed = true;
		visitor->probe_ms = now_ms + PROBE_MS;
	}
	/* The time for a request counts from its first byte, not from the last response. */
	if (visitor->state == VISITOR_ASKS && !has_begun_request(visitor) && has_text(bytes))
		visitor->since_ms = now_ms;
	/* Who listens to an answer without an end, or leaves, has nothing more to say. */
	if (visitor->state != VISITOR_LISTENS && visitor->state != VISITOR_LEAVES)
		buffer_append(&visitor->input, bytes.bytes, bytes.size);
	CHECK(!visitor->input.failed);
	if (visitor->is_at_work || visitor->is_scheduled)
		schedule(visitor);
	else
		serve(visitor);
}

/* Called from inside any write to the stream, so it only takes note. */
static void
on_close(void *context, int error)
{
	struct visitor *visitor = context;

	(void)error;
	visitor->is_gone = true;
	schedule(visitor);
}

static const struct stream_handler handler = {NULL, on_data, on_close};

void
visitor_accept(void *context, struct stream *stream)
{
	static const char full[] = "HTTP/1.1 503 Service Unavailable\r\nRetry-After: 5\r\n"
				   "Content-Length: 0\r\nConnection: close\r\n\r\n";
	struct door *door = context;
	struct visitor *visitor = check_calloc(1, sizeof *visitor);

	visitor->door = door;
	visitor->stream = stream;
	visitor->next = door->visitors;
	if (visitor->next != NULL)
		visitor->next->previous = visitor;
	door->visitors = visitor;
	door->visitor_count++;
	visitor->is_armed = true;
	enter(visitor, door->visitor_count > VISITORS_MAX ? VISITOR_LEAVES : VISITOR_ASKS);
	if (visitor->state == VISITOR_LEAVES)
		stream_write(stream, slice_of(full));
	if (stream->ops->allow_half_close != NULL)
		stream->ops->allow_half_close(stream);
	stream_start(stream, &handler, visitor);
	if (visitor->state == VISITOR_LEAVES) {
		stream_flush(stream);
		schedule(visitor);
	}
}

/* ---- time ---- */

static void
tick_between_requests(struct visitor *visitor, uint64_t waited_ms)
{
	if (visitor->input.size > 0 || visitor->is_half_closed)
		schedule(visitor); /* it may have read its answers */
	if (!has_begun_request(visitor)) {
		if (waited_ms > IDLE_MS)
			visitor_on_answered(visitor, true);
	} else if (waited_ms > SLOW_MS && !is_reading(visitor)) {
		stream_close(visitor->stream);
	} else if (waited_ms > SLOW_MS && head_size(buffer_slice(&visitor->input), 0) == 0) {
		refuse_incomplete(visitor, 408, "the request did not come in time");
	}
}

/* Is it time to find out whether a half-closed client is still there? */
static bool
is_probe_due(struct visitor *visitor, uint64_t now_ms)
{
	if (!visitor->is_half_closed || now_ms < visitor->probe_ms)
		return false;
	visitor->probe_ms = now_ms + SIGN_MS;
	return true;
}

/* Only requests that can be cancelled wait long enough to be worth a probe. */
static void
probe(struct visitor *visitor, uint64_t now_ms)
{
	static const char start[] = STATUS_LINE_START;

	if (visitor->exchange->on_gone == NULL || visitor->probed == sizeof start - 1 ||
	    !is_probe_due(visitor, now_ms))
		return;
	stream_write(visitor->stream,
	             (struct slice){(const uint8_t *)start + visitor->probed++, 1});
	stream_flush(visitor->stream);
}

void
visitor_tick(struct visitor *visitor, uint64_t now_ms)
{
	uint64_t waited_ms = now_ms - visitor->since_ms;

	if (visitor->is_gone)
		return;
	switch (visitor->state) {
	case VISITOR_ASKS: tick_between_requests(visitor, waited_ms); break;
	case VISITOR_SENDS:
		if (waited_ms > SLOW_MS + visitor->exchange->body.size)
			refuse_incomplete(visitor, 408, "the request did not come in time");
		break;
	case VISITOR_LISTENS:
		if (is_probe_due(visitor, now_ms) || waited_ms >= SIGN_MS)
			exchange_write(visitor->exchange, slice_of(":\n\n"), SIZE_MAX);
		break;
	case VISITOR_LEAVES:
		if (waited_ms > SLOW_MS)
			stream_close(visitor->stream);
		else
			schedule(visitor);
		break;
	case VISITOR_TAKES:
		if (waited_ms > IDLE_MS)
			stream_close(visitor->stream);
		break;
	case VISITOR_WAITS: probe(visitor, now_ms); break;
	}
}
