/* Path watches: encoding, and the checks of bad input. */
#include "shared/protocol/path_watch.h"

#include "shared/base/error.h"
#include "shared/protocol/fields.h"
#include "shared/protocol/path.h"

void
path_watch_encode_head(struct buffer *out, uint8_t action, uint64_t since, uint32_t count)
{
	pack_array(out, 3);
	pack_u64(out, action);
	pack_u64(out, since);
	pack_array(out, count);
}

void
path_watch_entry_encode(struct buffer *out, uint8_t kind, struct slice path)
{
	pack_array(out, 2);
	pack_u64(out, kind);
	pack_string(out, path);
}

void
path_watch_entry_next(struct cursor *entries, struct path_watch_entry *entry)
{
	struct fields fields = fields_enter(entries, 2);

	entry->kind = (uint8_t)field_number(&fields, UINT8_MAX);
	entry->path = field_string(&fields);
	fields_leave(&fields);
}

static int
refuse(int error, const char *text, const char **why)
{
	if (why != NULL)
		*why = text;
	return error;
}

static int
check_entries(const struct path_watch_request *request, const char **why)
{
	struct cursor entries = request->entries;

	for (uint32_t i = 0; i < request->count; i++) {
		struct path_watch_entry entry;

		path_watch_entry_next(&entries, &entry);
		if (entries.failed)
			return SYNOD_BAD_MESSAGE;
		if (entry.kind < PATH_WATCH_DATA || entry.kind > PATH_WATCH_RECURSIVE)
			return refuse(SYNOD_UNSUPPORTED, "unknown kind of path watch", why);
		if (path_check(entry.path, why) != SYNOD_OK)
			return SYNOD_BAD_PATH;
	}
	return SYNOD_OK;
}

int
path_watch_decode(struct slice body, struct path_watch_request *request, const char **why)
{
	struct cursor cursor;
	struct fields fields;

	*request = (struct path_watch_request){0};
	cursor_init(&cursor, body);
	fields = fields_enter(&cursor, 3);
	request->action = (uint8_t)field_number(&fields, UINT8_MAX);
	request->since = field_u64(&fields);
	if (fields_next(&fields)) {
		request->count = cursor_array(&cursor);
		request->entries = cursor;
		cursor_skip(&cursor, request->count);
		cursor_leave(&cursor);
	}
	fields_leave(&fields);
	if (cursor_finish(&cursor) != SYNOD_OK)
		return SYNOD_BAD_MESSAGE;
	if (request->action < PATH_WATCH_ADD || request->action > PATH_WATCH_CHECK)
		return refuse(SYNOD_UNSUPPORTED, "unknown action of PATH_WATCH", why);
	if (request->count > PATH_WATCH_ENTRIES_MAX)
		return refuse(SYNOD_TOO_LARGE, "PATH_WATCH takes at most 2048 paths", why);
	return check_entries(request, why);
}

void
notification_encode(struct buffer *out, const struct notification *notification)
{
	pack_array(out, 3);
	pack_u64(out, notification->type);
	pack_string(out, notification->path);
	pack_u64(out, notification->kinds);
}

void
notification_decode(struct cursor *cursor, struct notification *notification)
{
	struct fields fields = fields_enter(cursor, 3);

	notification->type = (uint8_t)field_number(&fields, UINT8_MAX);
	notification->path = field_string(&fields);
	notification->kinds = (uint32_t)field_number(&fields, UINT32_MAX);
	fields_leave(&fields);
}
