/* Decides which refused requests are resent, when, and for how long. */
#include "server/zookeeper/resend.h"

#include "server/zookeeper/queue.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

/* The pause between two attempts is this fraction of the time that the call has waited. */
#define PAUSE_DIVISOR 8
#define PAUSE_MAX_MS  250

void
zk_resend_keep(struct zk_stream *stream, const struct request *request)
{
	struct zk_call *call = zk_call_find(stream, request->xid);

	if (call == NULL)
		return;
	call->sent.op = request->op;
	call->sent.consistency = request->consistency;
	call->sent.at_least = request->at_least;
	if (request->consistency == CONSISTENCY_ORDERED)
		return;
	call->sent.body.size = 0;
	buffer_append(&call->sent.body, request->body.bytes, request->body.size);
	CHECK(!call->sent.body.failed);
}

static void
resend(struct zk_stream *stream, struct zk_call *call)
{
	call->sent.refusal = SYNOD_OK;
	zk_native_frame(stream, &(struct request){.xid = call->id,
	                                          .op = call->sent.op,
	                                          .seq = call->seq,
	                                          .acknowledged = stream->session.acknowledged,
	                                          .consistency = call->sent.consistency,
	                                          .at_least = call->sent.at_least,
	                                          .body = buffer_slice(&call->sent.body)});
}

static void
resend_all(struct zk_stream *stream)
{
	for (uint64_t id = stream->queue.first; id < stream->queue.next; id++) {
		struct zk_call *call = zk_call_find(stream, id);

		if (call == NULL || call->sent.refusal == SYNOD_OK)
			continue;
		resend(stream, call);
	}
}

static bool
is_temporary(const struct zk_call *call, const struct response *response)
{
	switch (response->error) {
	case SYNOD_RETRY:
	case SYNOD_BUSY:
	case SYNOD_OUT_OF_ORDER: return true;
	/* Without a revision the refusal is not from the log: the number is still unused, or an
	 * earlier copy has been executed. */
	case SYNOD_NO_SPACE: return call->seq != 0 && response->revision == 0;
	default: return false;
	}
}

/* A call that is queued behind others starts to wait when they have been answered. */
static uint64_t
waiting_since_ms(const struct zk_stream *stream, const struct zk_call *call)
{
	return call->started_ms > stream->last_response_ms ? call->started_ms
	                                                   : stream->last_response_ms;
}

bool
zk_resend_on_response(struct zk_stream *stream, struct zk_call *call,
                      const struct response *response)
{
	uint64_t pause_ms;

	if (!is_temporary(call, response) || call->sent.consistency == CONSISTENCY_ORDERED) {
		if (call->sent.is_trial)
			resend_all(stream);
		call->sent.is_trial = false;
		return false;
	}
	pause_ms = (stream->now_ms - waiting_since_ms(stream, call)) / PAUSE_DIVISOR;
	call->sent.due_ms = stream->now_ms + (pause_ms < PAUSE_MAX_MS ? pause_ms : PAUSE_MAX_MS);
	call->sent.refusal = response->error;
	stream->queue.refused_count += !call->sent.was_refused;
	call->sent.was_refused = true;
	return true;
}

static uint64_t
deadline_ms(const struct zk_stream *stream, const struct zk_call *call)
{
	return waiting_since_ms(stream, call) + stream->session.resend_max_ms;
}

uint64_t
zk_resend_due_ms(const struct zk_stream *stream)
{
	const struct zk_call *call;

	if (stream->queue.refused_count == 0)
		return ZK_NEVER;
	call = zk_queue_first(&stream->queue);
	if (call->sent.refusal != SYNOD_OK && call->sent.due_ms < deadline_ms(stream, call))
		return call->sent.due_ms;
	return deadline_ms(stream, call);
}

void
zk_resend_on_timer(struct zk_stream *stream)
{
	struct zk_call *call;

	if (stream->phase == ZK_PHASE_ENDED || stream->now_ms < zk_resend_due_ms(stream))
		return;
	call = zk_queue_first(&stream->queue);
	if (stream->now_ms < deadline_ms(stream, call)) {
		call->sent.is_trial = true;
		resend(stream, call);
		return;
	}
	zk_stream_fail(
		stream, ZOOKEEPER_CLOSE_UNAVAILABLE, "%s a request for %u ms: %s",
		call->sent.refusal == SYNOD_BUSY ? "overload has delayed"
						 : "no leader has accepted",
		stream->session.resend_max_ms,
		error_text(call->sent.refusal != SYNOD_OK ? call->sent.refusal : SYNOD_TIMEOUT));
}
