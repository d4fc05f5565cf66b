/* The scripted client, member, clock and timer around a ZooKeeper filter. */
#include "tests/support/zookeeper_rig.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "shared/base/array.h"
#include "shared/base/error.h"
#include "shared/protocol/path_watch.h"

#define RIG_OF(pointer, field) ((struct rig *)((char *)(pointer)-offsetof(struct rig, field)))

/* ---- time ---- */

static uint64_t
now_us(struct clock *clock)
{
	return RIG_OF(clock, clock)->now_ms * 1000;
}

static uint64_t
wall_ms(struct clock *clock)
{
	return RIG_OF(clock, clock)->now_ms;
}

static void
fill_random(struct clock *clock, void *bytes, size_t size)
{
	(void)clock;
	memset(bytes, 'r', size);
}

static struct timer *
timer_new(struct transport *transport, void (*fire)(void *context), void *context)
{
	struct rig *rig = RIG_OF(transport, transport);

	rig->fire = fire;
	rig->fire_context = context;
	return &rig->timer;
}

static void
timer_set(struct timer *timer, unsigned delay_ms)
{
	struct rig *rig = RIG_OF(timer, timer);

	rig->timer_ms = rig->now_ms + delay_ms;
}

static void
timer_free(struct timer *timer)
{
	(void)timer;
}

void
rig_advance(struct rig *rig, unsigned ms)
{
	uint64_t end_ms = rig->now_ms + ms;

	while (rig->timer_ms <= end_ms) {
		rig->now_ms = rig->timer_ms;
		rig->timer_ms = UINT64_MAX;
		rig->fire(rig->fire_context);
	}
	rig->now_ms = end_ms;
}

/* ---- the inner stream ---- */

static void
inner_start(struct stream *inner, const struct stream_handler *handler, void *context)
{
	struct rig *rig = RIG_OF(inner, inner);

	rig->handler = handler;
	rig->context = context;
	rig->is_receiving = true;
}

static void
inner_receive(struct stream *inner)
{
	struct rig *rig = RIG_OF(inner, inner);

	CHECK(!rig->is_receiving);
	rig->is_receiving = !rig->is_finished;
}

static void
inner_write(struct stream *inner, struct slice bytes)
{
	struct rig *rig = RIG_OF(inner, inner);

	if (!rig->is_finished)
		buffer_append(&rig->output, bytes.bytes, bytes.size);
}

static size_t
inner_pending(struct stream *inner)
{
	return RIG_OF(inner, inner)->unsent;
}

/* Calls on_close at once, as a real stream may. */
static void
inner_close(struct stream *inner)
{
	struct rig *rig = RIG_OF(inner, inner);

	if (rig->is_finished)
		return;
	rig->is_finished = true;
	rig->is_receiving = false;
	rig->handler->on_close(rig->context, SYNOD_CLOSED);
}

static void
inner_nothing(struct stream *inner)
{
	(void)inner;
}

static void
inner_address(struct stream *inner, char *text, size_t size)
{
	(void)inner;
	snprintf(text, size, "client:1");
}

static const struct transport_ops rig_ops = {
	.start = inner_start,
	.receive = inner_receive,
	.write = inner_write,
	.flush = inner_nothing,
	.pending = inner_pending,
	.close = inner_close,
	.finish = inner_close,
	.release = inner_nothing,
	.peer_address = inner_address,
	.timer_new = timer_new,
	.timer_set = timer_set,
	.timer_free = timer_free,
};

/* ---- the member ---- */

static int
decode_body(const struct request *request)
{
	struct path_watch_request watches;
	struct transaction transaction;
	struct operation operation;

	switch (request->op) {
	case OP_TXN: return transaction_decode(request->body, &transaction, NULL);
	case OP_READ_TXN: return read_transaction_decode(request->body, &transaction, NULL);
	case OP_PATH_WATCH: return path_watch_decode(request->body, &watches, NULL);
	default:
		if (op_row(request->op)->word != NULL)
			return operation_decode(request->op, request->body, &operation, NULL);
		return request_body_decode(request->op, request->body, &operation, NULL);
	}
}

static void
keep_frame(struct rig *rig, const struct frame *frame)
{
	struct rig_frame kept = {.type = frame->type};
	struct cursor cursor;

	buffer_append(&kept.bytes, frame->body.bytes, frame->body.size);
	if (frame->type == FRAME_REQUEST) {
		CHECK(request_decode(buffer_slice(&kept.bytes), &kept.request) == SYNOD_OK);
		CHECK(decode_body(&kept.request) == SYNOD_OK);
	} else if (frame->type == FRAME_KEEPALIVE) {
		cursor_init(&cursor, frame->body);
		cursor_array(&cursor);
		kept.request.xid = cursor_u64(&cursor);
	}
	ARRAY_RESERVE(rig->frames, rig->frame_capacity, rig->frame_count + 1);
	rig->frames[rig->frame_count++] = kept;
}

static void
on_frames(void *context, struct slice bytes)
{
	struct rig *rig = context;

	CHECK(!rig->is_closed);
	while (bytes.size > 0) {
		struct frame frame;
		size_t used;

		CHECK(frame_parse(bytes, FRAME_CLIENT_MAX, &frame, &used) == SYNOD_OK);
		keep_frame(rig, &frame);
		bytes = (struct slice){bytes.bytes + used, bytes.size - used};
	}
	stream_receive(rig->stream);
}

static void
on_closed(void *context, int error)
{
	struct rig *rig = context;

	(void)error;
	CHECK(!rig->is_closed);
	rig->is_closed = true;
}

static const char *
admit(void *owner, uint64_t *revision)
{
	*revision = RIG_REVISION;
	return ((struct rig *)owner)->refusal;
}

static void
on_command(void *owner, struct stream *stream, const char *word)
{
	struct rig *rig = owner;

	(void)stream;
	snprintf(rig->command, sizeof rig->command, "%s", word);
}

void
rig_frame(struct rig *rig, uint8_t type, struct buffer *body)
{
	struct buffer frame = BUFFER_EMPTY;
	size_t begin = frame_begin(&frame, type);

	pack_raw(&frame, buffer_slice(body));
	frame_end(&frame, begin);
	stream_write(rig->stream, buffer_slice(&frame));
	stream_flush(rig->stream);
	buffer_fini(&frame);
	buffer_fini(body);
}

static void
invent_result(struct buffer *out, uint8_t op)
{
	static const struct node_stat stat = {.created = 1, .children = 1};
	uint8_t form = op_row(op)->result;

	pack_array(out, form == RESULT_WRITTEN || form == RESULT_CHILDREN ? 3
	                : form == RESULT_STAT || form == RESULT_NUMBER    ? 1
	                                                                  : 2);
	if (form == RESULT_WRITTEN) {
		pack_u64(out, 0);
		pack_nil(out);
	}
	if (form == RESULT_NUMBER || form == RESULT_DELETED)
		pack_u64(out, 1);
	else if (form == RESULT_PATHS || form == RESULT_IDENTITIES || form == RESULT_EMPTY)
		pack_array(out, 0);
	else
		stat_encode(out, &stat);
	if (form == RESULT_CHILDREN)
		pack_array(out, 0);
	if (form == RESULT_CHILDREN || form == RESULT_PATHS)
		pack_bool(out, false);
	else if (form != RESULT_WRITTEN && form != RESULT_STAT && form != RESULT_NUMBER)
		pack_nil(out);
}

static void
invent_branch(struct buffer *out, const struct request *request)
{
	struct transaction transaction;
	struct operation operation;

	(request->op == OP_TXN ? transaction_decode : read_transaction_decode)(request->body,
	                                                                       &transaction, NULL);
	pack_array(out, 3);
	pack_bool(out, true);
	pack_nil(out);
	pack_array(out, transaction.then_count);
	for (uint32_t i = 0; i < transaction.then_count; i++) {
		operation_next(&transaction.then_operations, &operation);
		pack_array(out, 2);
		pack_u64(out, SYNOD_OK);
		invent_result(out, operation.op);
	}
}

static void
invent_session(struct buffer *out, const struct request *request)
{
	struct operation operation;

	request_body_decode(request->op, request->body, &operation, NULL);
	pack_array(out, 3);
	pack_u64(out, RIG_SESSION);
	pack_u64(out, operation.timeout_ms);
	pack_u64(out, RIG_LAST_SEQ);
}

static void
drop_frame(struct rig *rig, unsigned index)
{
	CHECK(index < rig->frame_count);
	buffer_fini(&rig->frames[index].bytes);
	memmove(&rig->frames[index], &rig->frames[index + 1],
	        (--rig->frame_count - index) * sizeof *rig->frames);
}

void
rig_answer_with(struct rig *rig, unsigned index, int error, uint64_t revision, struct slice result)
{
	struct buffer body = BUFFER_EMPTY;

	CHECK(index < rig->frame_count);
	response_encode_head(&body, rig->frames[index].request.xid, error, revision, 0);
	pack_raw(&body, result);
	drop_frame(rig, index);
	rig_frame(rig, FRAME_RESPONSE, &body);
}

void
rig_answer(struct rig *rig, unsigned index, int error, uint64_t revision)
{
	struct buffer body = BUFFER_EMPTY;
	struct rig_frame frame;

	CHECK(index < rig->frame_count);
	frame = rig->frames[index];
	if (frame.type != FRAME_REQUEST) {
		pack_array(&body, 2);
		pack_u64(&body, frame.request.xid);
		pack_u64(&body, (uint64_t)error);
		drop_frame(rig, index);
		rig_frame(rig, frame.type == FRAME_HELLO ? FRAME_HELLO : FRAME_ALIVE, &body);
		return;
	}
	if (error != SYNOD_OK)
		pack_nil(&body);
	else if (op_row(frame.request.op)->result == RESULT_BRANCH)
		invent_branch(&body, &frame.request);
	else if (op_row(frame.request.op)->result == RESULT_SESSION)
		invent_session(&body, &frame.request);
	else
		invent_result(&body, frame.request.op);
	rig_answer_with(rig, index, error, revision, buffer_slice(&body));
	buffer_fini(&body);
}

void
rig_notify(struct rig *rig, uint64_t revision, uint8_t type, const char *path)
{
	struct buffer body = BUFFER_EMPTY;

	event_encode_head(&body, 0, EVENT_NOTIFY, revision, false);
	pack_array(&body, 1);
	notification_encode(&body, &(struct notification){.type = type, .path = slice_of(path)});
	pack_bool(&body, false);
	rig_frame(rig, FRAME_EVENT, &body);
}

/* ---- the client ---- */

void
rig_send(struct rig *rig, struct slice bytes)
{
	CHECK(rig->is_receiving);
	rig->is_receiving = false;
	rig->handler->on_data(rig->context, bytes);
}

void
rig_write_connect(struct buffer *out, int64_t last_zxid, int32_t timeout_ms, int64_t session)
{
	size_t begin = jute_packet_begin(out);

	jute_write_int(out, 0);
	jute_write_long(out, last_zxid);
	jute_write_int(out, timeout_ms);
	jute_write_long(out, session);
	jute_write_bytes(out, slice_of("sixteen bytes..."));
	jute_write_bool(out, false);
	jute_packet_end(out, begin);
}

void
rig_connect(struct rig *rig, int32_t timeout_ms)
{
	struct buffer request = BUFFER_EMPTY;
	struct slice response;

	rig_write_connect(&request, 0, timeout_ms, 0);
	rig_send(rig, buffer_slice(&request));
	rig_answer(rig, 0, SYNOD_OK, 0);
	rig_answer(rig, 0, SYNOD_OK, RIG_REVISION);
	CHECK(rig_raw_packet(rig, &response));
	buffer_fini(&request);
}

bool
rig_raw_packet(struct rig *rig, struct slice *body)
{
	struct buffer *output = &rig->output;
	size_t used;

	if (rig->output_at == output->size)
		return false;
	CHECK(jute_packet_parse(
		      (struct slice){output->bytes + rig->output_at, output->size - rig->output_at},
		      INT32_MAX, body, &used) == SYNOD_OK);
	rig->output_at += used;
	return true;
}

bool
rig_packet(struct rig *rig, struct rig_packet *packet)
{
	struct slice body;

	if (!rig_raw_packet(rig, &body))
		return false;
	packet->record = jute_reader_of(body);
	packet->xid = jute_read_int(&packet->record);
	packet->zxid = jute_read_long(&packet->record);
	packet->error = jute_read_int(&packet->record);
	CHECK(!packet->record.failed);
	return true;
}

/* ---- the rig ---- */

void
rig_init(struct rig *rig)
{
	static const struct clock_ops clock_ops = {now_us, wall_ms, fill_random, now_us};
	static const struct stream_handler handler = {NULL, on_frames, on_closed};

	*rig = (struct rig){
		.inner.ops = &rig_ops,
		.transport.ops = &rig_ops,
		.timer.ops = &rig_ops,
		.clock.ops = &clock_ops,
		.now_ms = 1000000,
		.timer_ms = UINT64_MAX,
	};
	rig->filter = zookeeper_filter_new(&(struct zookeeper_filter_options){
		.transport = &rig->transport,
		.clock = &rig->clock,
		.timeout_min_ms = RIG_TIMEOUT_MIN_MS,
		.timeout_max_ms = RIG_TIMEOUT_MAX_MS,
		.admit = admit,
		.on_command = on_command,
		.owner = rig,
	});
	rig->stream = zookeeper_stream_new(rig->filter, &rig->inner);
	CHECK(rig->stream != NULL);
	stream_start(rig->stream, &handler, rig);
}

void
rig_fini(struct rig *rig)
{
	struct zookeeper_statistics statistics;

	stream_close(rig->stream);
	CHECK(rig->is_closed);
	zookeeper_filter_statistics(rig->filter, &statistics);
	CHECK(statistics.traffic.outstanding == 0);
	zookeeper_filter_free(rig->filter);
	stream_release(rig->stream);
	for (unsigned i = 0; i < rig->frame_count; i++)
		buffer_fini(&rig->frames[i].bytes);
	free(rig->frames);
	buffer_fini(&rig->output);
}
