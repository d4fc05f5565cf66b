/* Encodes and decodes a client's profile and a member's MOVE. */
#include "shared/protocol/placement.h"

#include <string.h>

#include "shared/base/error.h"
#include "shared/protocol/fields.h"
#include "shared/protocol/frame.h"

void
placement_write_profile(struct buffer *out, uint64_t number, bool notify,
                        const struct placement_profile *profile)
{
	size_t begin = frame_begin(out, FRAME_PING);

	pack_array(out, 3);
	pack_u64(out, number);
	pack_bool(out, notify);
	pack_array(out, 2);
	pack_string(out, slice_of(profile->site));
	pack_bool(out, profile->is_writer);
	frame_end(out, begin);
}

bool
placement_read_profile(struct slice body, struct placement_profile *profile)
{
	struct cursor cursor;
	struct fields fields;
	struct slice site;

	cursor_init(&cursor, body);
	if (cursor_array(&cursor) < 3)
		return false;
	cursor_skip(&cursor, 2);
	fields = fields_enter(&cursor, 0);
	site = field_string(&fields);
	*profile = (struct placement_profile){0};
	profile->is_writer = fields_next(&fields) && cursor_bool(&cursor);
	if (cursor.failed || site.size > PLACEMENT_SITE_MAX)
		return false;
	if (site.size > 0)
		memcpy(profile->site, site.bytes, site.size);
	return true;
}

void
placement_write_hint(struct buffer *out, const struct move_hint *hint)
{
	size_t begin = frame_begin(out, FRAME_MOVE);

	pack_array(out, 2);
	pack_u64(out, hint->member);
	pack_u64(out, hint->reason);
	frame_end(out, begin);
}

bool
placement_read_hint(struct slice body, struct move_hint *hint)
{
	struct cursor cursor;
	struct fields fields;

	cursor_init(&cursor, body);
	fields = fields_enter(&cursor, 1);
	hint->member = field_u64(&fields);
	hint->reason = field_u64(&fields);
	fields_leave(&fields);
	return cursor_finish(&cursor) == SYNOD_OK && hint->member != 0;
}
