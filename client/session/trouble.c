/*
 * What keeps a handle from its ensemble, in one line for people.
 *
 * The actor notes it, because only the actor may look at the uplink and the backlogs; any
 * thread reads the note.
 */
#include <stdio.h>

#include "client/session/session.h"
#include "shared/base/error.h"

#define STARVED_AFTER_US 100000 /* the timer for a deadline may be slightly late */

void
trouble_init(struct session *session)
{
	pthread_mutex_init(&session->trouble.lock, NULL);
}

void
trouble_fini(struct session *session)
{
	pthread_mutex_destroy(&session->trouble.lock);
}

void
session_note_trouble(struct session *session, int error, const char *text)
{
	pthread_mutex_lock(&session->trouble.lock);
	session->trouble.error = error;
	snprintf(session->trouble.text, sizeof session->trouble.text, "%s", text);
	pthread_mutex_unlock(&session->trouble.lock);
}

/* The actor runs at the session's deadline, unless the application keeps it from running. */
static bool
is_starved(struct session *session)
{
	uint64_t deadline_us = atomic_load(&session->public_deadline_us);

	return atomic_load(&session->public_now_us) < deadline_us &&
	       deadline_us + STARVED_AFTER_US <= clock_now_us(session->options.clock);
}

int
session_trouble(struct session *session, char *text, size_t size)
{
	int error;

	if (is_starved(session)) {
		snprintf(text, size, "%s",
		         "keepalives have stopped, because a callback is blocking or "
		         "synod_dispatch() is not being called");
		return SYNOD_TIMEOUT;
	}
	pthread_mutex_lock(&session->trouble.lock);
	error = session->trouble.error;
	if (size > 0)
		snprintf(text, size, "%s", session->trouble.text);
	pthread_mutex_unlock(&session->trouble.lock);
	return error;
}

/* ---- the member answers ---- */

/* A member whose disk is full has its database closed, but for moments.  Reads are told to come
 * again; why, it says to whoever asks for the other members. */
int
trouble_meaning(const struct session *session, int error)
{
	if (error == SYNOD_BUSY || error == SYNOD_NO_SPACE)
		return error;
	return error == SYNOD_RETRY && session->lacks_room ? SYNOD_NO_SPACE : SYNOD_NO_QUORUM;
}

void
trouble_describe(const struct session *session, int meaning, char *text, size_t size)
{
	bool is_closed = meaning == SYNOD_NO_SPACE && session->lacks_room;

	snprintf(text, size, "%s: %s",
	         endpoints_at(session->uplink.endpoints, session->uplink.index),
	         is_closed ? "the member's disk is full, and it temporarily cannot read its data"
	                   : error_text(meaning));
}

static bool
is_long_ago(const struct session *session, uint64_t since_us)
{
	return session->now_us - since_us >= TROUBLE_AFTER_MS * UINT64_C(1000);
}

static uint64_t
waiting_since_us(const struct session *session)
{
	return uplink_unblocked_us(&session->uplink, session->progress_us);
}

/* Why the member does not do what it is asked. */
static int
error_of_member(const struct session *session)
{
	for (unsigned i = 0; i < BACKLOG_COUNT; i++) {
		const struct backlog *backlog = &session->backlogs[i];

		if (backlog->trouble_since_us != 0 &&
		    is_long_ago(session, backlog->trouble_since_us))
			return backlog->trouble_error;
	}
	if (session->uplink.away_ms >= TROUBLE_AFTER_MS)
		return SYNOD_RETRY;
	if (session->awaited.count > 0 && is_long_ago(session, waiting_since_us(session)))
		return SYNOD_TIMEOUT;
	return SYNOD_OK;
}

static void
look_at_member(struct session *session)
{
	char text[UPLINK_TEXT_MAX];
	int error = error_of_member(session);

	if (error == SYNOD_OK) {
		if (session->trouble.error != SYNOD_OK)
			session_note_trouble(session, SYNOD_OK, "");
		return;
	}
	if (error == SYNOD_RETRY)
		error = trouble_meaning(session, error);
	trouble_describe(session, error, text, sizeof text);
	session_note_trouble(session, error, text);
}

/* ---- the whole ---- */

void
trouble_look(struct session *session)
{
	const struct uplink *uplink = &session->uplink;
	char text[UPLINK_TEXT_MAX];

	if (uplink->state == UPLINK_UP) {
		for (unsigned i = 0; i < BACKLOG_COUNT; i++)
			backlog_expire_refusals(&session->backlogs[i], session->now_us);
		look_at_member(session);
		return;
	}
	uplink_describe(uplink, text, sizeof text);
	if (text[0] == '\0' || life_is_moving(session))
		return;
	if (!session->log.has_absence && is_long_ago(session, session->absent_since_us)) {
		session->log.has_absence = true;
		session_log(session, SYNOD_LOG_WARNING, "no member is responding: %s", text);
	}
	/* Gateways take BUSY to mean that their watches are still connected. */
	bool is_refused = uplink_is_rejected(uplink) ||
	                  (uplink->error == SYNOD_BUSY && !session->options.is_shared);

	session_note_trouble(session, is_refused ? uplink->error : SYNOD_TIMEOUT, text);
}

/* What is awaited may turn into trouble without anything happening. */
uint64_t
trouble_next_us(const struct session *session)
{
	uint64_t due_us = waiting_since_us(session) + TROUBLE_AFTER_MS * UINT64_C(1000);

	if (session->uplink.state != UPLINK_UP || session->awaited.count == 0 ||
	    due_us <= session->now_us)
		return UINT64_MAX;
	return due_us;
}
