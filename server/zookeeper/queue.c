/* The calls in flight, and the order of responses and events. */
#include "server/zookeeper/queue.h"

#include <stdio.h>
#include <stdlib.h>

#include "server/zookeeper/session.h"
#include "shared/base/check.h"
#include "shared/net/budget.h"

#define CAPACITY_MIN 4

/* The size of a response is not known in advance.  So the window starts small, grows with each
 * small response, and falls back after a large one. */
#define WINDOW_MIN     16
#define WINDOW_MAX     (SESSION_WINDOW / 2)
#define LARGE_RESPONSE (16U << 10)

/* Of the requests in flight.  The stored results of a multi are a few times its size, and stay
 * below the member's limit for a session. */
#define COST_MAX         (2U << 20)

#define CALL_BUFFER_KEPT 1024
#define ZXID_AT          (JUTE_LENGTH_SIZE + sizeof(int32_t)) /* in a response */

void
zk_queue_init(struct zk_queue *queue)
{
	*queue = (struct zk_queue){.first = 1, .next = 1, .window = WINDOW_MIN};
}

static struct zk_call *
call_at(const struct zk_queue *queue, uint64_t id)
{
	return &queue->calls[id & (queue->capacity - 1)];
}

struct zk_call *
zk_queue_first(const struct zk_queue *queue)
{
	return call_at(queue, queue->first);
}

void
zk_queue_clear(struct zk_stream *stream)
{
	struct zk_queue *queue = &stream->queue;
	uint64_t next = queue->next;

	zk_session_send_close(stream);
	for (uint64_t id = queue->first; id < next; id++)
		zk_count_abandoned(stream, call_at(queue, id));
	for (uint32_t i = 0; i < queue->capacity; i++) {
		buffer_fini(&queue->calls[i].saved);
		buffer_fini(&queue->calls[i].response);
		buffer_fini(&queue->calls[i].sent.body);
	}
	free(queue->calls);
	buffer_fini(&queue->events);
	zk_queue_init(queue);
	queue->first = queue->next = next;
}

bool
zk_queue_has_room(const struct zk_stream *stream)
{
	const struct zk_queue *queue = &stream->queue;
	uint32_t count = zk_queue_count(queue);

	return count == 0 ||
	       (queue->barriers == 0 && queue->refused_count == 0 && count < queue->window &&
	        queue->cost < COST_MAX && !zk_filter_is_crowded(stream->filter));
}

size_t
zk_queue_bytes(const struct zk_queue *queue)
{
	size_t bytes = 0;

	for (uint64_t id = queue->first; id < queue->next; id++)
		bytes += call_at(queue, id)->saved.size + call_at(queue, id)->response.size;
	return bytes;
}

/* ---- calls ---- */

/* The ring is full, so every entry moves. */
static void
grow(struct zk_queue *queue)
{
	uint32_t capacity = queue->capacity > 0 ? queue->capacity * 2 : CAPACITY_MIN;
	struct zk_call *calls = check_calloc(capacity, sizeof *calls);

	for (uint64_t id = queue->first; id < queue->next; id++)
		calls[id & (capacity - 1)] = *call_at(queue, id);
	free(queue->calls);
	queue->calls = calls;
	queue->capacity = capacity;
}

struct zk_call *
zk_call_new(struct zk_stream *stream, int32_t xid, int32_t opcode, size_t size)
{
	struct zk_queue *queue = &stream->queue;
	struct zk_call *call;

	if (zk_queue_count(queue) == queue->capacity)
		grow(queue);
	call = call_at(queue, queue->next);
	*call = (struct zk_call){
		.id = queue->next++,
		.xid = xid,
		.opcode = opcode,
		.started_ms = stream->now_ms,
		.cost = size,
		.saved = call->saved,
		.response = call->response,
		.sent.body = call->sent.body,
	};
	queue->cost += size;
	zk_count_request(stream, call);
	return call;
}

struct zk_call *
zk_call_find(struct zk_stream *stream, uint64_t id)
{
	struct zk_queue *queue = &stream->queue;

	if (id < queue->first || id >= queue->next || call_at(queue, id)->is_answered)
		return NULL;
	return call_at(queue, id);
}

void
zk_call_set_barrier(struct zk_stream *stream, struct zk_call *call)
{
	stream->queue.barriers += !call->is_barrier;
	call->is_barrier = true;
}

void
zk_call_set_large_reads(struct zk_stream *stream, struct zk_call *call, uint32_t count)
{
	stream->queue.large_reads -= call->large_reads;
	stream->queue.large_reads += count;
	call->large_reads = count;
}

void
zk_call_note_response(struct zk_stream *stream, struct zk_call *call, uint64_t revision,
                      size_t size)
{
	struct zk_queue *queue = &stream->queue;

	if (size > LARGE_RESPONSE)
		queue->window = WINDOW_MIN;
	else if (queue->window < WINDOW_MAX)
		queue->window++;
	if (call->has_revision || revision == 0)
		return;
	call->has_revision = true;
	call->revision = revision;
	queue->held_count++;
}

/* ---- events ---- */

static bool
holds_events(const struct zk_queue *queue)
{
	return queue->held_count > 0 || queue->refused_count > 0;
}

static void
limit_held(struct zk_stream *stream)
{
	const struct zk_queue *queue = &stream->queue;

	if (queue->held_bytes + queue->events.size > STREAM_OUTPUT_MAX)
		zk_stream_fail(stream, ZOOKEEPER_CLOSE_LIMIT,
		               "more than %u MiB of output waits for an earlier response",
		               STREAM_OUTPUT_MAX >> 20);
}

void
zk_event_send(struct zk_stream *stream, uint64_t revision, int64_t zxid, int32_t type,
              struct slice path)
{
	struct zk_queue *queue = &stream->queue;
	bool waits = holds_events(queue);
	struct buffer *out = waits ? &queue->events : &stream->output;
	size_t begin;

	if (waits)
		jute_write_long(out, (int64_t)revision);
	begin = jute_packet_begin(out);
	jute_write_int(out, ZK_XID_EVENT);
	jute_write_long(out, zxid);
	jute_write_int(out, ZK_OK);
	jute_write_int(out, type);
	jute_write_int(out, ZK_STATE_CONNECTED);
	jute_write_bytes(out, path);
	jute_packet_end(out, begin);
	CHECK(!out->failed);
	zk_count_event(stream);
	limit_held(stream);
}

/* Move the waiting events up to REVISION to the output. */
static void
release_events(struct zk_stream *stream, uint64_t revision)
{
	struct zk_queue *queue = &stream->queue;
	struct buffer *events = &queue->events;

	while (queue->events_at < events->size) {
		struct jute_reader reader = jute_reader_of((struct slice){
			events->bytes + queue->events_at, events->size - queue->events_at});

		if ((uint64_t)jute_read_long(&reader) > revision)
			break;
		jute_write_bytes(&stream->output, jute_read_bytes(&reader));
		queue->events_at = (size_t)(reader.at - events->bytes);
	}
	if (queue->events_at > events->size / 2) {
		buffer_consume(events, queue->events_at);
		queue->events_at = 0;
	}
}

/* ---- responses ---- */

/* CALL's response is next in the output.  Send the events that precede it, and return its zxid. */
static int64_t
advance_zxid(struct zk_stream *stream, const struct zk_call *call)
{
	struct zk_session *session = &stream->session;

	if (call->revision > session->zxid)
		session->zxid = call->revision;
	release_events(stream, session->zxid);
	return call->opcode == ZK_OP_AUTH ? 0 : (int64_t)session->zxid;
}

static void
recycle(struct buffer *buffer)
{
	if (buffer->capacity > CALL_BUFFER_KEPT)
		buffer_fini(buffer);
	buffer->size = 0;
}

static void
set_answered(struct zk_queue *queue, struct zk_call *call)
{
	call->is_answered = true;
	queue->barriers -= call->is_barrier;
	queue->large_reads -= call->large_reads;
	if (queue->barriers == 0)
		queue->expected_bytes = 0;
}

/* Remove the first call, whose response is in the output. */
static void
pop(struct zk_stream *stream)
{
	struct zk_queue *queue = &stream->queue;
	struct zk_call *call = call_at(queue, queue->first++);

	queue->cost -= call->cost;
	queue->held_count -= call->has_revision;
	queue->refused_count -= call->sent.was_refused;
	if (call->seq != 0)
		stream->session.acknowledged = call->seq;
	if (call->is_last)
		stream->phase = ZK_PHASE_ENDED;
	recycle(&call->saved);
	recycle(&call->response);
	recycle(&call->sent.body);
	zk_count_response(stream, call);
}

/* Send the responses that have waited for the call just removed. */
static void
release_responses(struct zk_stream *stream)
{
	struct zk_queue *queue = &stream->queue;

	while (stream->phase != ZK_PHASE_ENDED && zk_queue_count(queue) > 0 &&
	       call_at(queue, queue->first)->is_answered) {
		struct zk_call *call = call_at(queue, queue->first);

		if (call->response.size > 0)
			jute_patch_long(&call->response, ZXID_AT, advance_zxid(stream, call));
		buffer_append(&stream->output, call->response.bytes, call->response.size);
		queue->held_bytes -= call->response.size;
		pop(stream);
	}
	if (!holds_events(queue) && stream->phase != ZK_PHASE_ENDED)
		release_events(stream, UINT64_MAX);
}

void
zk_call_end_first(struct zk_stream *stream)
{
	set_answered(&stream->queue, call_at(&stream->queue, stream->queue.first));
	pop(stream);
	release_responses(stream);
}

static struct buffer *
begin_response(struct zk_stream *stream, struct zk_call *call, int error)
{
	struct zk_queue *queue = &stream->queue;
	bool is_next = call->id == queue->first;
	int64_t zxid = is_next ? advance_zxid(stream, call) : 0;
	struct buffer *out = is_next ? &stream->output : &call->response;

	CHECK(!call->is_answered);

	call->response.size = 0;
	queue->open = out;
	queue->open_at = jute_packet_begin(out);
	jute_write_int(out, call->xid);
	jute_write_long(out, zxid);
	jute_write_int(out, error);
	return out;
}

struct buffer *
zk_response_begin(struct zk_stream *stream, struct zk_call *call)
{
	return begin_response(stream, call, ZK_OK);
}

void
zk_response_end(struct zk_stream *stream, struct zk_call *call)
{
	struct zk_queue *queue = &stream->queue;

	jute_packet_end(queue->open, queue->open_at);
	CHECK(!queue->open->failed);
	if (call->id == queue->first) {
		zk_call_end_first(stream);
		return;
	}
	set_answered(queue, call);
	queue->held_bytes += call->response.size;
	limit_held(stream);
}

void
zk_respond(struct zk_stream *stream, struct zk_call *call, int error)
{
	struct buffer *out = begin_response(stream, call, error);

	if (call->opcode == ZK_OP_SASL) /* the Java client reads a token even from a refusal */
		jute_write_bytes(out, (struct slice){NULL, 0});
	zk_response_end(stream, call);
}

void
zk_write_ping_response(struct zk_stream *stream)
{
	size_t begin = jute_packet_begin(&stream->output);

	jute_write_int(&stream->output, ZK_XID_PING);
	jute_write_long(&stream->output, (int64_t)stream->session.zxid);
	jute_write_int(&stream->output, ZK_OK);
	jute_packet_end(&stream->output, begin);
}

void
zk_respond_to_ping(struct zk_stream *stream, struct zk_call *call)
{
	struct zk_queue *queue = &stream->queue;

	if (call->id == queue->first || !budget_has_waited(stream->inner)) {
		zk_respond(stream, call, ZK_OK);
		return;
	}
	zk_write_ping_response(stream);
	set_answered(queue, call);
	call->response.size = 0;
	if (call->id + 1 < queue->next)
		return;
	queue->next--; /* or the pings of a long wait would fill the window */
	queue->cost -= call->cost;
	zk_count_response(stream, call);
}

void
zk_respond_and_close(struct zk_stream *stream, struct zk_call *call, int error,
                     enum zookeeper_close_cause cause, const char *why)
{
	char text[256];

	snprintf(text, sizeof text, "%s opcode=%d", why, call->opcode);
	zk_report_close(stream, cause, text);
	stream->session.is_closing = true;
	call->is_last = true;
	zk_respond(stream, call, error);
}
