/* Writing the answer to a request, for whoever holds it. */
#include "server/member/pending/pending.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

void
pending_started(struct pending *pending)
{
	if (pending->watch.is_starting)
		atomic_fetch_sub(&pending->client->starting, 1);
	pending->watch.is_starting = false;
}

/* The start of the frame that carries an answer: to a client, or to the member that forwarded it.
 */
static size_t
begin_answer(const struct pending *pending, struct buffer *scratch)
{
	size_t begin;

	buffer_clear(scratch);
	begin = frame_begin(scratch, pending->origin ? FRAME_FORWARDED : FRAME_RESPONSE);
	if (pending->origin) {
		pack_array(scratch, 2);
		pack_u64(scratch, pending->origin_tag);
	}
	return begin;
}

static void
note_outcome(struct pending *pending, int error, uint64_t revision, struct slice result)
{
	struct pending_outcome *outcome = &pending->outcome;
	struct cursor cursor;

	*outcome = (struct pending_outcome){.is_known = true, .error = error, .revision = revision};
	if (pending->op != OP_TXN && pending->op != OP_SESSION_OPEN &&
	    pending->op != OP_LEASE_GRANT)
		return;
	cursor_init(&cursor, result);
	if (cursor_array(&cursor) == 0)
		return;
	if (pending->op != OP_TXN) {
		outcome->session = cursor_u64(&cursor);
		return;
	}
	outcome->is_then = cursor_bool(&cursor);
	outcome->has_branch = !cursor.failed;
}

void
pending_answer(struct pending *pending, int error, uint64_t revision, uint64_t stale_ms,
               struct slice result, struct buffer *scratch)
{
	size_t begin;

	note_outcome(pending, error, revision, result);
	begin = begin_answer(pending, scratch);
	response_encode_head(scratch, pending->xid, error, revision, stale_ms);
	if (result.size > 0)
		pack_raw(scratch, result);
	else
		pack_nil(scratch);
	frame_end(scratch, begin);
	CHECK(!scratch->failed);
	if (!pending->is_silent)
		connection_write(pending->connection, buffer_slice(scratch));
}

void
pending_write(struct pending *pending, struct slice packed, struct buffer *scratch)
{
	size_t begin = begin_answer(pending, scratch);
	struct response response;

	if (response_decode(packed, &response) == SYNOD_OK)
		note_outcome(pending, response.error, response.revision, response.result);
	if (pending->is_overdue) {
		response_encode_head(scratch, pending->xid, SYNOD_BUSY, 0, 0);
		pack_string(scratch, slice_of("the response waits for a large state or event"));
	} else {
		pack_raw(scratch, packed);
	}
	frame_end(scratch, begin);
	CHECK(!scratch->failed);
	if (!pending->is_silent)
		connection_write(pending->connection, buffer_slice(scratch));
}
