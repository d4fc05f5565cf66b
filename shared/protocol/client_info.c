/* Encodes and decodes the name and address of a client, and makes names safe to display. */
#include "shared/protocol/client_info.h"

#include <string.h>

#include "shared/base/error.h"
#include "shared/base/utf8.h"
#include "shared/protocol/fields.h"

static void
pack_text(struct buffer *out, struct slice text)
{
	pack_string(out, text.size > 0 ? text : slice_of(""));
}

void
client_info_encode(struct buffer *out, const struct client_info *info)
{
	pack_array(out, 2);
	pack_text(out, info->name);
	pack_text(out, info->address);
}

struct client_info
client_info_decode(struct slice bytes)
{
	const struct client_info unknown = {slice_of(""), slice_of("")};
	struct client_info info;
	struct cursor cursor;
	struct fields fields;

	if (bytes.size == 0)
		return unknown;
	cursor_init(&cursor, bytes);
	fields = fields_enter(&cursor, 2);
	info.name = field_string(&fields);
	info.address = field_string(&fields);
	fields_leave(&fields);
	if (cursor_finish(&cursor) != SYNOD_OK || info.address.size > CLIENT_ADDRESS_MAX)
		return unknown;
	return info;
}

void
client_name_clean(struct slice text, char name[CLIENT_NAME_MAX + 1])
{
	uint32_t before = 0;
	size_t length = 0;

	while (text.size > 0) {
		uint32_t code = 0;
		size_t size = utf8_character(text, &code);
		bool is_kept = size > 0 && !utf8_is_control(code) && !utf8_is_hidden(code, before);
		struct slice shown = is_kept ? (struct slice){text.bytes, size} : slice_of("?");

		if (length + shown.size > CLIENT_NAME_MAX)
			break;
		memcpy(name + length, shown.bytes, shown.size);
		length += shown.size;
		before = is_kept ? code : '?';
		size += size == 0;
		text = (struct slice){text.bytes + size, text.size - size};
	}
	name[length] = '\0';
}

bool
client_name_is_valid(struct slice text)
{
	char name[CLIENT_NAME_MAX + 1];

	client_name_clean(text, name);
	return text.size == 0 || slice_equal(text, slice_of(name));
}
