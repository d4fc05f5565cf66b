/* One question to one member. */
#include "shared/net/question.h"

#include <stdio.h>
#include <string.h>

#include "shared/base/clock.h"
#include "shared/base/error.h"
#include "shared/net/lookup.h"
#include "shared/protocol/handshake.h"
#include "shared/protocol/login.h"

static void dial(struct question *question, struct question_attempt *attempt, uint64_t now_ms);

static void
close_attempt(struct question_attempt *attempt)
{
	struct connection *connection = attempt->connection;

	attempt->connection = NULL;
	if (connection != NULL)
		connection_close(connection);
}

static void
close_others(struct question *question, const struct question_attempt *kept)
{
	for (unsigned i = 0; i < question->attempt_count; i++)
		if (&question->attempts[i] != kept)
			close_attempt(&question->attempts[i]);
}

void
question_settle(struct question *question, int error, const char *text)
{
	struct lookup_state lookup;

	if (question->is_settled)
		return;
	if (error == SYNOD_TIMEOUT && lookup_inspect(question->address, NULL, &lookup) &&
	    lookup.is_pending)
		text = lookup.failure;
	question->is_settled = true;
	question->error = error;
	if (text != NULL)
		snprintf(question->text, sizeof question->text, "%s", text);
	close_others(question, NULL);
}

void
question_send(struct question *question, uint64_t xid, struct slice body)
{
	const struct request request = {.xid = xid, .op = question->op, .body = body};
	struct buffer out = BUFFER_EMPTY;
	size_t begin = frame_begin(&out, FRAME_REQUEST);

	request_encode(&out, &request);
	frame_end(&out, begin);
	if (out.failed) {
		question_settle(question, SYNOD_NO_MEMORY, NULL);
	} else {
		connection_write(question->chosen->connection, buffer_slice(&out));
		connection_flush(question->chosen->connection);
	}
	buffer_fini(&out);
}

static void
choose(struct question *question, struct question_attempt *attempt)
{
	close_others(question, attempt);
	question->chosen = attempt;
	question->target = attempt->target;
	if (question->login.size > 0) {
		question->is_logging_in = true;
		connection_write(attempt->connection, question->login);
		connection_flush(attempt->connection);
	} else {
		question_send(question, 1, question->body);
	}
}

/* Return false if no spare attempt is left. */
static bool
add_attempt(struct question *question, uint64_t now_ms)
{
	if (question->spare_attempts == 0 || question->attempt_count == QUESTION_ATTEMPTS_MAX)
		return false;
	question->spare_attempts--;
	dial(question, &question->attempts[question->attempt_count++], now_ms);
	return true;
}

/* Continue after an attempt that cannot be chosen.  Returns false if no other is left. */
static bool
try_others(struct question *question, uint64_t now_ms)
{
	if (add_attempt(question, now_ms))
		return true;
	if (question->fallback != NULL) {
		choose(question, question->fallback);
		return true;
	}
	for (unsigned i = 0; i < question->attempt_count; i++)
		if (question->attempts[i].connection != NULL)
			return true;
	return false;
}

static void
fail(struct question *question, struct question_attempt *attempt, int error, const char *text)
{
	uint64_t heard_ms = attempt->connection->heard_ms;

	close_attempt(attempt);
	if (attempt == question->fallback)
		question->fallback = NULL;
	/* A dial that times out has tried every address of the name. */
	if (error == SYNOD_TIMEOUT)
		question->spare_attempts = 0;
	if (attempt == question->chosen || !try_others(question, heard_ms))
		question_settle(question, error, text);
}

static void
on_hello(struct question *question, struct question_attempt *attempt, const struct frame *frame)
{
	struct hello hello;
	int error = handshake_read_hello(frame, &hello);

	if (error != SYNOD_OK) {
		fail(question, attempt, error,
		     frame->type == FRAME_HELLO ? error_text(error) : HANDSHAKE_MISSING);
	} else if (question->target.member != 0 && question->target.member != hello.member_id) {
		question->spare_attempts++;
		fail(question, attempt, SYNOD_RETRY, "the address now leads to another member");
	} else {
		attempt->connection->is_up = true;
		attempt->target.member = hello.member_id;
		if (!question->is_probing)
			choose(question, attempt);
	}
}

static void
on_pong(struct question *question, struct question_attempt *attempt, const struct frame *frame)
{
	struct pong pong;

	if (handshake_read_pong(frame, &pong) != SYNOD_OK) {
		fail(question, attempt, SYNOD_BAD_MESSAGE, NULL);
	} else if (pong.away_ms < HANDSHAKE_AWAY_MS) {
		choose(question, attempt);
	} else if (question->fallback == NULL) {
		question->fallback = attempt;
		try_others(question, attempt->connection->heard_ms);
	} else if (attempt != question->fallback) {
		fail(question, attempt, SYNOD_NO_QUORUM, NULL);
	}
}

static void
on_login(struct question *question, const struct frame *frame)
{
	char text[QUESTION_TEXT_MAX];
	int error = login_read(frame, text, sizeof text);

	question->is_logging_in = false;
	if (error == SYNOD_OK)
		question_send(question, 1, question->body);
	else
		question_settle(question, error, text);
}

void
question_error_text(struct slice result, char text[QUESTION_TEXT_MAX])
{
	struct cursor cursor;
	struct slice words;

	cursor_init(&cursor, result);
	words = cursor_string(&cursor);
	if (cursor_finish(&cursor) != SYNOD_OK || words.size >= QUESTION_TEXT_MAX)
		return;
	memcpy(text, words.bytes, words.size);
	text[words.size] = '\0';
}

static void
on_response(struct question *question, const struct frame *frame)
{
	struct response response;

	buffer_append(&question->frame, frame->body.bytes, frame->body.size);
	if (question->frame.failed) {
		question_settle(question, SYNOD_NO_MEMORY, NULL);
		return;
	}
	if (response_decode(buffer_slice(&question->frame), &response) != SYNOD_OK) {
		question_settle(question, SYNOD_BAD_MESSAGE, NULL);
		return;
	}
	question->result = response.result;
	if (response.error != SYNOD_OK)
		question_error_text(response.result, question->text);
	question_settle(question, response.error, NULL);
}

static int
on_frame(struct connection *connection, const struct frame *frame)
{
	struct question *question = connection->owner;
	struct question_attempt *attempt = connection->context;
	char text[QUESTION_TEXT_MAX];
	int error;

	if (attempt->connection != connection)
		return SYNOD_OK;
	if (frame->type == FRAME_REFUSED) {
		error = connection_refusal(frame, text, sizeof text);
		fail(question, attempt, error != SYNOD_OK ? error : SYNOD_BAD_MESSAGE, text);
	} else if (!connection->is_up) {
		on_hello(question, attempt, frame);
	} else if (attempt != question->chosen) {
		if (frame->type == FRAME_PONG)
			on_pong(question, attempt, frame);
	} else if (frame->type == FRAME_RESPONSE && question->is_logging_in) {
		on_login(question, frame);
	} else if (frame->type == FRAME_RESPONSE && question->on_response != NULL) {
		question->on_response(question, frame->body);
	} else if (frame->type == FRAME_RESPONSE) {
		on_response(question, frame);
	}
	return SYNOD_OK;
}

/* Return true if the first lookup of the name used up most of the time of a dial. */
static bool
was_resolving(const struct question *question, const struct connection *connection)
{
	struct lookup_state lookup;

	if (connection->is_up || !lookup_inspect(question->address, NULL, &lookup))
		return false;
	return lookup.is_pending || (question->lacked_addresses && lookup.has_addresses &&
	                             lookup.took_ms >= question->dial_ms / 2);
}

static void
on_closed(struct connection *connection, int error)
{
	struct question *question = connection->owner;
	struct question_attempt *attempt = connection->context;
	char why[QUESTION_TEXT_MAX / 2];

	connection_why(connection, error, why, sizeof why);
	if (attempt->connection == connection && error == SYNOD_TIMEOUT &&
	    was_resolving(question, connection)) {
		question->was_resolving = true;
		dial(question, attempt, clock_now_ms(clock_real()));
	} else if (attempt->connection == connection) {
		fail(question, attempt, error, why);
	}
	connection_release(connection);
	if (--question->open_count == 0)
		question->on_end(question);
}

static void
dial(struct question *question, struct question_attempt *attempt, uint64_t now_ms)
{
	static const struct connection_handler handler = {on_frame, on_closed};
	struct buffer frames = BUFFER_EMPTY;
	struct lookup_state lookup;
	int error = SYNOD_NO_MEMORY;

	lookup_inspect(question->address, NULL, &lookup);
	question->lacked_addresses = !lookup.has_addresses;
	attempt->target.nth = question->target.nth + (unsigned)(attempt - question->attempts);
	buffer_append(&frames, question->hello.bytes, question->hello.size);
	if (question->is_probing)
		handshake_write_ping(&frames, 1);
	if (!frames.failed)
		error = connection_dial_nth(question->transport, question->address,
		                            attempt->target.nth, question->dial_ms, question->actor,
		                            &handler, question, FRAME_CLIENT_MAX, now_ms,
		                            &attempt->connection);
	if (error == SYNOD_OK) {
		question->open_count++;
		attempt->connection->context = attempt;
		connection_write(attempt->connection, buffer_slice(&frames));
		connection_flush(attempt->connection);
	} else {
		question_settle(question, error, error_text(error));
	}
	buffer_fini(&frames);
}

void
question_ask(struct question *question, unsigned timeout_ms, uint64_t now_ms)
{
	question->dial_ms = timeout_ms < QUESTION_DIAL_MS ? timeout_ms : QUESTION_DIAL_MS;
	question->is_probing = question->spare_attempts > 0 && question->target.member == 0;
	if (!question->is_settled) /* given up before it began */
		dial(question, &question->attempts[question->attempt_count++], now_ms);
	if (question->open_count == 0)
		question->on_end(question);
}

void
question_hedge(struct question *question, uint64_t now_ms)
{
	struct lookup_state lookup;

	if (question->is_settled || question->chosen != NULL)
		return;
	if (question->fallback != NULL)
		choose(question, question->fallback);
	else if (!lookup_inspect(question->address, NULL, &lookup) || !lookup.is_pending)
		add_attempt(question, now_ms);
}

void
question_fini(struct question *question)
{
	buffer_fini(&question->frame);
}
