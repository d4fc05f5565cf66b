/*
 * What a session tells the application of itself: its states, with the member and the reason, and
 * lines for a log.
 *
 * Both are callbacks like any other: in the actor, one at a time, without a lock.  Lines are
 * written where something changes, not where something is done; and whatever goes wrong, there are
 * no more than LINES_MAX in a second.
 */
#include <stdarg.h>
#include <stdio.h>

#include "client/session/session.h"

#define LINES_MAX     50
#define LINE_SIZE_MAX 768

/* ---- the log ---- */

static void
write_line(struct session *session, enum synod_log_level level, const char *text)
{
	session_enter_callback();
	session->options.on_log(session->options.state_context, level, text);
	session_leave_callback();
}

/* Is there room for a line in this second?  When a new one begins, tell what the last one had not.
 */
static bool
has_room(struct session *session)
{
	char text[64];

	if (session->now_us - session->log.since_us >= 1000000) {
		unsigned left_out = session->log.left_out;

		session->log.since_us = session->now_us;
		session->log.lines = 0;
		session->log.left_out = 0;
		if (left_out > 0) {
			snprintf(text, sizeof text, "%u log line%s dropped", left_out,
			         left_out == 1 ? "" : "s");
			write_line(session, SYNOD_LOG_WARNING, text);
		}
	}
	if (session->log.lines < LINES_MAX) {
		session->log.lines++;
		return true;
	}
	session->log.left_out++;
	return false;
}

void
session_log(struct session *session, enum synod_log_level level, const char *format, ...)
{
	char text[LINE_SIZE_MAX];
	va_list arguments;

	if (session->options.on_log == NULL || level > session->options.log_level ||
	    !has_room(session))
		return;
	va_start(arguments, format);
	vsnprintf(text, sizeof text, format, arguments);
	va_end(arguments);
	write_line(session, level, text);
}

/* ---- states ---- */

/* Why a session is suspended or has expired; the member's own words if it was lost. */
static void
explain(struct session *session, struct synod_state_info *info, char *why, size_t size)
{
	const struct uplink *uplink = &session->uplink;

	if (info->state == SYNOD_EXPIRED) {
		info->error = session->has_moved ? SYNOD_WRONG_CLUSTER : SYNOD_SESSION_ENDED;
		snprintf(why, size, "%s",
		         session->has_moved ? "the ensemble was recreated"
		                            : "the ensemble has ended the session");
	} else if (session->ending_us != 0) {
		info->error = SYNOD_SESSION_ENDED;
		snprintf(why, size,
		         "the ensemble has ended the session; its last writes are still waiting "
		         "for responses");
	} else if (info->state == SYNOD_SUSPENDED && uplink->state == UPLINK_UP) {
		info->error = SYNOD_TIMEOUT;
		snprintf(why, size, "the session is not confirmed");
	} else if (info->state == SYNOD_SUSPENDED) {
		info->error = uplink->error;
		if (info->member != NULL)
			snprintf(why, size, "%s", uplink_problem(uplink, session->member_index));
		else
			uplink_describe(uplink, why, size);
	}
}

static void
tell_info(struct session *session, enum synod_state state, unsigned remaining_ms)
{
	char why[UPLINK_TEXT_MAX] = "";
	struct synod_state_info info = {
		.state = state,
		.remaining_ms = remaining_ms,
		.member = session->has_had_member
	                          ? endpoints_at(session->options.endpoints, session->member_index)
	                          : NULL,
		.why = why,
		.session = session->id,
	};

	explain(session, &info, why, sizeof why);
	session_enter_callback();
	session->options.on_state_info(session->options.state_context, &info);
	session_leave_callback();
}

void
session_tell_state(struct session *session, enum synod_state state, unsigned remaining_ms)
{
	if (session->options.on_state != NULL) {
		session_enter_callback();
		session->options.on_state(session->options.state_context, state, remaining_ms);
		session_leave_callback();
	}
	if (session->options.on_state_info != NULL)
		tell_info(session, state, remaining_ms);
}
