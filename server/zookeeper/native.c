/* The member's side of the filter: sends native requests, and dispatches the member's frames. */
#include <string.h>

#include "server/zookeeper/nodes.h"
#include "server/zookeeper/operations.h"
#include "server/zookeeper/queue.h"
#include "server/zookeeper/resend.h"
#include "server/zookeeper/session.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/net/connection.h"

#define TEXT_SIZE     256
#define BODY_SIZE_MAX (FRAME_CLIENT_MAX - 1024) /* leaves room for the other fields */

/* ---- requests ---- */

struct buffer *
zk_native_body(struct zk_stream *stream)
{
	buffer_clear(&stream->body);
	return &stream->body;
}

bool
zk_native_is_too_large(const struct zk_stream *stream)
{
	return stream->body.size > BODY_SIZE_MAX;
}

void
zk_native_frame(struct zk_stream *stream, const struct request *request)
{
	size_t begin = frame_begin(&stream->frames, FRAME_REQUEST);

	request_encode(&stream->frames, request);
	frame_end(&stream->frames, begin);
}

void
zk_native_send(struct zk_stream *stream, struct request request)
{
	CHECK(!stream->body.failed);
	request.body = buffer_slice(&stream->body);
	zk_resend_keep(stream, &request);
	zk_native_frame(stream, &request);
}

void
zk_native_ordered(struct zk_stream *stream, struct zk_call *call, uint8_t op,
                  zk_continuation *on_response)
{
	struct zk_session *session = &stream->session;
	struct request request = {.xid = call != NULL ? call->id : ZK_NO_CALL, .op = op};

	if (call != NULL && zk_native_is_too_large(stream)) {
		zk_report_refusal(
			stream, call,
			"it is too large: a value may have 1 MiB, and a transaction 2 MiB");
		zk_respond(stream, call, ZK_BAD_ARGUMENTS);
		return;
	}
	if (call != NULL) {
		CHECK(!call->saved.failed);
		call->on_response = on_response;
	}
	if (call != NULL && op_class(op) == OP_CLASS_WRITE) {
		request.seq = call->seq = ++session->seq;
		request.acknowledged = session->acknowledged;
	} else {
		request.consistency = CONSISTENCY_ORDERED;
		request.after_seq = session->seq;
		request.at_least = session->at_least;
		if (call != NULL && (op == OP_GET || op == OP_LIST || op == OP_GET_ACL))
			zk_call_set_large_reads(stream, call, 1);
	}
	zk_native_send(stream, request);
}

/* An empty transaction of reads needs no permission. */
void
zk_native_sync(struct zk_stream *stream, struct zk_call *call, zk_continuation *on_response)
{
	struct request request = {
		.xid = call->id,
		.op = OP_READ_TXN,
		.consistency = CONSISTENCY_LINEARIZABLE,
	};

	zk_native_transaction(zk_native_body(stream), 0);
	call->on_response = on_response;
	zk_native_send(stream, request);
}

void
zk_native_transaction(struct buffer *body, uint32_t count)
{
	pack_array(body, 2);
	pack_array(body, 0);
	pack_array(body, count);
}

void
zk_native_step(struct buffer *body, const struct operation *operation,
               const struct condition *condition)
{
	pack_array(body, 2);
	pack_u64(body, operation->op);
	operation_encode(body, operation, condition);
}

/* ---- responses ---- */

struct cursor
zk_native_result(const struct response *response)
{
	struct cursor cursor;

	cursor_init(&cursor, response->result);
	cursor_array(&cursor);
	return cursor;
}

int
zk_native_error(int error)
{
	switch (error) {
	case SYNOD_OK: return ZK_OK;
	case SYNOD_NOT_FOUND:
	case SYNOD_NO_PARENT: return ZK_NO_NODE;
	case SYNOD_EXISTS: return ZK_NODE_EXISTS;
	case SYNOD_NOT_EMPTY: return ZK_NOT_EMPTY;
	case SYNOD_CONFLICT: return ZK_BAD_VERSION;
	case SYNOD_NO_CHILDREN: return ZK_NO_CHILDREN_FOR_EPHEMERALS;
	case SYNOD_DENIED:
	case SYNOD_RESERVED: return ZK_NO_AUTH;
	case SYNOD_BAD_ACL: return ZK_INVALID_ACL;
	case SYNOD_QUOTA: return ZK_QUOTA_EXCEEDED;
	case SYNOD_LIMIT: /* older clients do not know the code for quotas */
	case SYNOD_NO_SPACE: return ZK_SYSTEM_ERROR;
	case SYNOD_BAD_PATH:
	case SYNOD_BAD_ARGUMENT:
	case SYNOD_TOO_LARGE: return ZK_BAD_ARGUMENTS;
	default: return ZK_CONNECTION_LOSS;
	}
}

static enum zookeeper_close_cause
cause_of(int error)
{
	switch (error) {
	case SYNOD_SESSION_ENDED:
	case SYNOD_NO_LEASE: return ZOOKEEPER_CLOSE_SESSION_ENDED;
	case SYNOD_SESSION_MOVED: return ZOOKEEPER_CLOSE_SESSION_MOVED;
	case SYNOD_DENIED:
	case SYNOD_UNTRUSTED:
	case SYNOD_WRONG_LOGIN: return ZOOKEEPER_CLOSE_AUTH_FAILED;
	case SYNOD_BUSY:
	case SYNOD_LIMIT:
	case SYNOD_TOO_LARGE: return ZOOKEEPER_CLOSE_LIMIT;
	case SYNOD_TIMEOUT:
	case SYNOD_BAD_MESSAGE: return ZOOKEEPER_CLOSE_BAD_INPUT;
	default: return ZOOKEEPER_CLOSE_UNAVAILABLE;
	}
}

/* Return the member's explanation of an error, or else the error's own text. */
static const char *
explain(const struct response *response, char text[TEXT_SIZE])
{
	struct cursor cursor;
	struct slice words;

	cursor_init(&cursor, response->result);
	words = cursor_string(&cursor);
	if (cursor.failed) { /* a transaction has it in its fourth field */
		cursor = zk_native_result(response);
		cursor_skip(&cursor, 3);
		words = cursor_string(&cursor);
	}
	if (words.size == 0)
		return error_text(response->error);
	words.size = words.size < TEXT_SIZE ? words.size : TEXT_SIZE - 1;
	memcpy(text, words.bytes, words.size);
	text[words.size] = '\0';
	return text;
}

/* An error without a code of ZooKeeper closes the connection.  So does any error of setWatches:
 * clients ignore the response, and would wait for ever for a watch that was refused.  So does too
 * large a result of multiRead: only then does Pulsar repeat the reads one by one. */
static bool
ends_connection(const struct zk_call *call, int error)
{
	if (error == SYNOD_OK)
		return false;
	if (call == NULL || (call->opcode == ZK_OP_MULTI_READ && error == SYNOD_TOO_LARGE))
		return true;
	switch (call->opcode) {
	case ZK_OP_CREATE_SESSION:
		return error != SYNOD_SESSION_ENDED && error != SYNOD_WRONG_SECRET;
	case ZK_OP_CLOSE_SESSION: return error != SYNOD_SESSION_ENDED;
	case ZK_OP_SASL: return error != SYNOD_DENIED; /* a refused client gives up for good */
	case ZK_OP_SET_WATCHES:
	case ZK_OP_SET_WATCHES2: return true;
	default: return zk_native_error(error) == ZK_CONNECTION_LOSS;
	}
}

/* These errors are not part of normal use, and their code does not tell the cause. */
void
zk_native_log_error(struct zk_stream *stream, const struct zk_call *call,
                    const struct response *response)
{
	int code = zk_native_error(response->error);
	char text[TEXT_SIZE];

	if (code == ZK_QUOTA_EXCEEDED || code == ZK_SYSTEM_ERROR || code == ZK_BAD_ARGUMENTS ||
	    code == ZK_NO_AUTH)
		zk_report_refusal(stream, call, explain(response, text));
}

static void
on_response(struct zk_stream *stream, struct slice body)
{
	struct response response;
	struct zk_call *call;
	char text[TEXT_SIZE];

	CHECK(response_decode(body, &response) == SYNOD_OK);
	call = zk_call_find(stream, response.xid);
	if (call != NULL && zk_resend_on_response(stream, call, &response))
		return;
	if (ends_connection(call, response.error)) {
		zk_stream_fail(stream, cause_of(response.error), "%s", explain(&response, text));
		return;
	}
	if (response.revision > stream->session.at_least)
		stream->session.at_least = response.revision;
	if (response.xid == ZK_NO_CALL)
		zk_root_on_census(stream, &response);
	if (call == NULL)
		return;
	zk_native_log_error(stream, call, &response);
	zk_call_note_response(stream, call, response.revision, body.size);
	call->on_response(stream, call, &response);
}

/* The member logs its own refusals. */
static void
on_refused(struct zk_stream *stream, const struct frame *frame)
{
	char text[TEXT_SIZE];

	zk_report_close(stream, cause_of(connection_refusal(frame, text, sizeof text)), NULL);
	stream->phase = ZK_PHASE_ENDED;
}

void
zk_native_take(struct zk_stream *stream, struct slice frames)
{
	while (frames.size > 0 && stream->phase != ZK_PHASE_ENDED) {
		struct frame frame;
		size_t used;

		CHECK(frame_parse(frames, STREAM_OUTPUT_MAX, &frame, &used) == SYNOD_OK);
		switch (frame.type) {
		case FRAME_RESPONSE: on_response(stream, frame.body); break;
		case FRAME_EVENT: zk_watches_on_event(stream, frame.body); break;
		case FRAME_HELLO: zk_session_on_hello(stream); break;
		case FRAME_ALIVE: zk_session_on_alive(stream, frame.body); break;
		case FRAME_ENDED: zk_session_on_ended(stream); break;
		case FRAME_REFUSED: on_refused(stream, &frame); break;
		default: break;
		}
		frames.bytes += used;
		frames.size -= used;
	}
	zk_session_send_close(stream);
}
