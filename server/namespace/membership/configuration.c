/* The configuration: encoding, and checking what is read. */
#include "server/namespace/membership/configuration.h"

#include <string.h>

#include "shared/base/error.h"
#include "shared/protocol/fields.h"

/* ---- encoding ---- */

static struct slice
id_or_nil(bool has, const uint8_t *bytes, size_t size)
{
	return has ? (struct slice){bytes, size} : (struct slice){NULL, 0};
}

static void
member_encode(struct buffer *out, const struct configured *member)
{
	pack_array(out, 8 + member->is_former);
	pack_u64(out, member->id);
	pack_u64(out, member->standing);
	pack_u64(out, member->aim);
	pack_u64(out, member->replaces);
	pack_string(out, slice_of(member->name));
	pack_string(out, slice_of(member->address));
	pack_binary(out, id_or_nil(member->has_disk_id, member->disk_id, DISK_ID_SIZE));
	pack_binary(out, id_or_nil(member->has_token, member->token_hash, TOKEN_HASH_SIZE));
	if (member->is_former)
		pack_bool(out, true);
}

void
configuration_encode(struct buffer *out, const struct configuration *configuration)
{
	pack_array(out, 6);
	pack_u64(out, configuration->version);
	pack_u64(out, configuration->epoch);
	pack_u64(out, configuration->begin);
	pack_u64(out, configuration->next_id);
	pack_binary(out, (struct slice){configuration->cluster_id, CLUSTER_ID_SIZE});
	pack_array(out, configuration->count);
	for (unsigned i = 0; i < configuration->count; i++)
		member_encode(out, &configuration->members[i]);
}

/* ---- decoding ---- */

static void
read_text(struct fields *fields, char *text, size_t size)
{
	struct slice bytes = field_string(fields);

	if (bytes.size == 0 || bytes.size >= size || memchr(bytes.bytes, 0, bytes.size) != NULL) {
		cursor_fail(fields->cursor);
		return;
	}
	memcpy(text, bytes.bytes, bytes.size);
	text[bytes.size] = '\0';
}

/* False: nil. */
static bool
read_id(struct fields *fields, uint8_t *id, size_t size)
{
	struct slice bytes = field_binary(fields);

	if (bytes.bytes == NULL)
		return false;
	if (bytes.size == size)
		memcpy(id, bytes.bytes, size);
	else
		cursor_fail(fields->cursor);
	return true;
}

static void
member_decode(struct cursor *cursor, struct configured *member)
{
	struct fields fields = fields_enter(cursor, 8);

	member->id = field_u64(&fields);
	member->standing = (uint8_t)field_number(&fields, STANDING_VOTER);
	member->aim = (uint8_t)field_number(&fields, STANDING_VOTER);
	member->replaces = field_u64(&fields);
	read_text(&fields, member->name, sizeof member->name);
	read_text(&fields, member->address, sizeof member->address);
	member->has_disk_id = read_id(&fields, member->disk_id, DISK_ID_SIZE);
	member->has_token = read_id(&fields, member->token_hash, TOKEN_HASH_SIZE);
	member->is_former = fields_next(&fields) && cursor_bool(cursor);
	fields_leave(&fields);
}

static bool
is_possible(const struct configuration *configuration)
{
	uint64_t last_id = 0;
	unsigned voters = 0;

	for (unsigned i = 0; i < configuration->count; i++) {
		const struct configured *member = &configuration->members[i];

		if (member->id <= last_id || member->standing < STANDING_INVITED ||
		    member->aim < STANDING_GONE)
			return false;
		last_id = member->id;
		voters += member->standing == STANDING_VOTER;
	}
	return configuration->version > 0 && configuration->epoch > 0 &&
	       configuration->next_id > last_id && voters > 0 && voters <= VOTERS_MAX;
}

int
configuration_decode(struct slice bytes, struct configuration *configuration)
{
	struct fields fields;
	struct cursor cursor;
	uint32_t count;

	*configuration = (struct configuration){0};
	cursor_init(&cursor, bytes);
	fields = fields_enter(&cursor, 6);
	configuration->version = field_u64(&fields);
	configuration->epoch = field_u64(&fields);
	configuration->begin = field_u64(&fields);
	configuration->next_id = field_u64(&fields);
	if (!read_id(&fields, configuration->cluster_id, CLUSTER_ID_SIZE))
		cursor_fail(&cursor);
	fields_next(&fields);
	count = cursor_array(&cursor);
	if (count > CONFIGURED_MAX)
		cursor_fail(&cursor);
	for (uint32_t i = 0; i < count && !cursor.failed; i++)
		member_decode(&cursor, &configuration->members[i]);
	configuration->count = cursor.failed ? 0 : count;
	cursor_leave(&cursor);
	fields_leave(&fields);
	if (cursor_finish(&cursor) != SYNOD_OK || !is_possible(configuration))
		return SYNOD_BAD_MESSAGE;
	return SYNOD_OK;
}
