/* Decodes the description of a session or lease. */
#include "client/session/owner_codec.h"

#include "shared/protocol/fields.h"

void
owner_codec_decode(struct arena *arena, struct cursor *cursor, struct synod_owner *owner)
{
	struct fields fields = fields_enter(cursor, 3);

	*owner = (struct synod_owner){.id = field_u64(&fields)};
	owner->is_lease = fields_next(&fields) && cursor_bool(cursor);
	owner->timeout_ms = field_u64(&fields);
	if (fields_next(&fields) && !cursor_nil(cursor)) {
		owner->has_remaining = true;
		owner->remaining_ms = cursor_u64(cursor);
	}
	owner->opened_ms = field_u64(&fields);
	owner->user = arena_copy(arena, field_optional_string(&fields));
	owner->address = arena_copy(arena, field_optional_string(&fields));
	owner->client_name = arena_copy(arena, field_optional_string(&fields));
	fields_leave(&fields);
}
