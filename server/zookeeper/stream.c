/*
 * One ZooKeeper stream over an inner stream: buffers, threads and lifetime.
 *
 * The transport's thread, the member and the executor all call in here.  Each locks the stream,
 * translates, and then calls settle(), which unlocks around every call to the inner stream or the
 * member, because either may call back at once.
 *
 * The inner stream gets its turn back only when the member has taken the translated frames and no
 * packet waits for room.  So a client that sends too much is slowed down by TCP.
 */
#include "server/zookeeper/stream.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "server/zookeeper/queue.h"
#include "server/zookeeper/session.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/net/budget.h"

#define DRAIN_POLL_MS    250
#define POLL_MS          10   /* the inner stream does not say when its output has drained */
#define IDLE_MS          1000 /* after this long without traffic the buffers are freed */
#define TIMER_STEP_MS    50   /* streams share the timer's rounds */
#define WHY_SIZE         400

#define BUFFER_KEPT      (32U << 10) /* until IDLE_MS */
#define PIECE_SIZE       (2U << 20)
#define INNER_UNSENT_MAX (4U << 20)

static const struct transport_ops stream_ops;

static struct zk_stream *
stream_of(struct stream *base)
{
	return (struct zk_stream *)base;
}

static void
lock(struct zk_stream *stream)
{
	pthread_mutex_lock(&stream->mutex);
	if (!stream->is_inner_closed) /* afterwards the filter may be gone */
		stream->now_ms = clock_now_ms(zk_filter_options(stream->filter)->clock);
}

static void
unlock(struct zk_stream *stream)
{
	pthread_mutex_unlock(&stream->mutex);
}

static void
swap(struct buffer *one, struct buffer *other)
{
	struct buffer first = *one;

	*one = *other;
	*other = first;
}

static void
free_buffers(struct zk_stream *stream)
{
	buffer_fini(&stream->input);
	buffer_fini(&stream->body);
	buffer_fini(&stream->frames);
	buffer_fini(&stream->delivered);
	buffer_fini(&stream->output);
	buffer_fini(&stream->spare);
	stream->input_at = 0;
}

void
zk_stream_fail(struct zk_stream *stream, enum zookeeper_close_cause cause, const char *format, ...)
{
	char why[WHY_SIZE];
	va_list arguments;

	if (stream->phase == ZK_PHASE_ENDED)
		return;
	va_start(arguments, format);
	vsnprintf(why, sizeof why, format, arguments);
	va_end(arguments);
	zk_report_close(stream, cause, why);
	stream->phase = ZK_PHASE_ENDED;
}

size_t
zk_stream_unsent(struct zk_stream *stream)
{
	return stream->output.size + stream->writing_size +
	       stream->inner->ops->pending(stream->inner);
}

static size_t
undelivered_bytes(struct zk_stream *stream)
{
	const struct budget_account *account = stream->inner->account;
	enum stream_delay delay = STREAM_DELAY_NONE;

	return zk_stream_unsent(stream) +
	       (account != NULL ? account->socket->ops->unacknowledged(account->socket, &delay)
	                        : 0);
}

/* ---- the memory budget ---- */

/* Free BUFFER if it is empty and larger than KEPT, and return its memory. */
static size_t
trim(struct buffer *buffer, size_t kept)
{
	if (buffer->capacity > kept)
		budget_trim(buffer);
	return budget_size(buffer);
}

static void
charge(struct zk_stream *stream)
{
	const struct zk_queue *queue = &stream->queue;
	size_t kept = budget_level() == BUDGET_AMPLE ? BUFFER_KEPT : 0;
	size_t collected =
		queue->barriers > 0 ? MAX(zk_queue_bytes(queue), queue->expected_bytes) : 0;

	if (stream->inner->account != NULL)
		stream->inner->account->collecting = collected > BUDGET_ORDINARY ? collected : 0;
	stream->body.size = 0;
	budget_charge(stream->inner, BUDGET_INPUT, &stream->charged_input,
	              trim(&stream->input, kept));
	budget_charge(stream->inner, BUDGET_REQUESTS, &stream->charged_requests,
	              trim(&stream->body, kept) + trim(&stream->frames, kept) +
	                      trim(&stream->delivered, kept) + queue->cost +
	                      (queue->capacity * sizeof *queue->calls));
	budget_charge(stream->inner, BUDGET_OUTPUT, &stream->charged_output,
	              trim(&stream->output, kept) + trim(&stream->spare, kept) +
	                      budget_size(&queue->events) + MAX(collected, queue->held_bytes));
}

/* ---- input ---- */

static void
take_buffered(struct zk_stream *stream)
{
	struct buffer *input = &stream->input;

	stream->input_at +=
		zk_requests_take(stream, (struct slice){input->bytes + stream->input_at,
	                                                input->size - stream->input_at});
	if (stream->is_blocked)
		return;
	buffer_consume(input, stream->input_at);
	stream->input_at = 0;
}

/* The client's pings wait behind a large packet, so its progress counts as one. */
static void
renew_if_uploading(struct zk_stream *stream, size_t size)
{
	size_t progress = upload_meter_add(&stream->upload, size, stream->now_ms);

	if (progress == 0 || stream->input.size < progress + size || stream->is_blocked ||
	    stream->session.id == 0)
		return;
	stream->is_uploading = true;
	zk_session_touch(stream);
}

static void
take_input(struct zk_stream *stream, struct slice bytes)
{
	bool continues = stream->input.size > 0;
	size_t used = continues ? 0 : zk_requests_take(stream, bytes);

	buffer_append(&stream->input, bytes.bytes + used, bytes.size - used);
	CHECK(!stream->input.failed);
	if (continues)
		take_buffered(stream);
	renew_if_uploading(stream, bytes.size);
}

/* ---- settling: each step returns true if it has unlocked in between ---- */

/* Large output goes in pieces, so that only the memory budget limits it. */
static bool
write_output(struct zk_stream *stream)
{
	struct slice piece;

	if (stream->output.size + stream->writing_size == 0 || stream->is_writing)
		return false;
	CHECK(!stream->output.failed);
	if (stream->writing_size == 0) {
		swap(&stream->output, &stream->spare);
		stream->writing_size = stream->spare.size;
	}
	if (stream->phase != ZK_PHASE_ENDED &&
	    stream->inner->ops->pending(stream->inner) >= INNER_UNSENT_MAX)
		return false;
	piece.bytes = stream->spare.bytes + stream->spare.size - stream->writing_size;
	piece.size = stream->writing_size < PIECE_SIZE ? stream->writing_size : PIECE_SIZE;
	if (piece.size > BUDGET_ORDINARY && stream->inner->account != NULL)
		stream->polled_size = undelivered_bytes(stream);
	stream->is_writing = true;
	unlock(stream);
	stream_write(stream->inner, piece);
	stream_flush(stream->inner);
	lock(stream);
	stream->writing_size -= piece.size;
	if (stream->writing_size == 0)
		buffer_clear(&stream->spare);
	stream->is_writing = false;
	return true;
}

static bool
deliver_frames(struct zk_stream *stream)
{
	struct slice frames = buffer_slice(&stream->frames);

	if (frames.size == 0 || stream->is_delivering)
		return false;
	CHECK(!stream->frames.failed);
	swap(&stream->frames, &stream->delivered);
	stream->is_delivering = true;
	unlock(stream);
	stream->handler->on_data(stream->context, frames);
	lock(stream);
	return true;
}

/* A client that has closed its direction still gets the responses to what it has sent. */
static bool
finish_inner(struct zk_stream *stream)
{
	if (stream->is_input_ended && stream->phase != ZK_PHASE_COMMAND && !stream->is_blocked &&
	    zk_queue_count(&stream->queue) == 0 && stream->writing_size == 0)
		stream->phase = ZK_PHASE_ENDED;
	if (stream->phase != ZK_PHASE_ENDED || stream->is_finished || stream->is_writing)
		return false;
	stream->is_finished = true;
	unlock(stream);
	stream_finish(stream->inner);
	lock(stream);
	return true;
}

static bool
receive_more(struct zk_stream *stream)
{
	bool waits = stream->is_blocked || stream->is_delivering;

	if (!stream->holds_inner || (waits && stream->phase != ZK_PHASE_ENDED))
		return false;
	stream->holds_inner = false;
	unlock(stream);
	stream_receive(stream->inner);
	lock(stream);
	return true;
}

static bool
report_close(struct zk_stream *stream)
{
	if (!stream->is_inner_closed || stream->is_delivering || stream->is_close_reported)
		return false;
	stream->is_close_reported = true;
	unlock(stream);
	stream->handler->on_close(stream->context, stream->close_error);
	/* The reference from start_stream().  The one of settle() remains. */
	atomic_fetch_sub_explicit(&stream->references, 1, memory_order_acq_rel);
	lock(stream);
	return true;
}

static void
schedule(struct zk_stream *stream)
{
	uint64_t due_ms = zk_session_due_ms(stream);

	if (stream->active_ms != 0 && stream->active_ms + IDLE_MS < due_ms)
		due_ms = stream->active_ms + IDLE_MS;
	if (stream->polled_size > 0)
		due_ms = MIN(due_ms, stream->now_ms + DRAIN_POLL_MS);
	if (due_ms != ZK_NEVER)
		due_ms += TIMER_STEP_MS - due_ms % TIMER_STEP_MS;
	if ((stream->is_blocked && stream->needs_polling) ||
	    (stream->writing_size > 0 && !stream->is_writing))
		due_ms = stream->now_ms + POLL_MS - stream->now_ms % POLL_MS;
	if (due_ms >= stream->scheduled_ms || stream->phase == ZK_PHASE_ENDED)
		return;
	stream->scheduled_ms = due_ms;
	zk_filter_schedule(stream, due_ms);
}

/* Locked; unlocks.  Pass on everything that is ready. */
static void
settle(struct zk_stream *stream)
{
	stream_retain(&stream->base);
	do {
		if (stream->is_blocked)
			take_buffered(stream);
	} while (write_output(stream) || deliver_frames(stream) || finish_inner(stream) ||
	         receive_more(stream) || report_close(stream));
	charge(stream);
	schedule(stream);
	unlock(stream);
	stream_release(&stream->base);
}

/* ---- the timer ---- */

static void
free_if_idle(struct zk_stream *stream)
{
	if (stream->active_ms == 0 || stream->now_ms < stream->active_ms + IDLE_MS)
		return;
	stream->active_ms = stream->now_ms;
	if (stream->input.size > 0 || stream->frames.size > 0 || stream->output.size > 0 ||
	    stream->is_delivering || stream->writing_size > 0 || zk_queue_count(&stream->queue) > 0)
		return;
	stream->active_ms = 0;
	free_buffers(stream);
	zk_queue_clear(stream);
}

/* The client's pings wait behind its unsent responses, and some clients send none while large
 * ones keep arriving.  So taking those renews the session too. */
static void
renew_if_draining(struct zk_stream *stream)
{
	bool is_polled = stream->polled_size > 0 || (stream->is_blocked && stream->needs_polling);
	size_t size = is_polled ? undelivered_bytes(stream) : 0;

	if (size < stream->polled_size)
		zk_session_touch(stream);
	stream->polled_size = size;
}

void
zk_stream_on_timer(struct zk_stream *stream)
{
	lock(stream);
	stream->scheduled_ms = ZK_NEVER;
	stream->local_run = 0;
	if (stream->phase != ZK_PHASE_ENDED) {
		renew_if_draining(stream);
		zk_session_on_timer(stream);
		free_if_idle(stream);
	}
	settle(stream);
}

/* ---- events of the inner stream ---- */

static void
on_data(void *context, struct slice bytes)
{
	struct zk_stream *stream = context;

	lock(stream);
	stream->holds_inner = true;
	stream->active_ms = stream->now_ms;
	if (bytes.size > 0)
		take_input(stream, bytes);
	else
		stream->is_input_ended = true;
	settle(stream);
}

static void
on_close(void *context, int error)
{
	struct zk_stream *stream = context;

	lock(stream);
	if (error == SYNOD_BUSY)
		zk_stream_fail(stream, ZOOKEEPER_CLOSE_LIMIT, STREAM_NOT_READ);
	stream->phase = ZK_PHASE_ENDED;
	stream->close_error = error;
	stream->output.size = 0;
	zk_queue_clear(stream);
	zk_filter_schedule(stream, ZK_NEVER);
	stream->is_finished = stream->is_inner_closed = true;
	settle(stream);
}

/* ---- stream operations, called by the member ---- */

static void
start_stream(struct stream *base, const struct stream_handler *handler, void *context)
{
	static const struct stream_handler inner_handler = {NULL, on_data, on_close};
	struct zk_stream *stream = stream_of(base);
	struct stream *inner = stream->inner;

	stream->handler = handler;
	stream->context = context;
	stream_retain(base);
	if (inner->ops->allow_half_close != NULL)
		inner->ops->allow_half_close(inner);
	stream_start(inner, &inner_handler, stream);
}

static void
receive_frames(struct stream *base)
{
	struct zk_stream *stream = stream_of(base);

	lock(stream);
	buffer_clear(&stream->delivered);
	stream->is_delivering = false;
	stream->local_run = 0;
	settle(stream);
}

static void
write_frames(struct stream *base, struct slice frames)
{
	struct zk_stream *stream = stream_of(base);
	const struct zookeeper_filter_options *options = NULL;

	lock(stream);
	stream->active_ms = stream->now_ms;
	zk_native_take(stream, frames);
	if (frames.size > BUDGET_SMALL)
		charge(stream);
	if (stream->is_command_due)
		options = zk_filter_options(stream->filter);
	stream->is_command_due = false;
	unlock(stream);
	if (options != NULL)
		options->on_command(options->owner, base, stream->command);
}

static void
flush_output(struct stream *base)
{
	lock(stream_of(base));
	settle(stream_of(base));
}

/* The executor delays ordered reads while this is large, so responses that wait for one do not
 * count. */
static size_t
pending_output(struct stream *base)
{
	struct zk_stream *stream = stream_of(base);
	size_t size;

	pthread_mutex_lock(&stream->mutex);
	size = zk_stream_unsent(stream);
	if (stream->queue.held_bytes > 0 &&
	    zk_queue_first(&stream->queue)->sent.consistency != CONSISTENCY_ORDERED)
		size += stream->queue.held_bytes;
	unlock(stream);
	return size;
}

static void
finish_stream(struct stream *base)
{
	struct zk_stream *stream = stream_of(base);

	lock(stream);
	stream->phase = ZK_PHASE_ENDED;
	settle(stream);
}

static void
close_stream(struct stream *base)
{
	struct zk_stream *stream = stream_of(base);

	lock(stream);
	stream->phase = ZK_PHASE_ENDED;
	stream->is_finished = true;
	stream_retain(base);
	settle(stream);
	stream_close(stream->inner);
	stream_release(base);
}

static void
retain_stream(struct stream *base)
{
	atomic_fetch_add_explicit(&stream_of(base)->references, 1, memory_order_relaxed);
}

static void
release_stream(struct stream *base)
{
	struct zk_stream *stream = stream_of(base);

	if (atomic_fetch_sub_explicit(&stream->references, 1, memory_order_acq_rel) > 1)
		return;
	free_buffers(stream);
	buffer_fini(&stream->session.sasl_id);
	charge(stream);
	stream_release(stream->inner);
	pthread_mutex_destroy(&stream->mutex);
	free(stream);
}

static void
peer_address(struct stream *base, char *text, size_t size)
{
	struct stream *inner = stream_of(base)->inner;

	inner->ops->peer_address(inner, text, size);
}

static bool
has_input(struct stream *base)
{
	return stream_has_input(stream_of(base)->inner);
}

static void
close_reason(struct stream *base, char *text, size_t size)
{
	struct stream *inner = stream_of(base)->inner;

	text[0] = '\0';
	if (inner->ops->reason != NULL)
		inner->ops->reason(inner, text, size);
}

static void
peer_proof(struct stream *base, struct proof *proof)
{
	struct stream *inner = stream_of(base)->inner;

	*proof = (struct proof){0};
	if (inner->ops->proof != NULL)
		inner->ops->proof(inner, proof);
}

static const struct transport_ops stream_ops = {
	.start = start_stream,
	.receive = receive_frames,
	.write = write_frames,
	.flush = flush_output,
	.pending = pending_output,
	.has_input = has_input,
	.close = close_stream,
	.finish = finish_stream,
	.retain = retain_stream,
	.release = release_stream,
	.peer_address = peer_address,
	.reason = close_reason,
	.proof = peer_proof,
};

/* ---- the public functions ---- */

struct stream *
zookeeper_stream_new(struct zookeeper_filter *filter, struct stream *inner)
{
	struct zk_stream *stream = calloc(1, sizeof *stream);

	if (stream == NULL) {
		stream_release(inner);
		return NULL;
	}
	stream->base.ops = &stream_ops;
	stream->base.account = inner->account;
	stream->filter = filter;
	stream->inner = inner;
	atomic_init(&stream->references, 1);
	pthread_mutex_init(&stream->mutex, NULL);
	stream->due_ms = stream->scheduled_ms = ZK_NEVER;
	stream->statistics.established_ms = clock_wall_ms(zk_filter_options(filter)->clock);
	zk_queue_init(&stream->queue);
	return &stream->base;
}

struct stream *
zookeeper_stream_inner(struct stream *stream)
{
	return stream->ops == &stream_ops ? stream_of(stream)->inner : NULL;
}

void
zookeeper_stream_reply(struct stream *stream, struct slice text)
{
	struct zk_stream *own = stream_of(stream);

	lock(own);
	if (own->phase == ZK_PHASE_COMMAND)
		buffer_append(&own->output, text.bytes, text.size);
	own->phase = ZK_PHASE_ENDED;
	settle(own);
}

void
zookeeper_stream_statistics(struct stream *stream, struct zookeeper_stream_statistics *statistics)
{
	struct zk_stream *own = stream_of(stream);

	lock(own);
	*statistics = own->statistics;
	statistics->session = own->session.id;
	statistics->timeout_ms = own->session.timeout_ms;
	if (statistics->last_opcode != 0 && !own->is_inner_closed)
		statistics->last_response_ms =
			clock_wall_ms(zk_filter_options(own->filter)->clock) -
			(own->now_ms - own->last_response_ms);
	unlock(own);
}

void
zookeeper_stream_reset(struct stream *stream)
{
	struct zk_stream *own = stream_of(stream);
	struct zookeeper_stream_statistics *statistics = &own->statistics;

	lock(own);
	*statistics = (struct zookeeper_stream_statistics){
		.traffic.outstanding = statistics->traffic.outstanding,
		.established_ms = statistics->established_ms,
	};
	unlock(own);
}
