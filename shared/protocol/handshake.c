/* Encodes and decodes the client's side of a handshake. */
#include "shared/protocol/handshake.h"

#include "shared/base/error.h"
#include "shared/protocol/fields.h"

int
handshake_read_hello(const struct frame *frame, struct hello *hello)
{
	int error =
		frame->type == FRAME_HELLO ? hello_decode(frame->body, hello) : SYNOD_BAD_MESSAGE;

	if (error != SYNOD_OK)
		return error;
	if (hello->version_min > PROTOCOL_VERSION_MAX || hello->version_max < PROTOCOL_VERSION_MIN)
		return SYNOD_WRONG_PROTOCOL;
	return hello->role == HELLO_MEMBER ? SYNOD_OK : SYNOD_BAD_MESSAGE;
}

void
handshake_write_ping(struct buffer *out, uint64_t number)
{
	size_t begin = frame_begin(out, FRAME_PING);

	pack_array(out, 1);
	pack_u64(out, number);
	frame_end(out, begin);
}

int
handshake_read_pong(const struct frame *frame, struct pong *pong)
{
	struct cursor cursor;
	struct fields fields;

	cursor_init(&cursor, frame->body);
	fields = fields_enter(&cursor, 1);
	pong->number = field_u64(&fields);
	pong->away_ms = field_u64(&fields);
	pong->members_version = field_u64(&fields);
	fields_leave(&fields);
	return cursor_finish(&cursor) == SYNOD_OK ? SYNOD_OK : SYNOD_BAD_MESSAGE;
}
