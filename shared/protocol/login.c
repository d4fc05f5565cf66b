/* The request with which a connection becomes somebody. */
#include "shared/protocol/login.h"

#include <stdio.h>

#include "shared/base/error.h"
#include "shared/protocol/protocol.h"

/* Absent rather than empty. */
static struct slice
part_of(const char *text)
{
	return text != NULL && text[0] != '\0' ? slice_of(text) : (struct slice){NULL, 0};
}

void
login_write(struct buffer *out, const struct login *login)
{
	const struct operation operation = {
		.op = OP_LOGIN,
		.user = part_of(login->user),
		.secret = part_of(login->secret),
		.key = part_of(login->key),
		.address = part_of(login->source),
	};
	struct request request = {.xid = LOGIN_XID, .op = OP_LOGIN};
	struct buffer body = BUFFER_EMPTY;
	size_t begin;

	if (operation.secret.size == 0 && operation.key.size == 0)
		return;
	request_body_encode(&body, &operation);
	request.body = buffer_slice(&body);
	begin = frame_begin(out, FRAME_REQUEST);
	request_encode(out, &request);
	frame_end(out, begin);
	out->failed |= body.failed;
	buffer_fini(&body);
}

int
login_read(const struct frame *frame, char *text, size_t size)
{
	struct response response;
	struct cursor cursor;
	struct slice words = {NULL, 0};

	text[0] = '\0';
	if (response_decode(frame->body, &response) != SYNOD_OK || response.xid != LOGIN_XID)
		return SYNOD_BAD_MESSAGE;
	if (response.error == SYNOD_OK)
		return SYNOD_OK;
	cursor_init(&cursor, response.result);
	if (!cursor_nil(&cursor))
		words = cursor_string(&cursor);
	if (cursor_finish(&cursor) == SYNOD_OK && words.size > 0)
		snprintf(text, size, "%.*s", (int)words.size, (const char *)words.bytes);
	return response.error;
}

uint64_t
login_read_expiry(const struct frame *frame)
{
	struct response response;
	struct cursor cursor;
	uint64_t expires_ms;

	if (response_decode(frame->body, &response) != SYNOD_OK)
		return 0;
	cursor_init(&cursor, response.result);
	if (cursor_array(&cursor) < 2)
		return 0;
	cursor_string(&cursor);
	expires_ms = cursor_u64(&cursor);
	return cursor.failed ? 0 : expires_ms;
}
