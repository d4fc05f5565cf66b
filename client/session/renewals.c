/* Sends single lease renewals in batches, and completes their calls. */
#include "client/session/renewals.h"

#include "client/session/session.h"
#include "shared/base/error.h"

#define FIRST_NUMBER (UINT64_C(1) << 62) /* above every number of the session's keepalives */
#define RESEND_US    500000

void
renewals_init(struct renewals *renewals)
{
	*renewals = (struct renewals){.number = FIRST_NUMBER, .deadline_us = UINT64_MAX};
	TAILQ_INIT(&renewals->queue);
	TAILQ_INIT(&renewals->sent);
}

void
renewals_take(struct session *session, struct call *call)
{
	struct renewals *renewals = &session->renewals;

	call->deadline_us = session->now_us + call->timeout_ms * UINT64_C(1000);
	if (call->deadline_us < renewals->deadline_us)
		renewals->deadline_us = call->deadline_us;
	TAILQ_INSERT_TAIL(&renewals->queue, call, link);
}

static void
finish(struct session *session, struct call_list *list, struct call *call, int error,
       const char *message)
{
	TAILQ_REMOVE(list, call, link);
	outcomes_tell_error(session, call, error, message);
	call_free(session->options.pool, call);
}

/* Give up the batch: a late answer no longer matches its number. */
static void
requeue(struct renewals *renewals)
{
	TAILQ_CONCAT(&renewals->sent, &renewals->queue, link);
	TAILQ_CONCAT(&renewals->queue, &renewals->sent, link);
	renewals->number++;
}

/* ---- sending ---- */

static void
begin_batch(struct session *session)
{
	struct renewals *renewals = &session->renewals;
	struct call *call;

	renewals->number++;
	renewals->first_sent_us = renewals->resend_us = session->now_us;
	for (uint64_t i = 0; i < KEEPALIVE_LEASES_MAX && !TAILQ_EMPTY(&renewals->queue); i++) {
		call = TAILQ_FIRST(&renewals->queue);
		TAILQ_REMOVE(&renewals->queue, call, link);
		TAILQ_INSERT_TAIL(&renewals->sent, call, link);
		call->seq = i;
	}
}

static uint32_t
batch_size(struct renewals *renewals)
{
	return (uint32_t)TAILQ_LAST(&renewals->sent, call_list)->seq + 1;
}

static void
send_batch(struct session *session)
{
	struct renewals *renewals = &session->renewals;
	struct buffer *output = &session->uplink.output;
	size_t begin = frame_begin(output, FRAME_KEEPALIVE);
	const struct call *call;

	pack_array(output, 2);
	pack_u64(output, renewals->number);
	pack_array(output, batch_size(renewals));
	TAILQ_FOREACH(call, &renewals->sent, link)
	{
		buffer_append(output, call->body.bytes, call->body.size);
	}
	frame_end(output, begin);
	renewals->resend_us = session->now_us + RESEND_US;
}

/* A member that leaves keepalives unanswered may be cut off from the leader. */
static bool
should_switch(struct session *session)
{
	return session->now_us >=
	               session->renewals.first_sent_us + 2 * uplink_silence_us(&session->uplink) &&
	       route_can_fail_over(&session->uplink.route);
}

void
renewals_pump(struct session *session)
{
	struct renewals *renewals = &session->renewals;

	if (session->uplink.state != UPLINK_UP)
		return;
	if (TAILQ_EMPTY(&renewals->sent) && !TAILQ_EMPTY(&renewals->queue))
		begin_batch(session);
	if (TAILQ_EMPTY(&renewals->sent) || session->now_us < renewals->resend_us)
		return;
	if (should_switch(session))
		uplink_switch(&session->uplink, SYNOD_NO_QUORUM,
		              "the member is not responding to keepalives", session->now_us);
	else
		send_batch(session);
}

/* ---- outcomes ---- */

static void
succeed(struct session *session, struct call *call, uint64_t ttl_ms)
{
	TAILQ_REMOVE(&session->renewals.sent, call, link);
	if (outcomes_scratch(session) != NULL) {
		outcome_fail(session->scratch, SYNOD_OK, NULL);
		session->scratch->result.ttl_ms = ttl_ms;
	}
	outcomes_tell(session, call, &session->scratch);
	call_free(session->options.pool, call);
}

bool
renewals_on_alive(struct session *session, uint64_t number, struct cursor *ttls)
{
	struct renewals *renewals = &session->renewals;

	if (number < FIRST_NUMBER)
		return false;
	if (number != renewals->number || TAILQ_EMPTY(&renewals->sent) || ttls == NULL ||
	    cursor_array(ttls) != batch_size(renewals))
		return true;
	while (!TAILQ_EMPTY(&renewals->sent)) {
		uint64_t ttl_ms = cursor_u64(ttls);
		struct call *call = TAILQ_FIRST(&renewals->sent);

		if (ttls->failed || ttl_ms == 0)
			finish(session, &renewals->sent, call,
			       ttls->failed ? SYNOD_BAD_MESSAGE : SYNOD_NO_LEASE, NULL);
		else
			succeed(session, call, ttl_ms);
	}
	return true;
}

static bool
is_over(const struct session *session, const struct call *call)
{
	return call->deadline_us <= session->now_us || cancel_is_called(&call->cancel);
}

void
renewals_on_time(struct session *session)
{
	struct renewals *renewals = &session->renewals;
	struct call *call = TAILQ_FIRST(&renewals->sent), *next;

	while (call != NULL && !is_over(session, call))
		call = TAILQ_NEXT(call, link);
	if (call != NULL)
		requeue(renewals);
	renewals->deadline_us = UINT64_MAX;
	for (call = TAILQ_FIRST(&renewals->queue); call != NULL; call = next) {
		next = TAILQ_NEXT(call, link);
		if (is_over(session, call))
			finish(session, &renewals->queue, call,
			       cancel_is_called(&call->cancel) ? SYNOD_CANCELLED : SYNOD_TIMEOUT,
			       NULL);
		else if (call->deadline_us < renewals->deadline_us)
			renewals->deadline_us = call->deadline_us;
	}
	TAILQ_FOREACH(call, &renewals->sent, link)
	{
		if (call->deadline_us < renewals->deadline_us)
			renewals->deadline_us = call->deadline_us;
	}
}

uint64_t
renewals_next_us(const struct session *session)
{
	const struct renewals *renewals = &session->renewals;

	if (!TAILQ_EMPTY(&renewals->sent) && renewals->resend_us < renewals->deadline_us)
		return renewals->resend_us;
	return renewals->deadline_us;
}

void
renewals_on_down(struct session *session)
{
	requeue(&session->renewals);
}

void
renewals_fail(struct session *session, int error, const char *message)
{
	struct renewals *renewals = &session->renewals;

	requeue(renewals);
	while (!TAILQ_EMPTY(&renewals->queue))
		finish(session, &renewals->queue, TAILQ_FIRST(&renewals->queue), error, message);
}
