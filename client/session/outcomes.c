/* Telling what came of calls: to callbacks and threads, the results of writes in their order. */
#include "client/session/session.h"
#include "shared/base/error.h"

struct outcome *
outcomes_scratch(struct session *session)
{
	if (session->scratch == NULL)
		session->scratch = outcome_new();
	if (session->scratch != NULL)
		outcome_clear(session->scratch);
	return session->scratch;
}

static void
deliver(struct session *session, struct call *call, struct outcome **outcome)
{
	static const struct synod_result no_memory = {.error = SYNOD_NO_MEMORY, .failed_index = -1};
	const struct synod_result *result = *outcome != NULL ? &(*outcome)->result : &no_memory;
	struct waiter *waiter = call->waiter;
	struct outcome *kept = NULL;
	struct trace before;

	meter_outcome(&session->meter, result->error);
	call_pool_leave(session->options.pool, call);
	cancel_part(&call->cancel);
	call->waiter = NULL;
	if (waiter != NULL) {
		if (waiter->wants_result) {
			kept = *outcome;
			*outcome = NULL;
		}
		waiter_finish(waiter, result->error, kept);
		return;
	}
	session_enter_callback();
	before = trace_use(call->trace);
	call->done(call->context, result);
	trace_use(before);
	session_leave_callback();
}

void
outcomes_tell(struct session *session, struct call *call, struct outcome **outcome)
{
	int error = *outcome != NULL ? (*outcome)->result.error : SYNOD_NO_MEMORY;
	struct one_shot *watch = call->one_shot != NULL ? one_shots_take(call, error) : NULL;

	deliver(session, call, outcome);
	if (watch != NULL)
		one_shots_on_delivered(watch);
}

void
outcomes_tell_error(struct session *session, struct call *call, int error, const char *message)
{
	if (outcomes_scratch(session) != NULL)
		outcome_fail(session->scratch, error, message);
	outcomes_tell(session, call, &session->scratch);
}

void
outcomes_tell_late(struct session *session, const struct call *call,
                   const struct response *response)
{
	struct outcome *outcome = outcomes_scratch(session);

	if (outcome == NULL)
		return;
	outcome_decode(outcome, call->take.op, buffer_slice(&call->body), response);
	session_enter_callback();
	call->take.on_late(call->take.late_context, &outcome->result);
	session_leave_callback();
}

/* ---- results that came early ---- */

/* Does a callback in LIST, in the order of numbers, still wait for a write before number SEQ? */
static bool
has_unanswered(const struct call_list *list, uint64_t seq)
{
	const struct call *call;

	TAILQ_FOREACH(call, list, link)
	{
		if (call->seq == 0 || call->seq >= seq)
			return false;
		if (!call->is_abandoned && call->waiter == NULL && !call_is_ordered(call))
			return true;
	}
	return false;
}

static bool
is_early(const struct session *session, const struct call *call)
{
	const struct backlog *backlog = &session->backlogs[BACKLOG_WRITES];

	return has_unanswered(&backlog->sent, call->seq) ||
	       has_unanswered(&backlog->queue, call->seq);
}

bool
outcomes_keep(struct session *session, struct call *call)
{
	struct call *before = TAILQ_LAST(&session->early, call_list);

	if (call->waiter != NULL || session->scratch == NULL || !is_early(session, call))
		return false;
	call->outcome = session->scratch;
	session->scratch = NULL;
	while (before != NULL && before->seq > call->seq)
		before = TAILQ_PREV(before, call_list, link);
	if (before != NULL)
		TAILQ_INSERT_AFTER(&session->early, before, call, link);
	else
		TAILQ_INSERT_HEAD(&session->early, call, link);
	return true;
}

static void
tell_kept(struct session *session, struct call *call)
{
	TAILQ_REMOVE(&session->early, call, link);
	outcomes_tell(session, call, &call->outcome);
	outcome_free(call->outcome);
	call_free(session->options.pool, call);
}

void
outcomes_tell_kept(struct session *session)
{
	struct call *call;

	while ((call = TAILQ_FIRST(&session->early)) != NULL && !is_early(session, call))
		tell_kept(session, call);
}

void
outcomes_on_time(struct session *session)
{
	struct call *next;

	for (struct call *call = TAILQ_FIRST(&session->early); call != NULL; call = next) {
		next = TAILQ_NEXT(call, link);
		if (call->deadline_us <= session->now_us || cancel_is_called(&call->cancel))
			tell_kept(session, call);
		else if (call->deadline_us < session->earliest_deadline_us)
			session->earliest_deadline_us = call->deadline_us;
	}
}
