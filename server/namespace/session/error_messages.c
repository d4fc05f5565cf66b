/* Keeps error messages out of the replicated state: see error_messages.h. */
#include "server/namespace/session/error_messages.h"

#include "server/namespace/session/session.h"
#include "shared/base/check.h"

/* Of a transaction's result.  A message may follow them. */
#define TXN_FIELDS 3

/* Pack RESULT as it would be without a message.  Returns false if it has none. */
static bool
strip_message(uint8_t op, struct slice result, struct buffer *out)
{
	struct cursor cursor;
	uint32_t count;

	cursor_init(&cursor, result);
	if (cursor_is_nil(&cursor))
		return false;
	count = cursor_array(&cursor);
	if (cursor.failed) { /* the result is the message */
		pack_nil(out);
		return true;
	}
	if (op != OP_TXN || count <= TXN_FIELDS)
		return false;
	pack_array(out, TXN_FIELDS);
	for (unsigned i = 0; i < TXN_FIELDS; i++)
		pack_raw(out, cursor_raw(&cursor));
	return true;
}

/* session->messages has a seq and a whole result for each message, oldest first. */
void
error_messages_append(struct session *session, uint8_t op, const struct kept_answer *answer)
{
	struct buffer stripped = BUFFER_EMPTY;
	struct kept_answer stored = *answer;

	if (strip_message(op, answer->result, &stripped)) {
		pack_u64(&session->messages, session->seq + 1);
		pack_binary(&session->messages, answer->result);
		CHECK(!session->messages.failed);
		CHECK(!stripped.failed);
		stored.result = buffer_slice(&stripped);
	}
	answers_append(session, &stored);
	buffer_fini(&stripped);
}

struct slice
error_messages_find(const struct session *session, uint64_t seq, struct slice stored)
{
	struct cursor cursor;

	if (session->messages.size == 0)
		return stored;
	cursor_init(&cursor, buffer_slice(&session->messages));
	while (cursor.at < cursor.end) {
		uint64_t found = cursor_u64(&cursor);
		struct slice result = cursor_binary(&cursor);

		CHECK(!cursor.failed);
		if (found == seq)
			return result;
	}
	return stored;
}

void
error_messages_trim(struct session *session)
{
	struct buffer *messages = &session->messages;
	struct cursor cursor;
	size_t dropped = 0;

	if (messages->size == 0)
		return;
	cursor_init(&cursor, buffer_slice(messages));
	while (cursor.at < cursor.end && cursor_u64(&cursor) <= session->acknowledged) {
		cursor_binary(&cursor);
		CHECK(!cursor.failed);
		dropped = (size_t)(cursor.at - messages->bytes);
	}
	if (dropped == messages->size)
		buffer_fini(messages);
	else if (dropped > 0)
		buffer_consume(messages, dropped);
}
