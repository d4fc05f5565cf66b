/*
 * A ZooKeeper session is a native session, and its password is the session's secret.
 *
 * Only a keepalive renews a native session, whereas every packet renews one of ZooKeeper.  So a
 * keepalive follows every packet, at once or within a fraction of the timeout.
 */
#include "server/zookeeper/session.h"

#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "server/zookeeper/operations.h"
#include "server/zookeeper/queue.h"
#include "server/zookeeper/resend.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/net/budget.h"

#define RENEWALS_PER_TIMEOUT 8
#define RENEWAL_MAX_MS       1000

/* A client gives each address a share of its timeout.  A resume that is resent after the client has
 * moved on would close its new connection. */
#define HANDSHAKES_PER_TIMEOUT 8

/* A connection closes this fraction of the timeout before its session can expire. */
#define MARGIN_DIVISOR 16

struct connect_request {
	int64_t last_zxid;
	int32_t timeout_ms;
	uint64_t session;
	struct slice password;
	bool has_read_only; /* older clients end before this field */
};

/* ---- the handshake ---- */

static bool
read_connect_request(struct slice packet, struct connect_request *request)
{
	struct jute_reader reader = jute_reader_of(packet);

	jute_read_int(&reader); /* the protocol version, which ZooKeeper ignores too */
	request->last_zxid = jute_read_long(&reader);
	request->timeout_ms = jute_read_int(&reader);
	request->session = (uint64_t)jute_read_long(&reader);
	request->password = jute_read_bytes(&reader);
	request->has_read_only = jute_rest(&reader).size > 0;
	return !reader.failed;
}

static struct connect_request
saved_request(const struct zk_call *call)
{
	struct connect_request request;

	read_connect_request(buffer_slice(&call->saved), &request);
	return request;
}

static void
send_hello(struct zk_stream *stream)
{
	size_t begin = frame_begin(&stream->frames, FRAME_HELLO);

	hello_encode(&stream->frames, &(struct hello){.version_min = PROTOCOL_VERSION_MIN,
	                                              .version_max = PROTOCOL_VERSION_MAX,
	                                              .role = HELLO_CLIENT,
	                                              .name = slice_of(""),
	                                              .software = slice_of("zookeeper")});
	frame_end(&stream->frames, begin);
}

void
zk_session_on_command(struct zk_stream *stream, struct slice word)
{
	memcpy(stream->command, word.bytes, ZOOKEEPER_COMMAND_SIZE);
	stream->phase = ZK_PHASE_COMMAND;
	send_hello(stream);
}

void
zk_session_on_connect(struct zk_stream *stream, struct slice packet)
{
	struct connect_request request;
	struct zk_call *call;

	if (!read_connect_request(packet, &request)) {
		zk_stream_fail(stream, ZOOKEEPER_CLOSE_BAD_INPUT,
		               "the first packet is not a connect request");
		return;
	}
	stream->phase = ZK_PHASE_SESSION;
	call = zk_call_new(stream, 0, ZK_OP_CREATE_SESSION, packet.size);
	buffer_append(&call->saved, packet.bytes, packet.size);
	CHECK(!call->saved.failed);
	zk_call_set_barrier(stream, call);
	send_hello(stream);
}

/* Without a session all fields are zero, which tells the client that its session has expired. */
static void
answer_connect(struct zk_stream *stream, const struct zk_call *call)
{
	const struct zk_session *session = &stream->session;
	struct buffer *out = &stream->output;
	size_t begin = jute_packet_begin(out);

	jute_write_int(out, 0);
	jute_write_int(out, (int32_t)session->timeout_ms);
	jute_write_long(out, (int64_t)session->id);
	jute_write_bytes(out, (struct slice){session->password, ZK_PASSWORD_SIZE});
	if (saved_request(call).has_read_only)
		jute_write_bool(out, false);
	jute_packet_end(out, begin);
	zk_call_end_first(stream);
}

static void
refuse_session(struct zk_stream *stream, const struct zk_call *call)
{
	uint64_t id = saved_request(call).session;

	memset(stream->session.password, 0, ZK_PASSWORD_SIZE);
	answer_connect(stream, call);
	zk_stream_fail(stream, ZOOKEEPER_CLOSE_SESSION_ENDED,
	               "session %" PRIu64 " has ended, or the password is wrong", id);
}

static void
on_session(struct zk_stream *stream, struct zk_call *call, const struct response *response)
{
	struct zk_session *session = &stream->session;
	struct cursor result;

	if (response->error != SYNOD_OK) {
		refuse_session(stream, call);
		return;
	}
	result = zk_native_result(response);
	session->id = cursor_u64(&result);
	session->timeout_ms = (unsigned)cursor_u64(&result);
	session->resend_max_ms = session->timeout_ms / 2;
	session->seq = session->acknowledged = cursor_u64(&result);
	session->zxid = session->at_least;
	session->renewed_ms = stream->now_ms;
	session->confirmed_ms = call->started_ms;
	answer_connect(stream, call);
}

static unsigned
granted_timeout_ms(const struct zookeeper_filter_options *options, const struct zk_call *call)
{
	unsigned least = options->timeout_min_ms, most = options->timeout_max_ms;
	int64_t value = saved_request(call).timeout_ms;

	return value < least ? least : value > most ? most : (unsigned)value;
}

static void
open_session(struct zk_stream *stream, struct zk_call *call)
{
	const struct zookeeper_filter_options *options = zk_filter_options(stream->filter);
	struct connect_request request = saved_request(call);
	uint8_t *password = stream->session.password;
	struct operation operation = {
		.op = request.session == 0 ? OP_SESSION_OPEN : OP_SESSION_RESUME,
		.owner = request.session,
		.timeout_ms = granted_timeout_ms(options, call),
		.secret = {password, ZK_PASSWORD_SIZE},
	};

	if (request.session == 0) {
		options->clock->ops->random(options->clock, password, ZK_PASSWORD_SIZE);
	} else if (request.password.size == ZK_PASSWORD_SIZE) {
		memcpy(password, request.password.bytes, ZK_PASSWORD_SIZE);
	} else {
		refuse_session(stream, call);
		return;
	}
	request_body_encode(zk_native_body(stream), &operation);
	call->on_response = on_session;
	zk_native_send(stream, (struct request){.xid = call->id, .op = operation.op});
}

static void
on_newest_revision(struct zk_stream *stream, struct zk_call *call, const struct response *response)
{
	uint64_t seen = (uint64_t)saved_request(call).last_zxid;

	if (seen <= response->revision) {
		open_session(stream, call);
		return;
	}
	zk_stream_fail(stream, ZOOKEEPER_CLOSE_CLIENT_AHEAD,
	               "the client has seen zxid 0x%" PRIx64 ", but this ensemble is at 0x%" PRIx64
	               "; restart a client that comes from another ensemble",
	               seen, response->revision);
}

/* A client may be ahead only because this member lags, so the ensemble is asked before it is
 * refused.  Its reads then wait until the member has caught up. */
void
zk_session_on_hello(struct zk_stream *stream)
{
	const struct zookeeper_filter_options *options = zk_filter_options(stream->filter);
	struct zk_call *call = zk_call_find(stream, stream->queue.first);
	uint64_t revision = 0;
	const char *refusal;
	int64_t seen;

	stream->is_command_due = stream->phase == ZK_PHASE_COMMAND;
	if (call == NULL || call->opcode != ZK_OP_CREATE_SESSION)
		return;
	refusal = options->admit(options->owner, &revision);
	if (refusal != NULL) {
		zk_stream_fail(stream, ZOOKEEPER_CLOSE_UNAVAILABLE, "%s", refusal);
		return;
	}
	stream->session.resend_max_ms = granted_timeout_ms(options, call) / HANDSHAKES_PER_TIMEOUT;
	seen = saved_request(call).last_zxid;
	stream->session.at_least = seen > 0 ? (uint64_t)seen : 0;
	if (stream->session.at_least > revision)
		zk_native_sync(stream, call, on_newest_revision);
	else
		open_session(stream, call);
}

/* ---- keepalives ---- */

/* An answer proves a renewal only as of the time its keepalive was sent.  A round measures the
 * latest keepalive, and ends after as many answers as are now awaited, in any order. */
static void
begin_round(struct zk_session *session)
{
	session->round_ms = session->renewed_ms;
	session->round_left = session->unconfirmed;
}

/* NUMBER is the id of a ping's call, or ZK_NO_CALL. */
static void
send_keepalive(struct zk_stream *stream, uint64_t number)
{
	struct zk_session *session = &stream->session;
	size_t begin = frame_begin(&stream->frames, FRAME_KEEPALIVE);

	pack_array(&stream->frames, 1);
	pack_u64(&stream->frames, number);
	frame_end(&stream->frames, begin);
	session->renewed_ms = stream->now_ms;
	session->needs_renewal = false;
	if (session->unconfirmed++ == 0) {
		session->unconfirmed_ms = stream->now_ms;
		begin_round(session);
	}
}

static uint64_t
renewal_due_ms(const struct zk_session *session)
{
	unsigned interval_ms = session->timeout_ms / RENEWALS_PER_TIMEOUT;

	if (!session->needs_renewal || session->is_closing)
		return ZK_NEVER;
	return session->renewed_ms + (interval_ms < RENEWAL_MAX_MS ? interval_ms : RENEWAL_MAX_MS);
}

/* A member without a leader still serves reads.  Their responses must stop before the session can
 * expire elsewhere, or a busy client would believe that it still holds its locks. */
static uint64_t
confirmation_due_ms(const struct zk_session *session)
{
	unsigned timeout_ms = session->timeout_ms;

	if (session->unconfirmed == 0)
		return ZK_NEVER;
	return MIN(session->unconfirmed_ms + timeout_ms / 2,
	           session->confirmed_ms + timeout_ms - timeout_ms / MARGIN_DIVISOR);
}

/* A client that was paused has no keepalive in flight, so the deadline above does not cover it. */
bool
zk_session_close_if_stale(struct zk_stream *stream)
{
	if (stream->now_ms < stream->session.confirmed_ms + stream->session.timeout_ms)
		return false;
	zk_stream_fail(stream, ZOOKEEPER_CLOSE_UNAVAILABLE,
	               "the session was not renewed within its timeout, and may have expired");
	return true;
}

void
zk_session_touch(struct zk_stream *stream)
{
	stream->session.needs_renewal = true;
	if (stream->now_ms >= renewal_due_ms(&stream->session))
		send_keepalive(stream, ZK_NO_CALL);
}

uint64_t
zk_session_due_ms(const struct zk_stream *stream)
{
	uint64_t renewal_ms = renewal_due_ms(&stream->session);
	uint64_t confirmation_ms = confirmation_due_ms(&stream->session);
	uint64_t keepalive_ms = renewal_ms < confirmation_ms ? renewal_ms : confirmation_ms;
	uint64_t resend_ms = zk_resend_due_ms(stream);

	return keepalive_ms < resend_ms ? keepalive_ms : resend_ms;
}

void
zk_session_on_timer(struct zk_stream *stream)
{
	if (stream->now_ms >= confirmation_due_ms(&stream->session))
		zk_stream_fail(stream, ZOOKEEPER_CLOSE_UNAVAILABLE,
		               "no leader has renewed the session for half of its timeout or more");
	else if (stream->now_ms >= renewal_due_ms(&stream->session))
		send_keepalive(stream, ZK_NO_CALL);
	zk_resend_on_timer(stream);
}

void
zk_ping(struct zk_stream *stream, struct zk_call *call, struct jute_reader *reader)
{
	(void)reader;
	call->xid = ZK_XID_PING;
	send_keepalive(stream, call->id);
}

/* [number, error, timeout_ms] */
void
zk_session_on_alive(struct zk_stream *stream, struct slice body)
{
	struct zk_session *session = &stream->session;
	struct cursor cursor;
	struct zk_call *call;

	cursor_init(&cursor, body);
	cursor_array(&cursor);
	call = zk_call_find(stream, cursor_u64(&cursor));
	if (session->unconfirmed > 0)
		session->unconfirmed--;
	if (session->round_left > 0 && --session->round_left == 0) {
		session->confirmed_ms = session->round_ms;
		begin_round(session);
	}
	session->unconfirmed_ms = stream->now_ms;
	if (cursor_u64(&cursor) != SYNOD_OK)
		zk_session_on_ended(stream);
	if (stream->phase == ZK_PHASE_ENDED)
		return;
	if (call != NULL && call->opcode == ZK_OP_PING)
		zk_respond_to_ping(stream, call);
	else if (!session->is_closing &&
	         (stream->is_uploading || (stream->is_blocked && budget_has_waited(stream->inner))))
		zk_write_ping_response(
			stream); /* a ping may be behind a large packet or a pipeline */
	stream->is_uploading = false;
}

/* ---- the end ---- */

/* The client learns of the expiry when it connects again. */
void
zk_session_on_ended(struct zk_stream *stream)
{
	if (!stream->session.is_closing)
		zk_stream_fail(stream, ZOOKEEPER_CLOSE_SESSION_ENDED,
		               "the session has expired or was revoked");
}

static void
on_closed(struct zk_stream *stream, struct zk_call *call, const struct response *response)
{
	(void)response;
	call->is_last = true;
	zk_respond(stream, call, ZK_OK);
}

/* The stored responses end with the session, and a resent write would need its own. */
void
zk_session_send_close(struct zk_stream *stream)
{
	struct zk_session *session = &stream->session;
	struct zk_call *call = zk_call_find(stream, session->delayed_close);

	if (call == NULL ||
	    (session->seq != session->acknowledged && stream->phase != ZK_PHASE_ENDED))
		return;
	session->delayed_close = ZK_NO_CALL;
	pack_array(zk_native_body(stream), 0);
	zk_native_ordered(stream, call, OP_SESSION_CLOSE, on_closed);
}

void
zk_close_session(struct zk_stream *stream, struct zk_call *call, struct jute_reader *reader)
{
	(void)reader;
	stream->session.is_closing = true;
	stream->session.delayed_close = call->id;
	zk_session_send_close(stream);
}
