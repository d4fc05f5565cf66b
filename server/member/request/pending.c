/* A request's life in the member: made, failed, bound to a session, freed. */
#include "server/member/request/pending.h"

#include <stdlib.h>
#include <string.h>

#include "server/member/request/audit.h"
#include "server/member/request/read.h"
#include "server/member/request/slow.h"
#include "server/member/request/watch.h"
#include "server/member/request/write.h"
#include "server/member/session/location.h"
#include "server/member/state.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

/* Requests are kept for reuse rather than freed, up to this many. */
#define POOL_MAX 4096

struct pending *
pending_new(struct member *member, uint64_t xid, uint8_t op)
{
	struct pending *pending = member->requests.pool;

	if (pending) {
		member->requests.pool = pending->next;
		member->requests.pool_count--;
	} else {
		pending = check_malloc(sizeof *pending);
	}
	memset(pending, 0, sizeof *pending);
	pending->xid = xid;
	pending->op = op;
	pending->started_ms = member->now_ms;
	pending->log.started_us = member->now_us;
	member->requests.pending_count++;
	return pending;
}

/* Of clients of this member; what it forwards, its leader has for the link between them. */
static void
count(struct member *member, const struct pending *pending)
{
	uint64_t end_us = pending->log.answered_us != 0 ? pending->log.answered_us : member->now_us;
	struct tally *tallies;

	if (pending->client == NULL || !pending->outcome.is_known ||
	    member->options.tallies == NULL || pending->op >= TALLY_OPS)
		return;
	tallies = pending->client->is_zookeeper ? member->options.tallies->zookeeper
	                                        : member->options.tallies->native;
	tally_add(&tallies[pending->op], (unsigned)pending->outcome.error,
	          end_us > pending->log.started_us ? end_us - pending->log.started_us : 0);
}

void
pending_free(struct member *member, struct pending *pending)
{
	count(member, pending);
	slow_end(member, pending);
	audit_end(member, pending);
	location_settle(pending);
	switch (pending_kind(pending)) {
	case PENDING_WRITE: write_on_finished(member, pending); break;
	case PENDING_READ: read_on_finished(member, pending); break;
	case PENDING_WATCH: watch_on_finished(pending); break;
	case PENDING_CONTROL: admission_release(pending->control.admission); break;
	}
	free(pending_take_body(member, pending));
	if (pending->client)
		clients_done(member->clients, pending->client);
	connection_release(pending->connection);
	buffer_fini(&pending->response);
	member->requests.pending_count--;
	if (member->requests.pool_count == POOL_MAX) {
		free(pending);
		return;
	}
	pending->next = member->requests.pool;
	member->requests.pool = pending;
	member->requests.pool_count++;
}

/* A text as the one packed element of an answer; valid until the next call. */
static struct slice
packed_text(struct member *member, const char *text)
{
	buffer_clear(&member->body);
	if (text)
		pack_string(&member->body, slice_of(text));
	return buffer_slice(&member->body);
}

/* Answer with an error at once, and free. */
void
pending_fail(struct member *member, struct pending *pending, int error, const char *text)
{
	pending_answer(pending, error, 0, 0, packed_text(member, text), &member->scratch);
	flusher_touch(&member->flusher, pending->connection);
	pending_free(member, pending);
}

void
pending_set_body(struct member *member, struct pending *pending, const void *bytes, size_t size)
{
	pending->body = check_malloc(size ? size : 1);
	memcpy(pending->body, bytes, size);
	pending->body_size = size;
	member->requests.pending_bytes += size;
	if (pending->client)
		pending->client->request_bytes += size;
}

uint8_t *
pending_take_body(struct member *member, struct pending *pending)
{
	uint8_t *body = pending->body;

	member->requests.pending_bytes -= pending->body_size;
	if (pending->client)
		pending->client->request_bytes -= pending->body_size;
	pending->body = NULL;
	pending->body_size = 0;
	return body;
}

void
pending_set_trace(struct pending *pending, struct request *request)
{
	trace_read(request->trace, &pending->log.trace);
	request->trace = slice_of(pending->log.trace.text);
}

/* Bind CLIENT to the session in RESULT: [session, timeout_ms, last seq applied].  Its keepalives
 * will say how long the session lives. */
static void
bind_session(struct member *member, struct client *client, struct slice result)
{
	struct cursor cursor;
	uint64_t session, seq;

	cursor_init(&cursor, result);
	cursor_array(&cursor);
	session = cursor_u64(&cursor);
	cursor_skip(&cursor, 1);
	seq = cursor_u64(&cursor);
	if (cursor.failed || session == 0)
		return;
	client->session = session;
	endings_note(member->endings, session, client->connection->id,
	             member->now_ms + SESSION_TIMEOUT_MAX_MS, member->now_ms);
	bindings_bind(&member->bindings, client, session, seq);
}

/* Write a response that is already packed, binding or unbinding the session first. */
void
pending_answer_packed(struct member *member, struct pending *pending, struct slice packed)
{
	struct response response;

	if (pending->client && response_decode(packed, &response) == SYNOD_OK &&
	    response.error == SYNOD_OK) {
		if (pending->op == OP_SESSION_CLOSE)
			pending->client->session = 0;
		else if (pending->op == OP_SESSION_OPEN || pending->op == OP_SESSION_ATTACH ||
		         pending->op == OP_SESSION_RESUME)
			bind_session(member, pending->client, response.result);
	}
	pending_write(pending, packed, &member->scratch);
	flusher_touch(&member->flusher, pending->connection);
	pending_free(member, pending);
}

void
pendings_drop(struct member *member, struct pending *pending)
{
	while (pending) {
		struct pending *next = pending->next;

		pending_free(member, pending);
		pending = next;
	}
}

void
pendings_free_pool(struct member *member)
{
	while (member->requests.pool) {
		struct pending *pending = member->requests.pool;

		member->requests.pool = pending->next;
		free(pending);
	}
}
