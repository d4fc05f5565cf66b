/* An ACL is packed as [[permissions, scheme, id]...]. */
#include "client/session/acl_codec.h"

#include "shared/protocol/fields.h"

#define ENTRY_SIZE_MIN 4

static int
refuse(const char **why, const char *text)
{
	*why = text;
	return SYNOD_BAD_ACL;
}

int
acl_codec_encode(struct buffer *out, const struct synod_acl *acl, const char **why)
{
	if (acl == NULL || acl->entries == NULL || acl->count == 0)
		return refuse(why, "the ACL has no entry");
	if (acl->count > UINT32_MAX)
		return refuse(why, "the ACL has too many entries");
	pack_array(out, (uint32_t)acl->count);
	for (size_t i = 0; i < acl->count; i++) {
		const struct synod_acl_entry *entry = &acl->entries[i];

		if (entry->scheme == NULL)
			return refuse(why, "an entry has no scheme");
		pack_array(out, 3);
		pack_u64(out, entry->permissions);
		pack_string(out, slice_of(entry->scheme));
		pack_string(out, slice_of(entry->id != NULL ? entry->id : ""));
	}
	return out->failed ? SYNOD_NO_MEMORY : SYNOD_OK;
}

static void
decode_entry(struct arena *arena, struct cursor *cursor, struct synod_acl_entry *entry)
{
	struct fields fields = fields_enter(cursor, 3);

	entry->permissions = field_number(&fields, UINT32_MAX);
	entry->scheme = arena_copy(arena, field_string(&fields));
	entry->id = arena_copy(arena, field_string(&fields));
	fields_leave(&fields);
}

const struct synod_acl *
acl_codec_decode(struct arena *arena, struct slice packed)
{
	struct synod_acl_entry *entries;
	struct synod_acl *acl;
	struct cursor cursor;
	uint32_t count;

	cursor_init(&cursor, packed);
	count = cursor_array(&cursor);
	if (count == 0 || count > packed.size / ENTRY_SIZE_MIN)
		return NULL;
	acl = arena_alloc(arena, sizeof *acl);
	entries = arena_alloc(arena, count * sizeof *entries);
	if (acl == NULL || entries == NULL)
		return NULL;
	for (uint32_t i = 0; i < count && !cursor.failed; i++)
		decode_entry(arena, &cursor, &entries[i]);
	cursor_leave(&cursor);
	*acl = (struct synod_acl){entries, count};
	return cursor_finish(&cursor) == SYNOD_OK ? acl : NULL;
}
