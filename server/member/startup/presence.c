/* Encodes and decodes the response to PRESENCE. */
#include "server/member/startup/presence.h"

#include <string.h>

#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/fields.h"

void
presence_encode(struct buffer *out, const struct presence *presence)
{
	pack_array(out, 4);
	pack_u64(out, presence->state);
	pack_string(out, slice_of(presence->name));
	pack_binary(out, (struct slice){presence->founders_id, CLUSTER_ID_SIZE});
	pack_u64(out, presence->member_id);
}

int
presence_decode(struct slice bytes, struct presence *presence)
{
	struct slice name, founders_id;
	struct cursor cursor;
	struct fields fields;

	*presence = (struct presence){0};
	cursor_init(&cursor, bytes);
	fields = fields_enter(&cursor, 4);
	presence->state = (enum presence_state)field_number(&fields, PRESENCE_MEMBER);
	name = field_string(&fields);
	founders_id = field_binary(&fields);
	presence->member_id = field_u64(&fields);
	fields_leave(&fields);
	if (cursor_finish(&cursor) != SYNOD_OK || name.size == 0 || name.size > MEMBER_NAME_MAX ||
	    founders_id.size != CLUSTER_ID_SIZE)
		return SYNOD_BAD_MESSAGE;
	memcpy(presence->name, name.bytes, name.size);
	memcpy(presence->founders_id, founders_id.bytes, CLUSTER_ID_SIZE);
	return SYNOD_OK;
}

void
presence_send(struct connection *connection, uint64_t xid, const struct presence *presence)
{
	struct buffer out = BUFFER_EMPTY;
	size_t begin = frame_begin(&out, FRAME_RESPONSE);

	response_encode_head(&out, xid, SYNOD_OK, 0, 0);
	presence_encode(&out, presence);
	frame_end(&out, begin);
	CHECK(!out.failed);
	connection_write(connection, buffer_slice(&out));
	connection_flush(connection);
	buffer_fini(&out);
}
